"""Keeps the runs of a shrink that show another bug, since a failure of real processes may never recur."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

from ...errors import UsageError
from ...judging.judge import judge_and_keep
from ...spec.record import stored_record, system_name
from ...store.directory import RunDirectory
from ...store.findings.fingerprint import fingerprint

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.checkers.result import Violation


class OtherBugs:
    """Keeps one run for each symptom that the `original` run lacks.

    They go beside it if it lies in a store, where they become findings, and otherwise into its folder.
    """

    def __init__(self, original: RunDirectory) -> None:
        self.kept: list[Path] = []
        self._system = system_name(original, stored_record(original))
        is_in_store = original.path.resolve().parent.name == self._system
        self._folder = original.path.parent if is_in_store else original.path
        self._seen = self._symptoms(original.read_verdict().found)

    def keep_if_new(self, run: RunDirectory, violations: Sequence[Violation]) -> str:
        """Keep a copy of a run if it has a new symptom, and return a sentence that says so, or else ""."""
        new = [violation for violation in violations if not self._symptoms([violation]) <= self._seen]
        if not new:
            return ""
        self._seen |= self._symptoms(new)
        copy = self._folder / f"{run.path.name}.shrink-{len(self.kept) + 1}"
        found = f"It showed another violation ({new[0].kind})"
        try:
            shutil.copytree(run.path, copy, symlinks=True)
            judge_and_keep(RunDirectory(copy))  # the verdict names its run's folder
        except (OSError, UsageError) as error:
            return f"{found}, but can't be kept: {error}"
        self.kept.append(copy)
        return f"{found}, and is kept in {copy}."

    def _symptoms(self, violations: Sequence[Violation]) -> set[str]:
        return {fingerprint(self._system, [violation]).id for violation in violations}
