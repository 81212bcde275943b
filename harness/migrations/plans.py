"""Migrates fault plans of version 1, whose triggers waited for notes and whose entries needed no `id`."""

from __future__ import annotations

from typing import Any

from .versions import version_of

VERSION = 2
KV_NOTES = {"answered": "answer", "appended": "persist"}
"""Notes that the system kv no longer emits, and the effects that they directly followed."""


def current_plan(document: Any, what: object, system: str = "") -> Any:
    """Migrate the JSON of a plan for `system` to the current version. Malformed parts are kept.

    Raises:
        UsageError: its version is unknown.
    """
    # Version 1 had to be stated, and version 2 need not.
    if not isinstance(document, dict) or "version" not in document:
        return document
    if version_of(document, VERSION, what) == VERSION:
        return document
    faults = document.get("faults", [])
    if isinstance(faults, list):
        faults = [_entry(each, number, system) for number, each in enumerate(faults, start=1)]
    lengths = {name: document[name] for name in ("duration", "recovery") if name in document}
    return {"version": VERSION, "seed": document.get("seed", 0), **lengths, "faults": faults}


def _entry(old: Any, number: int, system: str) -> Any:
    if not isinstance(old, dict):
        return old
    entry = {**old, "id": str(old.get("id", f"{old.get('fault')}-{number}"))}
    if old.get("target") == "noter":
        entry["target"] = "triggered"
    if isinstance(old.get("when"), dict) and "note" in old["when"]:
        entry["when"] = _trigger(old["when"], system)
    return entry


def _trigger(old: dict[str, Any], system: str) -> dict[str, Any]:
    trigger: dict[str, Any] = {name: old[name] for name in ("where", "node", "skip", "after") if name in old}
    effect = effect_of_note(str(old["note"]), system)
    if effect == "answer" and isinstance(trigger.get("where"), dict) and "type" in trigger["where"]:
        effect = f"answer {trigger.pop('where')['type']}"
    return {"effect": effect, **trigger}


def effect_of_note(kind: str, system: str) -> str:
    """Return the name of the effect that stands for a note of that kind."""
    return KV_NOTES[kind] if system == "kv" and kind in KV_NOTES else f"note {kind}"
