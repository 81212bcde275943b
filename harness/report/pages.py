"""Template rendering and script data for all HTML pages.

A page is one file, and its content security policy forbids loading anything (`templates/base.html`).
Templates escape all that is not marked as safe, so a history can't inject markup.
"""

from __future__ import annotations

import json
import re
from functools import cache
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    from jinja2 import Environment
    from markupsafe import Markup

CONTROLS = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


def render(template: str, **what: Any) -> str:
    """Return a page."""
    return _templates().get_template(template).render(what)


@cache
def _templates() -> Environment:
    from jinja2 import Environment, PackageLoader, StrictUndefined

    environment = Environment(
        loader=PackageLoader("splitbrain.report", "templates"),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        finalize=_without_controls,
    )
    environment.filters["number"] = "{:,}".format
    environment.filters["code"] = _with_code
    environment.filters["arrows"] = _with_whole_arrows
    environment.filters["prose"] = lambda sentence: _with_code(sentence, _with_whole_arrows)
    return environment


def _without_controls(value: object) -> object:
    """Replace the characters that could reorder a page's text, or act on a terminal that shows it."""
    if isinstance(value, str) and CONTROLS.search(value):
        return type(value)(CONTROLS.sub("\N{REPLACEMENT CHARACTER}", value))  # markup stays markup
    return value


def _with_code(sentence: str, otherwise: Callable[[str], str] = str) -> Markup:
    """Escape a sentence, and format text between backticks as code. `otherwise` formats the rest."""
    from markupsafe import Markup

    parts = re.split(r"`([^`]+)`", sentence)
    return Markup().join(
        Markup("<code>{}</code>").format(each) if n % 2 else otherwise(each) for n, each in enumerate(parts)
    )


def _with_whole_arrows(sentence: str) -> Markup:
    """Escape a sentence, and keep the browser from breaking a line inside `->` or `-rw->`."""
    from markupsafe import Markup

    parts = re.split(r"((?:-[\w-]{1,20})?->)", sentence)
    return Markup().join(
        Markup('<span class="arrow">{}</span>').format(each) if n % 2 else each
        for n, each in enumerate(parts)
    )


def for_script(data: Any) -> str:
    """Return JSON that is safe in a script element. Only "<" could close it or open a comment."""
    text = json.dumps(data, separators=(",", ":"), ensure_ascii=False).replace("<", "\\u003c")
    return CONTROLS.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
