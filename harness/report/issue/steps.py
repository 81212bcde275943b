"""The faults of a run as steps that a person could follow by hand."""

from __future__ import annotations

import ast
import re
from contextlib import suppress
from itertools import groupby
from textwrap import dedent
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ... import parts
from ...faults.kinds.process import Stop
from ...faults.trials import MESSAGE_FAULTS, Trial, TrialCall
from ...judging.remarks.disk_faults import point_of
from ...plugins import registry
from ...servers.faults.upgrade import Upgrade
from ...store.stored_verdict import Context, StoredFault
from ...support.documents import Json, typed

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from ...faults.occurrence import FaultRecord

MAX_STEPS = 12
AT_ONCE_SECONDS = 0.01
CALLS = {
    "fsyncdir": "fsync of the folder",
    "rename": "rename to",
    "create": "creation of",
    "unlink": "deletion of",
    "write": "write to",
}
SETTINGS = ("error", "delay", "offset", "rate", "every")


def forming_code(adapter: Path, tested: str = "") -> list[str]:
    """Return the source lines with which the adapter in a folder joins its nodes into a cluster.

    These are its `form` methods or tables. A file may have several adapters, so if it has the class that was
    `tested`, only that and its bases count. The files are only parsed, and not run.
    """
    classes: list[tuple[ast.ClassDef, str]] = []
    for file in sorted(adapter.rglob("*.py")):
        with suppress(SyntaxError, ValueError):
            source = file.read_text(encoding="utf-8")
            classes += [
                (node, source) for node in ast.walk(ast.parse(source)) if isinstance(node, ast.ClassDef)
            ]
    bases = {node.name: [ast.unparse(base).rpartition(".")[2] for base in node.bases] for node, _ in classes}
    used = [tested] if tested in bases else [*bases]
    for name in used:
        used.extend(base for base in bases.get(name, ()) if base not in used)
    lines = []
    for node, source in classes:
        for method in node.body if node.name in used else ():
            if isinstance(method, ast.FunctionDef | ast.AsyncFunctionDef) and _forms(method):
                lines += dedent(ast.get_source_segment(source, method, padded=True) or "").splitlines()
    for file in sorted(adapter.rglob("*.toml")):
        source = file.read_text(encoding="utf-8", errors="replace")
        for table in re.findall(r"^\[\[?(?:[\w.-]+\.)?form\].*?(?=^\[|\Z)", source, re.MULTILINE | re.DOTALL):
            lines += table.strip().splitlines()
    return lines


def _forms(method: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    hooks = " ".join(map(ast.unparse, method.decorator_list))
    return method.name == "form" or "'form'" in hooks


def fault_steps(records: Sequence[FaultRecord], context: Context | Json, *, until: float | None) -> list[str]:
    """Return instructions for injecting a run's faults by hand, one sentence for each fault.

    The repetitions of one fault share a sentence. Faults that began after the second `until` are left out,
    except the kill or power cut that `context.strike` names.
    """
    context = typed(Context, context)
    fault_contexts = {fault.id: fault for fault in context.faults or ()}
    last_strike = context.strike.id
    began = sorted(
        (record for record in records if record.id in fault_contexts),
        key=lambda r: fault_contexts[r.id].began,
    )
    began = [r for r in began if until is None or fault_contexts[r.id].began <= until or r.id == last_strike]
    steps = list(_steps(began, fault_contexts, last_strike))
    if len(steps) > MAX_STEPS:
        steps[: -MAX_STEPS + 1] = [f"Inject the first {len(steps) - MAX_STEPS + 1} faults of `plan.json`."]
    return steps


def trial_steps(trial: Trial) -> Iterator[str]:
    """Yield a sentence for each step of a trial."""

    def sent(calls: Sequence[TrialCall]) -> str:
        return listed([f"`{parts.call_in_words(call)}`" for call in calls])

    if trial.before:
        yield f"Send {sent(trial.before)}, as the test does."
    yield f"Send {sent([trial.operation])}, while nothing else goes on."
    for fault in trial.faults:
        lasting = ""
        if fault.seconds:
            lasting = f" The stall lasts {fault.seconds:g} s."
        yield f"At `{fault.at}`, see to it that {MESSAGE_FAULTS[fault.fault]}.{lasting}"
    if trial.rival is not None:
        yield f"The operation that competes with this request is {sent([trial.rival])}, from another client."
    if afterwards := (*trial.reads, *trial.then, *trial.reads):
        yield f"Then send {sent(afterwards)}."


def _steps(
    records: Sequence[FaultRecord], fault_contexts: Mapping[str | None, StoredFault], last_strike: str | None
) -> Iterator[str]:
    for _, group in groupby(
        records, key=lambda record: record.id == last_strike or record.series or record.id
    ):
        first, *others = group
        start = fault_contexts[first.id].began
        if not others:
            yield sentence_of_fault(first, fault_contexts[first.id])
            continue
        nodes = listed(sorted({node for record in (first, *others) for node in record.nodes}), "or")
        begin, end = phrases(first, nodes, "")
        yield f"From {start:.1f} s on, {len(others) + 1} times: {begin}, and {end}."


def sentence_of_fault(record: FaultRecord, fault_context: StoredFault) -> str:
    """Return the instruction for one fault, with the times at which it began and ended."""
    begin, end = phrases(record, listed(record.nodes) if record.nodes else "the nodes", fault_context.effect)
    moment = ""
    if point := point_of(record):
        call, _, path = point["effect"].partition(" ")
        phase = point["where"].get("phase", "before")
        during = point["where"].get("recovery")
        moment = (
            f" just {phase} its {CALLS.get(call, f'{call} of')} `{path}`{' during start-up' * bool(during)},"
        )
    values = {
        name: seen[name]
        for seen in record.evidence
        if seen["stage"] == "begin"
        for name in SETTINGS
        if seen.get(name)
    }
    details = f" ({', '.join(f'{name} {value}' for name, value in values.items())})" if values else ""
    lasted = ((record.ended or 0) - (record.began or 0)) / SECOND
    when = "At once" if lasted < AT_ONCE_SECONDS else f"After {lasted:.2f} s"
    ending = f" {when}, {end}." if end and record.ended is not None else ""
    return f"At {fault_context.began:.1f} s,{moment} {begin}{details}.{ending}"


def _by_hand(name: str) -> tuple[str, ...]:
    """Return instructions for starting and ending the installed fault `name` by hand, or () if unknown.

    A fault that an adapter defines has none, since a report doesn't run the adapter's code.
    """
    if name in registry.names("faults"):
        return tuple(registry.find("faults", name).value.by_hand)
    return next((fault.by_hand for fault in (Stop, Upgrade) if fault.name == name), ())


def phrases(record: FaultRecord, nodes: str, effect: str) -> tuple[str, str]:
    """Return how to begin a fault on `nodes` by hand, and how to end it, which may be ""."""
    method = f"`{record.fault.replace('-', '_')}`"
    if any(seen["action"] == "Maintain" for seen in record.evidence):
        return f"do on {nodes} what the adapter's method {method} does", ""
    if any("code" in seen.get("outcome", ()) and seen["action"] == "RunCommand" for seen in record.evidence):
        return f"run the command that begins the fault `{record.fault}`, for {nodes}", "run any that ends it"
    begin, end = _by_hand(record.fault) or (f"inject the adapter's fault {method} on {{nodes}}", "undo it")
    return begin.format(nodes=nodes, effect=effect.replace(" cut off", " is cut off")), end
