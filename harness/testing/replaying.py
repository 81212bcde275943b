"""`replay`: runs a saved failure again, which makes a regression test of one line."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..diagnosis.cause.locate import trace_lines
from ..plugins import registry
from ..replay.file import read_with_code
from ..replay.regression import retest
from ..report.source_lines import story_of_run
from ..simulation.programs import has_python_programs
from ..support.child_process import call_pinned
from ..support.durations import as_seconds
from ..support.hash_seed import hash_seed_of, is_pinned
from .failures import Inconclusive, ViolationFound
from .simulating import names_in, subject_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import BaseNode, Client
    from splitbrain.systems.system import System

    from .keywords import Several


@dataclass(frozen=True)
class Replayed:
    """A replay that passed. `same` is whether its trace equals the recorded one.

    The trace differs after the code was fixed, and `remarks` explain how.
    """

    same: bool | None
    remarks: Sequence[str]


def replay(
    path: Path | str,
    tested: type[System | BaseNode] | str | None = None,
    *,
    client: type[Client] | None = None,
    bugs: Several[str] | None = None,
    seconds: float | str | None = None,
) -> Replayed:
    """Run a replay file again, and fail if a property is still violated.

    The replay file says which system to run, and with which seeded bugs. To run another system, pass it as
    `tested`. To switch other seeded bugs on, or none, pass `bugs`: `replay("forget-vote.json", bugs=())`
    checks that the system passes without the bug.

    After a change to your code, the recorded run may pass by luck. So similar runs are then tried too, for at
    most `seconds`, which is 25 by default.

    Raises:
        ViolationFound: a property is violated; the text describes the run.
        Inconclusive: nothing broke, but too few runs reached the recorded scenario.
        UsageError: the file can't be read, or does not fit the code any more.
    """
    __tracebackhide__ = True
    path = Path(path)
    seeded = None if bugs is None else names_in(bugs)
    seconds = None if seconds is None else as_seconds(seconds, "`seconds`")
    replayed, code = read_with_code(path)
    which = [code.sentence] if code.sentence and tested is None else []
    lent = {}
    subject = subject_of(
        replayed.case.system if tested is None else tested, None if tested is None else client
    )
    hash_seed = hash_seed_of(replayed.case.settings)
    if subject.findable and has_python_programs(subject.system) and not is_pinned(hash_seed):
        result: Replayed = call_pinned(hash_seed, replay, path, subject.name, bugs=seeded, seconds=seconds)
        return result
    if tested is not None:
        replayed = replace(replayed, case=replace(replayed.case, system=subject.name))
        lent = dict(subject.lent)
    with registry.lending(lent):
        regression = retest(replayed, bugs=seeded, seconds=seconds)
        story = (
            story_of_run(trace_lines(regression.shown.case)) if regression.shown.assessment.kinds else None
        )
    again, verdict = regression.shown, regression.verdict
    assessment = again.assessment
    if story is not None:
        remarks = "".join(f"\n{remark}" for remark in (*verdict.remarks, *which))
        raise ViolationFound(
            f"{', '.join(assessment.kinds)} in the replay of {path}\n\n{story.brief}\n{remarks}",
            kinds=assessment.kinds,
            seed=None,
            narrative=story.text,
            path=path,
        )
    if verdict.valid is not True:
        raise Inconclusive(f"The replay of {path} proves nothing. {verdict.reason}")
    return Replayed(again.same, (*again.remarks, *filter(None, [regression.sentence])))
