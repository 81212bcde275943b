"""Gets the evidence that stored runs show only a known bug, before `findings excuse` lets their job pass.

For each configuration of a known finding, its newest run is repeated without each fault that the bug needs. A
failure of such a control is stored like any other, and so is a finding. In simulation, the marked seeds are
repeated too (`marked_seeds.py`).
"""

from __future__ import annotations

from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from ..backends.capabilities import is_simulated
from ..backends.netns.network import become_root
from ..errors import HarnessError, UndecidedError, UsageError
from ..judging.conclusion.suspicions import has_outage
from ..judging.repeats.known_faults import milder_cases
from ..runner.prepare import prepare_again
from ..runner.run import execute
from ..runner.signals import passing_interrupts_on
from ..simulation.check_case import settle
from ..simulation.simulate import simulate
from ..simulation.stored_run import keep_case
from ..spec.record import read_record
from ..spec.resolve import resolve
from ..store.directory import RunDirectory, withdraw
from ..store.run_journals import RunResult
from .marked_seeds import MarkedSeeds

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from ..spec.run_spec import RunSpec
    from ..store.findings.known import Marks
    from ..store.findings.marks import SeedResults

WITHOUT_ITS_FAULTS = "Without the faults of a known finding"
MAX_CONFIGURATIONS = 3
"""The seeds are marked for at most so many configurations at once. A campaign marks those of its others."""


def newest_of_each_configuration(runs: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the path of the first run with each configuration, of some rows of the index."""
    newest: dict[tuple[str, bool], str] = {}
    for run in runs:
        if not run["bugs"]:
            newest.setdefault((run["settings"], is_simulated(run["backend"])), run["path"])
    return list(newest.values())


def mark_seeds(finding: str, marks: Marks, runs: Sequence[Path]) -> tuple[SeedResults, ...]:
    """Return what the first seeds give today, with the settings of each of a finding's simulated `runs`."""
    marked = []
    for run in runs[:MAX_CONFIGURATIONS]:
        with suppress(UsageError, UndecidedError, HarnessError):  # its code may be gone, or not be allowed
            spec = read_record(RunDirectory(run)).spec
            if is_simulated(spec.on):
                marked.append(
                    MarkedSeeds.of(finding, marks, spec.system, spec.workload, spec.settings).mark()
                )
    return tuple(marked)


def doubts_about_known_run(
    finding: str, marks: Marks, store: Path, run: str, tell: Callable[[str], object]
) -> Iterator[str]:
    """Make the controls of a run that showed a known finding, and yield what keeps it from being excused."""
    scope = marks.scope_of(finding)
    if scope is None:
        return
    try:
        spec = read_record(RunDirectory(store / run)).spec
        for need, milder in milder_cases(spec, scope.needs or ()):
            tell(f"Repeating {store / run} without {' or '.join(need)}, which {finding} needs.")
            yield from filter(None, [_control(milder, store)])
        if is_simulated(spec.on):
            seeds = MarkedSeeds.of(finding, marks, spec.system, spec.workload, spec.settings)
            if seeds.stored:
                yield from filter(None, [seeds.doubt(seeds.repeat(), store)])
    except (UsageError, UndecidedError, HarnessError) as error:
        yield f"It could not be checked that {store / run} shows only the known finding {finding}. {error}"


def _control(spec: RunSpec, store: Path) -> str:
    """Make a run, and keep it if it fails. Return a sentence if it has an outage that it can't prove."""
    now = datetime.now(UTC)
    if is_simulated(spec.on):
        resolved = resolve(spec)
        outcome, assessment, *_ = settle(resolved, simulate(spec, resolved))
        if assessment.violations:
            keep_case(outcome.case, store, now)
        elif assessment.outage:
            return f"{WITHOUT_ITS_FAULTS}, a simulated run had an outage: {assessment.outage}"
        return ""
    become_root(spec.on, all_users=spec.is_of_compose_project)
    with passing_interrupts_on():
        verdict, run = execute(prepare_again(spec), store, now, lambda *_: None)
    if has_outage(RunResult(system="", started="").with_verdict(run.read_verdict())):
        return f"{WITHOUT_ITS_FAULTS}, {run.path} had an outage: {verdict.reason}"
    if verdict.valid is not False:
        withdraw(run)
    return ""
