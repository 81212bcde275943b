"""Small simulated runs to be told: a store whose copies answer reads, under scripts that are spelled out."""

from __future__ import annotations

from typing import Any, ClassVar

import pytest

from splitbrain.checkers.models.register import CasRegister
from splitbrain.faults.kinds.partition import Partition
from splitbrain.faults.kinds.process import Kill, Pause
from splitbrain.faults.plan import Plan
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import Resolved
from splitbrain.spec.run_spec import Place, RunSpec, ScriptedOperation
from splitbrain.support.typed_json import from_json
from splitbrain.systems.contract import MILLISECOND, Json
from splitbrain.systems.key_value import KeyValueMachine
from splitbrain.systems.node import Node
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role
from splitbrain.workloads.register import RegisterWorkload


class Copies(Node):
    """n1 takes writes and sends them to the others, and each 50 ms a sign of life; all answer reads."""

    def setup(self):
        self.machine = KeyValueMachine()
        self.others = [each.name for each in self.members if each.name != self.name]

    def started(self):
        if self.name == "n1":
            self.timer("beat", delay=0.05)

    def when_beat(self):
        self.send(self.others, "beat", after=None)
        self.timer("beat", delay=0.05)

    def on_beat(self, src):
        pass

    def on_copy(self, src, value: Json):
        self.machine.apply({"type": "write", "key": "k", "value": value})
        self.note("copied", value=value)

    def serve_any(self, request, operation):
        if operation["type"] == "read":
            self.reply(request, self.machine.apply(operation), after=None)
            return
        self.persist("write", operation=operation)
        self.answer(request)
        self.send(self.others, "copy", value=operation["value"])

    def wrote_write(self, operation: dict):
        self.machine.apply(operation)


class Stumbles(Copies):
    """Can't take a copy."""

    def on_copy(self, src, value: Json):
        raise KeyError("copies")


class CopiesSystem(System):
    name = "copies"
    summary = "a store whose copies answer reads"
    roles: ClassVar = {"server": Role(Copies, 3)}
    workloads = ("register",)


def told(lines, node=Copies, faults=(), duration=1.0, nodes=3, **more: Any):
    """Return (case, outcome, assessment) of a run; `lines` are (seconds, thread, f, value)."""
    plan = {"version": 2, "seed": 0, "duration": duration, "recovery": 0.1, "faults": list(faults)}
    case = RunSpec(
        system="copies",
        members=tuple(Place(f"n{number}", "server") for number in range(1, nodes + 1)),
        workload="register",
        plan=from_json(Plan, plan, "the plan"),
        concurrency=3,
        patience=0.0,
        operations=tuple(
            ScriptedOperation(round(at * 1000) * MILLISECOND, thread, f, "k", value)
            for at, thread, f, value in lines
        ),
        **more,
    )
    resolved = Resolved(
        system=CopiesSystem,
        classes={"server": node},
        workload=RegisterWorkload,
        model=CasRegister(),
        faults={"partition": Partition(), "kill": Kill(), "pause": Pause()},
        promises=[],
    )
    outcome = simulate(case, resolved, trace=True)
    return case, outcome, assess(resolved, outcome)


CUT_OFF = {
    "id": "apart-1",
    "fault": "partition",
    "at": 0.1,
    "for": 0.4,
    "target": None,
    "parameters": {"groups": [["n1"], ["n2", "n3"]]},
}


@pytest.fixture(name="told")
def _told():
    return told


@pytest.fixture
def stumbles():
    return Stumbles


@pytest.fixture
def copies():
    return Copies


@pytest.fixture
def cut_off():
    return CUT_OFF


@pytest.fixture
def stale_read():
    """A write during a partition, and a read on the other side after it."""
    return told([(0.02, 0, "write", 1), (0.2, 0, "write", 2), (0.3, 1, "read", None)], faults=[CUT_OFF])


@pytest.fixture(scope="session")
def long_run():
    """Some thousand messages, and the same stale read after most of them."""
    busy = [(0.02 + 0.01 * number, 0, "write", number) for number in range(900)]
    at = {**CUT_OFF, "at": 9.1}
    return told([*busy, (9.2, 0, "write", -1), (9.3, 1, "read", None)], faults=[at], duration=10.0)
