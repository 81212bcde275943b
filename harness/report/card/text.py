"""A card as text, for a terminal, a log, a JUnit case or the message of a failing test."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..text import GAP, colours_wanted, printable, terminal_width, wrap
from .parts import Row, command

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from .parts import Card, NextStep

COLOURS = {"VALID": 32, "HOLDS": 32, "UNKNOWN": 33, "MISSED": 33, "INVALID": 31, "REFUSED": 31, "ERROR": 31}
"""The ANSI colour of each verdict's word: green, yellow or red."""
LABEL_COLUMNS = 12
PLACE_COLUMNS = 8
MAX_LINES = 30
"""The witness is shortened so that a card fits into this many lines."""


def as_text(
    card: Card,
    *,
    width: int | None = None,
    colour: bool | None = None,
    verbose: bool = False,
    appendix: Iterable[Sequence[str]] = (),
) -> str:
    """Return a card as text. `width` and `colour` default to those of the terminal.

    `verbose` adds the details and shows the whole witness. The sections of `appendix` follow the rows.
    """
    width = terminal_width() if width is None else width
    head = coloured(wrap(card.headline, width, f"{card.word}  ", GAP), card.word, colour=colour)
    head += [line for sentence in card.lead for line in wrap(sentence, width, GAP)]
    rows = list(row_lines([*card.rows, *card.details] if verbose else card.rows, width))
    closing = [*map(_place_line, card.places), *_step_lines(card.steps, width)]
    appendix = [section for section in appendix if section]
    tail = [rows, *appendix, closing] if appendix else [[*rows, *closing]]
    # The lines that are left for the witness, without the blank ones around it.
    room = MAX_LINES - len(joined([head, *tail]).split("\n")) - 1
    evidence = evidence_sections(card, width, None if verbose else max(room, 1))
    if card.story and not card.lead:  # its first paragraph says what went wrong
        return joined([[*head, *evidence[0]], *tail])
    return joined([head, *evidence, *tail] if evidence else [[*head, *tail[0]], *tail[1:]])


def evidence_sections(card: Card, width: int, room: int | None = None) -> list[list[str]]:
    """Return the story of a card or its witness, which is shortened to `room` lines.

    The messages of a trial follow. That is a few operations on a quiet cluster, with a fault at one message.
    """
    if card.evidence is None:
        return [list(map(printable, card.story.splitlines()))] if card.story else []
    from ..witness.text import render_witness
    from ..witness.view import witness_of

    witness = witness_of(*card.evidence)
    inner = width - len(GAP)
    sections = [
        indented(render_witness(witness, inner) if room is None else render_witness(witness, inner, room))
    ]
    if card.evidence.context.trial is not None:
        from ... import parts

        race = parts.race_of(card.evidence.context)
        assert race is not None
        sections += [wrap(race.sentence, width, GAP), indented(parts.render_race(race, inner))]
    return [section for section in sections if section]


def row_lines(rows: Iterable[Row], width: int) -> Iterator[str]:
    """Yield the lines of some rows."""
    for label, text in rows:
        yield from wrap(text, width, f"{GAP}{printable(label):<{LABEL_COLUMNS - 1}} ")


def _place_line(place: Row) -> str:
    return f"{place.label + ':':<{PLACE_COLUMNS - 1}} {printable(place.text)}"


def _step_lines(steps: Iterable[NextStep], width: int) -> Iterator[str]:
    """Yield the lines of the steps. A command is never wrapped, so that it can be copied."""
    margin = "next:".ljust(PLACE_COLUMNS)
    for text, whole in steps:
        if text:
            yield from wrap(text, width, margin)
            margin = " " * PLACE_COLUMNS
        if whole:
            yield margin + printable(whole)
            margin = " " * PLACE_COLUMNS


def coloured(lines: Sequence[str], word: str, *, colour: bool | None = None) -> list[str]:
    """Return the lines with the verdict's word in its colour. By default, only a terminal gets colour."""
    if not (colours_wanted() if colour is None else colour):
        return list(lines)
    return [lines[0].replace(word, f"\x1b[1;{COLOURS[word]}m{word}\x1b[0m", 1), *lines[1:]]


def command_line(label: str, *arguments: object) -> str:
    """Return a command under a label, such as `repeat: splitbrain replay FILE`, outside a card."""
    return _place_line(Row(label, command(*arguments)))


def joined(sections: Iterable[Sequence[str]]) -> str:
    """Return sections of lines as one text, with a blank line between them."""
    return "\n\n".join("\n".join(section) for section in sections if section)


def indented(lines: Iterable[str]) -> list[str]:
    """Return lines one step further right."""
    return [f"{GAP}{line}".rstrip() for line in lines]
