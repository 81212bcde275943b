"""The code that a campaign tests: whether other processes, and its earlier runs, have the same."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..plugins import registry
from ..plugins.project_files import SOURCE
from ..spec.code_identity import CodeIdentity, difference, identify, place_of_program, programs_now

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ..store.run_journals import RunResult
    from .plan import Test


def identity_of(
    tests: Collection[Test], plan: Path | None, *, only_loaded: bool = False, with_splitbrain: bool = False
) -> CodeIdentity:
    """Load the code of a plan's tests, and return its identity. Raises UsageError."""
    return identify(
        list(dict.fromkeys(map(_system_of, tests))),
        [file for test in tests for file in _files_of(test)],
        without=[plan] if plan else [],
        only_loaded=only_loaded,
        with_splitbrain=with_splitbrain,
    )


class ProgramsOfRuns:
    """The programs that the runs of a campaign have executed, test by test."""

    def __init__(self, tests: Sequence[Test], runs: Iterable[RunResult]) -> None:
        self._tests = tests
        self._seen: dict[int, dict[str, str]] = {}
        self._replaced = ""
        for run in runs:
            if run.programs:
                self._replaced = self._replaced or self.changed_in(run)
                self._seen.setdefault(run.number % len(tests), {}).update(run.programs)

    def changed_in(self, run: RunResult) -> str:
        """Return which program of a later run is not as it was, or ""."""
        seen = self._seen.get(run.number % len(self._tests), {})
        return difference(CodeIdentity(programs=seen), CodeIdentity(programs=run.programs))

    def changed_here(self) -> str:
        """Return which program was replaced between the runs, or is another on this machine now, or ""."""
        changes = (
            difference(
                CodeIdentity(programs=seen),
                CodeIdentity(programs=programs_now(seen, _system_of(self._tests[place]))),
            )
            for place, seen in self._seen.items()
        )
        return self._replaced or next(filter(None, changes), "")


def from_worker(run: RunResult, test: Test) -> tuple[RunResult, str]:
    """Return a run of another machine without the programs that it compiled itself, and what is stale there.

    A worker may have a binary of its own, but a source file must be the same as on this machine.
    """
    system = _system_of(test)
    ours = programs_now(run.programs, system)
    sources = {name: digest for name, digest in ours.items() if digest and SOURCE.fullmatch(name)}
    stale = difference(CodeIdentity(programs=sources), CodeIdentity(programs=run.programs))
    shared = {
        name: digest
        for name, digest in run.programs.items()
        if digest == ours.get(name) or (test.hosts and place_of_program(name, system) is None)
    }
    return replace(run, programs=shared), stale


def _system_of(test: Test) -> type:
    system: type = registry.find("systems", test.system).value
    return system


def _files_of(test: Test) -> Iterator[Path]:
    file = registry.find("systems", test.system).file
    if file is not None and file.is_file():
        yield file
    if test.plan:
        yield Path(test.plan)
    for word in (test.workload or "", *(test.faults or ()), *test.promises):
        if "/" in (place := word.rpartition(":")[0]):
            yield Path(place)
