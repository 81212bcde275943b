"""Evidence that a file logs `fail` for operations whose outcome is unknown.

`fail` means that nothing happened. Many clients log it for any error, even a timeout. A write that took
effect then looks like a value that the system made up.
"""

from __future__ import annotations

import re
from array import array
from dataclasses import replace

from splitbrain.histories.history import FAIL, INFO, History

INDEFINITE_ERROR = re.compile(
    r"time.?out|timed.?out|deadline|reset|closed|broken.?pipe|\beof\b|disconnect|lost|interrupt|cancel|indefinite"
    r"|\b50[024]\b",
    re.IGNORECASE,
)
"""Errors after which a request may have been served, or may be served later."""


def lost_answers(history: History) -> list[int]:
    """Return the operations logged as `fail` whose error, such as a timeout, leaves the outcome unknown."""
    return [
        index
        for index, error in sorted(history.errors.items())
        if history.status[index] == FAIL and INDEFINITE_ERROR.search(str(error))
    ]


def as_unknown(history: History) -> History:
    """Return the history with `info` in place of `fail` for timeouts and other indefinite errors."""
    status = array("q", history.status)
    for index in lost_answers(history):
        status[index] = INFO
    return replace(history, status=status)
