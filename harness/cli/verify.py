"""`splitbrain verify CERTIFICATE FILE`: re-check a verdict's proof independently."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from splitbrain.histories import HistoryError, read_history
from splitbrain.histories.errors import printable

from ..errors import INVALID, UNKNOWN, VALID, UsageError
from ..store.directory import RunDirectory, is_run
from .deciding import Asked
from .options import BUDGET, emit, parse_json
from .readings import read_as_stated

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.checkers.verifier import Verification
    from splitbrain.histories import History, Keyed
    from splitbrain.systems.promise import NodeNote

    from ..runner.record import Outcome

ASSUMPTIONS = ("model", "initial", "nil_reads", "failed_cas", "keyed", "reading", "assume")
"""What a certificate of linearizability takes for granted."""
SPARE_BYTES = 1 << 20
"""A certificate names operations and values of its history, so it is hardly ever larger. This much more is
allowed, so that no certificate takes much more memory to read than its history."""
UNKNOWN_BYTES = 1 << 27
"""For the size of a history that is no file, such as a pipe."""


@click.command()
@click.argument("certificate", type=click.Path(path_type=Path))
@click.argument("file", metavar="FILE|RUN", type=click.Path(path_type=Path))
@click.option("--json", "json_output", is_flag=True, help="Print one JSON object on one line.")
@click.option(
    "--timeout",
    type=BUDGET,
    metavar="SECONDS",
    help="Time for the check, counted from when FILE has been read; beyond it, unknown. [default: 100]",
)
@click.option(
    "--max-memory",
    type=click.IntRange(min=1),
    metavar="MB",
    help="Memory that this process may hold, the history included; beyond it, unknown."
    " [default: 1000 more than with the history]",
)
def verify(
    certificate: Path, file: Path, *, json_output: bool, timeout: float | None, max_memory: int | None
) -> int:
    """Check the proof in CERTIFICATE against the history FILE or the RUN directory that it is about.

    The answer names what the certificate assumes, such as the model. For a RUN this must be what the run was
    checked with.

    Exit 0: the certificate holds, so its verdict stands. 1: it does not. 2: this could not be decided within
    the time or the memory.
    """
    proof = _read(certificate, file)
    found = _verify(proof, file, timeout, max_memory)
    if json_output:
        document = {
            "holds": found.holds,
            "reason": found.reason,
            "checked": found.checked,
            "kind": proof["kind"],
            "assumed": {name: proof[name] for name in ASSUMPTIONS if name in proof},
        }
        emit(json.dumps(document))
    else:
        word = {True: "HOLDS", False: "REFUSED", "unknown": "UNKNOWN"}[found.holds]
        more = " A longer --timeout or more --max-memory may help." if found.limited else ""
        emit(f"{word}: {printable(found.reason)}{more}")
    return VALID if found.holds is True else INVALID if found.holds is False else UNKNOWN


def differing_assumption(proof: Mapping[str, Any], recorded: Mapping[str, Any]) -> str | None:
    """Return the first difference between what a certificate assumes and what its run was checked with.

    `recorded` has the run's own values of some of `ASSUMPTIONS`; what it leaves out is not compared.
    """
    for name, own in recorded.items():
        assumed = proof.get(name)
        # Compared as JSON, where true is not 1 and a tuple is a list.
        if name in proof and json.dumps(assumed, sort_keys=True) != json.dumps(own, sort_keys=True):
            return (
                f"The certificate assumes {_named(name, assumed)}, but the run was checked with"
                f" {_named(name, own)}."
            )
    return None


def _named(assumption: str, value: Any) -> str:
    from splitbrain.checkers.values import show  # noqa: PLC0415  keeps --help fast

    words = {"model": "the model", "initial": "the initial value"}
    return f"{words.get(assumption, '--' + assumption.replace('_', '-'))} {show(value)}"


def _recorded(run: RunDirectory) -> dict[str, Any]:
    """Return what a run's history is checked with; what its record does not state is the default."""
    from splitbrain.checkers.models import BUILT_IN  # noqa: PLC0415  keeps --help fast

    from ..runner.record import read_record  # noqa: PLC0415  as above

    record = read_record(run)
    recorded = {"model": record.model, "nil_reads": "exact", "failed_cas": "ignored"}
    # The record may name anybody's code, which `verify` must not run. Of our own models we know the rest.
    for model in BUILT_IN:
        if model.name == record.model:
            initial = model.initial if record.initial is None else record.initial
            _, recorded["initial"] = model().starting(initial)
    return recorded


def _read(path: Path, history: Path) -> dict[str, Any]:
    try:
        most = SPARE_BYTES + 2 * _size(history)
        with path.open("rb") as file:
            text = file.read(most + 1)
        if len(text) > most:
            raise UsageError(
                f"The certificate {path} is far larger than {history}, so it can't be about that history."
            )
        proof = parse_json(text.decode("utf-8"))
    except OSError as error:
        raise UsageError(f"{error.filename} can't be read: {error.strerror}.") from error
    except ValueError as error:
        raise UsageError(f"The certificate {path} is not JSON: {error}.") from error
    if not isinstance(proof, dict) or not isinstance(proof.get("kind"), str):
        raise UsageError(f"{path} is not a certificate: a JSON object with a `kind` was expected.")
    return proof


def _size(history: Path) -> int:
    if history.is_dir():
        return sum(each.stat().st_size for each in history.rglob("*") if each.is_file())
    return history.stat().st_size if history.is_file() else UNKNOWN_BYTES


def _verify(proof: dict[str, Any], file: Path, timeout: float | None, max_memory: int | None) -> Verification:
    from splitbrain.checkers import verifier  # noqa: PLC0415  keeps --help fast
    from splitbrain.checkers.values import show  # noqa: PLC0415  as above
    from splitbrain.checkers.verifier.models import MODELS  # noqa: PLC0415  as above
    from splitbrain.checkers.verifier.verify import OF_NOTES, OF_RUNS  # noqa: PLC0415  as above

    run = is_run(file)
    if proof["kind"] in OF_NOTES or (proof["kind"] in OF_RUNS and (run or proof.get("notes"))):
        if not run:
            raise UsageError(
                f"A certificate of kind {proof['kind']} is about the notes of a run's nodes, and {file} is"
                " not a run directory."
            )
        from ..runner.record import read_record  # noqa: PLC0415  as above

        operations = _history(file, proof) if proof["kind"] in OF_RUNS else ()
        outcome = read_record(RunDirectory(file)).outcome
        notes = _notes(file, outcome)
        return verifier.verify_notes(
            proof,
            notes,
            operations,
            verifier.limited(timeout, max_memory),
            epoch=None if outcome is None else outcome.epoch,
            margins=None if outcome is None else outcome.margins,
        )
    if proof["kind"] in ("linearizations", "refutation", "prices"):
        if proof.get("model") not in tuple(MODELS):
            raise UsageError(
                f"The certificate is for the model {show(proof.get('model'))}, and `verify` knows only"
                f" {', '.join(MODELS)}."
            )
        difference = differing_assumption(proof, _recorded(RunDirectory(file))) if run else None
        if difference is not None:
            return verifier.Verification(holds=False, reason=difference)
    return verifier.verify(proof, _history(file, proof), verifier.limited(timeout, max_memory))


def _history(file: Path, proof: Mapping[str, Any]) -> History:
    """Read the history of a file or a run, with the keys that the certificate's verdict assumed."""
    run = is_run(file)
    keyed: Keyed = "yes" if proof.get("keyed") else "no"
    try:
        if run:
            return read_history(RunDirectory(file).history, keyed=keyed, tolerate_torn=True)
        return read_as_stated(file, replace(_stated(proof), keyed=keyed))
    except HistoryError as error:
        keys = "; the certificate is about a history in which every operation has a key"
        raise UsageError(f"{error}{keys if keyed == 'yes' and error.line is not None else ''}") from error


def _stated(proof: Mapping[str, Any]) -> Asked:
    """Return how a certificate's history is to be read.

    Raises:
        UsageError: the certificate says it in another form.
    """
    import msgspec  # noqa: PLC0415  keeps --help fast

    told = proof.get("reading", {})
    try:
        return msgspec.convert(told, Asked)
    except msgspec.ValidationError as error:
        raise UsageError(f"The certificate says in a wrong form how its history is read: {error}.") from error


def _notes(run: Path, outcome: Outcome | None) -> dict[str, list[NodeNote]]:
    """Read the notes of a run's nodes, with their times on the controller's clock."""
    from splitbrain.checkers.protocols.notes import load_notes  # noqa: PLC0415  keeps --help fast

    try:
        return load_notes(run) if outcome is None else load_notes(run, outcome.clock, outcome.origins)
    except OSError as error:
        raise UsageError(f"{error.filename} can't be read: {error.strerror}.") from error
