"""A simulated run of a campaign: generated from its seed, checked, and kept if it failed."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING
from zlib import crc32

from msgspec.structs import replace

from ..backends.sim.watchdog import StuckError
from ..findings.fingerprint import fingerprint
from ..search.feedback.runs import Trial, run_trial
from ..search.generate.cases import draw, surveyed
from ..search.task import Task, repeats
from ..simulation.stored_run import keep_case
from .corpora import trial_of

if TYPE_CHECKING:
    from pathlib import Path

    from ..store.run_journals import Run
    from .plan import Test

NOT_DETERMINISTIC = "The same case ran differently a second time."


def simulate_one(test: Test, run: Run, store: Path, guide: bytes | None, *, check_determinism: bool) -> Run:
    """Carry out the run of a seed; one that fails is simulated once more, and left in `store`.

    A guided test has a `guide` from its corpus.
    """
    space = surveyed(test.system, test.bugs, test.limits)
    task = Task(test.system, test.bugs, test.limits, space.vocabulary, sample=0)
    if check_determinism and (divergence := repeats(task, run.seed)):
        return replace(run, verdict="unknown", reason=NOT_DETERMINISTIC, divergence=divergence.sentence())
    summary, observation = run_trial(
        task, space, trial_of(guide, run.seed) if guide else Trial(run.seed, "seed")
    )
    if summary.stuck:
        raise StuckError(summary.stuck)
    case = summary.case or draw(space, run.seed)
    of_test = crc32(repr(test).encode())
    run = replace(
        run,
        verdict="valid",
        workload=case.workload,
        faults=tuple(sorted(case.faults)),
        kinds=tuple(summary.broken),
        reached=summary.milestones,
        nodes=summary.nodes,
        states=tuple(sorted(crc32(repr(each).encode(), of_test) for each in summary.states)),
        observation=observation,
    )
    if not summary.repeated:
        return replace(run, verdict="unknown", repeated=False, reason=" ".join(summary.broken.values()))
    if not summary.broken:
        return replace(run, verdict="unknown", reason=summary.undecided) if summary.undecided else run
    if test.canary:
        return replace(run, verdict="invalid")
    verdict, directory = keep_case(case, store, datetime.fromisoformat(run.started))
    found = fingerprint(run.system, verdict.to_json()["violations"])
    return replace(
        run, verdict="invalid", findings=(found.id,), reason=found.sentence, where=str(directory.path)
    )
