"""Raft snapshots: their content, their encoding, and the reassembly of chunks (paper 7; thesis 5).

A snapshot replaces the log up to an index. It holds the state after applying that prefix, including the
client sessions (thesis 6.3). For replication it also holds the index and term of the prefix's last entry, its
digest, and the configuration at that entry.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from ..json_text import encoder, reread
from .log import Configuration

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..contract import Body, Json

_text = encoder(sort_keys=True)


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state up to `index`, whose entry is of `term` and whose log prefix has `digest`."""

    index: int
    term: int
    digest: str
    configuration: Configuration
    machine: Json
    sessions: Mapping[str, tuple[int, Body]]

    def content(self) -> dict[str, Json]:
        """Return it as a JSON object."""
        return {
            "index": self.index,
            "term": self.term,
            "digest": self.digest,
            "configuration": [
                self.configuration.index,
                self.configuration.term,
                list(self.configuration.members),
            ],
            "machine": self.machine,
            "sessions": {client: list(last) for client, last in self.sessions.items()},
        }

    def text(self) -> str:
        """Return ASCII JSON that is equal for equal snapshots, so chunks from two senders fit together."""
        return _text(self.content())


class EncodedSnapshot(NamedTuple):
    """The text of the snapshot that ends at `last_index`."""

    last_index: int
    text: str


def from_content(content: Mapping[str, Json]) -> Snapshot:
    index, term, members = content["configuration"]
    return Snapshot(
        content["index"],
        content["term"],
        content["digest"],
        Configuration(index, term, tuple(members)),
        content["machine"],
        {client: (msg_id, answer) for client, (msg_id, answer) in content["sessions"].items()},
    )


def from_text(text: str) -> Snapshot:
    return from_content(reread(text))


@dataclass(frozen=True, slots=True)
class Incoming:
    """The part of a snapshot that has arrived: from which leader, in which term, up to which index."""

    leader: str
    term: int
    index: int
    text: str = ""

    def with_part(self, offset: int, data: str) -> Incoming:
        """Append a chunk that continues the text. Ignore a duplicate or one that would leave a gap."""
        return replace(self, text=self.text + data) if offset == len(self.text) else self
