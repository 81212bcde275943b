"""Migrates the description of a run, a `RunSpec`, that 0.15.0 or an earlier release has stored.

Those releases kept the trace of every seed, so each change to the clients or to the phases had a field that
switched it on. A case now runs with today's clients and phases, and those fields are dropped. A spec stands
in `run.json`, in a replay file, and in the code of a `Case`.

The description of a server, in its TOML file, has one renamed key.
"""

from __future__ import annotations

from typing import Any

from .versions import version_of

MARKS = (
    "adaptive_clients",
    "awaits_executions",
    "bursts",
    "checks_each_node",
    "checks_refusals",
    "copies_services",
    "leaves_values",
    "real_phases",
)
VARIED_MIX = 4
CASE_VERSION = 2


def current_code(document: Any) -> Any:
    """Return the JSON in the code of a `Case` in today's form. Version 1 is a spec and nothing else.

    Raises:
        UsageError: its version is unknown.
    """
    if version_of(document, CASE_VERSION, "The code of the case") == CASE_VERSION:
        return document
    return {"version": CASE_VERSION, "splitbrain": "0.15.0 or earlier", "case": current_spec(document)}


def current_spec(old: Any) -> Any:
    """Return the JSON of such a spec in today's form. What is malformed is left to its reader to refuse."""
    if not isinstance(old, dict):
        return old
    spec = {name: value for name, value in old.items() if name not in MARKS}
    if isinstance(mix := old.get("mix"), dict):
        spec["mix"] = _current_mix(mix)
    if old.get("closing") and not old.get("copies_services"):
        spec["shares_globals"] = True
    # Only a user's workload, which is named by its file or module, brings a user's model.
    if not old.get("leaves_values") and ":" in str(old.get("workload")):
        spec["converts_values"] = True
    if not old.get("real_phases"):
        spec |= _outlasting_its_patience(old)
    return spec


def _current_mix(old: dict[str, Any]) -> dict[str, Any]:
    """Return a mix without the versions 2 and 3, which were earlier forms of the varied one."""
    mix = {name: value for name, value in old.items() if name != "every_kind"}
    return {**mix, "version": VARIED_MIX} if mix.get("version") in (2, 3) else mix


def _outlasting_its_patience(old: dict[str, Any]) -> dict[str, Any]:
    """Return the plan with which a simulated case lasts as long as it did up to 0.10.0, if it needs another.

    A case that listed its operations went on for its `patience` after them. Today it ends with its plan's
    `recovery`, which may be too soon to show that the system never serves again.
    """
    match old:
        case {"operations": list(), "patience": float(patience), "plan": {"recovery": float(recovery)}}:
            if old.get("on", "sim") == "sim" and patience > recovery:
                return {"plan": {**old["plan"], "recovery": patience}}
    return {}


def current_description(document: dict[str, Any]) -> dict[str, Any]:
    """Return a server's TOML file with today's key for its properties. With both keys, the old is refused."""
    if "checked_properties" in document:
        return document
    return {"checked_properties" if key == "promises" else key: value for key, value in document.items()}
