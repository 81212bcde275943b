"""How long a Paxos acceptor takes to restart with many keys, in processor time.

    python benchmarks/acceptor_restart.py [KEYS ...]

The log is as long as it gets: a snapshot, and as many bytes of records after it.
"""

from __future__ import annotations

import sys
import tempfile
import time
from pathlib import Path

from splitbrain.systems.contract import Now, Started
from splitbrain.systems.json_text import encode
from splitbrain.systems.paxos import Paxos
from splitbrain.systems.paxos.acceptor import Acceptor
from splitbrain.systems.runtime.log import Log

BALLOT = [1, "proposer1"]


def longest_log(keys: int) -> list[str]:
    """Return the records of an acceptor with so many keys, just before its next compaction."""
    names = [f"k{number}" for number in range(keys)]
    state = {"promised": dict.fromkeys(names, BALLOT), "accepted": dict.fromkeys(names, (BALLOT, 1))}
    snapshot = encode({"type": "snapshot", **state})
    record = encode({"type": "accepted", "key": names[-1], "ballot": BALLOT, "value": 1})
    return [snapshot, *[record] * (len(snapshot) // len(record))]


def restart_seconds(keys: int) -> float:
    """Return the time from opening the log to the end of the node's first step."""
    members = Paxos.members()
    me = next(member for member in members if member.role == "acceptor")
    with tempfile.TemporaryDirectory() as folder:
        log = Log(Path(folder))
        log.replace(longest_log(keys))
        log.close()
        began = time.process_time()
        log = Log(Path(folder))
        Acceptor(me, members).step(Started(log.recovered.records, None, 1), Now(0, 0))
        log.close()
        return time.process_time() - began


if __name__ == "__main__":
    for count in map(int, sys.argv[1:] or (50_000, 471_000)):
        print(f"{count:,} keys: {restart_seconds(count):.1f} s")
