"""Decides to which finding a failure belongs, and whether that finding is known today.

Searches ask this of each failing run, and the catalog of each stored one, so the two always agree.

A mark (a `Remark`) is the user's entry for one finding in `findings.toml`: known until some day, fixed, or
the same as another. A known finding covers only the failures within its scope: those with its symptom, in
runs with the faults that it needs and the settings that it was seen with. IDs grow at their end as more is
known about a failure:

    db-lin-3f9a2c                   the symptom
    db-lin-3f9a2c-81be              a real server's failure, with a digest of its details
    db-lin-3f9a2c-81be-under-kill   the same after shrinking, which found the faults that it needs
    db-lin-3f9a2c-without-kill      a failure outside the scope of the known `db-lin-3f9a2c`

The second and third use the mark of a shorter ID, unless they have their own. The last is a separate finding.
"""

from __future__ import annotations

import datetime as dt
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from msgspec import structs

from .fingerprint import UNDER, all_fingerprints, broader_ids
from .fixes import nights_of_this_branch
from .marks import Remark, read_remarks
from .nights import last_gone_of_each
from .outages import outage_id
from .scope import Failure, Scope, groups_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
    from pathlib import Path

    from splitbrain.checkers.result import Violation

    from ..run_journals import RunResult
    from .configuration import Configuration
    from .fingerprint import Fingerprint
    from .nights import Night


@dataclass(frozen=True)
class Marks:
    """What the user has declared about findings (known, fixed, merged), as it stands on one day.

    The declarations come from the store's `findings.toml` and the checkout's `splitbrain-findings.toml`.
    """

    remarks: Mapping[str, Remark] = field(default_factory=dict)
    today: dt.date = dt.date.min
    stored: Collection[str] = ()
    """The IDs of the stored failures, of which some may have been shrunk."""
    gone: Mapping[str, Night] = field(default_factory=dict)
    """For each finding, the last night on which its replay passed, so that it counted as gone."""

    @staticmethod
    def of_store(store: Path) -> Marks:
        """Read what the user has declared about a store's findings. Raises UsageError if it is invalid."""
        gone = last_gone_of_each(nights_of_this_branch(store))
        return Marks(read_remarks(store), dt.datetime.now(dt.UTC).date(), gone=gone)

    def with_known(self, known: Mapping[str, dt.date]) -> Marks:
        """Return a copy with a campaign file's known findings added. `known` has their expiry dates."""
        added = {
            name: structs.replace(self.remarks.get(name, Remark()), known_until=until)
            for name, until in known.items()
            if not self.is_known(name)
        }
        return replace(self, remarks={**self.remarks, **added})

    def mark_of(self, finding: str, former_ids: Sequence[str] = ()) -> Remark:
        """Return what the user has declared about a finding, such as that it is known or fixed.

        If its ID has no entry, the entry of one of `former_ids` is used, or that of a shorter ID which it
        extends. Entries that declare nothing but symptoms, needed faults or consequences are skipped. Without
        any entry, the result is an empty `Remark`.
        """
        remarks = (self.remarks.get(name) for name in (finding, *former_ids, *broader_ids(finding)))
        return next((remark for remark in remarks if remark and remark.says_more_than_scope), Remark())

    def is_known(self, finding: str, former_ids: Sequence[str] = ()) -> bool:
        """Return whether a finding is marked as known, and that mark is still in force today.

        `finding` must be an ID that `finding_of` has returned. `former_ids` are its IDs in earlier releases.
        """
        mark = self.mark_of(finding, former_ids)
        if mark.same_as:
            finding = mark.same_as
            mark = self.mark_of(finding)
        if has_expired(mark, self.gone.get(finding)):
            return False
        return not mark.fixed_by and mark.known_until is not None and self.today <= mark.known_until

    def scope_of(self, finding: str) -> Scope | None:
        """Return which symptoms, faults and settings a known finding covers, or None if that is not known."""
        # A mark that holds for a longer ID brings its scope along.
        for name in (finding, *broader_ids(finding)):
            remark = self.remarks.get(name, Remark())
            if remark.needs is not None or remark.settings is not None:
                return Scope(remark.symptoms, remark.needs, remark.consequences, remark.settings)
            if remark.says_more_than_scope:
                break
        return None

    def finding_of(self, failure: Failure) -> str:
        """Return the ID of the finding to which a failure belongs, before the user's merges are applied.

        A failure that looks like a known finding, but lacks its symptom or a fault that it needs, gets a
        longer ID, such as one that ends in `-without-kill`.
        """
        finding = self._shrunk_finding(failure) or failure.finding
        # The longer ID may be a known finding too, with a scope of its own.
        while (scope := self.scope_of(finding)) and (difference := scope.difference(failure)):
            finding += difference
        return finding

    def findings_of(self, failures: Sequence[Failure]) -> list[str]:
        """Return the ID of the finding of each violation of a run.

        A violation that counts as a consequence of the first violation gets the same ID as that.
        """
        findings = [self.finding_of(failure) for failure in failures]
        scope = (self.scope_of(findings[0]) if findings else None) or Scope()
        return [
            findings[0] if scope.explains(failure) else finding
            for failure, finding in zip(failures, findings, strict=True)
        ]

    def findings_in(
        self,
        system: str,
        violations: Sequence[Violation],
        faults: Collection[str],
        settings: Configuration | None,
    ) -> list[Fingerprint]:
        """Return the findings of a run with these violations and faults, and this configuration.

        The run fails its test unless each of them is known.
        """
        found = all_fingerprints(system, violations)
        names = self.findings_of([fingerprint.failure(faults, settings) for fingerprint in found])
        distinct: dict[str, Fingerprint] = {}
        for fingerprint, name in zip(found, names, strict=True):
            distinct.setdefault(name, _rename(fingerprint, name))
        return list(distinct.values())

    def applied_to(
        self, fingerprint: Fingerprint, faults: Iterable[str], settings: Configuration | None
    ) -> Fingerprint:
        """Return `fingerprint` with its ID replaced by the one that `finding_of` assigns to the failure.

        The ID changes if the failure belongs to a shrunk finding, or differs from the known finding that it
        resembles. `faults` and `settings` are those of the failure's run.
        """
        return _rename(fingerprint, self.finding_of(fingerprint.failure(faults, settings)))

    def with_outage_named(self, run: RunResult) -> RunResult:
        """Return a run with the ID that an unproved outage of it has, if a mark makes that a longer one."""
        usual = outage_id(run.system)
        finding = self.finding_of(Failure(usual, "", run.faults, settings=run.settings))
        return run if finding == usual else structs.replace(run, outage=finding)

    def _shrunk_finding(self, failure: Failure) -> str | None:
        """Return the ID of an already shrunk finding to which a new failure belongs, or None.

        A shrunk finding's ID names the faults that it needs, and the failure's run must have had them. For
        example, a failure with the ID `X`, in a run with a kill and a pause, belongs to `X-under-kill`. If
        `X-under-pause` exists too, the choice is ambiguous. The first of the two IDs is then returned only if
        both are marked as known.
        """
        fitting = sorted(
            name
            for name in {*self.remarks, *self.stored}
            if name.startswith(failure.finding + UNDER)
            and (needed := _shrunk_to(name))
            and groups_of(needed) <= groups_of(failure.faults)
        )
        is_clear = len(fitting) == 1 or all(map(self.is_known, fitting))
        return fitting[0] if fitting and is_clear else None


NO_MARKS = Marks()


def has_expired(mark: Remark, gone: Night | None) -> bool:
    """Return whether a finding's mark as known has expired, because its bug went away after it was marked.

    `gone` is the last record that the finding's replay passed, or None.
    """
    if gone is None or mark.known_at is None:
        return gone is not None
    marked_at = mark.known_at.replace(tzinfo=mark.known_at.tzinfo or dt.UTC)
    return marked_at < dt.datetime.fromisoformat(gone.started)


def _rename(fingerprint: Fingerprint, finding: str) -> Fingerprint:
    return fingerprint if finding == fingerprint.id else replace(fingerprint, id=finding, former_ids=())


def _shrunk_to(finding: str) -> list[str]:
    """Return the faults that a shrunk ID names: kill and pause for `...-under-kill+pause`."""
    return finding.rpartition(UNDER)[2].split("+") if len(broader_ids(finding)) > 1 else []


def known_findings(
    store: Path, former_ids: Callable[[str], Sequence[str]] = lambda _: ()
) -> Callable[[str], bool]:
    """Return a function that tells by its ID whether a finding is known today in a store.

    `former_ids` returns the IDs that earlier releases gave to a finding.
    """
    marks = Marks.of_store(store)
    return lambda finding: marks.is_known(finding, former_ids(finding))
