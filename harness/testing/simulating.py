"""Running seeds of a system in a test, and failing with the shortest run that was found.

What is tested is a system, a node class or a name. Cases name their system, so that a replay file can
find it again: "/path/test_mine.py:MyNode". Inside the test the class itself stands for that name. A class
inside a function has a name that only the test can resolve; a replay file of it is replayed by
`replay(path, MyNode)`.

A failing test leaves a replay file, its narrative and diagram, and one text that says so.
"""

from __future__ import annotations

import inspect
import re
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.contract import BaseNode
from splitbrain.systems.system import System, system_of

from ..errors import HarnessError, UsageError
from ..plugins import registry
from ..replay.file import write_replay
from ..replay.replay import record, repeat
from ..report.explore import extent_in_words
from ..report.narrative.render import render_narrative
from ..report.spacetime.diagram import render_lamport
from ..report.text import plural
from ..search.explore import reached
from ..search.extent import Extent, states_of
from ..search.generate.cases import draw, survey
from ..search.generate.space import Limits
from ..shrink.shrinker import shrink
from ..simulation.check_case import assess
from ..simulation.coverage import milestones_of
from ..simulation.determinism import Divergence, compare_traces, explain_outside, first_difference
from ..simulation.global_state import changed_by
from ..simulation.simulate import simulate as run
from .failures import Inconclusive, NotDeterministic, ViolationFound

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from splitbrain.systems.contract import Client

    from ..backends.sim.trace import Trace
    from ..faults.base import Fault
    from ..runner.resolve import Resolved
    from ..runner.spec import RunSpec
    from ..search.generate.space import Space
    from ..simulation.simulate import Outcome
    from ..workloads.base import Workload

SEEDS = 100
SHRINKING = 5.0
"""Real seconds that shrinking what was found may take."""


@dataclass(frozen=True)
class Simulation:
    """What the runs of a test that passed did. `virtual` is seconds of simulated time.

    `outcomes` counts operations as ok, fail or info; `milestones` the runs that reached what the system
    names as milestones or progress, so that a test can ask for more: `assert result.milestones["elected"]`.
    `extent` is how far the runs looked, as in `explore --json`; printing the result says it in words.
    """

    runs: int = 0
    virtual: float = 0.0
    steps: int = 0
    outcomes: Mapping[str, int] = field(default_factory=dict)
    milestones: Mapping[str, int] = field(default_factory=dict)
    extent: Mapping[str, Any] = field(default_factory=dict)

    def __str__(self) -> str:
        looked = f": {extent_in_words(self.extent)}" if self.extent else "."
        return f"No violation in {plural(self.runs, 'run')}{looked}"


class _Means(NamedTuple):
    """What a test may spend, in real seconds, and where it may write."""

    seconds: float | None
    shrinking: float
    directory: Path | str | None


def simulate(
    tested: type[System | BaseNode] | str,
    *,
    workload: str | type[Workload] | None = None,
    nodes: int | str | None = None,
    seeds: int | Iterable[int] = SEEDS,
    faults: Sequence[str | type[Fault]] | None = None,
    bugs: Sequence[str] = (),
    settings: Mapping[str, Any] | None = None,
    client: type[Client] | None = None,
    seconds: float | None = None,
    check_determinism: bool = True,
    shrink_seconds: float = SHRINKING,
    directory: Path | str | None = None,
) -> Simulation:
    """Simulate a system under faults, a run for each seed, and fail at the first broken promise.

    Each seed draws operations, the network, disks, clocks, faults and crash points anew. Checked are
    linearizability by the workload's model, the system's own invariants, that no node raises, and that
    it serves while it is healthy.

    Args:
        tested: a class that follows the node contract, a system, or the name of one ("raft").
        workload: a workload by name or class; by default each of the system's own takes its turn.
        nodes: how many nodes; by default the draw takes any size up to the system's usual one.
        seeds: how many, from 0 on, or which.
        faults: those that may happen, by name or class; by default all that the system bears.
        bugs: seeded bugs of the system, to see that the test finds them.
        settings: of the nodes, in place of the system's own and of what the draw varies.
        client: of a bare node class; by default sessions that read, write and cas by key.
        seconds: real seconds after which no new run begins, at least one is made.
        check_determinism: whether the first run is repeated in other processes, its traces compared.
        shrink_seconds: real seconds that shrinking a violation may take.
        directory: where replay files go; by default a new temporary directory.

    Raises:
        ViolationFound: a promise was broken; the text tells the shrunk run and names its replay file.
        NotDeterministic: the same case ran differently twice.
        Inconclusive: in no run did an operation succeed, or a check decided nothing.
        UsageError: the arguments don't fit together.
    """
    __tracebackhide__ = True
    subject = subject_of(tested, client)
    numbers = list(range(seeds)) if isinstance(seeds, int) else list(seeds)
    if not numbers:
        raise UsageError("At least one seed is wanted.")
    workloads, lent_workloads = named("workloads", [] if workload is None else [workload])
    allowed, lent_faults = named("faults", faults or ())
    limits = Limits(
        None if nodes is None else str(nodes),
        next(iter(workloads), None),
        None if faults is None else allowed,
    )
    with registry.lending({**subject.lent, **lent_workloads, **lent_faults}):
        space = survey(subject.name, tuple(bugs), limits)

        def case_of(seed: int) -> RunSpec:
            case = draw(space, seed)
            return replace(case, settings={**case.settings, **(settings or {})})

        if check_determinism:
            _deterministic(case_of(numbers[0]), space, subject)
        return _runs(space, case_of, numbers, _Means(seconds, shrink_seconds, directory))


def _deterministic(case: RunSpec, space: Space, subject: Subject) -> None:
    """Compare a case's trace with those of other processes; where they can't have it, of a second run."""
    __tracebackhide__ = True
    resolved = space.resolve(case)
    divergence = None
    if subject.findable:
        try:
            divergence = compare_traces(case, resolved)
        except HarnessError:
            # Another process may lack the test's own paths; a second run here still tells the clock's part.
            divergence = same_twice(case, resolved)
    else:
        divergence = same_twice(case, resolved)
    if divergence is not None:
        raise NotDeterministic(f"seed {case.seed}: {divergence.sentence()}", divergence)


def _runs(
    space: Space,
    case_of: Callable[[int], RunSpec],
    seeds: Sequence[int],
    means: _Means,
) -> Simulation:
    __tracebackhide__ = True
    begun = monotonic()
    patterns = milestones_of(space.described)
    outcomes: Counter[str] = Counter()
    milestones: Counter[str] = Counter(dict.fromkeys(patterns, 0))
    virtual = steps = runs = 0
    undecided, extent = "", Extent()
    for seed in seeds:
        if runs and means.seconds is not None and monotonic() - begun >= means.seconds:
            break
        case = case_of(seed)
        resolved = space.resolve(case)
        outcome = run(case, resolved)
        assessment = assess(resolved, outcome)
        if assessment.kinds:
            _fail(case, resolved, assessment.kinds[0], means)
        ends = Counter(_ends(outcome))
        # That one rough run served nobody proves nothing by itself; the others may.
        if assessment.valid == "unknown" and ends["ok"] and not undecided:
            reasons = (check.reason for check in assessment.checks if check.valid == "unknown")
            undecided = f"seed {seed}: {next(reasons)}"
        runs, virtual, steps = runs + 1, virtual + outcome.ended, steps + outcome.steps
        outcomes.update(ends)
        extent.add(runs, len(case.members), states_of(outcome), case.faults)
        milestones.update(reached(outcome, patterns))
    if undecided:
        raise Inconclusive(f"A check was not decided, so nothing is proved. {undecided}")
    if not outcomes["ok"]:
        raise Inconclusive(
            f"In {runs} runs no operation succeeded, so nothing was tested: "
            f"{outcomes['fail']} failed, {outcomes['info']} had an unknown outcome. Do the nodes answer?"
        )
    return Simulation(
        runs, virtual / 1e9, steps, dict(outcomes), dict(milestones), extent.to_json(space.described)
    )


def _ends(outcome: Outcome) -> list[str]:
    return [line["type"] for line in outcome.lines if line["type"] != "invoke" and "f" in line]


def _fail(case: RunSpec, resolved: Resolved, kind: str, means: _Means) -> None:
    """Shrink what was found and fail with it.

    Raises:
        NotDeterministic: it did not show a second time.
        ViolationFound: it did.
    """
    __tracebackhide__ = True
    again = assess(resolved, run(case, resolved, trace=True))
    if kind not in again.kinds:
        divergence = same_twice(case, resolved)
        told = divergence.sentence() if divergence else "the same case showed it once, and then not again."
        raise NotDeterministic(f"seed {case.seed}: {kind} could not be repeated: {told}", divergence)
    smallest = case
    if means.shrinking > 0:
        smallest = shrink(case, kind, seconds=means.shrinking).case
    folder = Path(means.directory or tempfile.mkdtemp(prefix="splitbrain-"))
    raise found(smallest, seed=case.seed, kind=kind, directory=folder)


def found(case: RunSpec, *, seed: int, kind: str, directory: Path) -> ViolationFound:
    """Write a case down in a directory, and return the failure that tells of it.

    Raises:
        UsageError: the directory can't be written.
    """
    replayed = record(case)
    name = re.sub(r"[^\w-]+", "-", f"{case.system.rpartition(':')[2]}-{kind}-{seed}")
    path = directory / f"{name}.json"
    write_replay(path, replayed)
    again = repeat(replayed)
    narrative = render_narrative(again.case, again.outcome, again.assessment)
    path.with_suffix(".txt").write_text(narrative, encoding="utf-8")
    diagram = path.with_suffix(".svg")
    diagram.write_text(render_lamport(again.case, again.outcome, again.assessment), encoding="utf-8")
    text = (
        f"{', '.join(again.assessment.kinds)} with seed {seed}\n\n{narrative}\n"
        f"replay file: {path}\ndiagram:     {diagram}\n"
        "To keep it as a test: commit the replay file, and call splitbrain.testing.replay with its path."
    )
    return ViolationFound(text, kinds=again.assessment.kinds, seed=seed, narrative=narrative, path=path)


def same_twice(case: RunSpec, resolved: Resolved) -> Divergence | None:
    """Run a case twice in this process and return the first step that differs, None if none does.

    That finds clocks and unseeded randomness, and what one run leaves behind for the next; not what follows
    the hash seed, which is the same for both.
    """
    traces: list[Trace] = []

    def once() -> None:
        trace = run(case, resolved, trace=True).trace
        assert trace is not None
        traces.append(trace)

    kept = changed_by(once, resolved.classes.values())
    once()

    if kept:
        hint = explain_outside([f"`{place.name}` is changed" for place in kept])
    else:
        hint = "Both ran in one process: the node reads a clock, or randomness that has no seed."
    here, there = ([each.line() for each in trace.entries] for trace in traces)
    different = first_difference(here, there, lambda: hint)
    return Divergence(0, 0, "", "", "", hint) if kept and different is None else different


@dataclass(frozen=True)
class Subject:
    """The name of what is tested, the classes to lend for it, and whether other processes find it too."""

    name: str
    system: type[System]
    lent: Mapping[tuple[str, str], type]
    findable: bool


def subject_of(tested: Any, client: type[Client] | None = None) -> Subject:
    """Return what a test is about: a system or a node as a class, or the name of a system.

    Raises:
        UsageError: it is neither a system nor a node, or a client is given for a system, which has its own.
    """
    if isinstance(tested, str):
        if client is not None:
            raise UsageError(f"The system {tested} has a client of its own; leave `client` out.")
        return Subject(tested, registry.find("systems", tested).value, {}, findable=True)
    if not isinstance(tested, type) or not issubclass(tested, (BaseNode, System)):
        raise UsageError(
            f"{tested!r} can't be simulated: a subclass of splitbrain.systems.contract.Node or of "
            "splitbrain.systems.system.System is wanted, or the name of a system."
        )
    if issubclass(tested, BaseNode):
        system = system_of(tested, client)
    elif client is None:
        system = tested
    else:
        raise UsageError(f"The system {tested.__qualname__} has a client of its own; leave `client` out.")
    name, findable = reference(tested)
    return Subject(name, system, {("systems", name): system}, findable and client is None)


def named(kind: str, things: Iterable[str | type]) -> tuple[tuple[str, ...], Mapping[tuple[str, str], type]]:
    """Return the names of things that may be names or classes, and the classes to lend under them."""
    names: list[str] = []
    lent: dict[tuple[str, str], type] = {}
    for thing in things:
        if isinstance(thing, str):
            names.append(thing)
        else:
            name, _ = reference(thing)
            names.append(name)
            lent[kind, name] = thing
    return tuple(names), lent


def reference(value: type) -> tuple[str, bool]:
    """Return the reference of a class, and whether it is one that finds the class in another process.

    A class in a package is named by its module, since its file may import its neighbours, any other by its
    file.
    """
    module = sys.modules.get(value.__module__)
    try:
        file = Path(inspect.getfile(value)).resolve()
    except (TypeError, OSError):
        return f"{value.__module__}:{value.__qualname__}", False
    parent = sys.modules.get(value.__module__.rpartition(".")[0])
    findable = "." not in value.__qualname__ and getattr(module, value.__qualname__, None) is value
    if parent is not None and getattr(parent, "__file__", None):
        return f"{value.__module__}:{value.__qualname__}", findable
    return f"{file}:{value.__qualname__}", findable
