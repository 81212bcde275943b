"""Fingerprints of failures: the evidence of a violation without its names and values.

Failures with the same fingerprint are one finding. What is left of a violation without names and values is
its shape (`shapes.py`). The system, the kind of violation and the shape make the ID of a simulated failure.
Real servers have many more ways to fail, so their violations carry a signature (`judging/signatures.py`): a
finer shape and the faults before it, which extend the ID:

    minio-lin-3f9a2c                    the system, the kind and the shape
    minio-lin-3f9a2c-81be               the operations of the witness, or the cause of a crash
    minio-lin-3f9a2c-81be-under-kill    once shrunk, the faults that it needs
    minio-lin-3f9a2c-07d4-no-faults     it showed before any fault

If a shorter ID is a known finding, so are the longer ones within its scope (`scope.py`), unless they have
entries of their own. A crash with a known cause has one ID however its process ended
(`migrations/findings.py`).

One bug may violate several properties in a run: a lost vote elects two leaders, which lose a write, which a
client misses. So a violation without a signature may follow from the one that is nearest to the cause
(`may_follow`), and then is no finding of its own, unless that one is a known finding with other consequences
(`known.py`). A wrong answer never follows from a crash, nor an outage from a wrong answer. Of a real server
nobody knows which violation follows from which, so each distinct one is a finding.

A violation is a dict with a `kind`, a `summary` and `evidence`. The kind LIN means not linearizable. The
evidence cites notes, which nodes write about their own state, or a witness: a few operations that no
order explains. `all_fingerprints` puts the leading violation first, and describes each distinct one.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ...migrations.findings import current_id
from ...support.finding_ids import signature_digest, slug, symptom_digest
from .crashes import cause_of
from .shapes import SIGNATURE, UNWRITTEN_VALUE, WRONG_ORDER, blamed_in, grouped_shape, shape_of
from .titles import (
    CLIENTS_SAW,
    INTERNAL,
    READS,
    SEEN_BY_CLIENTS,
    UNNOTICED,
    WORD,
    Title,
    best_title,
    capitalized,
    is_alone,
    ranked_title,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.checkers.result import Violation

    from .configuration import Configuration
    from .scope import Failure

UNDER = "-under-"
_EXTENDED = re.compile(rf"(.+-[0-9a-f]{{6}})(-[0-9a-f]{{4}})(?:-no-faults|{UNDER}(?!.*-with(?:out)?-).+)?")
"""Matches the ID of a real server's failure. The groups are the short ID and the digest of its details.

It leaves out the IDs with `-with-` or `-without-`, which `scope.py` gives to failures outside a scope.
"""
OUTAGES = ("LIVE", "UNREADABLE", "UNWRITABLE")
UNWRITTEN_ANOMALIES = ("garbage-read",)
FIRST = ("BALLOT", "ES", "LM", "LC")
"""Kinds of violation that cause others, the earliest first.

They are two values in one ballot, two leaders in one term, logs that differ, and a lost committed entry.
"""
CRASH, IN_NOTES, IN_HISTORY, OUTAGE, BROKEN_WORD = range(5)
"""The places where a violation can show, ordered by their distance from its cause.

A broken invariant is nearest to the cause, but comes last, since any actual damage says more.
"""


@dataclass(frozen=True)
class Fingerprint:
    """Identifies the bug behind one violation: the ID of its finding, and a description of the failure."""

    id: str
    """Short and stable, such as `raft-lc-3f9a2c`."""
    kind: str
    shape: str
    """The evidence without names and values. Failures with equal shape, kind and system are one finding."""
    sentence: str
    """The summary of this failure's violation."""
    title: str = field(default="", compare=False)
    """What went wrong, in a few words (`titles.py`)."""
    former_ids: tuple[str, ...] = field(default=(), compare=False)
    """The former IDs of a crash, which `current_id` can't translate.

    The user may have declared one of them known.
    """
    symptom: str = field(default="", compare=False)
    """`WRONG_ORDER` or `UNWRITTEN_VALUE` for a violation of linearizability, and otherwise empty.

    It tells two bugs with the same ID apart, once one of them is marked as known (`scope.py`).
    """
    faults: tuple[str, ...] | None = field(default=None, compare=False)
    """The faults that can have caused the failure. None stands for all faults of its run."""
    title_rank: int = field(default=0, compare=False)
    may_follow: bool = field(default=False, compare=False)
    """Whether the failure may be a mere consequence of the first violation in its run's verdict."""

    @property
    def ranked_title(self) -> Title:
        """The finding's title, with a rank that says how informative it is.

        Among the titles of several runs, one of the highest rank is chosen.
        """
        return Title(self.title, self.title_rank)

    def failure(self, faults_of_run: Iterable[str], settings: Configuration | None) -> Failure:
        """Return this violation as a `Failure`, which has what decides whether a known finding covers it.

        That is mainly its ID, its symptom and the faults that can have caused it. `faults_of_run` are used if
        those faults have not been narrowed down. `settings` are the configuration of the run.
        """
        from .scope import Failure  # it loads the registry, which the title of a verdict doesn't need

        faults = faults_of_run if self.faults is None else self.faults
        return Failure(self.id, self.symptom, tuple(sorted(faults)), self.may_follow, settings)


NOTHING = Fingerprint("", "", "", "")
"""The fingerprint of a run without a violation."""


def fingerprint(system: str, violations: Sequence[Violation]) -> Fingerprint:
    """Return the finding to which a failed run belongs, from its violations."""
    return _describe_violation(system, nearest(violations), violations)


def _describe_violation(system: str, violation: Violation, violations: Sequence[Violation]) -> Fingerprint:
    """Return the fingerprint of one of a run's violations. The others may refine its title and symptom."""
    title = _choose_title(violation, violations)
    found = replace(_fingerprint_without_title(system, violation), title=title.text, title_rank=title.rank)
    if signature := violation.evidence.get(SIGNATURE):
        # `needs` are the faults without which it doesn't show, and `after` all that had begun before it.
        faults = signature.get("needs", signature.get("after"))
        found = replace(found, faults=None if faults is None else tuple(faults))
        violations = [violation]  # the others are findings of their own
    if violation.kind != "LIN":
        return found
    # The operations in the evidence of an outage got no answer at all.
    answered = (other for other in violations if other.kind not in OUTAGES)
    has_unwritten = any(_reads_an_unwritten_value(other.evidence) for other in answered)
    return replace(found, symptom=UNWRITTEN_VALUE if has_unwritten else WRONG_ORDER)


def _reads_an_unwritten_value(evidence: Mapping[str, Any]) -> bool:
    if evidence.get("anomaly") in UNWRITTEN_ANOMALIES:
        return True
    return is_alone(evidence) and evidence["operations"][0].get("f") in READS


def _fingerprint_without_title(system: str, violation: Violation) -> Fingerprint:
    """Build a violation's ID from its evidence without names and values.

    For a real server, the ID also has a digest of the violation's details, and the faults that it needs.
    """
    kind = violation.kind
    shape = shape_of(violation, system)
    sentence = violation.summary
    name = f"{slug(f'{system}-{kind}')}-{symptom_digest(system, kind, shape)}"
    if not (signature := violation.evidence.get(SIGNATURE)):
        return Fingerprint(current_id(name), kind, shape, sentence)
    needs = signature.get("needs")  # None: not found out yet. []: it shows without any fault
    former_ids = _former_ids(name, violation)
    finer_shape = grouped_shape(violation)
    name += "-" + signature_digest(finer_shape, without_faults=needs == [])
    if needs:
        name += UNDER + re.sub(r"[^a-z0-9+]+", "-", "+".join(needs).lower())
    elif needs is not None:
        name += "-no-faults"
    return Fingerprint(current_id(name), kind, finer_shape, sentence, former_ids=former_ids)


def _former_ids(short_id: str, violation: Violation) -> tuple[str, ...]:
    evidence = violation.evidence
    if violation.kind != "CRASH" or "status" not in evidence:
        return ()
    shape = cause_of(evidence["status"], evidence.get("log", ""), with_handler=True).shape
    return current_id(f"{short_id}-{signature_digest(shape, without_faults=False)}"), short_id


def fingerprints(system: str, violations: Sequence[Violation]) -> list[Fingerprint]:
    """Return the findings of a run, beginning with that of its main violation.

    Violations that may be mere consequences of the main one are left out. This ignores which findings are
    marked as known. `Marks.findings_in` takes that into account.
    """
    return [found for found in all_fingerprints(system, violations) if not found.may_follow]


def all_fingerprints(system: str, violations: Sequence[Violation]) -> list[Fingerprint]:
    """Return a fingerprint for each distinct violation of a run, the one that decides its finding first."""
    distinct: dict[object, Fingerprint] = {}
    has_crashed = any(violation.kind == "CRASH" for violation in violations)
    ordered = _put_leading_first(violations)
    for place, violation in enumerate(ordered):
        is_leading = place == 0
        is_signed = _is_signed(violation)
        is_outage_of_crashed_server = is_signed and has_crashed and violation.kind in OUTAGES
        if is_outage_of_crashed_server and not is_leading:
            continue  # nobody restarts a server that has crashed
        if violation.kind == WORD and not is_leading:
            continue  # a broken invariant only explains the first violation, which may be known
        key = _key_within_run(system, violation)
        if key not in distinct:
            may_follow = not is_leading and not is_signed and _may_cause(ordered[0], violation)
            described = _describe_violation(system, violation, violations)
            distinct[key] = replace(described, may_follow=may_follow)
    return list(distinct.values())


def _key_within_run(system: str, violation: Violation) -> object:
    """Return a key that is equal for those violations of one run that count as the same finding."""
    finding = _fingerprint_without_title(system, violation)
    if not _is_signed(violation):
        return finding.id
    if finding.kind == "CRASH":
        return finding.kind, finding.shape
    # Witnesses that blame the same kind of operation are most likely of one bug, whatever else they have.
    return finding.kind, blamed_in(finding.shape)


def _is_signed(violation: Violation) -> bool:
    return bool(violation.evidence.get(SIGNATURE))


def _may_cause(leading: Violation, other: Violation) -> bool:
    """Return whether one violation of a run may be the cause of another.

    That is assumed if both are violations of safety, or if neither is.
    """
    of_safety = (IN_NOTES, IN_HISTORY)
    return (_where_it_shows(leading) in of_safety) == (_where_it_shows(other) in of_safety)


def title_of_run(violations: Sequence[Violation]) -> str:
    """Return the heading of a failed run, such as "Lost write".

    For a real server it joins the titles of all the run's findings. Otherwise it is the title of the main
    one.
    """
    found = fingerprints("", violations)
    titled = found if any(map(_is_signed, violations)) else found[:1]
    return capitalized("; ".join(dict.fromkeys(finding.title for finding in titled)))


def _choose_title(violation: Violation, violations: Sequence[Violation]) -> Title:
    """Return the most informative title for `violation`, from among the run's violations that look like it.

    Except for real servers, a crash or a violation in the nodes' notes is the finding of the whole run. Its
    title therefore adds what clients saw, as in "two leaders in term 3; clients saw: stale read".
    """
    shape = _fingerprint_without_title("", violation).shape
    same_kind = [other for other in violations if other.kind == violation.kind]
    same_shape = [other for other in same_kind if _fingerprint_without_title("", other).shape == shape]
    own = ranked_title(violation)
    best = best_title(map(ranked_title, same_shape))
    if SIGNATURE in violation.evidence:
        return best if best.rank > own.rank else own  # this witness is the one shown below the title
    if _where_it_shows(violation) in (IN_HISTORY, OUTAGE):
        return best  # it already says what clients saw
    for place in (IN_HISTORY, OUTAGE):
        clients_saw = best_title(
            ranked_title(other) for other in violations if _where_it_shows(other) == place
        )
        if clients_saw.text:
            return Title(f"{best.text}{CLIENTS_SAW}{clients_saw.text}", SEEN_BY_CLIENTS + clients_saw.rank)
    return best._replace(text=best.text + UNNOTICED) if violation.kind in INTERNAL else best


def broader_ids(finding: str) -> list[str]:
    """Return the shorter IDs of which a finding's ID is a refinement, the longest first.

    For `db-lin-3f9a2c-81be-under-kill` they are `db-lin-3f9a2c-81be` and `db-lin-3f9a2c`.
    """
    match = _EXTENDED.fullmatch(finding)
    if match is None:
        return []
    short_id, digest = match.groups()
    names_its_faults = UNDER in finding[match.end(2) :]
    return [short_id + digest, short_id] if names_its_faults else [short_id]


def nearest(violations: Sequence[Violation]) -> Violation:
    """Return the main violation of a run, under whose finding the run is filed.

    For a real server, that is the violation which happened first. Otherwise it is the one that is likely
    closest to the root cause: for example, two leaders in one term rather than the stale read that followed.
    """
    return _put_leading_first(violations)[0]


def _put_leading_first(violations: Sequence[Violation]) -> Sequence[Violation]:
    if any("seen" in violation.evidence.get(SIGNATURE, ()) for violation in violations):
        return violations  # those of real servers are already sorted by when they were `seen`
    return sorted(violations, key=_distance_from_cause)


def _distance_from_cause(violation: Violation) -> tuple[int, int]:
    """Return a sort key that puts first the violation that is likely nearest to the root cause.

    A crash comes first, then a violation in the nodes' notes, one in the history, an outage, and a broken
    invariant. Ties are decided by the order of the kinds in `FIRST`.
    """
    kind = violation.kind
    place_in_first = FIRST.index(kind) if kind in FIRST else len(FIRST)
    return _where_it_shows(violation), place_in_first


def _where_it_shows(violation: Violation) -> int:
    """Return a constant that says where a violation was observed.

    That is in a crash, in the nodes' notes, in the clients' history, as an outage, or as a broken invariant.
    """
    if violation.kind == "CRASH":
        return CRASH
    if violation.kind in OUTAGES:
        return OUTAGE
    if violation.kind == WORD:
        return BROKEN_WORD
    return IN_NOTES if violation.evidence.get("notes") else IN_HISTORY
