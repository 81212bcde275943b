"""Undoes what copying from a page or a chat does to TOML."""

from __future__ import annotations

import re

_STRINGS = (
    r"'''.*?(?:'''|\Z)",
    r'"""(?:\\.?|[^\\])*?(?:"""|\Z)',
    r"'[^'\n]*'?",
    r'"(?:\\.|[^"\\\n])*"?',
    r"#[^\n]*",
)
"""Strings and comments. One without an end matches too, so that no text is scanned twice."""
_PASTED = re.compile(
    "|".join([*_STRINGS, r"(?P<pasted>^```\w*|[\xa0\u2007\u202f])"]), re.DOTALL | re.MULTILINE
)


def without_paste_marks(text: str) -> str:
    """Return TOML with spaces in place of code fences, and of no-break spaces outside its strings."""
    if text.isascii() and "```" not in text:
        return text
    return _PASTED.sub(lambda found: " " * len(found[0]) if found["pasted"] else found[0], text)
