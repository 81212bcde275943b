"""Elle's names of consistency models, and how each one is decided.

Most are levels of `levels.py`, or synonyms. Some lie between two of those levels: they hold if the stronger
one does, and fail if the weaker one does. The remaining names are refused, with the nearest supported level.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from .levels import ANOMALIES, CAUSAL, DEFAULT, LEVELS, LINEARIZABLE, OF_REGISTERS, SESSIONS, implied

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ..result import CheckResult

PARALLEL = "parallel-snapshot-isolation"
SYNONYMS = {
    "strong-serializable": DEFAULT,
    "conflict-serializable": "serializable",
    "consistent-view": PARALLEL,  # both are G1 and G-single, for histories without predicates
    "pl-1": "read-uncommitted",
    "pl-2": "read-committed",
    "pl-2+": PARALLEL,
    "pl-2.99": "repeatable-read",
    "pl-2l": "monotonic-view",
    "pl-3": "serializable",
    "pl-3u": "update-serializable",
    "pl-cs": "cursor-stability",
    "pl-fcv": "forward-consistent-view",
    "pl-msr": "monotonic-snapshot-read",
    "pl-si": "snapshot-isolation",
    "pl-ss": DEFAULT,
    "strong-pl-1": "strong-read-uncommitted",
    "strong-pl-2": "strong-read-committed",
    "strong-session-pl-1": "strong-session-read-uncommitted",
    "strong-session-pl-2": "strong-session-read-committed",
}


class Between(NamedTuple):
    """An isolation level that is checked by means of a `weaker` and a `stronger` level.

    It holds if the stronger one holds, and fails if the weaker one fails. If `anomaly` is set, the level can
    also be confirmed by `write_conflicts.py`.
    """

    weaker: str
    stronger: str
    anomaly: str = ""


BETWEEN = {
    "cursor-stability": Between("read-committed", PARALLEL, "lost-update"),
    "update-atomic": Between("read-atomic", PARALLEL, "lost-update"),
    "monotonic-view": Between("read-committed", PARALLEL),
    "monotonic-snapshot-read": Between("read-committed", "snapshot-isolation"),
    "causal-cerone": Between("read-atomic", PARALLEL),
    "prefix": Between("read-atomic", "snapshot-isolation"),
    "forward-consistent-view": Between(PARALLEL, "snapshot-isolation"),
    "update-serializable": Between(PARALLEL, "serializable"),
}
_OF_SESSIONS = ("pram", "monotonic-reads", "monotonic-writes", "read-your-writes", "writes-follow-reads")
NEAREST = {
    "view-serializable": "serializable",
    "1sr": "serializable",
    "session-serializable": "strong-session-serializable",
    **dict.fromkeys(_OF_SESSIONS, f"{SESSIONS} for registers, and {CAUSAL} for transactions"),
}
"""The names of isolation levels that are not supported, each with the supported level to suggest instead."""
DECIDED = tuple(dict.fromkeys((LINEARIZABLE, *OF_REGISTERS, *LEVELS, *BETWEEN)))


class LevelError(ValueError):
    """A level does not exist, or can't be decided for this history. The message names one that can."""


def level_named(name: str) -> str:
    """Return our name of a level. Case does not matter, nor does the colon of a Clojure keyword.

    Raises:
        LevelError: the level is not decided here.
    """
    plain = name.lower().removeprefix(":").replace("_", "-").replace(" ", "-")
    level = SYNONYMS.get(plain, plain)
    if level in DECIDED:
        return level
    if level in NEAREST:
        raise LevelError(
            f"The level {name} is not supported; the nearest supported level is {NEAREST[level]}."
        )
    from difflib import get_close_matches

    near = get_close_matches(level, DECIDED, 1)
    meant = f" (did you mean {near[0]}?)" if near else ""
    raise LevelError(f"There is no level {name!r}{meant}; the levels are {', '.join(DECIDED)}.")


def not_implied(names: Iterable[str]) -> list[str]:
    """Drop the levels that another one in a list implies. Unknown names are kept as they are."""
    levels = list(dict.fromkeys(SYNONYMS.get(name.lower(), name.lower()) for name in names))
    covered = {weaker for level in levels if level in LEVELS for weaker in implied(level) - {level}}
    covered |= {level for level, (_, stronger, _) in BETWEEN.items() if stronger in (*covered, *levels)}
    return [level for level in levels if level not in covered]


def decide_between(level: str, decide: Callable[[str], CheckResult]) -> CheckResult:
    """Decide a level of `BETWEEN`. The certificate is about the neighbouring level that settled it.

    Raises:
        LevelError: the history has the weaker level and not the stronger one, and that leaves this one open.
    """
    weaker, stronger, anomaly = BETWEEN[level]
    above = decide(stronger)
    if above.valid is True:
        return replace(above, checker=level, reason=f"{above.reason} That implies {level}.")
    below = decide(weaker)
    if below.valid is False:
        return replace(below, checker=level, reason=f"{below.reason} So {level} is ruled out too.")
    if "unknown" in (above.valid, below.valid):
        return replace(below if below.valid == "unknown" else above, checker=level)
    found = [each for each in above.violations if each.evidence.get("anomaly") == anomaly]
    if found:
        proof = above.certificate if found[0] is above.violations[0] else None
        kept = f"the history still satisfies the weaker level {weaker}"
        reason = f"{found[0].summary} That rules out {level}; {kept}."
        return replace(above, checker=level, reason=reason, violations=found, certificate=proof)
    if anomaly and decide(level).valid is True:
        reason = f"The history satisfies {level}: {weaker} holds, and there is no {ANOMALIES[anomaly]}."
        return replace(below, checker=level, reason=reason, certificate=None)
    raise LevelError(
        f"The level {level} can't be decided for this history. It lies between {weaker}, which holds, and "
        f"{stronger}, which does not."
    )
