"""Picks the lines of a node's log that belong to one trial."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...support.log_lines import MAX_LINE_CHARACTERS, timed

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ...faults.trials import Trial
    from ..trials.log import TrialRecord

MAX_LINES = 20
_FRACTION = re.compile(r"\d:\d\d[.,]\d")


def lines_of_trial(
    log: Path, began: float, trial: Trial, record: TrialRecord, every: Sequence[Trial]
) -> list[str]:
    """Return the lines that name a trial's key, or that have a time within it and name no other trial's.

    `began` is the Unix time at which the run did. Routine lines count too: they show the order of events.
    """
    own = _naming([trial])
    others = _naming([other for other in every if other.operation != trial.operation])
    keyed, during = {}, {}
    with log.open(encoding="utf-8", errors="replace") as file:
        for number, (time, line) in enumerate(timed(file, began)):
            slack = 0 if _FRACTION.search(line) else 1  # whole seconds are rounded down
            if own.search(line):
                keyed[number] = line
            elif time is not None and record.began / SECOND - slack <= time <= record.ended / SECOND:
                during[number] = line
    during = {number: line for number, line in during.items() if line.strip() and not others.search(line)}
    chosen = sorted([*keyed.items(), *during.items()][:MAX_LINES])
    return [line.rstrip()[:MAX_LINE_CHARACTERS] for _, line in chosen]


def _naming(trials: Sequence[Trial]) -> re.Pattern[str]:
    """Return a pattern for the keys of some trials, or for their jobs. Short ones would match by chance."""
    names = {str(trial.operation.key or trial.operation.value) for trial in trials}
    long_enough = [re.escape(name) for name in names if re.search(r"\d{6}", name)]
    return re.compile(rf"(?:{'|'.join(long_enough)})(?!\d)" if long_enough else r"(?!)")
