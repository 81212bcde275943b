"""Finds what `convert` must ask or tell the user before it rewrites a history in another format.

The questions matter because the new file states as a fact whatever was only guessed about the old one.
"""

from __future__ import annotations

import json
import shlex
from array import array
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.values import name_of_key
from splitbrain.histories.errors import Doubt
from splitbrain.histories.history import FAIL
from splitbrain.histories.outer_fields import initial_values

from ..errors import UsageError
from .interpretations.fields import asking, name_unread, open_questions
from .pipeline import check_source

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.result import Offer
    from splitbrain.histories import History

    from .options import CheckOptions


def question_before_converting(history: History, options: CheckOptions) -> tuple[str, Sequence[Offer]] | None:
    """Return the question that `check` would ask about a file's fields, and the options that answer it.

    Return None if there is no such question.
    """
    questions = open_questions(history, options)
    if required := [each for each in questions if each.is_required]:
        return asking(history, required)
    is_open = any(not each.is_remote for each in questions)
    is_open = is_open or any(isinstance(each, Doubt) for each in history.notes)
    if is_open or questions:
        with suppress(UsageError):  # no built-in model fits, so no verdict can depend on the answers
            verdict = check_source(history, options)
            is_asked = is_open or any(each.assumed.flags in verdict.reason for each in questions)
            if verdict.valid == "unknown" and is_asked:
                return verdict.reason, verdict.checks[0].offers
    return None


def why_edn_would_differ(history: History, options: CheckOptions) -> str:
    """Return why a history would get another verdict in Jepsen's format, or "".

    That format has no way to say that a compare-and-set found another value, other than `:fail`. Nor can
    it give a key to only some operations.
    """
    if history.keyed and None in history.keys:
        return (
            "In EDN, either all operations have a key or none has, and this history has both kinds. "
            "Convert it to .jsonl instead."
        )
    if not history.unapplied:
        return ""
    status = array("q", history.status)
    for index in history.unapplied:
        status[index] = FAIL
    with suppress(UsageError):  # no built-in model fits, so there is no verdict to compare
        verdict = check_source(history, options)
        weakened = replace(history, status=status, unapplied=frozenset())
        if verdict.valid is False and check_source(weakened, options).valid is not False:
            return (
                "In EDN, a compare-and-set that found another value is a plain :fail, so the file would hide "
                f"this violation: {verdict.reason} Convert it to .jsonl instead."
            )
    return ""


def what_is_left_out(history: History) -> list[str]:
    """Return sentences on what a converted history loses: its unread fields and its initial values."""
    sentences = name_unread(history, "were left out")
    values = [
        json.dumps(value) if key is None else f"{name_of_key(key)}={json.dumps(value)}"
        for key, value in initial_values(history)
    ]
    if flags := " ".join(f"--initial {shlex.quote(each)}" for each in values):
        sentences.append(f"That format has no initial values, so check it with {flags}")
    return sentences
