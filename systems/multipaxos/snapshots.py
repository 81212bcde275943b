"""Snapshots, which replace the applied slots (Chandra, Griesemer & Redstone, Paxos Made Live, 2007, 5.5).

A server that asks for a slot which is gone gets the snapshot instead. Its text may be longer than a message,
so the receiver asks for one chunk after the other. A transfer stays with its snapshot while the sender takes
newer ones, or a slow one would never end.

    receiver                          sender
    missed {first}              ->    `on_missed` begins an `Upload`, or repeats a lost chunk
    `on_chunk` adds to its text <-    chunk {slot, offset, data, size}
    next_chunk {slot, offset}   ->    `on_next_chunk` sends the chunk at that offset

With `size` characters, the receiver persists the snapshot, and `wrote_snapshot` installs it. A slot is a
position in the log. Slots up to `done` are applied, and those up to `compacted` are in the snapshot.

A snapshot holds the last applied slot, the state machine's `state`, and the `answers` to each client's last
request. Taking or installing one prunes the tables of `Learner` and `Acceptor` that are kept by slot:

    chosen      the commands that are known to be chosen
    far_ahead   chosen commands that don't fit in the log yet
    accepted    the accepted proposal with the highest ballot
    waiting     the request to answer once the slot's command is applied

The setting `patience` is the shortest election timeout, in seconds.
"""

from dataclasses import dataclass
from typing import NamedTuple

from .. import Json
from ..json_text import MAX_BATCH_BYTES, encode, reread
from .acceptor import Acceptor
from .learner import Learner

MAX_UPLOAD_SILENCE = 10
"""How long a snapshot's receiver may request no chunk, as a multiple of the setting `patience`.

After that, the next compaction drops the snapshot that was being sent.
"""


@dataclass
class Upload:
    """The `text` of the snapshot up to `slot`, of which the chunk at `offset` was last sent at `sent_at`."""

    slot: int
    text: str
    offset: int = 0
    sent_at: float = 0.0


class Download(NamedTuple):
    """The text that has arrived so far of the snapshot of the slots up to `slot`."""

    slot: int
    text: str


class Snapshots(Acceptor, Learner):
    """Takes, sends and installs snapshots."""

    def setup(self) -> None:
        super().setup()
        self.snapshot_text = ""
        self.chunk_size: int = self.settings.get("snapshot_chunk", MAX_BATCH_BYTES)
        if self.chunk_size < 1:
            raise ValueError(f"`snapshot_chunk` must be at least 1 character, not {self.chunk_size}.")
        self.uploads: dict[str, Upload] = {}  # by receiver
        self.downloads: dict[str, Download] = {}  # by sender

    def take_snapshot(self) -> dict[str, Json]:
        """Return a snapshot of the state after the applied slots, and discard those slots.

        It includes each client's last answer, so that retries are still recognised.
        """
        snapshot = {"slot": self.done, "state": self.state.snapshot(), "answers": self.answers}
        self.replace_slots(snapshot)
        self.uploads = {peer: upload for peer, upload in self.uploads.items() if self.is_running(upload)}
        return snapshot

    def is_running(self, upload: Upload) -> bool:
        return bool(self.now - upload.sent_at < MAX_UPLOAD_SILENCE * self.settings["patience"])

    def replace_slots(self, snapshot: dict[str, Json]) -> None:
        """Forget the slots that a snapshot covers. Clients that still wait for one of them will ask again."""
        last = self.compacted = snapshot["slot"]
        self.snapshot_text = encode(snapshot)
        self.chosen = {slot: command for slot, command in self.chosen.items() if slot > last}
        self.accepted = {slot: proposal for slot, proposal in self.accepted.items() if slot > last}
        self.waiting = {slot: request for slot, request in self.waiting.items() if slot > last}
        self.far_ahead = {slot: command for slot, command in self.far_ahead.items() if slot > last}
        self.downloads = {peer: download for peer, download in self.downloads.items() if download.slot > last}

    def wrote_snapshot(self, snapshot: dict[str, Json]) -> None:
        """Restore the state from a snapshot, and then apply the chosen commands that follow it."""
        self.replace_slots(snapshot)
        self.done = snapshot["slot"]
        self.state.restore(snapshot["state"])
        self.answers = {client: (msg_id, answer) for client, (msg_id, answer) in snapshot["answers"].items()}
        self.note("snapshot-installed", slot=self.done, after=None)
        self.apply_chosen()

    def on_missed(self, src: str, first: int) -> None:
        """Send the snapshot if the missed commands are gone. A server asks again at each heartbeat."""
        if first > self.compacted:
            super().on_missed(src, first)
            return
        upload = self.uploads.get(src)
        # Begin a transfer, unless one is under way that covers `first`. A single chunk needs no state.
        if upload is None or upload.slot < first:
            upload = Upload(self.compacted, self.snapshot_text)
            if len(upload.text) > self.chunk_size:
                self.uploads[src] = upload
            self.send_chunk(src, upload)
        elif self.now - upload.sent_at > self.settings["patience"]:  # the chunk or its answer was lost
            self.send_chunk(src, upload)

    def on_next_chunk(self, src: str, slot: int, offset: int) -> None:
        """Send the chunk that follows what has arrived, unless it is on its way."""
        upload = self.uploads.get(src)
        if upload is not None and upload.slot == slot and upload.offset != offset:
            upload.offset = offset
            self.send_chunk(src, upload)

    def send_chunk(self, receiver: str, upload: Upload) -> None:
        upload.sent_at = self.now
        data = upload.text[upload.offset : upload.offset + self.chunk_size]
        size = len(upload.text)
        self.send(receiver, "chunk", after=None, slot=upload.slot, offset=upload.offset, data=data, size=size)

    def on_chunk(self, src: str, slot: int, offset: int, data: str, size: int) -> None:
        """Collect a snapshot, and install it. Ignore a chunk that doesn't continue the text."""
        if slot <= self.done:
            return
        download = self.downloads.get(src, Download(slot, ""))
        text = download.text if download.slot == slot else ""
        if offset == len(text):
            text += data
        self.downloads[src] = Download(slot, text)
        if len(text) == size:
            self.persist("snapshot", snapshot=reread(text))
        else:
            self.note_transfer(slot, len(text))
            self.send(src, "next_chunk", after=None, slot=slot, offset=len(text))
