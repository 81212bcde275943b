"""What many simulated runs prove together: the plain data that `explore --json` prints.

Finding nothing is a result only if there was something to find it in. So a campaign is valid when it was long
enough, ran to its end, decided at least half of its runs and reached each milestone of the system; else it is
unknown. It is unknown too if a bug was seeded and nothing was found: then the search was too weak. One
that the user restricted (to a size, a workload, some faults) may not be able to reach every milestone: what
it missed is said and decides nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..faults.base import not_promised
from ..plugins import registry
from ..support.typed_json import to_json
from .extent import too_few

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .crash_points import CrashSearch
    from .explore import SearchResult

HOUR = 3600 * 1_000_000_000
SEEDS_SHOWN = 50
"""Failing seeds that stand in a verdict for each kind; the others are counted."""


def verdict_of(campaign: SearchResult, files: Mapping[int, str]) -> dict[str, Any]:
    """Return the verdict of a campaign; `files` are replay files by seed."""
    valid, reason = judge(campaign)
    space = campaign.task.space()
    beyond = not_promised(space.described, space.faults)
    return {
        "valid": valid,
        "reason": f"{reason} {beyond}".rstrip(),
        "system": campaign.task.system,
        "bugs": list(campaign.task.bugs),
        "first_seed": campaign.first,
        "runs": campaign.runs,
        "virtual_hours": round(campaign.virtual / HOUR, 4),
        "node_steps": campaign.steps,
        "seconds": round(campaign.seconds, 3),
        "violations": [
            {
                "kind": kind,
                "runs": len(findings),
                "seeds": [each.seed for each in findings[:SEEDS_SHOWN]],
                "summary": findings[0].broken[kind],
                "file": file,
                "replay": f"splitbrain replay {file}" if file else None,
            }
            for kind, findings in campaign.by_kind().items()
            for file in (files.get(findings[0].seed),)
        ],
        "unrepeated": list(campaign.unrepeated),
        "divergence": campaign.divergence or None,
        "undecided": {
            "runs": len(campaign.undecided),
            "seeds": [
                {"seed": seed, "reason": why, "file": files.get(seed)}
                for seed, why in list(campaign.undecided.items())[:SEEDS_SHOWN]
            ],
        },
        "extent": campaign.extent.to_json(space.described),
        "milestones": dict(campaign.milestones),
        "coverage": campaign.coverage.to_json(
            seen=[name for name, runs in campaign.milestones.items() if runs]
        ),
        "interrupted": campaign.interrupted,
    }


def judge(campaign: SearchResult) -> tuple[bool | str, str]:
    """Return the verdict of a campaign and one sentence why."""
    runs = campaign.runs
    if campaign.findings:
        kinds = ", ".join(campaign.by_kind())
        return False, f"{len(campaign.findings)} of {runs} runs broke a promise: {kinds}."
    doubt = ""
    if campaign.divergence:
        doubt = f"Runs can't be repeated, so nothing was searched. {campaign.divergence}"
    elif campaign.stuck:
        doubt = f"The search stopped after {runs} runs. {campaign.stuck[:1].upper()}{campaign.stuck[1:]}"
    elif campaign.unrepeated:
        seeds = ", ".join(map(str, campaign.unrepeated[:5]))
        doubt = f"Runs are not deterministic: the violation of seed {seeds} did not come back."
        doubt += f" It was: {campaign.unrepeated_violation}" if campaign.unrepeated_violation else ""
    elif campaign.interrupted or not runs:
        doubt = f"It ended after {runs} runs, before its time."
    elif campaign.task.bugs:
        bugs = " and ".join(campaign.task.bugs)
        doubt = f"The seeded bug {bugs} was not found in {runs} runs: search for longer (--time, --seeds)."
    elif few := too_few(runs):
        doubt = f"No violation in {few} (--seeds, --time)."
    elif 2 * len(campaign.undecided) > runs:
        doubt = f"{len(campaign.undecided)} of {runs} runs decided nothing."
    elif campaign.missed and not campaign.restricted:
        doubt = " ".join(f"No run saw {article(name)}." for name in campaign.missed)
    return ("unknown", doubt) if doubt else (True, f"No violation in {runs} runs.")


def article(name: str) -> str:
    """Return the name of a milestone with its article: "an election", "a snapshot"."""
    return f"{'an' if name[:1] in 'aeiou' else 'a'} {name}"


def verdict_of_crashes(search: CrashSearch, files: Mapping[str, str]) -> dict[str, Any]:
    """Return the verdict of crashes at each point of a case; `files` are the replay files, by kind."""
    if search.harmful:
        valid: bool | str = False
        reason = f"A crash at {len(search.harmful)} of {search.tried} points broke a promise."
    elif search.divergence:
        valid, reason = "unknown", f"Runs can't be repeated, so nothing was searched. {search.divergence}"
    elif search.tried < search.points or not search.points:
        valid = "unknown"
        reason = f"No crash did harm at the {search.tried} of {search.points} points that were tried."
    else:
        valid, reason = True, f"No crash at any of the {search.points} points broke a promise."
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
