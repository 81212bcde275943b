"""Warns of options that name a field or a value which the log doesn't have.

The name may be misspelt, or the option may be meant for other logs.
"""

from __future__ import annotations

from difflib import get_close_matches
from typing import TYPE_CHECKING

from ..errors import HistoryError
from .guess import OPTIONAL
from .reading import ANY

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .guess import Guess

MIN_SIMILARITY = 0.75
"""How similar two names must be for one to count as a misspelling: as four letters of which one differs."""


def account_for_stated(guess: Guess) -> None:
    """Add a remark for each option that names something that the log lacks.

    Raises:
        HistoryError: a field has a role for a function that the log lacks, and none for one that it has.
    """
    _refuse_misspelt_roles(guess)
    lacking = [*_lacking_fields(guess), *_lacking_functions(guess), *_lacking_outcomes(guess)]
    renamed_fields = [name for spelling in guess.names.words for name in spelling.split(":")[:-1]]
    by_source = {
        "the reading": lacking,
        "--map": [
            *_misspelt_fields(guess, [guess.names.fields.get(role, "") for role in OPTIONAL]),
            *(function for function, _ in guess.previous_by_function if function not in guess.calls),
        ],
        "--rename": [*_misspelt_renamings(guess), *_misspelt_fields(guess, renamed_fields)],
        "--ignore": _misspelt_fields(guess, [name.rpartition(":")[2] for name in guess.names.ignored]),
    }
    for source, names in by_source.items():
        if names:
            guess.remarks.append(f"{source} names {', '.join(dict.fromkeys(names))}, which the log lacks")


def _refuse_misspelt_roles(guess: Guess) -> None:
    for path, roles in guess.stated_reading.roles.items():
        strangers = sorted(roles.keys() - {ANY, *guess.calls})
        having = guess.functions_with(path) if strangers else []
        if without := [each for each in having if guess.reading.role(path, each) is None]:
            raise HistoryError(
                guess.table.source(0),
                None,
                f"the reading gives {path} a role for {strangers[0]}, which is no function of the log, "
                f'and none for {without[0]}; correct the name, or add {without[0]} = "none"',
            )


def _lacking_fields(guess: Guess) -> list[str]:
    stated = guess.stated_reading
    return [
        path for path in (*stated.roles, *stated.outcomes, *stated.units) if path not in guess.table.paths
    ]


def _lacking_functions(guess: Guess) -> list[str]:
    words = {word for path in guess.reading.fields("function") for word in guess.table.all_words(path)}
    return [word for word in guess.stated_reading.functions if words and word not in words]


def _lacking_outcomes(guess: Guess) -> Iterator[str]:
    """Yield the values and operation names under `[outcomes]` in the user's file that may be misspelt.

    These are the ones that the log lacks, but only if the log has others that the file doesn't list. A file
    may well list 404 although a good run has none.
    """
    for path, stated in guess.stated_reading.outcomes.items():
        words = guess.table.all_words(path) - {""}
        if not words <= stated.keys():
            yield from (f"{path} {word}" for word in stated if word not in words and word not in ("", ANY))
        for word, meanings in stated.items():
            strangers = [each for each in meanings if each != ANY and each not in guess.calls]
            if strangers and not meanings.keys() >= set(guess.functions_with(path, word)):
                yield from strangers


def _misspelt_fields(guess: Guess, names: Sequence[str]) -> list[str]:
    """Return the `names` that the log doesn't have, but that resemble one of its other fields."""
    others = set(map(guess.table.short_name, guess.table.paths)).difference(names)
    lacking = (name for name in names if not guess.table.called(name) and name not in guess.calls)
    return [name for name in lacking if get_close_matches(name, others, cutoff=MIN_SIMILARITY)]


def _misspelt_renamings(guess: Guess) -> Iterator[str]:
    """Yield each word of `--rename` that the log lacks, if the log has a similar one that is not renamed."""
    paths = {*guess.reading.outcomes, *guess.reading.fields("function")}.intersection(guess.table.paths)
    words = {word for path in paths for word in guess.table.few_words(path)}
    renamed = {spelling: spelling.rpartition(":")[2] for spelling in guess.names.words}
    others = words - {*renamed, *renamed.values()}
    for spelling, word in renamed.items():
        is_there = any(each.lower().startswith((spelling.lower(), word.lower())) for each in words)
        if not is_there and not word.isdigit() and get_close_matches(word, others):
            yield spelling
