"""The lock servers' replicated state machine: sessions and their locks (Burrows 2006).

A command is a session's request, with the master's term, its time `now`, and the end of a lease that starts
now (`until`). The times are from the master's steady clock, so they are meaningless to another master.
"""

from collections.abc import Mapping

from .. import Json
from ..errors import CONFLICT, PRECONDITION_FAILED, error_body
from ..state_machine import PlainMachine


class Locks(PlainMachine):
    """The sessions, their lease expiry times, and the locks that they hold."""

    def __init__(self) -> None:
        self.term = self.token = 0
        self.leases: dict[str, int] = {}  # when the lease of a session ends
        self.holders: dict[str, tuple[str, int]] = {}  # which session holds a lock, and its token

    def apply(self, command: Mapping[str, Json], at: int = 0) -> dict[str, Json]:
        """Expire sessions, then apply a request. Requests are idempotent."""
        wish = command["type"]
        session = command["session"]
        lock = command["lock"]
        if command["term"] > self.term:
            self.extend_leases(command["term"], command["until"])
        self.end_sessions(command["now"])
        if wish == "release":
            if self.may_release(session, lock):
                del self.holders[lock]
        elif wish != "open" and session not in self.leases:
            return error_body(PRECONDITION_FAILED, "the session has ended")
        elif wish == "acquire":
            return self.acquire(session, lock)
        else:
            self.leases[session] = command["until"]
        return {"type": f"{wish}_ok"}

    def extend_leases(self, term: int, until: int) -> None:
        """Restart all leases under a new master, which can't know their remaining time (2.9)."""
        self.term = term
        self.leases = dict.fromkeys(self.leases, until)

    def end_sessions(self, now: int) -> None:
        """End the sessions whose leases are over, and free their locks (2.8)."""
        self.leases = {session: until for session, until in self.leases.items() if until > now}
        self.holders = {lock: held for lock, held in self.holders.items() if held[0] in self.leases}

    def acquire(self, session: str, lock: str) -> dict[str, Json]:
        """Give a lock to one session at a time, each time with a greater token: the sequencer (2.4)."""
        if lock not in self.holders:
            self.token += 1
            self.holders[lock] = session, self.token
        holder, token = self.holders[lock]
        if holder != session:
            return error_body(CONFLICT, "another session holds the lock")
        return {"type": "acquire_ok", "token": token}

    def may_release(self, session: str, lock: str) -> bool:
        """Let only the holder release a lock: a late release must not free the next holder's."""
        return lock in self.holders and self.holders[lock][0] == session
