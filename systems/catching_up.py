"""How a node shows that it is catching up while a snapshot arrives, although its position stays the same."""

from .contract import SECOND

NOTE = "snapshot-arriving"
CHUNK_SETTING = "snapshot_chunk"
"""The setting with the size of a chunk, of which some cases of a search take the lowest variation."""


class TransferClock:
    """Says when to note that a snapshot is still arriving: once a second, so never for a quick one."""

    def __init__(self) -> None:
        self._snapshot: int | None = None
        self._since = 0

    def is_worth_a_note(self, snapshot: int, now: int) -> bool:
        is_new = snapshot != self._snapshot
        is_due = not is_new and now - self._since >= SECOND
        if is_new or is_due:
            self._snapshot = snapshot
            self._since = now
        return is_due
