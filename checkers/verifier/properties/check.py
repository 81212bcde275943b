"""Verifies `promise-kept` and `promise-broken` certificates against a run.

Each built-in property is decided again by the rule in the module of its name. For a user-defined property the
verifier can only check that the cited notes and operations exist. The answer is then unknown, or a
rejection if they don't.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from itertools import product
from pkgutil import iter_modules
from typing import TYPE_CHECKING, Any

from splitbrain.systems.properties import NodeNote

from ..answer import RejectedError, Verification, plural
from ..fields import cited_notes, cited_operations, require_counts
from ..models.steps import show

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.histories.history import Operation
    from splitbrain.systems.properties import Field

    from ...budget import Budget
    from .rule import Rule, RunEvidence

OTHERS = ("check", "rule")
"""The modules of this package that are not rules."""


@cache
def rules() -> Mapping[str, Rule]:
    """Return the rules by the names of their properties."""
    package = __name__.rpartition(".")[0]
    found = [each.name for each in iter_modules(import_module(package).__path__) if each.name not in OTHERS]
    modules = [import_module(f"{package}.{name}") for name in sorted(found)]
    return {
        rule.promise: rule for module in modules for rule in getattr(module, "RULES", None) or [module.RULE]
    }


def verify_broken(certificate: Mapping[str, Any], evidence: RunEvidence, budget: Budget) -> Verification:
    """Confirm that the cited notes and operations exist and concern a violation of the property.

    Raises:
        RejectedError: they are missing, or concern no violation.
    """
    cited: list[NodeNote | Operation] = [*cited_notes(certificate, evidence.notes)]
    cited += cited_operations({"operations": [], **certificate}, evidence.operations)
    rule = rules().get(str(certificate.get("promise")))
    if rule is None:
        return _unknown(certificate, f"{_counted(cited)} can be found")
    _check_notes(rule, evidence)
    broken = dict(rule.broken(evidence, budget))
    # The violation must concern what the certificate cites: another one elsewhere confirms nothing.
    about = [subject for subject in map(rule.subject, cited) if subject in broken]
    if not about:
        raise RejectedError("The node events and operations that the certificate cites show no violation.")
    return Verification(holds=True, reason=f"The run shows that {broken[about[0]]}.", checked=len(cited))


def verify_kept(certificate: Mapping[str, Any], evidence: RunEvidence, budget: Budget) -> Verification:
    """Confirm that these are the notes that were checked, and that nothing in the run violates the property.

    Raises:
        RejectedError: the notes differ, or the property is violated.
    """
    require_counts(certificate, evidence.notes)
    total = sum(map(len, evidence.notes.values()))
    rule = rules().get(str(certificate.get("promise")))
    if not total and (not evidence.operations or (rule is not None and rule.notes)):
        raise RejectedError("The run has no notes (events that its nodes report), so nothing was tested.")
    if rule is None:
        return _unknown(certificate, f"the run has the {plural(total, 'note')} that the certificate counts")
    _check_tested(rule, evidence)
    _check_notes(rule, evidence)
    for _, sentence in rule.broken(evidence, budget):
        raise RejectedError(f"The run shows that {sentence}.")
    count, what = (total, "note") if rule.notes else (len(evidence.operations), "operation")
    return Verification(
        holds=True, reason=f"The {plural(count, what)} of the run show no {rule.kept}.", checked=count
    )


def _check_tested(rule: Rule, evidence: RunEvidence) -> None:
    kind = next(iter(rule.notes), None)
    if kind is None and not any(each.status == "ok" and rule.judges(each) for each in evidence.operations):
        raise RejectedError("No operation that the property covers completed with ok, so nothing was tested.")
    if kind is not None and not any(
        note.kind == kind for node_notes in evidence.notes.values() for note in node_notes
    ):
        raise RejectedError(f"No node noted {kind!r}, so nothing was tested.")


def _check_notes(rule: Rule, evidence: RunEvidence) -> None:
    """Raise `RejectedError` if a note that the rule reads has a missing or invalid field.

    A note that has none of several expected fields is skipped if others of its kind have some, since it may
    belong to another protocol.
    """
    for kind, fields in rule.notes.items():
        every = [note for node_notes in evidence.notes.values() for note in node_notes if note.kind == kind]
        meant = [note for note in every if len(fields) == 1 or fields.keys() & note.fields.keys()]
        for note, (name, wanted) in product(meant or every, fields.items()):
            if name not in note.fields or not _is(note.fields[name], wanted):
                raise RejectedError(
                    f"Line {note.line} of {show(note.node)} has a missing or invalid `{name}`."
                )


def _is(value: Any, wanted: Field) -> bool:
    if isinstance(wanted, tuple):
        return value in wanted
    return wanted in (object, list if isinstance(value, tuple) else type(value))


def _unknown(certificate: Mapping[str, Any], found: str) -> Verification:
    name = show(certificate.get("promise"))
    return Verification(
        holds="unknown",
        reason=f"The property {name} can only be checked by its own code, which the verifier doesn't run; "
        f"{found}.",
    )


def _counted(cited: list[NodeNote | Operation]) -> str:
    notes = sum(isinstance(each, NodeNote) for each in cited)
    operations = f" and {plural(len(cited) - notes, 'cited operation')}" if len(cited) > notes else ""
    return f"the {plural(notes, 'cited note')}{operations}"
