"""`splitbrain convert FILE OUT`: write a history in the form that another checker reads."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Any

import click

from splitbrain.histories import HistoryError
from splitbrain.histories.writing import FORMS, LINES_PER_BATCH

from ..analysis.loading import load, with_remembered
from ..analysis.options import CheckOptions
from ..errors import UNKNOWN, VALID, UsageError
from ..support.files import replacing
from .check_options import reading_options
from .options import FILE, PATH, typed_command

if TYPE_CHECKING:
    from pathlib import Path


@click.command()
@click.argument("file", metavar="FILE|RUN", type=PATH)
@click.argument("out", metavar="OUT", type=FILE)
@reading_options
def convert(file: Path, out: Path, **options: Any) -> int:
    """Write the history of FILE or of a RUN to OUT, in the format of OUT's extension.

    .edn is Jepsen's format, for Knossos and Elle. .json is for Porcupine. .jsonl is splitbrain's own.
    """
    from ..analysis.asking_by_file import question_with_file
    from ..analysis.converting import question_before_converting, what_is_left_out, why_edn_would_differ
    from ..report.card.of_conclusion import card_of_conclusion
    from ..report.card.text import as_text
    from ..store.stored_verdict import Conclusion

    form = FORMS.get(out.suffix)
    if form is None:
        raise UsageError(f"{out} must end in one of {', '.join(FORMS)}, which selects the format.")
    if out.exists():
        raise UsageError(f"{out} exists already; remove it, or choose another name.")
    asked = with_remembered(file, CheckOptions(**options))
    try:
        history = load(file, asked)
    except HistoryError as error:
        raise UsageError(str(error)) from error
    if question := question_before_converting(history, asked):
        text, offers = question
        text, steps = question_with_file(text, offers, history, file)
        verdict = Conclusion(reason=f"{out} was not written. {text}", offers=tuple(offers), steps=steps)
        click.echo(as_text(card_of_conclusion(verdict, typed_command())))
        return UNKNOWN
    if out.suffix == ".edn" and (why := why_edn_would_differ(history, asked)):
        raise UsageError(f"{out} was not written. {why}")
    with replacing(out) as target:
        lines = form(history)
        while batch := list(islice(lines, LINES_PER_BATCH)):
            target.write("\n".join([*batch, ""]).encode())
    click.echo(f"Wrote {len(history):,} operations to {out}.")
    for sentence in what_is_left_out(history):
        click.echo(sentence)
    tested = history.tested
    if tested is not None:
        assumed = "".join(f" --assume {each}" for each in tested.assume)
        checks = [f"--consistency {level}{assumed}" for level in tested.levels]
        checks += [f"--model {tested.model}"] if tested.model else []
        checks += [f"--model bank-total --initial {tested.total}"] if tested.total is not None else []
        flags = ", and with ".join(checks) or assumed.lstrip()
        click.echo(f"That format can't record what was tested, so check it with {flags}")
    return VALID
