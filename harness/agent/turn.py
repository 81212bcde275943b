"""The agent that holds a host for a whole command, also between its runs (`claims.py`).

    {"turn": ...}       -> {"machine": the ID of this machine}
    {"take": command}   -> {"taken": {"command": another that has the host or "", "run": the same for a run}}
    {"close": {}}

Any other message only renews the lease. The claim ends with that, in case the controller vanishes.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

from .claims import HOST, TURN, Claim, identity
from .leftovers import CLOSED, end
from .time_limits import stretched

LEASE_SECONDS = 60.0


def main() -> None:
    """Serve over standard input and output, in the folder that the argument names."""
    run = Path(sys.argv[2])
    turn = Claim(TURN)
    for number in (signal.SIGALRM, signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        with suppress(KeyboardInterrupt, OSError, ValueError):
            _serve(run, turn)
    finally:
        signal.alarm(0)
        turn.release()
        end(run)


def _serve(run: Path, turn: Claim) -> None:
    while True:
        signal.alarm(round(stretched(LEASE_SECONDS)))
        match json.loads(sys.stdin.buffer.readline()):
            case {"turn": _}:
                _say({"machine": identity(run.parent)[0]})
            case {"take": command}:
                holder = "" if turn.holder() == command else turn.take(command)
                _say({"taken": {"command": holder, "run": Claim(HOST).holder()}})
            case {"close": _}:
                (run / CLOSED).touch()
                return


def _say(message: object) -> None:
    os.write(1, json.dumps(message).encode() + b"\n")
