"""Finds the commands and files of a cluster's nodes that a bug report has to show.

A node's command is left out only if a reader can make it from one that is shown, by putting the node's
address in place of the other's.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from .commands import replaced

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

PLACE = "/tmp/cluster"  # noqa: S108  the reader makes it, and `mkdir` refuses one that exists
"""The folder for the nodes in a report's steps. It is absolute, since a server may change its folder."""


@dataclass
class StartPart:
    """The commands that prepare a node, the one that starts it, or one of its files."""

    node: str
    address: str
    what: Literal["prepared", "started", "restarted", "file"]
    text: str
    file: str = ""
    alike: list[str] = field(default_factory=list)
    """The other nodes that this stands for."""
    has_address: bool = False
    """Whether those have their own address in place of this node's. If not, they have the very same text."""

    def take_in(self, other: StartPart) -> bool:
        """Let this stand for another node's part too, if a reader can derive that; return whether it does."""
        if (self.what, self.file) != (other.what, other.file):
            return False
        has_address = other.text != self.text
        if has_address and other.text != replaced(self.text, {self.address: other.address}):
            return False
        if self.alike and has_address != self.has_address:
            return False
        self.alike.append(other.node)
        self.has_address = has_address
        return True


def distinct_parts(nodes: Sequence[str], starts: Mapping[str, Mapping[str, Any]]) -> list[StartPart]:
    """Return the parts of the nodes' starts that differ by more than an address, in the order of a set-up."""
    shown: list[StartPart] = []
    for node in nodes:
        for part in _parts_of(node, starts.get(node, {})):
            if not any(earlier.take_in(part) for earlier in shown):
                shown.append(part)
    return sorted(shown, key=lambda part: ("file", "prepared", "started", "restarted").index(part.what))


def _parts_of(node: str, start: Mapping[str, Any]) -> Iterator[StartPart]:
    if "command" not in start:
        return
    address = start["address"]
    for path, content in start["shown_files"].items():
        yield StartPart(node, address, "file", content, file=path)
    if start["prepared"]:
        yield StartPart(node, address, "prepared", "\n".join(start["prepared"]))
    yield StartPart(node, address, "started", start["shown"])
    if restart := start.get("shown_restart"):
        yield StartPart(node, address, "restarted", restart)
