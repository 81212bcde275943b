"""Says what a file is that holds no text, so that its user doesn't look for an encoding."""

from __future__ import annotations

ARCHIVES = (b"PK\x03\x04", b"7z\xbc\xaf")
EXPECTED = "expected JSON lines, a JSON array, EDN, a table or a log"


def what_it_is(head: bytes) -> str:
    """Return why a file that can't be read is no history, or "" if its first bytes don't show that."""
    if head.startswith(ARCHIVES) or head[257:262] == b"ustar":
        return "this is an archive: unpack it, or save it as CSV if it is a spreadsheet"
    if b"\0" not in head:
        return ""
    return (
        f"this is a binary file, {EXPECTED}; of dbcop's formats, only JSON and text are read. If it is "
        "UTF-16 without a byte order mark, use --encoding utf-16-le"
    )
