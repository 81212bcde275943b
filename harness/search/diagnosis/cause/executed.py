"""Traces where in a system's own code each step of a simulated run was handled."""

from __future__ import annotations

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import chain, repeat, takewhile
from traceback import walk_stack, walk_tb
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.external import UNMETERED

from ....simulation.simulate import SimulatedOutcome, simulate

if TYPE_CHECKING:
    from types import CodeType, FrameType

    from splitbrain.systems.contract import BaseNode, Effect, Event, Now

    from ....backends.sim.cluster import SimulatedCluster
    from ....spec.resolve import Resolved
    from ....spec.run_spec import RunSpec

FRAMEWORK = re.compile(r"splitbrain\.(?!systems\.(?!runtime\.|library\.|lockstep\.)\w+\.)")
"""The modules of splitbrain that belong to no reference system."""


class Origin(NamedTuple):
    """A line of the function `code`, and the handler (the outermost of the system's functions) it ran in."""

    handler: CodeType
    code: CodeType
    line: int


class HandledEvent(NamedTuple):
    """One event that a node handled, and where in the system's code."""

    time: int
    node: str
    handler: Origin | None
    """The first line of the top-level function in which most of this step ran, if any did."""
    effects: Sequence[tuple[Effect, Origin | None]] = ()
    """Its effects, each with its source line if known. Kept only in a run with a trace."""
    raised: Origin | None = None


@cache
def is_own(module: str) -> bool:
    """Return whether a module belongs to the system under test."""
    return module.partition(".")[0] not in sys.stdlib_module_names and not FRAMEWORK.match(module)


def execute(
    case: RunSpec, resolved: Resolved, *, trace: bool = False
) -> tuple[SimulatedOutcome, list[HandledEvent]]:
    """Simulate a case, and trace the system's code.

    Return the outcome, and each step.

    Raises:
        HarnessError: a node raised before it was first ready.
    """
    recorder = _Recorder(origins=trace)
    classes = {role: recorder.watched(node) for role, node in resolved.classes.items()}
    watched = replace(resolved, classes=classes)
    outcome = simulate(case, watched, trace=trace, prepare=recorder.attach)
    return outcome, recorder.steps


def _runs_own_code(frame: FrameType) -> bool:
    # Comprehensions and lambdas count for the line that holds them; generated code has no file.
    code = frame.f_code
    return "<" not in (code.co_name[0], code.co_filename[0]) and is_own(str(frame.f_globals.get("__name__")))


def _origin(frames: Iterable[tuple[FrameType, int]]) -> Origin | None:
    """Return the innermost line of the system's own code in a call stack, with its handler, or None.

    `frames` are given from the outermost inwards.
    """
    own = [(frame.f_code, line) for frame, line in frames if _runs_own_code(frame)]
    return Origin(own[0][0], *own[-1]) if own else None


class _Recorder:
    """Records where each step of a node runs, by switching on Python's tracing for it."""

    def __init__(self, *, origins: bool) -> None:
        self.steps: list[HandledEvent] = []
        self._with_origins = origins
        self._stack: list[CodeType] = []
        self._lengths: Counter[CodeType] = Counter()
        """How many traced events of this step ran in or below each top-level function."""
        self._origins: list[Origin | None] = []
        self._node: BaseNode | None = None

    def attach(self, world: SimulatedCluster) -> None:
        self._world = world

    def watched(self, node: type[BaseNode]) -> type[BaseNode]:
        def step(instance: BaseNode, event: Event, now: Now) -> Sequence[Effect]:
            # A handler may call `step` itself; that is part of the step under way.
            if self._node is not None:
                return node.step(instance, event, now)
            self._node = instance
            previous = sys.gettrace()
            effects: Sequence[Effect] = ()
            raised = None
            sys.settrace(self._enter)
            try:
                effects = node.step(instance, event, now)
                if isinstance(effects, Iterator):  # its lines run only when it is read
                    effects = list(effects)
            except Exception as error:
                raised = _origin(walk_tb(error.__traceback__))
                raise
            finally:
                sys.settrace(previous)
                self._keep(effects, raised)
            return effects

        return type(node.__name__, (node,), {"step": step, "__module__": node.__module__, UNMETERED: node})

    def _keep(self, effects: Sequence[Effect], raised: Origin | None) -> None:
        longest = self._lengths.most_common(1)
        handler = next((Origin(code, code, code.co_firstlineno) for code, _ in longest), None)
        world = self._world
        name = next(name for name, host in world.processes.hosts.items() if host.node is self._node)
        origins = chain(self._origins, repeat(None))
        done = list(zip(effects, origins, strict=False)) if self._with_origins and effects else ()
        self.steps.append(HandledEvent(world.now(), name, handler, done, raised))
        self._stack = []
        self._lengths = Counter()
        self._origins = []
        self._node = None

    def _enter(self, frame: FrameType, _event: str, _argument: object) -> Callable[..., Any] | None:
        if _runs_own_code(frame):
            self._stack.append(frame.f_code)
            self._lengths[self._stack[0]] += 1
            return self._inside
        return self._outside if self._with_origins and self._lengths else None

    def _inside(self, _frame: FrameType, event: str, _value: object) -> Callable[..., Any]:
        if event != "exception":
            self._lengths.update(self._stack[:1])
        if event == "return":
            del self._stack[-1:]
        return self._inside

    def _outside(self, frame: FrameType, _event: str, _value: object) -> Callable[..., Any]:
        """Trace calls such as `send` and `note`, to record which line of the system caused each effect."""
        new = len(getattr(self._node, "effects", ())) - len(self._origins)
        if new > 0:
            in_step = takewhile(lambda caller: caller[0].f_globals is not globals(), walk_stack(frame))
            self._origins += [_origin(reversed(list(in_step)))] * new
        return self._outside
