"""Small cases that fail, each in a way that one can follow by hand."""

from splitbrain.faults.plan import Plan, PlannedFault, Trigger
from splitbrain.plugins import registry
from splitbrain.spec.run_spec import RunSpec, ScriptedOperation, places

MILLISECOND = 1_000_000


def members(system, count):
    """The members of a system of one role, as a run names them."""
    found = registry.find("systems", system).value
    return places(found.members({next(iter(found.roles)): count}))


def spec(system, count, workload, seed, plan, **more):
    """A run of so many members."""
    return RunSpec(
        system=system, members=members(system, count), workload=workload, seed=seed, plan=plan, **more
    )


LEADER_CUT_OFF = PlannedFault("apart-1", "partition", 1.5, at=1.0, parameters={"shape": "leader-alone"})
STALE_READ = spec(
    "raft",
    3,
    "register",
    1,
    Plan(1, 2.6, 0.0, (LEADER_CUT_OFF,)),
    bugs=("unconfirmed-read",),
    patience=0.0,
    concurrency=6,
    # Whoever leads: while one client of each node writes, another one reads.
    operations=tuple(
        ScriptedOperation(at * MILLISECOND, thread, f, "k0", value)
        for at, thread, f, value in [
            *((900, thread, "write", thread + 1) for thread in range(3)),
            *((at, thread, "write", 10 * at + thread) for at in range(1300, 1900, 50) for thread in range(3)),
            *((at, thread, "read", None) for at in range(1300, 1900, 30) for thread in range(3, 6)),
        ]
    ),
)
"""A leader that was cut off answers a read after its successor took a write."""

CUT_AT_THE_ANSWER = PlannedFault(
    "cut-1", "power-cut", 0.1, when=Trigger("answer write", {}, "n1"), target="triggered"
)
LOST_WRITE = spec(
    "kv",
    1,
    "register",
    0,
    Plan(1, 0.4, 0.0, (CUT_AT_THE_ANSWER,)),
    bugs=("ack-before-sync",),
    patience=0.0,
    concurrency=2,
    operations=(
        ScriptedOperation(0, 0, "write", "k0", 1),
        ScriptedOperation(300 * MILLISECOND, 1, "read", "k0"),
    ),
)
"""A write is acknowledged before it is on the disk, and the power fails."""
