"""Traces the lines of a system's own code that each step of a simulated run executes."""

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

from ...simulation.simulate import SimulatedOutcome, simulate

if TYPE_CHECKING:
    from types import CodeType, FrameType

    from splitbrain.systems.contract import BaseNode, Effect, Event, Now

    from ...backends.sim.cluster import SimulatedCluster
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec

FRAMEWORK = re.compile(r"splitbrain\.(?!systems\.(?!runtime\.|library\.|lockstep\.)\w+\.)")
"""The modules of splitbrain that belong to no reference system."""
CALL, LINE, RETURN = "call", "line", "return"
RAISED = "raised"


class Visit(NamedTuple):
    """One traced event in the system's code: a function was entered, ran a line, or ended.

    When a function ends, `result` may be "True", "False", "None" or `RAISED`.
    """

    kind: str
    code: CodeType
    line: int
    result: str = ""


class Origin(NamedTuple):
    """A line of the function `code`, and the handler (the outermost of the system's functions) it ran in."""

    handler: CodeType
    code: CodeType
    line: int


class HandledEvent(NamedTuple):
    """One event that a node handled, and the path that it took through the system's code."""

    time: int
    node: str
    path: tuple[Visit, ...]
    effects: Sequence[tuple[Effect, Origin | None]] = ()
    """Its effects, each with its source line if known. Kept only in a run with a trace."""
    raised: Origin | None = None

    @property
    def handler(self) -> Origin | None:
        """The first line of the top-level function in which most of this step ran, or None."""
        lengths: Counter[CodeType] = Counter()
        stack: list[CodeType] = []
        for visit in self.path:
            if visit.kind == CALL:
                stack.append(visit.code)
            lengths.update(stack[:1])
            if visit.kind == RETURN:
                del stack[-1:]
        return next((Origin(code, code, code.co_firstlineno) for code, _ in lengths.most_common(1)), None)


@cache
def is_own(module: str) -> bool:
    """Return whether a module belongs to the system under test."""
    return module.partition(".")[0] not in sys.stdlib_module_names and not FRAMEWORK.match(module)


def execute(
    case: RunSpec, resolved: Resolved, *, until: int | None = None, trace: bool = False
) -> tuple[SimulatedOutcome, list[HandledEvent]]:
    """Simulate a case up to the virtual time `until` (nanoseconds), and trace the system's code.

    Return the outcome, and the lines that each step executed.

    Raises:
        HarnessError: a node raised before it was first ready.
    """
    recorder = _Recorder(until, origins=trace)
    classes = {role: recorder.watched(node) for role, node in resolved.classes.items()}
    watched = replace(resolved, classes=classes)
    outcome = simulate(case, watched, trace=trace, prepare=recorder.attach, interrupted=recorder.is_over)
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
    """Records the lines that each step of a node executes, by switching on Python's tracing for it."""

    def __init__(self, until: int | None, *, origins: bool) -> None:
        self.steps: list[HandledEvent] = []
        self._until = until
        self._with_origins = origins
        self._path: list[tuple[str, CodeType, int, str]] = []
        self._paths: dict[tuple[Any, ...], tuple[Visit, ...]] = {}
        self._origins: list[Origin | None] = []
        self._node: BaseNode | None = None
        self._raising = False

    def attach(self, world: SimulatedCluster) -> None:
        self._world = world
        if self._until is not None:  # even an interrupted run waits for its faults to end, maybe for long
            world.halt_at(self._until + 1)

    def is_over(self) -> bool:
        return self._until is not None and self._world.now() > self._until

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
        visited = tuple(self._path)
        if visited not in self._paths:  # most steps repeat an earlier path
            self._paths[visited] = tuple(map(Visit._make, visited))
        world = self._world
        name = next(name for name, host in world.processes.hosts.items() if host.node is self._node)
        origins = chain(self._origins, repeat(None))
        done = list(zip(effects, origins, strict=False)) if self._with_origins and effects else ()
        self.steps.append(HandledEvent(world.now(), name, self._paths[visited], done, raised))
        self._path = []
        self._origins = []
        self._node = None

    def _enter(self, frame: FrameType, _event: str, _argument: object) -> Callable[..., Any] | None:
        if _runs_own_code(frame):
            self._path.append((CALL, frame.f_code, frame.f_lineno, ""))
            return self._inside
        return self._outside if self._with_origins and self._path else None

    def _inside(self, frame: FrameType, event: str, value: Any) -> Callable[..., Any]:
        if event == LINE:
            self._path.append((LINE, frame.f_code, frame.f_lineno, ""))
        elif event == RETURN:
            result = repr(value) if value is None or type(value) is bool else ""
            self._path.append((RETURN, frame.f_code, frame.f_lineno, RAISED if self._raising else result))
        self._raising = event == "exception" and not issubclass(value[0], (StopIteration, GeneratorExit))
        return self._inside

    def _outside(self, frame: FrameType, _event: str, _value: object) -> Callable[..., Any]:
        """Trace calls such as `send` and `note`, to record which line of the system caused each effect."""
        new = len(getattr(self._node, "effects", ())) - len(self._origins)
        if new > 0:
            in_step = takewhile(lambda caller: caller[0].f_globals is not globals(), walk_stack(frame))
            self._origins += [_origin(reversed(list(in_step)))] * new
        return self._outside
