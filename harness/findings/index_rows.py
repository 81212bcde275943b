"""Reads a run directory's row for the index, without needing its system to be installed.

The index is the SQLite table of a store's runs. A row comes from two files: `run.json` has the options and
the injected faults (`_Record`), and `verdict.json` the result (`_Verdict`). The structs below declare only
the fields that a row needs, so that decoding skips the rest.

A row gets more columns as more can be read. A damaged run has only a reason, and an unchecked one also its
options. A checked one adds its measurements, and the *fingerprint* of its leading violation: the ID, kind and
title of its finding. The fingerprints of further violations are JSON in `other_findings`.
"""

from __future__ import annotations

import os
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeVar

from msgspec import DecodeError, Struct, field, to_builtins
from msgspec.json import Decoder, encode

from ..compat.runs import is_old_run
from ..errors import UsageError
from ..support.adversary_actions import FAULTS_OF_ACTION
from .fingerprint import NOTHING, all_fingerprints, title_of_run

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ..store.directory import RunDirectory

MEASURED = ("seconds", "throughput", "p50", "p95", "p99", "availability", "longest_outage", "recovery")
PLANNED = "planned"


class _Rule(Struct):
    action: str


class _Adversary(Struct):
    rules: list[_Rule] = []


class _Network(Struct):
    loss: float = 0.0
    duplicate: float = 0.0
    reorder: float = 0.0
    adversary: _Adversary = field(default_factory=_Adversary)


class _Environment(Struct):
    network: _Network = field(default_factory=_Network)


class _Fault(Struct):
    fault: str
    triggered_by: dict[str, Any] | None = None


class _Plan(Struct):
    faults: list[_Fault] = []


class _CrashPoint(Struct):
    power: bool = False


class _Spec(Struct):
    system: str
    workload: str
    on: str = ""
    members: list[Any] = []
    concurrency: int = 0
    seed: int = 0
    bugs: list[str] = []
    environment: _Environment = field(default_factory=_Environment)
    plan: _Plan = field(default_factory=_Plan)
    crash_points: list[_CrashPoint] = []


class _Outcome(Struct):
    faults: list[_Fault] = []


class _Record(Struct):
    started: str
    spec: _Spec
    version: int = 1
    revision: str = ""
    repeats: str = ""
    outcome: _Outcome | None = None


class _Violation(Struct):
    kind: str
    summary: str = ""
    evidence: dict[str, Any] = {}


class _Requirement(Struct):
    held: bool


class _Verdict(Struct):
    valid: bool | str
    reason: str
    version: int = 1
    operations: int = 0
    violations: list[_Violation] = []
    requirements: list[_Requirement] = []
    measurements: dict[str, Any] = {}


Stored = TypeVar("Stored", _Record, _Verdict)
_RECORD = Decoder(_Record)
_VERDICT = Decoder(_Verdict)


def row_of(directory: RunDirectory) -> tuple[dict[str, Any], Mapping[tuple[str, str], int]]:
    """Return a run's row, and how often each fault struck at each moment.

    A *moment* is the effect that triggered the fault, such as `send vote`. It is `planned` for a fault at a
    set time, and `all along` for a network that was lossy or hostile throughout.
    """
    try:
        record = _read(directory, "run.json", _RECORD)
        verdict = _verdict(directory)
    except FileNotFoundError:
        return _damaged(directory, "The run's folder has no run.json."), {}
    except UsageError as error:
        return _damaged(directory, str(error)), {}
    except (OSError, DecodeError, UnicodeDecodeError) as error:
        return _damaged(directory, f"The run's run.json or verdict.json can't be read: {error}."), {}
    spec = record.spec
    injected = record.outcome.faults if record.outcome else ()
    faults = Counter((each.fault, str((each.triggered_by or {}).get("effect", PLANNED))) for each in injected)
    network = spec.environment.network
    shares = {"lossy": network.loss, "duplicate": network.duplicate, "reorder": network.reorder}
    lasting = {fault for fault, share in shares.items() if share}
    lasting.update(
        fault for each in network.adversary.rules for fault in FAULTS_OF_ACTION.get(each.action, ())
    )
    faults.update((fault, "all along") for fault in sorted(lasting))
    row = {
        "system": directory.path.parent.name,
        "started": record.started,
        "backend": spec.on,
        "workload": spec.workload,
        "nodes": len(spec.members),
        "clients": spec.concurrency,
        "seed": spec.seed,
        "bugs": " ".join(spec.bugs),
        "bytes": _size(directory.path),
        "revision": record.revision,
        "is_replay": bool(record.repeats),
    }
    if verdict is None:
        if directory.is_going_on():
            return {
                **row,
                "verdict": "running",
                "kinds": "",
                "reason": "The run is still in progress.",
            }, faults
        reason = "The run ended before it was checked; `splitbrain report` checks it."
        return {**row, "verdict": "unknown", "kinds": "", "reason": reason}, faults
    missed = not all(each.held for each in verdict.requirements)
    word = "unknown"
    if isinstance(verdict.valid, bool):
        word = "invalid" if not verdict.valid else "missed" if missed else "valid"
    figures = {name: verdict.measurements.get(name) for name in MEASURED}
    measured = {name: value if isinstance(value, int | float) else None for name, value in figures.items()}
    violations = to_builtins(verdict.violations)
    found, *others = all_fingerprints(directory.path.parent.name, violations) or [NOTHING]
    planned = {  # all faults that the run was meant to have, as in `RunSpec.faults`
        *lasting,
        *(entry.fault for entry in spec.plan.faults),
        *("power-cut" if point.power else "kill" for point in spec.crash_points),
    }
    return {
        **row,
        "finding": found.id,
        "cause": found.kind,
        "shape": found.shape,
        "sentence": found.sentence,
        "title": found.title,
        "title_rank": found.title_rank,
        "heading": title_of_run(violations),
        "other_findings": encode(others).decode(),
        "failures": encode([finding.failure(planned) for finding in (found, *others) if finding.id]).decode(),
        "verdict": word,
        "kinds": " ".join(dict.fromkeys(each.kind for each in verdict.violations)),
        "reason": verdict.reason,
        "operations": verdict.operations,
        **measured,
    }, faults


def _damaged(directory: RunDirectory, reason: str) -> dict[str, Any]:
    # A row without `operations` is read again, since the run may have been repaired or only just begun.
    system = directory.path.parent.name
    return {"system": system, "verdict": "damaged", "kinds": "", "reason": reason, "bugs": ""}


def _verdict(directory: RunDirectory) -> _Verdict | None:
    try:
        return _read(directory, "verdict.json", _VERDICT)
    except FileNotFoundError:
        return None


def _read(directory: RunDirectory, name: str, decoder: Decoder[Stored]) -> Stored:
    """Decode a file directly, which is fast; one of another release goes through its migration."""
    if not is_old_run(directory.path):
        found = decoder.decode((directory.path / name).read_bytes())
        if found.version == 1:
            return found
    elif name == "verdict.json" and not (directory.path / name).exists():
        raise FileNotFoundError(name)
    return decoder.decode(encode(directory.read(name)))


def _size(path: Path) -> int:
    """Return what a run takes on the disk; files with holes take less than they are long."""
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            with suppress(OSError):
                status = os.lstat(os.path.join(folder, name))  # noqa: PTH118  a Path costs more than the look
                total += status.st_blocks * 512 if hasattr(status, "st_blocks") else status.st_size  # Windows
    return total
