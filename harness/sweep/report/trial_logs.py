"""Picks the lines of a node's log that belong to one trial."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND
from splitbrain.systems.shortening import beginning_of

from ...support.log_lines import MAX_LINE_CHARACTERS
from ...support.node_logs import LAG_SECONDS, NodeLog, most_telling

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...faults.trials import Trial
    from ..trials.log import TrialRecord

MAX_LINES = 20


def lines_of_trial(log: NodeLog, trial: Trial, record: TrialRecord, every: Sequence[Trial]) -> list[str]:
    """Return the most informative lines of a node's log about one trial.

    A line qualifies if it has the trial's key, or was logged during the trial and has no key of the other
    trials in `every`.
    """
    own = _naming([trial])
    others = _naming([other for other in every if other.operation != trial.operation])
    began = record.began / SECOND
    ended = record.ended / SECOND + LAG_SECONDS
    logged = log.lines_around(ended) or [line for line in log.last_lines(ended) if own.search(line.text)]
    lines = [
        line
        for line in logged
        if own.search(line.text) or (began <= line.time <= ended and not others.search(line.text))
    ]
    # Routine lines are close too, since they show the order of events.
    chosen = most_telling(lines, logged, MAX_LINES, lambda line: 2 if own.search(line.text) else 1)
    return [beginning_of(line.text, MAX_LINE_CHARACTERS) for line in chosen]


def _naming(trials: Sequence[Trial]) -> re.Pattern[str]:
    """Return a regular expression that matches the keys or job names of `trials`.

    Names without a number of six digits are left out, since they would match by chance.
    """
    names = {str(trial.operation.key or trial.operation.value) for trial in trials}
    long_enough = [re.escape(name) for name in names if re.search(r"\d{6}", name)]
    return re.compile(rf"(?:{'|'.join(long_enough)})(?!\d)" if long_enough else r"(?!)")
