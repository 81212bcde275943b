"""The sanity checks of a verdict in words. `judging/rules/sanity_checks.py` decides them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ..store.stored_verdict import StoredSanityCheck
from ..support.documents import Json, typed
from ..verdict import BY_CHANCE
from .text import as_json, plural, printable

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence


def _missing(clause: str) -> Callable[[Mapping[str, Any]], str]:
    """Return a function that describes the faults for which a sanity check found something `missing`.

    Faults with the same problem share one `clause`.
    """

    def describe(observed: Mapping[str, Any]) -> str:
        faults: dict[str, list[str]] = {}
        for fault, problem in observed["missing"].items():
            faults.setdefault(problem if isinstance(problem, str) else _kinds(problem), []).append(fault)
        return "; ".join(clause.format(faults=listed(names), what=what) for what, names in faults.items())

    return describe


def _outages(when: str) -> Callable[[Mapping[str, Any]], str]:
    """Return a function that describes the outages in a failed sanity check.

    A stored verdict may lack the length of an outage, and then so does the description.
    """

    def describe(observed: Mapping[str, Any]) -> str:
        if "seconds" not in observed:
            return _missing(f"no {{what}} succeeded {when}")(observed)
        outages = _missing(f"no {{what}} succeeded for too long {when}")(observed)
        return f"{outages} ({observed['seconds']:,.1f} s, and its `recovery` is {observed['recovery']:g} s)"

    return describe


def _kinds(kinds: Sequence[str]) -> str:
    return kinds[0].removeprefix("any ") if kinds[0].startswith("any ") else listed(kinds, "or")


def _completed(observed: Mapping[str, Any]) -> str:
    others = f"{observed['fail']:,} failed, {observed['info']:,} had an unknown outcome"
    return (
        f"no {listed(observed['never'], 'or')} succeeded"
        if observed["ok"]
        else f"no operation succeeded: {others}"
    )


FAILURES: dict[str, Callable[[Any], str]] = {
    "operations-completed": _completed,
    "operations-overlapped": lambda seen: (
        f"no two of the {plural(seen['of'], 'operation')} were concurrent; raise --concurrency or --rate"
    ),
    "protocol-moved": lambda seen: (
        f"no node reported the event {listed([k for k, count in seen.items() if not count], 'or')}"
    ),
    "faults-took-effect": _missing("{faults}: {what}"),
    "faults-ended": _missing("{faults}: {what}"),
    "triggers-fired": _missing("{faults}: {what}"),
    "attempted-during-faults": _missing("no {what} was tried during {faults}"),
    "served-during-faults": _outages("during {faults}, which the system claims to tolerate"),
    "served-after-faults": _outages("after {faults} ended"),
    "served-while-healthy": lambda seen: (
        f"{'only ' if seen['ok'] else ''}{seen['ok'] or 'none'} of the {plural(seen['of'], 'operation')} "
        "sent while no fault was on succeeded"
    ),
    "harness-sound": lambda seen: "; ".join(each.removesuffix(".") for each in seen["errors"]),
}


def observed_text(sanity_check: StoredSanityCheck | Json) -> str:
    """Say why a sanity check failed, or what a passed one counted."""
    sanity_check = typed(StoredSanityCheck, sanity_check)
    if not sanity_check.held and sanity_check.gate in FAILURES:
        try:
            return printable(FAILURES[sanity_check.gate](sanity_check.observed))
        except (LookupError, TypeError, AttributeError):
            pass  # stored by a release that observed other fields
    observed = sanity_check.observed
    if isinstance(observed, dict) and BY_CHANCE in observed:
        gaps = [f"{listed(kinds)} ({span})" for span, kinds in observed[BY_CHANCE].items()]
        observed = {**observed, BY_CHANCE: gaps}
    return printable(_fields(observed))


def _fields(value: Any) -> str:
    if isinstance(value, dict):
        return ", ".join(
            f"{name}{':' if isinstance(each, (dict, list, str)) else ''} {_fields(each)}"
            for name, each in value.items()
        ).replace(", of ", " of ")
    if isinstance(value, list):
        return "; ".join(map(_fields, value)) or "none"
    return value if isinstance(value, str) else as_json(value)


def availability_limit(gates: Sequence[StoredSanityCheck]) -> str:
    """Say during how many faults the system was allowed to be unavailable, if during any."""
    seen = next((each.observed for each in gates if each.gate == "served-during-faults"), None)
    if not isinstance(seen, dict) or not seen.keys() >= {"claimed", "of"} or seen["claimed"] == seen["of"]:
        return ""
    during = f"{seen['of'] - seen['claimed']} of the {seen['of']} faults" if seen["claimed"] else "the faults"
    return f"Availability was not checked during {during}: the system does not claim to be available then."
