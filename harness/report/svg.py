"""SVG elements as text. Everything that comes from outside is escaped here, in one place."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING, Any

from .text import printable

if TYPE_CHECKING:
    from collections.abc import Iterable

SMALL_FONT_PIXELS = 6.1
"""The width of a character in the small font."""
MIN_SCALE = 0.75
"""A `figure` shrinks this far to fit the page, and scrolls beyond."""
MONOSPACE_PIXELS = 7.5
"""The width of a character in a `figure`."""


def element(name: str, content: str = "", /, *, title: str = "", **attributes: object) -> str:
    """Return an element around `content`, which is SVG already; `title` is its tooltip.

    Attributes that are None are left out; `class_` is `class`, and `_` in a name stands for `-`.
    """
    given = "".join(
        f' {key.rstrip("_").replace("_", "-")}="{escape(_number(value))}"'
        for key, value in attributes.items()
        if value is not None
    )
    inner = (f"<title>{words(title)}</title>" if title else "") + content
    return f"<{name}{given}>{inner}</{name}>" if inner else f"<{name}{given}/>"


def text(content: str, x: float, y: float, class_: str = "small", **attributes: Any) -> str:
    """Return a text element. The attributes are those of `element`."""
    if "small" in class_.split() and content:
        # Small labels stand close together, and the reader's browser picks the font. So the text is fitted to
        # the width that the layout gave it.
        attributes |= {"textLength": SMALL_FONT_PIXELS * len(content), "lengthAdjust": "spacingAndGlyphs"}
    return element("text", words(content), x=x, y=y, class_=class_, **attributes)


def line(x1: float, y1: float, x2: float, y2: float, **attributes: Any) -> str:
    """Return a line element. The attributes are those of `element`."""
    return element("line", x1=x1, y1=y1, x2=x2, y2=y2, **attributes)


def rect(x: float, y: float, width: float, height: float, class_: str, **attributes: Any) -> str:
    """Return a rectangle. The attributes are those of `element`."""
    return element("rect", x=x, y=y, width=width, height=height, class_=class_, **attributes)


def badge(label: str, x: float, y: float) -> str:
    """Return the SVG for a short label in a rounded box that is centred on (`x`, `y`)."""
    width = max(18.0, len(label) * MONOSPACE_PIXELS + 10)
    plate = rect(x - width / 2, y - 9, width, 18, "edge-badge", rx=9)
    return plate + text(label, x, y + 3.5, "edge-number", text_anchor="middle")


def picture(parts: Iterable[str], width: float, height: float, **attributes: Any) -> str:
    """Return the outermost element. The attributes are those of `element`."""
    attributes |= {"viewBox": f"0 0 {width:.0f} {height:.0f}", "width": round(width), "height": round(height)}
    return element("svg", "".join(parts), xmlns="http://www.w3.org/2000/svg", **attributes)


def group(parts: Iterable[str], *, title: str = "", class_: str | None = None) -> str:
    """Return elements as one, with one hover title."""
    return element("g", "".join(parts), title=title, class_=class_)


def figure(parts: Iterable[str], width: float, height: float, name: str, title: str) -> str:
    """Return an SVG picture to embed in an HTML page, whose style sheet it uses.

    `name` is used for the picture's ids, and must be unique in the page.
    """
    head = element("path", d="M0 0 L10 5 L0 10 z", class_="head")
    sizes = {"viewBox": "0 0 10 10", "refX": 9, "refY": 5, "markerWidth": 6, "markerHeight": 6}
    marker = element("marker", head, title="", id=f"{name}-head", orient="auto", **sizes)
    parts = [element("defs", marker), *parts]
    style = f"min-width: {width * MIN_SCALE:.0f}px"
    return picture(parts, width, height, title=title, class_="figure", role="img", style=style)


def arrow(path: str, name: str, class_: str) -> str:
    """Return a path that ends in the arrowhead of the `figure` of that name."""
    return element("path", d=path, class_=class_, marker_end=f"url(#{name}-head)")


def words(content: str) -> str:
    """Return a text as SVG may hold it: escaped, and without characters that no XML may have."""
    return escape("\n".join(printable(each) for each in content.split("\n")), quote=False)


def _number(value: object) -> str:
    return f"{value:.1f}".removesuffix(".0") if isinstance(value, float) else str(value)
