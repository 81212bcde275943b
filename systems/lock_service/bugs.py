"""Seeded bugs of the lock service and its users: each removes one rule by overriding one method."""

from ..contract import SECOND
from ..system import SeededBugs
from .locks import Locks
from .resource import Resource
from .server import LockServer
from .worker import Worker

BUGS = SeededBugs({"worker": Worker, "resource": Resource, "server": LockServer}, time_limit=14)


@BUGS.seed("L1", "MUTEX", "etcd issue 11456", plan="held-up.json")
class LeaseNotRechecked(Worker):
    """A paused worker resumes and keeps using a lock that it has lost."""

    def holds_lease(self) -> bool:
        """Always return True, so that a worker goes on using its lock after the lease has expired.

        The correct rule: the lease is checked again after each wait.
        """
        return True


@BUGS.seed("L2", "MUTEX LIN", "Burrows 2006, section 2.4")
class NoFencing(Resource):
    """The resource accepts a late write from a former holder."""

    def is_valid(self, file: str, token: int) -> bool:
        """Accept any fencing token, even an outdated one.

        The correct rule: a token is refused if a higher one has been seen.
        """
        return True


@BUGS.seed("L3", "MUTEX", "CURATOR-604", plan="held-up.json")
class LockByDeadSession(Worker):
    """A worker keeps using its old session's lock in a new session."""

    def end_session(self) -> None:
        """Open a new session, but go on working as if the old session's lock were still held.

        The correct rule: a lock is lost with its session.
        """
        self.started()


class LocksOfAnyone(Locks):
    """Locks that any session can release."""

    def may_release(self, session: str, lock: str) -> bool:
        """Let any session release a lock that is held.

        The correct rule: only the holder may release it.
        """
        return lock in self.holders


# Long leases, so that one worker can sleep past its own while another sleeps within its own.
@BUGS.seed("L4", "MUTEX", "Burrows 2006, section 2.3", settings={"lease": 6.0})
class AclUnchecked(LockServer):
    """Any session may release any lock.

    A worker that comes late releases the lock of its successor.
    """

    machine = LocksOfAnyone


class LeasesOfFormerMaster(Locks):
    """Leases that keep the expiry times of an earlier master's clock."""

    def extend_leases(self, term: int, until: int) -> None:
        """Do nothing, so that the expiry times from the previous master's clock stay in force.

        The correct rule: a new master restarts all leases.
        """


# The processes of one machine have one steady clock.
@BUGS.seed("L5", "MUTEX LIVE", "Burrows 2006, section 2.9", on="sim", settings={"lease": 6.0})
class LeasesNotExtended(LockServer):
    """A new master expires old leases by its own clock instead of extending them.

    A new master ends sessions whose workers count on their leases.
    """

    machine = LeasesOfFormerMaster


@BUGS.seed("L6", "MUTEX", "Burrows 2006, section 2.8")
class LeaseWithoutMargin(Worker):
    """A worker relies on its whole lease, though its clock may be slower than the master's."""

    def local_lease(self) -> int:
        """Return the full length of the lease as the time for which a worker relies on it.

        The correct rule: the worker leaves a margin for clock drift.
        """
        return int(self.settings["lease"] * SECOND)
