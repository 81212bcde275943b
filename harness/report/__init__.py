"""Reports: verdicts, witnesses and progress as text, HTML and SVG."""
