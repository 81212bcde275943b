"""The table of `splitbrain sql` and its witnesses, as text and as pages."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.isolation.predicates.names import ANOMALIES

from ..errors import WORD_OF_CODE
from ..sql.scripts import as_text
from ..sql.survey import POSSIBLE
from ..sql.witnesses import read_witness
from ..store.stored_verdict import word_of
from .card.of_conclusion import card_of_conclusion
from .card.parts import Card, rows_of
from .card.text import as_text as card_as_text
from .card.text import joined
from .pages import render
from .text import GAP, plural, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..sql.stepper import Transcript
    from ..sql.survey import Column, SqlWitness, Survey
    from ..store.directory import RunDirectory
    from ..store.stored_verdict import StoredVerdict
    from ..verdict import Verdict

UNTRIED = "not every anomaly was tried"
MARKS = {
    "!": "seen, although this isolation level must prevent it",
    "d": "seen, and forbidden, but documented by the database's makers",
    "*": "this isolation level must prevent the anomaly, and no trial showed it",
    "?": "seen, but not again on a fresh table, so there is no script that shows it",
}


class Cell(NamedTuple):
    """A cell in the table of `splitbrain sql`: how often one anomaly was seen at one isolation level."""

    text: str
    mark: str
    is_seen: bool
    anchor: str


def _cell(column: Column, anomaly: str) -> Cell:
    seen = column.seen[anomaly]
    if anomaly in column.untried:
        return Cell("not tried", "", is_seen=False, anchor="")
    if not seen:
        mark = "*" * column.forbids(anomaly)
    elif anomaly not in column.witnesses:
        mark = "?"
    else:
        mark = ("d" if anomaly in column.documented else "!") * (anomaly in column.forbidden)
    text = f"{seen:,} of {column.trials:,}"
    return Cell(text, mark, bool(seen), _anchor(column, anomaly) if anomaly in column.witnesses else "")


def _anchor(column: Column, anomaly: str) -> str:
    return f"{column.level.lower().replace(' ', '-')}-{anomaly}"


def _title(anomaly: str) -> str:
    title = ANOMALIES[anomaly].title
    return f"{title} ({anomaly})" if anomaly[0].isupper() else title


def _witnesses(survey: Survey) -> Iterator[tuple[Column, str, SqlWitness]]:
    """Yield the witnesses of the strongest level first."""
    for column in survey.columns[::-1]:
        yield from ((column, name, column.witnesses[name]) for name in POSSIBLE if name in column.witnesses)


def _marks(survey: Survey) -> dict[str, str]:
    used = {_cell(column, name).mark for column in survey.columns for name in POSSIBLE}
    return {mark: meaning for mark, meaning in MARKS.items() if mark in used}


def _kept(column: Column) -> str:
    return UNTRIED if column.untried else " and ".join(column.held) or "no definition"


def render_survey(survey: Survey, page: Path, *, verbose: bool = False) -> str:
    """Return the results of `splitbrain sql` as text: SQL scripts, the table of anomalies, and the verdict.

    Only the scripts that show a forbidden anomaly are included, or with `verbose` all of them.
    """
    width = terminal_width()
    columns = survey.columns
    rows = [["trials that showed this anomaly", *(f"{each.level}  " for each in columns)]]
    for name in POSSIBLE:
        cells = (_cell(each, name) for each in columns)
        rows.append([_title(name), *(f"{each.text} {each.mark or ' '}" for each in cells)])
    widths = [max(map(len, texts)) for texts in zip(*rows, strict=True)]
    table = [
        " ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])]).rstrip() for row in rows
    ]
    notes = [f"{mark}{GAP}{meaning}" for mark, meaning in _marks(survey).items()]
    kept = [
        f"The database's {each.level} was tested against the textbook level {each.definition}; "
        + (UNTRIED if each.untried else f"{_kept(each)} held in all trials")
        + "."
        for each in columns
    ]
    every = list(_witnesses(survey))
    shown = [
        [f"-- {column.level}: {_title(name)}", f"-- {witness.verdict.replay}", as_text(witness.script)]
        for column, name, witness in every
        if verbose or (column.is_expected and witness.is_forbidden and name not in column.documented)
    ]
    rest = f"; it has {plural(len(every), 'script')}, as --verbose does" if len(shown) < len(every) else ""
    card = _card_of(survey.verdict)
    ending = [
        card_as_text(card._replace(rows=[*card.rows, *rows_of("note", survey.remarks)]), width=width),
        f"page:   {page}{rest}",
    ]
    return joined(
        [*shown, table, notes, [line for each in kept for line in wrap(each, width, rest=GAP)], ending]
    )


def _card_of(verdict: Verdict) -> Card:
    """Return the card of a verdict on a database. A pass goes on with what has held, which is no warning."""
    card = card_of_conclusion(verdict.stored)
    return card._replace(rows=[row._replace(label="also") for row in card.rows], steps=())


def render_witness_run(verdict: Verdict, script: Transcript) -> str:
    """Return as text the SQL script of an anomaly that was replayed, followed by the replay's verdict."""
    ending = [card_as_text(_card_of(verdict)), f"run:    {verdict.run}"]
    return joined([[as_text(script)], ending])


def render_survey_page(survey: Survey) -> str:
    verdict, where = survey.verdict, survey.where
    return render(
        "sql_table.html",
        word=WORD_OF_CODE.get(verdict.exit_code, "UNKNOWN"),
        reason=verdict.reason,
        where=where,
        columns=[
            {"level": each.level, "definition": each.definition, "kept": _kept(each)}
            for each in survey.columns
        ],
        rows=[
            (_title(name), ANOMALIES[name].meaning, [_cell(each, name) for each in survey.columns])
            for name in POSSIBLE
        ],
        marks=_marks(survey),
        remarks=survey.remarks,
        witnesses=[
            {
                "anchor": _anchor(column, name),
                "title": f"{column.level}: {_title(name)}",
                "meaning": ANOMALIES[name].meaning,
                "script": witness.script,
                "replay": witness.verdict.replay,
            }
            for column, name, witness in _witnesses(survey)
        ],
    )


def render_witness_page(directory: RunDirectory, verdict: StoredVerdict) -> str:
    """Return the HTML report for a stored SQL script that shows an anomaly.

    Raises:
        UsageError: its record can't be read.
    """
    record = read_witness(directory)
    return render(
        "sql_witness.html",
        word=word_of(verdict),
        reason=verdict.reason,
        where=record.spec,
        script=record.script,
        commands=[("Repeat it on a fresh table", record.replay_command(directory.path))],
        began=record.started,
    )
