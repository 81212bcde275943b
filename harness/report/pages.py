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
    from jinja2 import Environment
    from markupsafe import Markup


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
    )
    environment.filters["number"] = "{:,}".format
    environment.filters["code"] = _with_code
    environment.filters["arrows"] = _with_whole_arrows
    return environment


def _with_code(sentence: str) -> Markup:
    """Escape a sentence, and format text between backticks as code."""
    from markupsafe import Markup

    parts = re.split(r"`([^`]+)`", sentence)
    return Markup().join(
        Markup("<code>{}</code>").format(each) if n % 2 else each for n, each in enumerate(parts)
    )


def _with_whole_arrows(sentence: str) -> Markup:
    """Escape a sentence, and keep the browser from breaking a line inside `->`."""
    from markupsafe import Markup

    return Markup('<span class="arrow">-&gt;</span>').join(sentence.split("->"))


def for_script(data: Any) -> str:
    """Return JSON that is safe in a script element. Only "<" could close it or open a comment."""
    return json.dumps(data, separators=(",", ":"), ensure_ascii=False).replace("<", "\\u003c")
