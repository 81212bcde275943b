"""Checks several files as the history of one run, for example when each client wrote its own file.

`--together` orders the events by their field `time`, or by `start` and `end`. An entry without those fields
gets the date that the logger wrote at the start of its line. That date is also used for a single file whose
dates go backwards. Positions in the verdict count the events of all files in that order. If files look like
one run and `--together` would change their verdict, the user is advised to use it.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING

from splitbrain.histories import HistoryError
from splitbrain.histories.history import NO_TIME

from ..errors import UsageError
from ..store.recognise import is_run
from .loading import read_together, with_remembered
from .pipeline import check_source

if TYPE_CHECKING:
    from splitbrain.histories import History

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
        self._batch = batch
        self._options = options

    def doubting(self, verdict: Verdict) -> Verdict:
        """Return the verdict on one file, made unknown if the files should be checked with `--together`."""
        if verdict.error or not self._is_in_doubt(verdict):
            return verdict
        reason = (
            "The files seem to hold one run, since they share no client and their times overlap. What one"
            " has read may depend on what another wrote: use --together. If they are separate runs, check"
            " them one by one."
        )
        return replace(verdict, valid="unknown", reason=reason, checks=(), context=None)

    def _is_in_doubt(self, verdict: Verdict) -> bool:
        # Files with several clients each may be independent keys, as Jepsen stores them.
        if verdict.valid is True and any(len(clients) > 1 for clients in self._clients):
            return False
        return self._whole is not None and (verdict.valid == "unknown" or verdict.valid != self._whole.valid)

    @cached_property
    def _whole(self) -> Verdict | None:
        """The verdict on all files together, if they look like one run."""
        try:
            return check_together(self._batch, self._options) if self._clients else None
        except (HistoryError, UsageError):
            return None

    @cached_property
    def _clients(self) -> list[set[object]]:
        """The clients of each file, if the files share none and their times overlap."""
        paths = self._batch.paths
        if len(paths) > MAX_FILES or not all(path.is_file() for path in paths):
            return []
        if sum(path.stat().st_size for path in paths) > MAX_BYTES:
            return []
        clients: list[set[object]] = []
        spans = []
        for path in paths:
            try:
                history = read_together([path], with_remembered(path, self._options))
            except (HistoryError, UsageError):
                return []
            own = _clients_of(history)
            if not history or NO_TIME in history.time or not all(map(own.isdisjoint, clients)):
                return []
            clients.append(own)
            spans.append((min(history.time), max(*history.time, *history.end_time)))
        return clients if max(start for start, _ in spans) < min(end for _, end in spans) else []


def _clients_of(history: History) -> set[object]:
    """Return the clients in a file. If it names none and no operations overlap, it counts as one client."""
    if history.log is not None and not history.log.reading.fields("client"):
        answered = [each for each in history if each.status == "ok"]
        if all(history.end_time[one.index] <= history.time[other.index] for one, other in pairwise(answered)):
            return {history.source}
    return {history.clients.get(process, process) for process in history.process}
