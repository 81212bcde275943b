"""The documentation as a site: `make site` builds it with Sphinx from the Markdown pages."""

import re
from inspect import isclass, isroutine
from typing import Any

project = "splitbrain"
extensions = ["myst_parser", "sphinx_click", "sphinx.ext.autodoc", "sphinx.ext.napoleon"]
autodoc_default_options = {"members": True, "undoc-members": True}
autodoc_member_order = "bysource"
default_role = "code"  # docstrings quote with single backticks
root_doc = "index"
source_suffix = {".md": "markdown"}
exclude_patterns = ["examples/**"]
html_theme = "furo"
html_title = "splitbrain"
smartquotes = False  # they would turn --require into another option
myst_heading_anchors = 3
# Docstrings are plain text, not strict reStructuredText, and several classes have a field called `type`.
suppress_warnings = ["docutils", "ref.python"]


def add_constants(_app: Any, what: str, name: str, module: Any, _options: Any, lines: list[str]) -> None:
    """List the constants and type aliases of a module's `__all__`: autodoc leaves out imported ones."""
    values = {each: getattr(module, each) for each in module.__all__} if what == "module" else {}
    others = [
        f"`{name}.{each}`" for each, value in values.items() if not (isclass(value) or isroutine(value))
    ]
    if others:
        lines += ["", f"Constants and type aliases: {', '.join(others)}.", ""]


def add_reference(_app: Any, _page: str, source: list[str]) -> None:
    """Expand the lists of subcommands and names, which are for readers of a clone, to the full reference."""
    fence = "```"
    if source[0].startswith("# Commands\n"):
        options = ".. click:: splitbrain.cli:command\n   :prog: splitbrain\n   :nested: full"
        source[0] += f"\n## All options\n\n{fence}{{eval-rst}}\n{options}\n{fence}\n"
    elif source[0].startswith("# Python API\n"):

        def documented(section: re.Match[str]) -> str:
            again = "\n   :no-index:" if section[2] == "splitbrain.histories" else ""
            return f"{section[1]}\n\n{fence}{{eval-rst}}\n.. automodule:: {section[2]}{again}\n{fence}\n\n"

        source[0] = re.sub(r"(?ms)^(## [^\n]*: `([\w.]+)`)\n.*?(?=^## |\Z)", documented, source[0])


def setup(app: Any) -> None:
    """Extend Sphinx."""
    app.connect("source-read", add_reference)
    app.connect("autodoc-process-docstring", add_constants)
