"""Writes a file in which the user can confirm what several fields of another tool's log mean.

`check` guesses what each field of such a log means. That guess is called a reading. If the verdict depends on
a doubtful field, the verdict's reason is a question to the user. The question lists offers, which are the
command-line options that would answer it.

For several fields that list is long, and it doesn't show what the fields contain. So the command writes the
reading to a file beside the log, with sample values, and the question names that file instead. An existing
file is never overwritten, because it may hold somebody's answers. The question keeps its list if no file can
be written, and in the Python API, which writes no files unless asked to. `--json` also keeps the offers, for
programs that answer with options.
"""

from __future__ import annotations

import shlex
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed, show_name

from ..steps import Step, Then
from .interpretations.fields import ALL_THAT_APPLY
from .shown_reading import reading_text

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.checkers.result import Offer
    from splitbrain.histories import History

    from ..verdict import Verdict

MAX_FILES = 9
"""How many file names are tried for the file that is written beside a log."""


def ask_by_file(verdict: Verdict, path: Path) -> Verdict:
    """If the verdict asks about several fields of a log, write a file for `--reading` beside the log.

    Return the verdict, with that file named in its question in place of the list of options.
    """
    if verdict.history is None or not verdict.checks:
        return verdict
    # The question is the reason of the first check, which the verdict's own reason quotes.
    first, *others = verdict.checks
    question, steps = question_with_file(first.reason, first.offers, verdict.history, path)
    reason = verdict.reason.replace(first.reason, question)
    return replace(
        verdict, reason=reason, checks=[replace(first, reason=question, steps=steps or first.steps), *others]
    )


def question_with_file(
    question: str, offers: Sequence[Offer], history: History, path: Path
) -> tuple[str, tuple[Step, ...]]:
    """Write the guessed meaning of a log's fields to a file, and return `question` naming that file.

    The file's name replaces the list of `offers`, and the step that is returned too uses it. The question is
    unchanged, and has no step, if it is about only one field or if no file can be written.
    """
    log = history.log
    if log is None or ALL_THAT_APPLY not in question or not offers or not path.is_file():
        return question, ()
    # Fields that compete for one role, such as two that may be the key, count once. Their questions share
    # the same assumption.
    paths = {asked.assumed: asked.path for asked in log.questions if not asked.is_remote}.values()
    fields = [show_name(log.table.short_name(field)) for field in dict.fromkeys(paths)]
    if len(fields) <= 1 or (file := _write_beside(path, reading_text(log, history, path))) is None:
        return question, ()
    # The list of offers begins with the words `ALL_THAT_APPLY`, and ends with the last offer. Keep the text
    # around it.
    before = question.partition(ALL_THAT_APPLY)[0]
    after = question.rpartition(str(offers[-1]))[2]
    name = shlex.quote(str(file))
    text = (
        f"{before}{name} was written, with some values of {listed(fields)}. Confirm or correct its "
        f"lines that are marked as open, and check again with --reading {name}.{after}"
    )
    return text, (
        Step("confirm or correct the open lines of that file", Then.CHECK, ("--reading", str(file))),
    )


def _write_beside(log: Path, text: str) -> Path | None:
    """Write `text` to `LOG.reading.toml`, or to `LOG.reading-2.toml` and so on if that name is taken.

    Return the file's path, or None if none could be written. A file that already has this text is reused.
    """
    content = f"{text}\n".encode(errors="replace")
    for number in range(1, MAX_FILES + 1):
        suffix = "" if number == 1 else f"-{number}"
        file = log.with_name(f"{log.name}.reading{suffix}.toml")
        try:
            if file.is_file() and file.read_bytes() == content:
                return file
            with file.open("xb") as new:
                new.write(content)
        except FileExistsError:
            continue
        except OSError:
            return None
        return file
    return None
