"""Keeps a JUnit report from showing only passes after a command that did not pass."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree as ET

from ..errors import CommandError
from ..support.outputs import JUNIT, write_output

EMPTY = '<testsuite name="splitbrain" tests="0" failures="0" errors="0" skipped="0" time="0.000" />'


class JunitFile:
    """The file that a command is about to write. What it holds until then is from an earlier command."""

    def __init__(self, path: str) -> None:
        self._path = Path(path)
        self._earlier = self._version()

    def note_failure(self, verb: str, code: int) -> None:
        """Give the report an error, unless this command has written one. Somebody else's file stays as it is.

        The command's own message is not repeated, since it may quote a secret that no stored run tells of.
        """
        with suppress(CommandError, OSError, ET.ParseError):
            is_new = self._version() != self._earlier
            if is_new or self._path.is_file() or (self._path.parent.is_dir() and not self._path.exists()):
                report = self._path.read_text(encoding="utf-8") if is_new else EMPTY
                message = f"`splitbrain {verb}` ended with exit code {code}. Its output says why."
                write_output(self._path, with_an_error(report, message), JUNIT)

    def _version(self) -> tuple[int, int] | None:
        with suppress(OSError):
            if self._path.is_file():
                return self._path.stat().st_ino, self._path.stat().st_mtime_ns
        return None


def with_an_error(report: str, message: str) -> str:
    """Return a report of ours with one more test case, unless it has a failure or an error already."""
    root = ET.fromstring(report)  # noqa: S314  we wrote it
    if root.find(".//failure") is not None or root.find(".//error") is not None:
        return report
    suite = root
    if root.tag == "testsuites":
        root.append(suite := ET.fromstring(EMPTY))  # noqa: S314  as above
    case = ET.SubElement(suite, "testcase", classname="splitbrain", name="the command passed")
    ET.SubElement(case, "error", message=message).text = message
    suite.attrib |= {"tests": str(int(suite.attrib["tests"]) + 1), "errors": "1"}
    ET.indent(root)
    return ET.tostring(root, encoding="unicode", xml_declaration=True) + "\n"
