"""Plans the searches of `bugs --matrix`, with and without each seeded bug, and stores their results.

Bugs come first, since a surviving bug is the most important result. A control is the unmutated system under
the same conditions: in simulation one for all bugs of a system, on local processes one under each bug's plan.
Controls are needed because a tool that failed every run would also find every bug.
"""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ...backends.capabilities import is_simulated
from ...plugins import registry
from ...spec.code_identity import identify
from ...support.typed_json import from_json
from ..journal_file import JournalFile, read_lines
from .searches import BugSearchResult, Search

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from pathlib import Path

    from .targets import Target

DEFAULT_SECONDS = {"sim": 60.0, "local": 120.0, "netns": 120.0}
"""Default seconds of search for one bug, by backend."""


class Column(NamedTuple):
    """A column of the bug matrix: a backend, and the faults to use there (None for the defaults)."""

    on: str
    faults: tuple[str, ...] | None = None


def searches(
    targets: Sequence[Target],
    columns: Sequence[Column],
    *,
    tries: int = 1,
    seconds: float | None = None,
    seeds: int | None = None,
    controls: Collection[str] | None = None,
) -> list[Search]:
    """Return all searches that a bug matrix needs: for each seeded bug, and for each system without it.

    Each search is listed `tries` times. All first tries come first, and among them those with a bug.
    `controls` are the systems that are also searched without a bug, by default those of the `targets`.
    """
    controlled = dict.fromkeys(target.system for target in targets) if controls is None else controls
    listed = []
    for number in range(1, tries + 1):
        with_bugs = []
        without = []
        for on, faults in columns:
            limit = DEFAULT_SECONDS[on] if seconds is None else seconds
            search = Search(system="", on=on, faults=faults, number=number, seconds=limit, seeds=seeds)
            there = [target for target in targets if target.can_be_found_on(on)]
            with_bugs += [replace(search, system=target.system, bugs=target.names) for target in there]
            if is_simulated(on):
                without += [replace(search, system=system) for system in controlled]
                continue
            without += [
                replace(search, system=target.system, plan_of=target.names[0])
                for target in there
                # A faithful protocol without its "bug" would be the same run.
                if target.system in controlled and not target.is_faithful
            ]
        listed += [*with_bugs, *without]
    return listed


class Results(AbstractContextManager["Results"]):
    """The results of finished searches, kept in the journal `path` if there is one.

    A line counts only if the code of splitbrain and of the systems has not changed since it was written.
    """

    def __init__(self, path: Path | None, systems: Collection[str]) -> None:
        self.known: dict[Search, BugSearchResult] = {}
        self._journal = None
        if path is None:
            return
        classes = [registry.find("systems", name).value for name in systems]
        code = identify(classes, only_loaded=True, with_splitbrain=True).digest
        for place, document in read_lines(path):
            if document.pop("code", None) == code:
                self.add(from_json(BugSearchResult, document, place.rstrip(",")))
        self._journal = JournalFile(path, "code", code)

    def __exit__(self, *_exception: object) -> None:
        if self._journal is not None:
            self._journal.__exit__()

    def add(self, result: BugSearchResult) -> None:
        """Record a finished search."""
        self.known[result.search] = result
        if self._journal is not None:
            self._journal.write(result)
