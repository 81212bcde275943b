"""Runs the searches of a kill matrix, for every bug and its controls, and caches the results.

Bugs come first, since a surviving bug is the most important result. A control is the unmutated system under
the same conditions: in simulation one for all bugs of a system, on local processes one under each bug's plan.
Controls are needed because a tool that failed every run would also find every bug.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

import splitbrain

from ..errors import UsageError
from ..plugins import registry
from ..plugins.source_files import is_ours, roots_of, source_of
from ..support.typed_json import from_json, to_json
from .searches import BugSearchResult, Search, carry_out

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence

    from .targets import Target

SECONDS = {"sim": 60.0, "local": 120.0, "netns": 120.0}
"""Default seconds of search for one bug, by backend."""


class Column(NamedTuple):
    """Where bugs are searched for, and under which faults: None is the usual ones."""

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
    """Return all searches, ordered by try, and within a try the bugs before the controls.

    `controls` are the systems that are also searched without a bug, by default those of the targets.
    """
    controlled = dict.fromkeys(target.system for target in targets) if controls is None else controls
    listed = []
    for number in range(1, tries + 1):
        with_bugs, without = [], []
        for on, faults in columns:
            limit = SECONDS[on] if seconds is None else seconds
            search = Search(system="", on=on, faults=faults, number=number, seconds=limit, seeds=seeds)
            there = [target for target in targets if target.can_be_found_on(on)]
            with_bugs += [replace(search, system=target.system, bugs=target.names) for target in there]
            if on == "sim":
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


def carry_out_all(
    listed: Sequence[Search],
    *,
    store: Path,
    jobs: int,
    kept: Results,
    progress: Callable[[Search, int], object],
) -> Iterator[BugSearchResult]:
    """Yield the result of each search. Searches cached in `kept` are not repeated."""
    for place, search in enumerate(listed):
        found = kept.find(search)
        if found is None:
            progress(search, place)
            found = carry_out(search, store, jobs)
            kept.add(found)
        yield found


class Results:
    """A file of earlier results, one a line, from which an interrupted matrix resumes.

    A line counts only if the code of splitbrain and of the systems is unchanged.
    """

    def __init__(self, path: Path | None, systems: Collection[str]) -> None:
        self._path = path
        self._code = digest(systems) if path is not None else ""
        self._known: dict[Search, BugSearchResult] = {}
        if path is not None and path.exists():
            for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), start=1):
                self._read(line, f"{path}, line {number}")

    def _read(self, line: str, place: str) -> None:
        try:
            document = json.loads(line)
        except ValueError as error:
            raise UsageError(f"{place} is not JSON: {error}.") from error
        if isinstance(document, dict) and document.pop("code", None) == self._code:
            found = from_json(BugSearchResult, document, place)
            self._known[found.search] = found

    def find(self, search: Search) -> BugSearchResult | None:
        """Return the result of a search, if it was done with the same code."""
        return self._known.get(search)

    def add(self, found: BugSearchResult) -> None:
        if self._path is not None:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(json.dumps({"code": self._code, **to_json(found)}) + "\n")


def digest(systems: Collection[str]) -> str:
    """Return the digest of the source of splitbrain and of any external systems."""
    roots = {Path(splitbrain.__file__).parent}
    for name in systems:
        system = registry.find("systems", name).value
        if not is_ours(system):
            roots.update(roots_of(Path(source_of(system))))
    told = hashlib.sha256()
    for root in sorted(roots):
        files = [*root.rglob("*.py"), *root.rglob("*.json")] if root.is_dir() else [root]
        for file in sorted(files):
            told.update(file.relative_to(root).as_posix().encode() + b"\0" + file.read_bytes())
    return told.hexdigest()
