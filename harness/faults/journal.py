"""Rebuilds the records of a run's faults from `faults.jsonl`, if the run was killed before it wrote them."""

from __future__ import annotations

import json
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from .occurrence import FaultRecord

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

TIMES = {"on": "began", "end": "ended", "off": "cleared"}
"""The field of a record that each phase of the journal dates."""
SILENCING = ("Kill", "PowerCut", "Pause")


def faults_in_journal(path: Path) -> tuple[FaultRecord, ...]:
    """Return a record for each fault that a journal shows to have begun. Torn lines are left out."""
    records: dict[str, FaultRecord] = {}
    lines = path.read_bytes().splitlines() if path.is_file() else []
    for text in lines:
        with suppress(ValueError, LookupError, TypeError, AttributeError):
            line = json.loads(text)
            name = line["id"]
            records[name] = _begun(line) if line["phase"] == "begin" else _after(records[name], line)
    return tuple(records.values())


def _begun(line: Mapping[str, Any]) -> FaultRecord:
    actions = line["actions"]
    of_links = [action for action in actions if action["action"] == "SetLinks"]
    lossy = [action for action in of_links if not any("cut" in policy for policy in action["policies"])]
    return FaultRecord(
        id=line["id"],
        fault=line["fault"],
        nodes=tuple(line["nodes"]),
        silent=tuple(action["node"] for action in actions if action["action"] in SILENCING),
        impaired=tuple((source, target) for action in of_links for source, target in action["links"]),
        strained=tuple((source, target) for action in lossy for source, target in action["links"]),
        began=line["time"],
    )


def _after(record: FaultRecord, line: Mapping[str, Any]) -> FaultRecord:
    if line["phase"] == "observed":
        evidence = tuple(line["evidence"])
        return replace(
            record, took_effect=line["took_effect"], has_ended=line["has_ended"], evidence=evidence
        )
    return replace(record, **{TIMES[line["phase"]]: line["time"]}) if line["phase"] in TIMES else record
