"""Withholds VALID from a history whose file could hide a violation."""

from __future__ import annotations

import re
import shlex
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.errors import Doubt
from splitbrain.histories.history import OK
from splitbrain.histories.time_order import TIED

from .deciding import Case, decide
from .interpretations.order import is_from_jepsen

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History


ABSENT = re.compile(
    r"not.?(found|exist)|no.?such|no.?key|no.?rows|missing|absent|KeyError|NoNode|\bnil\b|\b404\b",
    re.IGNORECASE,
)
"""Errors that a store may return for a missing key."""


def confirm(valid: CheckResult, case: Case) -> tuple[CheckResult, History]:
    """Confirm or withdraw a valid verdict. Returns the result and the history that it refers to."""
    history, result = case.history, valid
    if case.options.order in (None, "time") and TIED in history.notes:
        from .interpretations.ties import keep_client_order  # noqa: PLC0415  only for such files

        result, history = keep_client_order(result, case)
    if result.valid is True and (doubt := _doubt(case)):
        reason = f"The history shows no violation, but {doubt}."
        result = replace(result, valid="unknown", reason=reason, certificate=None)
    return result, history


def _doubt(case: Case) -> str:
    history = case.history
    if doubt := next((each for each in history.notes if isinstance(each, Doubt)), ""):
        return doubt
    if case.options.null is not None or is_from_jepsen(history):  # Jepsen's clients log fail on purpose
        return ""
    absent = {
        index: error
        for index, error in history.errors.items()
        if history.status[index] != OK
        and history.functions[history.f[index]] in ("read", "get")
        and isinstance(error, str)
        and ABSENT.search(error)
    }
    if not absent:
        return ""
    from .interpretations.values import as_reads_of_null  # noqa: PLC0415  as above

    if decide(case._replace(history=as_reads_of_null(history, absent))).valid is True:
        return ""
    error = next(iter(absent.values()))
    return (
        f"it may have one if reads with the error {error!r} found no value. If they did, use --null"
        f" {shlex.quote(error)}; if they failed, use --null null"
    )
