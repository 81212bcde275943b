"""`Reading`: what each field of a log means, and `Question`: a choice that the data leave open."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

ANY = "*"
"""Stands for every function, or every word, that is not listed."""
SKIP = "skip"
"""As a function or a meaning: the record is no operation."""
PUT_IF_ABSENT = "put-if-absent"
"""A function that is read as a cas from null."""
VERSIONED_PUT = "put-if-version"
"""What a put with a version is read as."""
ROLES = {
    "client": "who ran the operation; it pairs an invocation with its completion",
    "start": "when the operation began",
    "end": "when it ended; without one, it may or may not have happened",
    "duration": "how long it took",
    "time": "when an event happened",
    "event": "whether the record is an invocation or a completion",
    "function": "which operation it is",
    "function-event": "both, as in put_start",
    "key": "which object it is about; several fields make one key",
    "argument": "what was written; several fields make one object",
    "expected": "what a cas compares with",
    "from": "the account that a transfer takes from",
    "to": "the account that a transfer pays into",
    "amount": "how much a transfer moves",
    "compared": "what a cas found; it matched if that is what it expected",
    "result": "what was returned",
    "previous": "the value that a write, a delete or a cas found; for an addition, the total before it",
    "total": "the total after an addition",
    "exchange": "the argument in an invocation, and the previous value in its completion",
    "value": "the argument of a write, and the result of a read",
    "version": "the version that a put expects, or that a get returns",
    "if-absent": "a flag that makes a put succeed only if the key has no value",
    "outcome": "a word, flag or count that tells how it ended",
    "error": "the same, and it is shown as the operation's error",
    "mark": "one of splitbrain's own marks, such as final",
    "none": "it says nothing about the data",
}
PARTS = {
    "value": ("argument", "result"),
    "exchange": ("argument", "previous"),
    "function-event": ("function", "event"),
}
"""The roles of a field that combine two others. A "value", say, is both the argument and the result."""
MEANINGS = {
    "invoke": "it began",
    "ok": "it happened",
    "absent": "it found no value",
    "mismatch": "its comparison failed, so it changed nothing",
    "fail": "it did not happen",
    "info": "it may or may not have happened",
    "error": "as info, unless another field says more",
    SKIP: "the record is no operation",
}


@dataclass
class Reading:
    """How to interpret a log: the role of each field, such as key or result, and what its values mean.

    A function is a kind of operation, such as "put". It is named as it is after the renaming in `functions`.
    """

    roles: dict[str, dict[str, str]] = field(default_factory=dict)
    """The role of each field, one of `ROLES`, by the field and then by the name of the operation."""
    functions: dict[str, str] = field(default_factory=dict)
    """The operation name for each name that the log uses. A name that is not listed stays as it is."""
    outcomes: dict[str, dict[str, dict[str, str]]] = field(default_factory=dict)
    """By field, word and function, one of `MEANINGS`. The word of an empty or missing field is ""."""
    units: dict[str, str] = field(default_factory=dict)
    """By field of a time or a duration, its unit: s, ms, us or ns."""
    encoding: str | None = None
    """The encoding of the log's files, if they have no byte order mark and are not UTF-8."""

    def role(self, path: str, function: str = ANY) -> str | None:
        return _for(self.roles.get(path, {}), function)

    def fields(self, role: str, function: str = ANY) -> list[str]:
        """Return the fields that have a role for a function.

        A `result` comes before a `value`, which only repeats the argument if the function has both.
        """
        roles = {path: self.role(path, function) or "" for path in self.roles}
        found = [path for path, assigned in roles.items() if role in (assigned, *PARTS.get(assigned, ()))]
        return sorted(found, key=lambda path: roles[path] != role) if role == "result" else found

    def meaning(self, path: str, word: str, function: str = ANY) -> str | None:
        """Return what a word in a field says about an operation, or None if the reading doesn't tell."""
        words = self.outcomes.get(path, {})
        listed = _for(words.get(word, {}), function)
        return listed or (_for(words.get(ANY, {}), function) if word else None)

    def summary(self) -> dict[str, str]:
        """Return the role of each field, and the meaning of each FIELD:WORD that states an outcome."""
        meanings = {
            f"{path}:{word}": by_function
            for path, words in self.outcomes.items()
            for word, by_function in words.items()
            if set(by_function.values()) != {"error"}  # the default, and each message may differ
        }
        described = {name: _described(each) for name, each in (self.roles | meanings).items() if each}
        return self.functions | described


def _described(by_function: Mapping[str, str]) -> str:
    if len(words := set(by_function.values())) == 1:
        return words.pop()
    return " and ".join(f"{word} of {function}" for function, word in by_function.items())


def _for(by_function: Mapping[str, str], function: str) -> str | None:
    return by_function.get(function) or by_function.get(ANY)


class Choice(NamedTuple):
    """A change to how a log is interpreted, in the form of the options `--map`, `--rename` and `--ignore`."""

    fields: tuple[tuple[str, str], ...] = ()
    words: tuple[tuple[str, str], ...] = ()
    ignored: tuple[str, ...] = ()

    @classmethod
    def of_all(cls, choices: Iterable[Choice]) -> Choice:
        every = list(choices)
        return cls(
            tuple(dict.fromkeys(pair for each in every for pair in each.fields)),
            tuple(dict.fromkeys(pair for each in every for pair in each.words)),
            tuple(dict.fromkeys(name for each in every for name in each.ignored)),
        )

    @property
    def flags(self) -> str:
        """The choice as it is typed in a shell."""
        options = [("--map", "=".join(pair)) for pair in self.fields]
        options += [("--rename", "=".join(pair)) for pair in self.words]
        options += [("--ignore", name) for name in self.ignored]
        escaped = ((flag, text.replace(",", "\\,")) for flag, text in options)
        return " ".join(f"{flag} {shlex.quote(text)}" for flag, text in escaped)


class Alternative(NamedTuple):
    """Another way to interpret a log's field, which is suggested to the user.

    `words` describes it, and completes a sentence that begins with "If".
    """

    words: str
    choice: Choice
    only_excuses: bool = False
    """Whether this is tried only to explain a violation, since it fits too loosely to put a pass in doubt."""
    is_unlikely: bool = False
    """Whether reads and writes disagree under this interpretation.

    It is then suggested last. It is still suggested, since the store may be broken.
    """


class Question(NamedTuple):
    """A question to the user about a log's field, which may mean something else than was guessed."""

    path: str
    assumed: Choice
    """The options that would state what has been assumed for now."""
    alternatives: tuple[Alternative, ...]
    is_required: bool = False
    """Whether the user has to answer before any verdict is given.

    Otherwise a verdict is withheld only if one of the `alternatives` would reverse it.
    """
    subject: str = ""
    """What was not understood, if that is not the field as a whole."""
    advice: str = ""
    """Without alternatives, a sentence that begins with "If" and takes the place of "convert the log"."""
    is_remote: bool = False
    """Whether the question is asked only if one of its own answers reverses the verdict.

    It is then not asked merely because other questions are.
    """
