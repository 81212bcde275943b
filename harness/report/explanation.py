"""The text of `splitbrain explain`: a verdict with its whole evidence, and where its certificate is."""

from __future__ import annotations

import shlex
from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.isolation.evidence import described
from splitbrain.checkers.isolation.levels import DEFAULT, LEVELS, OF_REGISTERS
from splitbrain.checkers.verifier.isolation.executions import MODEL as PREDICATES
from splitbrain.checkers.verifier.models import MODELS
from splitbrain.checkers.verifier.workloads.check import WORKLOADS

from ..store.evidence import StoredViolation
from ..verdict import Cause
from .card.of_run import card_of
from .card.text import as_text, indented
from .story.build import story_of
from .text import GAP, as_json, plural, printable, shorten, terminal_width, wrap
from .verdict import other_violations
from .witness.labels import label_of
from .witness.view import POSITIONS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories import History

    from ..store.stored_verdict import StoredVerdict

MAX_PARAGRAPH_STEPS = 4
"""An explanation of more sentences than this is cut to its last two in the paragraph."""
MAX_KEYS, MAX_CALLS_PER_KEY = 5, 12
LINEARIZATION_DEFINITION = (
    "A linearization is an order of the operations that respects real time and explains every result."
)
WEAKER_CHECKERS = {*LEVELS, *OF_REGISTERS, *WORKLOADS} - {DEFAULT}
"""The checkers whose proof is not a linearization."""
UNKNOWN_DEFINITION = "Unknown is neither a pass nor a violation."
OWN_MODEL = "`splitbrain verify` can't re-check this verdict: it supports only the built-in models."
LIMIT_ADVICE = "A higher limit (--time-limit, --max-memory) may help."


def paragraph(verdict: StoredVerdict, *, with_proof: bool = True) -> str:
    """Summarise a verdict in one paragraph: the contradiction, the proof, or why it is undecided.

    With `with_proof`, a pass also names its certificate.
    """
    if verdict.valid is True:
        weaker = [check.checker for check in verdict.checks if check.checker in WEAKER_CHECKERS]
        proof = [where_the_proof_is(verdict)] if with_proof else []
        return " ".join([verdict.reason, *([] if weaker else [LINEARIZATION_DEFINITION]), *proof])
    if verdict.valid == "unknown":
        is_limited = any(check.cause == Cause.NOT_DECIDED for check in verdict.checks)
        budget = f" {LIMIT_ADVICE}" if is_limited else ""
        return f"{verdict.reason}{budget} {UNKNOWN_DEFINITION}"
    first, *others = verdict.violations or [StoredViolation(summary=verdict.reason)]
    story = list(map(str, first.evidence.explanation))
    steps = story if len(story) <= MAX_PARAGRAPH_STEPS else story[-2:]
    more = f"There {'is' if len(others) == 1 else 'are'} {plural(len(others), 'more violation')}."
    return " ".join([first.summary, *steps, *([more] if others else [])])


def render_explanation(
    verdict: StoredVerdict,
    history: History | None = None,
    proof: Mapping[str, Any] | None = None,
    *,
    width: int | None = None,
    colour: bool | None = None,
) -> str:
    """Return a verdict with its whole evidence. `history` and `proof` show the order of a valid history."""
    width = terminal_width() if width is None else width
    card = card_of(verdict)
    appendix: list[Sequence[str]] = []
    if verdict.violations:
        story = story_of(verdict)
        evidence = [violation.evidence for violation in verdict.violations]
        cites = any(fields.operations or fields.cited_operations for fields in evidence)
        appendix = [
            *other_violations(verdict, width),
            further_cycles(verdict, history, width) if history is not None else [],
            [*wrap(story.heading, width), *indented(story.lines())] if story else [],
            wrap(POSITIONS, width) if cites and not (history is not None and history.by_line) else [],
        ]
        card = card._replace(rows=[row for row in card.rows if row.label not in ("also", "violations")])
    elif verdict.valid is True and history is not None and proof is not None:
        appendix = [list(_orders(history, proof, width))]
    if verdict.valid != "unknown":
        appendix.append(_proof_lines(verdict, width))
        card = card._replace(steps=(), places=())
    return as_text(card._replace(details=()), width=width, colour=colour, verbose=True, appendix=appendix)


def further_cycles(verdict: StoredVerdict, history: History, width: int) -> list[str]:
    """Return lines on further transaction anomalies, beyond the one example of each type in the verdict."""
    from .witness.further import SECONDS_IF_ASKED, anomalies_of

    anomalies = anomalies_of(verdict, history, SECONDS_IF_ASKED)
    lines = []
    if anomalies:
        for violation in anomalies.further:
            lines += wrap(f"Also: {violation.summary}", width, rest=GAP)
            for sentence in violation.evidence.explanation:
                lines += wrap(str(sentence), width, f"{GAP}- ")
    if anomalies and not anomalies.is_all:
        lines.append("The history may have more anomalies than these.")
    return lines


def _proof_lines(verdict: StoredVerdict, width: int) -> list[str]:
    """Return the commands that re-check a run's verdict; for a file, how to get its certificate."""
    proofs = [
        check.certificate for check in verdict.checks if check.certificate and check.valid == verdict.valid
    ]
    if not verdict.run or not proofs or where_the_proof_is(verdict) == OWN_MODEL:
        return wrap(where_the_proof_is(verdict), width)
    run = str(verdict.run)
    return [
        f"verify: splitbrain verify {shlex.quote(f'{run}/{proof}')} {shlex.quote(run)}" for proof in proofs
    ]


def where_the_proof_is(verdict: StoredVerdict) -> str:
    """Say where the certificate is, or how to get it."""
    file = verdict.run or verdict.file
    certificates = [check.certificate for check in verdict.checks if check.certificate]
    if verdict.model not in ("", *MODELS, *WORKLOADS, PREDICATES):
        return OWN_MODEL
    if verdict.run and certificates:
        paths = " and ".join(f"{file}/{certificate}" for certificate in certificates)
        return f"Certificates for `splitbrain verify`: {paths}."
    if certificates:
        command = shlex.join(["splitbrain", "verify", certificates[0], str(file)])
        return f"The certificate is in {certificates[0]}: {command}"
    return "--certificate PROOF saves the proof, and `splitbrain verify PROOF FILE` checks it independently."


def _orders(history: History, proof: Mapping[str, Any], width: int) -> Iterator[str]:
    """Yield lines that show, for each key, the first operations of the linearization in `proof`."""
    keys: Sequence[Mapping[str, Any]] = proof.get("keys", ())
    if "order" in proof:
        keys = [{"order": proof["order"]}]
    if keys:
        yield "The order that proves this pass begins with these operations (and their positions):"
    for of_key in keys[:MAX_KEYS]:
        order = of_key["order"]
        named = bool(proof.get("keyed"))
        calls = [_label(history, position, key_told=named) for position in order[:MAX_CALLS_PER_KEY]]
        more = len(order) - len(calls)
        rest = [f"and {more:,} more"] if more > 0 else []
        name = f"{GAP}{printable(as_json(of_key['key']))}: " if named else GAP
        yield from wrap(", ".join([*calls, *rest]), width, name)
    if len(keys) > MAX_KEYS:
        yield f"{GAP}and {plural(len(keys) - MAX_KEYS, 'more key')}"


def _label(history: History, position: int, *, key_told: bool) -> str:
    operation = described(history[bisect_left(history.invoke, position)])
    if key_told:
        operation.pop("key", None)
    return shorten(f"{label_of(operation)} ({position})", 60)
