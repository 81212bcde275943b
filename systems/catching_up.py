"""How a node shows that it is catching up while a snapshot arrives, although its position stays the same."""

from .contract import SECOND

NOTE = "snapshot-arriving"
CHUNK_SETTING = "snapshot_chunk"
"""The setting with the size of a snapshot's chunks. Some cases of a search use its lowest variation."""
MAX_TRANSFERS = 16
"""How many snapshots are remembered. Several peers may be sending theirs at once."""


class TransferClock:
    """Limits a node's progress reports on an incoming snapshot to one a second. A quick transfer has none."""

    def __init__(self) -> None:
        self._since: dict[int, int] = {}  # by snapshot: the time of its first chunk or its last note

    def is_worth_a_note(self, snapshot: int, now: int) -> bool:
        is_due = now - self._since.setdefault(snapshot, now) >= SECOND
        if is_due:
            self._since[snapshot] = now
        if len(self._since) > MAX_TRANSFERS:
            del self._since[next(iter(self._since))]
        return is_due
