"""Assigns each stored failure to its finding.

A failure is one distinct violation of a run, and has the ID of its fingerprint. A mark is the user's
entry for a finding in `findings.toml`. The final ID of a failure comes from three steps:

1. `Marks.findings_of` applies what is known. A failure outside the scope of a known finding gets a longer ID,
   such as `...-without-kill`. A mere consequence of its run's leading failure gets the ID of that one.
2. A finding that the user has merged into another (`same_as`) takes that one's ID.
3. A run that the user has split off (`runs`) moves its leading failure to the finding that lists it.

Journals and merges name findings by the IDs that they had at the time. If the stored failures of such an ID
have all got longer ones since, as by shrinking, the old ID stands for the commonest of those.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from msgspec.json import Decoder

from .fingerprint import broader_ids
from .known import Marks
from .marks import read_remarks
from .scope import Failure

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Iterable

    from .index import Index

_FAILURES = Decoder(list[Failure])


class Grouping:
    """Maps each failed run of a store to its findings, with the user's merges and splits applied.

    If `before` is given, only the runs that started before that time are included.

    Raises:
        UsageError: `findings.toml` can't be understood.
    """

    def __init__(self, index: Index, today: dt.date, before: str | None = None) -> None:
        rows = index.ask(
            "SELECT path, started, failures FROM runs WHERE finding <> '' ORDER BY started, path"
        )
        self.failures = {
            row["path"]: _FAILURES.decode(row["failures"])
            for row in rows
            if before is None or row["started"] < before
        }
        """The failures of each run, by the run's path, the oldest run first."""
        stored = {failure.finding for failures in self.failures.values() for failure in failures}
        self.marks = Marks(read_remarks(index.store), today, stored)
        self.of_runs: dict[str, list[str]] = {}
        """For each run's path, the ID of the finding of each of its failures."""
        self._successors: dict[str, Counter[str]] = defaultdict(Counter)
        """For each ID that stored failures have or had, how many of them belong to which finding today."""
        for path, failures in self.failures.items():
            findings = self.marks.findings_of(failures)
            for place, (failure, finding) in enumerate(zip(failures, findings, strict=True)):
                is_consequence = place > 0 and finding == findings[0]
                if is_consequence:
                    continue  # it has the leading ID only in this run, so that is no successor
                # The last of these is the ID that a shrunk failure had before it was shrunk.
                for name in {finding, failure.finding, *broader_ids(failure.finding)[:-1]}:
                    self._successors[name][finding] += 1
            self.of_runs[path] = findings
        self.of_runs = {path: list(map(self._merged, findings)) for path, findings in self.of_runs.items()}
        for name, remark in self.marks.remarks.items():
            for path in self.of_runs.keys() & remark.runs:
                leading = self.of_runs[path][0]
                moved = remark.same_as or name
                self.of_runs[path] = [moved if found == leading else found for found in self.of_runs[path]]

    def of_id(self, name: str) -> str:
        """Return the current ID of the finding that was recorded earlier under the ID `name`.

        The two differ if the finding has since been merged into another, or renamed by shrinking.
        """
        return self._merged(self._successor(name))

    def of_run(self, path: str | None, recorded: Iterable[str]) -> list[str]:
        """Return the current IDs of a run's findings.

        They come from the stored run at `path`. If the run was not kept, they are translated from `recorded`,
        the IDs in its line of the journal.
        """
        return list(dict.fromkeys(self.of_runs.get(path or "") or map(self.of_id, recorded)))

    def _successor(self, name: str) -> str:
        """Return the ID that the finding which was recorded as `name` has today.

        That is still `name`, unless all its stored runs have got other IDs, as by shrinking. Then it is the
        commonest of those IDs.
        """
        successors = self._successors.get(name)
        return name if not successors or name in successors else successors.most_common(1)[0][0]

    def _merged(self, finding: str) -> str:
        """Return the finding into which the user has merged this one, or else this one."""
        same_as = self.marks.mark_of(finding).same_as
        return self._successor(same_as) if same_as and same_as not in broader_ids(finding) else finding
