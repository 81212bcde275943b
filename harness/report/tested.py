"""What a run or a search has tested and has left out, in words (`judging/remarks/not_tested.py`)."""

from __future__ import annotations

import json
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from .documents import Json, typed
from .documents.verdict import Exposure, NotTested, StoredFault
from .text import GAP, plural, printable, wrap

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

FEW_WRITES = 0.5
"""A pass says so if less than this share of the writes came in time for a fault to lose them."""
MAX_FAULTS_LISTED = 100
EXAMPLES_OF_VALUES = 2
RECENT_RUNS = 20


def exposure_in_words(exposure: Exposure | Json) -> str:
    """Say how many operations ran during a fault, and whether few writes came in time for one."""
    exposure = typed(Exposure, exposure)
    met = f"{plural(exposure.met_a_fault, 'operation')} ran during a fault."
    exposed, writes = exposure.writes_before_faults_ended, exposure.writes
    if exposed >= FEW_WRITES * writes:
        return met
    return (
        f"{met} Only {exposed:,} of {plural(writes, 'acknowledged write')} came before the last fault ended, "
        "so the run does not show that the others would survive a fault."
    )


def not_tested_in_words(not_tested: NotTested | Json) -> str:
    """Name the checks, workloads, faults, roles and values that were left out, or "" if none was."""
    not_tested = typed(NotTested, not_tested)
    clauses = [*not_tested.checks]
    if workloads := [name.rpartition(":")[2] for name in not_tested.workloads]:
        clauses.append(f"the workload{'s' * (len(workloads) > 1)} {listed(workloads)}")
    if faults := [name.rpartition(":")[2] for name in not_tested.faults]:
        clauses.append(f"the fault{'s' * (len(faults) > 1)} {listed(faults)}")
    by_roles = defaultdict(list)
    for fault, roles in not_tested.roles.items():
        by_roles[listed(roles, "or")].append(fault)
    clauses += [f"{listed(names, 'or')} of a node with the role {roles}" for roles, names in by_roles.items()]
    if values := not_tested.values:
        examples = f"such as {listed(values[:EXAMPLES_OF_VALUES])}"
        advice = " (to send them, list them in your system's `takes` setting)" * not_tested.can_add_values
        clauses.append(f"unusual values, {examples}{advice}")
    return printable(f"Not tested: {'; '.join(clauses)}.") if clauses else ""


def without_known_values(verdict: dict[str, Any]) -> dict[str, Any]:
    """Return a run's verdict without its untested kinds of value, if a recent pass has named the same ones.

    They depend on the system and not on the run, so a user need not read of them after every pass.
    """
    values = _untested_values(verdict)
    if not values or not verdict.get("run"):
        return verdict
    run = Path(verdict["run"])
    earlier = sorted(folder for folder in run.parent.glob("[0-9]*") if folder.name < run.name)
    for folder in reversed(earlier[-RECENT_RUNS:]):
        with suppress(OSError, ValueError):
            if _untested_values(json.loads((folder / "verdict.json").read_bytes())) == values:
                coverage = verdict["coverage"]
                return {
                    **verdict,
                    "coverage": {**coverage, "not_tested": {**coverage["not_tested"], "values": []}},
                }
    return verdict


def _untested_values(verdict: Mapping[str, Any]) -> list[str]:
    """Return the kinds of value that a verdict's text names as untested. Only a pass names any."""
    not_tested = verdict.get("coverage", {}).get("not_tested", {})
    return list(not_tested.get("values", ())) if verdict.get("valid") is True else []


def fault_lines(faults: Sequence[StoredFault], width: int) -> list[str]:
    """List the faults of a run, with their times and their nodes."""
    lines = []
    for fault in faults[:MAX_FAULTS_LISTED]:
        until = "the end" if fault.ended is None else f"{fault.ended:.2f} s"
        told = f"{fault.fault}: {fault.effect}".removesuffix(": ")
        told = f"the step {told}" if fault.is_step else told
        told += "" if fault.took_effect else " (no effect was seen)"
        lines += wrap(printable(told), width, f"{GAP}{fault.began:6.2f} s to {until:>8}  ")
    unlisted = len(faults) - MAX_FAULTS_LISTED
    return [*lines, f"{GAP}and {unlisted:,} more, which are in faults.jsonl"] if unlisted > 0 else lines
