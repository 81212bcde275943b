"""A simulated run of a campaign: drawn from its seed, judged, and kept if it failed."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING
from zlib import crc32

from msgspec.structs import replace

from ..findings.fingerprint import fingerprint
from ..search.explore import summarise
from ..search.generate.cases import draw, surveyed
from ..simulation.coverage import milestones_of
from ..simulation.stored_run import keep_case

if TYPE_CHECKING:
    from pathlib import Path

    from .journal import Run
    from .plan import Test

DIFFERED = "Its violation did not come back when it was repeated: {system} is not deterministic."


def simulate_one(test: Test, run: Run, store: Path) -> Run:
    """Carry out the run of a seed; one that fails is simulated once more, and left in `store`."""
    space = surveyed(test.system, test.bugs, test.limits)
    case = draw(space, run.seed)
    summary, _ = summarise(space, case, milestones_of(space.described))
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
    )
    if not summary.repeated:
        return replace(run, verdict="unknown", reason=DIFFERED.format(system=case.system))
    if not summary.broken:
        return replace(run, verdict="unknown", reason=summary.undecided) if summary.undecided else run
    if test.canary:
        return replace(run, verdict="invalid")
    verdict, directory = keep_case(case, store, datetime.fromisoformat(run.started))
    found = fingerprint(run.system, verdict.to_json()["violations"])
    return replace(
        run, verdict="invalid", findings=(found.id,), reason=found.sentence, where=str(directory.path)
    )
