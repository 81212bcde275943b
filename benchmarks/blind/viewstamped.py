"""Viewstamped Replication (Liskov and Cowling, 2012), with the view and the log on disk.

The disk takes the place of the paper's recovery protocol. Reads go through the log, and backups refuse
clients. A position is an op-number. The journal's first record names the file with the checkpoint's values.
"""

import json
import os
from pathlib import Path

from textbook.journal import Record
from textbook.node import REFUSED, Message

from .replica import Replica, entry_for

# The bugs, each by the name of its adapter.
LONGEST_LOG = "Viewstamped1"
UNSYNCED_CHECKPOINT = "Viewstamped2"
REPLAYED_TAIL = "Viewstamped3"


class Viewstamped(Replica):
    """A replica. Its status is normal while `normal` equals `number`, and view-change otherwise."""

    def __init__(self) -> None:
        super().__init__()
        self.normal = 0  # The latest view in which the status was normal. The log is a prefix of that view's.
        self.log: list[Message] = []
        for record in self.journal.recovered:
            if "checkpoint" in record:
                self.values = read_values(Path(record["checkpoint"]))
                self.base = self.applied = record["after"]
            self.number, self.normal = record["view"], record["normal"]
            self.log[record["after"] - self.base :] = record["entries"]
        if self.bug == REPLAYED_TAIL:
            self.commit(self.end)

    @property
    def end(self) -> int:
        return self.base + len(self.log)

    def record(self, after: int, entries: list[Message]) -> Record:
        return {"view": self.number, "normal": self.normal, "after": after, "entries": entries}

    def store(self, after: int, entries: list[Message]) -> None:
        """Put entries in place of all after a position. They and the views reach the disk in one step."""
        self.log[after - self.base :] = entries
        self.journal.append(self.record(after, entries))

    def store_number(self) -> None:
        self.store(self.end, [])

    def checkpoint(self, entries: list[Message]) -> None:
        """Begin a new journal from the present values, with these entries after them."""
        self.base = self.applied
        self.log = entries
        path = Path(f"checkpoint-{self.base}")
        write_values(path, self.values, sync=self.bug != UNSYNCED_CHECKPOINT)
        self.journal.replace([{**self.record(self.base, entries), "checkpoint": path.name}])
        for other in set(Path().glob("checkpoint-*")) - {path}:
            other.unlink()

    def transfer(self, after: int) -> Message:
        if after < self.base:
            return {**self.transfer(self.applied), "values": self.values}
        return {"after": after, "entries": self.log[after - self.base :]}

    def install(self, transfer: Message) -> None:
        after, entries = transfer["after"], transfer["entries"]
        if "values" in transfer and after > self.applied:
            self.values = transfer["values"]
            self.applied = after
            self.checkpoint(entries)
        else:
            executed = max(0, self.applied - after)
            self.store(after + executed, entries[executed:])

    def report(self, applied: int) -> Message:
        return {"normal": self.normal, "end": self.end, "transfer": self.transfer(applied)}

    def take_over(self, report: Message) -> bool:
        """Take the log of the latest normal view, and of two such logs the longer (section 4.2)."""
        newer = (report["normal"], report["end"]) > (self.normal, self.end)
        if self.bug == LONGEST_LOG:
            newer = report["end"] > self.end
        self.normal = self.number
        if newer:
            self.install(report["transfer"])
        else:
            self.store_number()
        return True

    def receive(self, transfer: Message | None, commit: int) -> tuple[int, bool]:
        if transfer and self.fits(transfer):
            self.normal = self.number
            self.install(transfer)
        if self.normal != self.number:
            return self.applied, False
        self.commit(min(commit, self.end))
        return self.end, True

    def fits(self, transfer: Message) -> bool:
        """Return whether a transfer is news, and begins in a part of the log that the primary has too."""
        shared = self.applied
        if self.normal == self.number:
            shared = self.end
            if transfer["after"] + len(transfer["entries"]) <= self.end:
                return False
        return "values" in transfer or transfer["after"] <= shared

    def commit(self, position: int) -> None:
        while self.applied < position:
            entry = self.log[self.applied - self.base]
            self.applied += 1
            self.tell(entry["ticket"], {"result": self.execute(entry)})
        if self.applied - self.base >= self.checkpoint_every:
            self.checkpoint(self.log[self.applied - self.base :])

    async def on_operation(self, request: Message) -> Message:
        if not self.leading:
            return REFUSED
        entry = entry_for(request)
        self.store(self.end, [entry])
        self.notify()
        return await self.expect(entry["ticket"], request["timeout"])


def write_values(path: Path, values: dict[str, int | None], *, sync: bool) -> None:
    with path.open("w") as file:
        file.writelines(json.dumps(pair) + "\n" for pair in values.items())
        file.flush()
        if sync:
            os.fsync(file.fileno())
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def read_values(path: Path) -> dict[str, int | None]:
    values = {}
    for line in path.read_bytes().splitlines():
        try:
            key, value = json.loads(line)
        except ValueError:
            break
        values[key] = value
    return values


if __name__ == "__main__":
    Viewstamped().run()
