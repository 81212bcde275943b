"""Several files that hold one run, such as one for each client."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from splitbrain.histories import HistoryError
from splitbrain.histories.history import NO_TIME

from ..errors import UsageError
from ..store.recognise import is_run
from .loading import load, read_together, with_remembered
from .pipeline import check_source

if TYPE_CHECKING:
    from pathlib import Path

    from ..verdict import Verdict
    from .batch import Batch
    from .options import CheckOptions
    from .pipeline import Watch

MAX_FILES, MAX_BYTES = 100, 20_000_000
"""Larger batches are not read a second time to see whether they are one run."""


def check_together(batch: Batch, options: CheckOptions, watch: Watch | None = None) -> Verdict:
    """Check the files of a batch as one history.

    Raises:
        UsageError: one of them is no plain file.
        HistoryError: they are no history together.
    """
    if folder := next((path for path in batch.paths if path.is_dir()), None):
        raise UsageError(
            f"{folder} is a whole {'run' if is_run(folder) else 'history'}; leave out --together."
        )
    options = with_remembered(batch.paths[0], options)
    history = read_together(batch.paths, options)
    if NO_TIME in history.time:
        raise UsageError(
            "Only time stamps can order the events of several files: give each event its `time`."
        )
    return replace(check_source(history, options, watch), file=history.source)


class OneRun:
    """Withholds the verdicts on single files if the files look like parts of one run."""

    def __init__(self, batch: Batch, options: CheckOptions) -> None:
        self._batch, self._options = batch, options

    def doubting(self, verdict: Verdict) -> Verdict:
        """Return the verdict on one file, or an unknown one with the advice to check all together.

        A violation stays unless the files are proved valid together.
        """
        if verdict.valid is True or verdict.error or self._whole is None:
            return verdict
        if verdict.valid is False and self._whole.valid is not True:
            return verdict
        reason = (
            "The files seem to hold one run, since their clients differ and their times overlap. One"
            " alone may have read what another wrote: use --together. If they are separate runs, check"
            " them one by one."
        )
        return replace(verdict, valid="unknown", reason=reason, checks=(), context=None)

    @cached_property
    def _whole(self) -> Verdict | None:
        """The verdict on all files together, if they look like one run."""
        paths = self._batch.paths
        if len(paths) > MAX_FILES or not all(path.is_file() for path in paths):
            return None
        if sum(path.stat().st_size for path in paths) > MAX_BYTES:
            return None
        try:
            return check_together(self._batch, self._options) if self._interleave(paths) else None
        except (HistoryError, UsageError):
            return None

    def _interleave(self, paths: list[Path]) -> bool:
        clients: set[object] = set()
        spans = []
        for path in paths:
            history = load(path, with_remembered(path, self._options))
            own = {history.clients.get(process, process) for process in history.process}
            if not history or NO_TIME in history.time or not clients.isdisjoint(own):
                return False
            clients |= own
            spans.append((min(history.time), max(*history.time, *history.end_time)))
        return max(start for start, _ in spans) < min(end for _, end in spans)
