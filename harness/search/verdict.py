"""The conclusion of a search, which `explore`, campaigns and `testing.simulate` share, and its JSON form.

A search without a violation is valid only if it could have found one: it passes the rule of
`passing.py`, its runs are deterministic, it was long enough, and it reached each milestone.
Milestones are not required of a search that the user restricted to a size, a workload or some faults.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..faults.base import not_promised
from ..faults.targets import split_aim
from ..plugins import registry
from ..support.typed_json import to_json
from .extent import too_few
from .passing import by_reason, doubts_about_runs

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from .crash_points import CrashSearch
    from .tally import SearchResult

HOUR = 3600 * 1_000_000_000
SEEDS_SHOWN = 50
"""Maximum failing seeds that a verdict lists for each kind. The others are only counted."""


def verdict_of(search: SearchResult, files: Mapping[int, str]) -> dict[str, Any]:
    """Return the verdict of a search; `files` are replay files by seed."""
    valid, reason = judge(search)
    space = search.task.space()
    beyond = not_promised(space.described, [split_aim(name)[0] for name in space.faults])
    return {
        "valid": valid,
        "reason": f"{reason} {beyond}".rstrip(),
        "system": search.task.system,
        "bugs": list(search.task.bugs),
        "first_seed": search.first,
        "guided": False,  # scripts of earlier releases read it
        "runs": search.runs,
        "virtual_hours": round(search.virtual / HOUR, 4),
        "node_steps": search.steps,
        "seconds": round(search.seconds, 3),
        "violations": [
            {
                "kind": kind,
                "runs": len(findings),
                "seeds": [each.seed for each in findings[:SEEDS_SHOWN]],
                "summary": findings[0].broken[kind],
                **_replay_of(files.get(findings[0].seed)),
            }
            for kind, findings in search.by_kind().items()
        ],
        "unrepeated": list(search.unrepeated),
        "divergence": search.divergence or None,
        "undecided": {
            "runs": len(search.undecided),
            "seeds": [
                {"seed": seed, "reason": why.reason, "file": files.get(seed)}
                for seed, why in list(search.undecided.items())[:SEEDS_SHOWN]
            ],
            "reasons": [
                {**search.undecided[seeds[0]]._asdict(), "runs": len(seeds), "seeds": seeds[:SEEDS_SHOWN]}
                for seeds in by_reason(search.undecided)
            ],
        },
        "extent": search.extent.to_json(space.described),
        "milestones": dict(search.milestones),
        "coverage": search.coverage.to_json(seen=[name for name, runs in search.milestones.items() if runs]),
        "interrupted": search.interrupted,
    }


def judge(search: SearchResult) -> tuple[bool | str, str]:
    """Return the verdict of `explore`, and one sentence why."""
    if search.findings:
        kinds = ", ".join(search.by_kind())
        return False, f"{len(search.findings)} of {search.runs} runs violated a property: {kinds}."
    doubt = next(doubts(search, may_be_short=False), None)
    return ("unknown", doubt) if doubt else (True, f"No violation in {search.runs} runs.")


def _replay_of(file: str | None) -> dict[str, str | None]:
    return {"file": file, "replay": f"splitbrain replay {file}" if file else None}


def doubts(search: SearchResult, *, may_be_short: bool) -> Iterator[str]:
    """Yield the reasons why the runs without a violation prove nothing, the most basic one first.

    With `may_be_short`, fewer than `LEAST_RUNS` runs can pass, and need not reach the milestones. That is
    for campaigns and tests, whose authors choose a length that fits their suite.
    """
    runs, few = search.runs, too_few(search.runs)
    if search.divergence:
        consequence = "they prove nothing" if runs else "nothing was searched"
        yield f"Runs can't be repeated, so {consequence}. {search.divergence}"
    if search.stuck:
        yield f"The search stopped after {runs} runs. {search.stuck[:1].upper()}{search.stuck[1:]}"
    if search.unrepeated:
        seeds = ", ".join(map(str, sorted(search.unrepeated)[:5]))
        violation = search.unrepeated[min(search.unrepeated)]
        yield (
            f"Runs are not deterministic: the violation of seed {seeds} did not recur when "
            f"repeated. It was: {violation}"
        )
    if search.outcomes and not search.outcomes.get("ok"):
        failed, unknown = (search.outcomes.get(each, 0) for each in ("fail", "info"))
        yield (
            f"In {runs} runs no operation succeeded, so nothing was tested: "
            f"{failed} failed, {unknown} had an unknown outcome. Do the nodes answer?"
        )
    elif unserved := search.successes.doubt():
        yield unserved
    missed = () if search.findings else search.task.bugs
    yield from doubts_about_runs(runs, search.undecided, interrupted=search.interrupted, missed_bugs=missed)
    if few and not may_be_short:
        yield f"No violation in {few} (--seeds, --time)."
    if search.missed and not (few or search.restricted or search.task.bugs):
        yield " ".join(f"No run saw {article(name)}." for name in search.missed)


def article(name: str) -> str:
    """Return the name of a milestone with its article: "an election", "a snapshot"."""
    return f"{'an' if name[:1] in 'aeiou' else 'a'} {name}"


def verdict_of_crashes(search: CrashSearch, files: Mapping[str, str]) -> dict[str, Any]:
    """Return the verdict of crashes at each point of a case; `files` are the replay files, by kind."""
    if search.harmful:
        valid: bool | str = False
        reason = f"A crash at {len(search.harmful)} of {search.tried} points violated a property."
    elif search.divergence:
        valid, reason = "unknown", f"Runs can't be repeated, so nothing was searched. {search.divergence}"
    elif search.tried < search.points or not search.points:
        valid = "unknown"
        reason = f"No violation at the {search.tried} of {search.points} crash points that were tried."
    elif search.undecided:
        valid = "unknown"
        reason = (
            f"The runs at {len(search.undecided)} of {search.points} crash points were inconclusive: "
            f"{search.undecided[0].undecided}"
        )
    elif unserved := search.successes.doubt():
        valid, reason = "unknown", unserved
    elif search.case.bugs:
        valid = "unknown"
        reason = (
            f"The seeded bug {' and '.join(search.case.bugs)} showed at none of the {search.points} crash "
            "points: try another --case."
        )
    else:
        valid, reason = True, f"No crash at any of the {search.points} points violated a property."
    system = registry.find("systems", search.case.system).value
    beyond = not_promised(system, {*search.case.faults, "kill", "power-cut"})
    return {
        "valid": valid,
        "reason": f"{reason} {beyond}".rstrip(),
        "system": search.case.system,
        "bugs": list(search.case.bugs),
        "points": search.points,
        "tried": search.tried,
        "seconds": round(search.seconds, 3),
        "violations": [
            {"kind": each.kinds[0], "crash": to_json(each.point), "summary": each.summary}
            for each in search.harmful
        ],
        "files": dict(files),
        "interrupted": search.interrupted,
    }
