"""Builds the facts of a run by hand. Times are seconds here, and nanoseconds in the facts."""

from splitbrain.backends.incarnations import KILL, IncarnationRecord, NodeRecord
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.judging.rules.attempts import Attempt, Attempts
from splitbrain.judging.rules.facts import Facts
from splitbrain.spec.ending import Ending
from splitbrain.systems.contract import SECOND, BaseNode, Member
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role

NODES = ("n1", "n2", "n3")
CONFLICT = "error 14 from n2: conflict"
WIPE, ROT = {"action": "SpoilDisk", "how": "wipe"}, {"action": "SpoilDisk", "how": "bit-rot"}


class Store(System):
    """It may be silent for 14 s, and one of its nodes for 30 s."""

    name = "store"
    recovery = 4
    tolerates = ("kill", "wiped-disk")
    roles = {name: Role(BaseNode, 3) for name in "ndw"}
    skipped_gates = ("operations-overlapped",)

    @staticmethod
    def serves(up):
        return up.members.majority

    @classmethod
    def served_by(cls, members):
        return tuple(member.name for member in members if member.role == "n")


def ns(seconds):
    return None if seconds is None else round(seconds * SECOND)


def asked(nodes, start, end, status="ok", functions="read write", **more):
    """Return two attempts a second for each node and function. The last ends at `end`."""
    error = {"error": None if status == "ok" else "refused"}
    return [
        Attempt(node=node, f=f, invoked=ns(half / 2), ended=ns(half / 2 + 0.5), status=status, **error | more)
        for half in range(round(2 * start), round(2 * end))
        for node in nodes.split()
        for f in functions.split()
    ]


def fault(began=5, cleared=6, node="n2", name="kill", action=None, **more):
    fields = {"began": ns(began), "ended": ns(cleared), "cleared": ns(cleared), "silent": (node,)}
    fields |= {
        "took_effect": True,
        "has_ended": True,
        "evidence": ({**action, "node": node},) if action else (),
    }
    return FaultRecord(f"{name}-{began}", name, (node,), **fields | more)


def incarnation(started, ended=None, status="exit status 1", *, up=True, **how):
    return IncarnationRecord(
        started=ns(started), up=ns(started) if up else None, ended=ns(ended), status=status, **how
    )


def killed(at=5):
    return incarnation(-1, at, asked=KILL)


def node(name, *lives, up_when="listening", protocol="own"):
    return NodeRecord(
        name=name, protocol=protocol, startup=30, up_when=up_when, lives=[*lives] or [incarnation(-1)]
    )


def worker(*lives, name="w1"):
    return node(name, *lives, up_when="running")


def ending(warm=1, healed=6, final=None, read_back=None, **more):
    times = {"warm": ns(warm), "healed": ns(healed), "final": ns(final), "read_back": ns(read_back)}
    return Ending(**{"insisted": True} | times | more)


def facts(*attempts, now=None, changed=(), jobs=None, **more):
    """Return the facts of three nodes, of which n2 is hit from 5 to 6 s. `changed` replace or add nodes."""
    every = [attempt for some in attempts for attempt in some]
    nodes = {name: node(name) for name in NODES} | {record.name: record for record in changed}
    usual = {
        "system": Store,
        "members": [Member(name, name[0], "", {}) for name in nodes],
        "functions": ("read", "write"),
        "attempts": Attempts(every),
        "now": max((attempt.ended for attempt in every), default=ns(60)) if now is None else ns(now),
        "faults": [fault()],
        "nodes": nodes,
        "ending": ending(),
        "jobs": {name: list(map(ns, ends)) for name, ends in (jobs or {}).items()},
    }
    return Facts(**usual | more)


def outcome(objections):
    """Return the kind of each violation and the cause of each doubt, with `?` if it is still open."""
    return " ".join(
        each.kind if hasattr(each, "kind") else each.cause + "?" * each.is_open for each in objections
    )
