"""What a run or a search has tested and has left out, in words (`judging/remarks/not_tested.py`)."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.checkers.values import listed

from ..errors import UsageError
from ..store.directory import RunDirectory
from ..store.stored_verdict import Exposure, NotTested, StoredFault
from ..support.documents import Json, typed
from .text import GAP, plural, printable, wrap

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..store.stored_verdict import StoredVerdict

FEW_WRITES = 0.5
"""A pass says so if less than this share of the writes came in time for a fault to lose them."""
MAX_FAULTS_LISTED = 100
EXAMPLES_OF_VALUES = 2
PAIRS_SHOWN = 3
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
    clauses += _clauses_on_scenes(not_tested)
    if values := not_tested.values:
        examples = f"such as {listed(values[:EXAMPLES_OF_VALUES])}"
        advice = " (to send them, list them in your system's `takes` setting)" * not_tested.can_add_values
        clauses.append(f"unusual values, {examples}{advice}")
    return printable(f"Not tested: {'; '.join(clauses)}.") if clauses else ""


def _clauses_on_scenes(not_tested: NotTested) -> Iterator[str]:
    if pairs := [f"{_name(one)} with {_name(other)}" for one, other in not_tested.pairs]:
        more = [plural(len(pairs) - PAIRS_SHOWN, "more pair")] * (len(pairs) > PAIRS_SHOWN)
        yield f"{listed([*pairs[:PAIRS_SHOWN], *more])} at the same time"
    if scenes := not_tested.scenes:
        quoted = listed([f'"{scene}"' for scene in scenes])
        which = "the scenes" if len(scenes) > 1 else "the scene"
        yield f"{which} {quoted}, for which --time-limit {not_tested.time_limit} would do"
    for scene in not_tested.triggers:
        yield f'a fault of the scene "{scene}", whose moment never came'


def _name(fault: str) -> str:
    return fault.rpartition(":")[2]


def longest_partition_in_words(faults: Sequence[StoredFault]) -> str:
    """Say how long the longest partition lasted, since a node may go wrong only once it has given up."""
    cuts = (fault for fault in faults if fault.fault == "partition" and fault.took_effect)
    longest = max((cut.ended - cut.began for cut in cuts if cut.ended is not None), default=None)
    return "" if longest is None else f"The longest partition lasted {longest:.1f} s."


def without_known_values(verdict: StoredVerdict) -> StoredVerdict:
    """Return a run's verdict without its untested kinds of value, if a recent pass has named the same ones.

    They depend on the system and not on the run, so a user need not read of them after every pass.
    """
    values = _untested_values(verdict)
    if not values or not verdict.run:
        return verdict
    run = Path(verdict.run)
    earlier = sorted(folder for folder in run.parent.glob("[0-9]*") if folder.name < run.name)
    for folder in reversed(earlier[-RECENT_RUNS:]):
        with suppress(UsageError):
            if _untested_values(RunDirectory(folder).read_verdict()) == values:
                not_tested = replace(verdict.coverage.not_tested, values=())
                return replace(verdict, coverage=replace(verdict.coverage, not_tested=not_tested))
    return verdict


def _untested_values(verdict: StoredVerdict) -> tuple[str, ...]:
    """Return the kinds of value that a verdict's text names as untested. Only a pass names any."""
    return verdict.coverage.not_tested.values if verdict.valid is True else ()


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
