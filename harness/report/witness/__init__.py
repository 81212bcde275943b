"""The witness of a violation: one view of its evidence, drawn as text, SVG, Graphviz or a page."""
