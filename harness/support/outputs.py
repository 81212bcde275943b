"""The one rule for files that the user names for output: replace only what splitbrain wrote, and atomically.

A file is known as ours by its content, so the rule needs no records, and holds for the files of earlier
releases. An empty file, as `mktemp` makes one, may be replaced too. `cli/outputs.py` lists the options.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, NamedTuple

from ..errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

HEAD_BYTES = 4096


class Kind(NamedTuple):
    """A kind of file that splitbrain writes. `head` matches the beginning of such a file, and of no other."""

    name: str
    head: bytes

    def is_in(self, file: Path) -> bool:
        with file.open("rb") as stream:
            head = stream.read(HEAD_BYTES)
        return not head or re.match(self.head, head, re.DOTALL) is not None

    def or_else(self, other: Kind) -> Kind:
        return Kind(f"{self.name} or {other.name}", self.head + b"|" + other.head)


BASELINE = Kind("baseline", rb'\{\s*("version": \d+,\s*)?"campaign": |\{?[\s\0]*\Z')
CERTIFICATE = Kind("certificate", rb'\{"version": \d+, (?=[^\n]*"(kind|model|claim|level)": )')
DIAGRAM = Kind("diagram", rb'<svg xmlns="[^"]+" role="img" [^>]*><style>\s*svg \{ color-scheme: light dark;')
FINDINGS_ARCHIVE = Kind("archive of findings", rb"\x1f\x8b\x08\x08.{6}archive of findings\0")
GRAPH = Kind("graph", rb'digraph witness \{|<graphml .* attr\.name="blamed"')
JUNIT = Kind(
    "JUnit report",
    rb"<\?xml version='1.0' encoding='[\w-]+'\?>\s+(<testsuites />|(<testsuites>\s+)?"
    rb'<testsuite name="[^"]*" tests="\d+" failures="\d+" errors="\d+" skipped="\d+" time="\d+\.\d{3}")',
)
PAGE = Kind(
    "page",
    rb'<!doctype html>.*<meta name="color-scheme" content="light dark">\s+'
    rb"<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline';",
)
PLAN = Kind(  # nobody types all fields
    "plan",
    rb'\{\n  "seed": \d+,\n  "duration": [\d.]+,\n  "recovery": [\d.]+,\n  "faults": '
    rb'(\[\],\n  "version": |\[\n    \{\n      "id": .*\n      "at": [^\n]*\n      "when": .*"parameters": )',
)
REPLAY_FILE = Kind("replay file", rb'\{\s*"format": "splitbrain-replay"')
STORY_TEXT = Kind("story", rb"INVALID  .*simulated\s+with\s+seed\s")
RUN_ARCHIVE = Kind("archive of a run", rb"PK\x03\x04.{26}[\w.-]+-[0-9a-f]{6}[\w-]*/")


def refuse_foreign(target: Path, kind: Kind, option: str = "") -> None:
    """Raise `UsageError` if writing a file of this kind would destroy one that is not such a file of ours."""
    if _is_device(target) or not os.path.isfile(target):  # noqa: PTH113  it never raises
        return
    if not (os.access(target, os.R_OK) and kind.is_in(target)):
        raise UsageError(
            f"{option or 'This'} would overwrite {target}, which is no {kind.name} from splitbrain; "
            "remove it, or choose another name."
        )


def check_output(option: str, target: Path, kind: Kind) -> None:
    """Raise `UsageError` if an option's file may not or can't be written, before the work for it is done."""
    refuse_foreign(target, kind, option)
    folder = target.absolute().parent
    if not folder.is_dir():
        raise UsageError(f"{option}: {target} can't be written: there is no folder {folder}.")
    if target.is_dir() or not os.access(target if target.exists() else folder, os.W_OK):
        raise UsageError(f"{option}: {target} can't be written.")


def write_output(target: Path, content: str | bytes, kind: Kind) -> None:
    """Write a file that the user has named, also through a link, or raise `UsageError`."""
    from .files import replace_file

    refuse_foreign(target, kind)
    replace_file(target.resolve() if target.is_symlink() and not _is_device(target) else target, content)


def _is_device(path: Path) -> bool:
    return str(path.parent) in ("/dev", "/dev/fd", "/proc/self/fd")
