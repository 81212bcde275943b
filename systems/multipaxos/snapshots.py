"""Snapshots, which replace the applied slots (Chandra, Griesemer & Redstone, Paxos Made Live, 2007, 5.5).

A server that asks for a slot which is gone gets the snapshot instead. Its text may be longer than a message,
so the receiver asks for one chunk after the other.
"""

from typing import NamedTuple

from .. import Json
from ..json_text import MAX_BATCH_BYTES, encode, reread
from .acceptor import Acceptor
from .learner import Learner


class Download(NamedTuple):
    """The text that has arrived so far of the snapshot that `sender` has of the slots up to `slot`."""

    sender: str
    slot: int
    text: str


class Snapshots(Acceptor, Learner):
    """Takes, sends and installs snapshots."""

    def setup(self) -> None:
        super().setup()
        self.snapshot_text = ""
        self.download = Download("", 0, "")

    def take_snapshot(self) -> dict[str, Json]:
        """Return the state after the applied slots, and forget those. Retries need the answers too."""
        snapshot = {"slot": self.done, "state": self.state.snapshot(), "answers": self.answers}
        self.replace_slots(snapshot)
        return snapshot

    def replace_slots(self, snapshot: dict[str, Json]) -> None:
        """Forget the slots that a snapshot covers. Clients that still wait for one of them will ask again."""
        last = self.compacted = snapshot["slot"]
        self.snapshot_text = encode(snapshot)
        self.chosen = {slot: command for slot, command in self.chosen.items() if slot > last}
        self.accepted = {slot: proposal for slot, proposal in self.accepted.items() if slot > last}
        self.waiting = {slot: request for slot, request in self.waiting.items() if slot > last}

    def wrote_snapshot(self, snapshot: dict[str, Json]) -> None:
        """Go on from a snapshot, with the chosen commands that follow it."""
        self.replace_slots(snapshot)
        self.done = snapshot["slot"]
        self.state.restore(snapshot["state"])
        self.answers = {client: (msg_id, answer) for client, (msg_id, answer) in snapshot["answers"].items()}
        self.note("snapshot-installed", slot=self.done, after=None)
        self.apply_chosen()

    def on_missed(self, src: str, first: int) -> None:
        """Send the snapshot if the missed commands are gone."""
        if first <= self.compacted:
            self.on_next_chunk(src, self.compacted, offset=0)
        else:
            super().on_missed(src, first)

    def on_next_chunk(self, src: str, slot: int, offset: int) -> None:
        """Send a chunk, unless a newer snapshot has replaced that one."""
        if slot == self.compacted:
            data = self.snapshot_text[offset : offset + MAX_BATCH_BYTES]
            size = len(self.snapshot_text)
            self.send(src, "chunk", after=None, slot=slot, offset=offset, data=data, size=size)

    def on_chunk(self, src: str, slot: int, offset: int, data: str, size: int) -> None:
        """Collect a snapshot, and install it. A first chunk that comes again resumes a stalled download."""
        text = self.download.text if (self.download.sender, self.download.slot) == (src, slot) else ""
        if slot <= self.done or offset not in (0, len(text)):
            return
        if offset == len(text):
            text += data
        self.download = Download(src, slot, text)
        if len(text) == size:
            self.persist("snapshot", snapshot=reread(text))
        else:
            self.send(src, "next_chunk", after=None, slot=slot, offset=len(text))
