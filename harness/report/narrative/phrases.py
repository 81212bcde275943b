"""Phrases for messages and notes: generic ones from type and fields, or those that a system supplies.

A system that is a package may have a module `phrases` in it, with any of these:

    MESSAGES                            functions from a body to a phrase, by the message's type
    message(body) -> (family, phrase)   a message, in place of these
    note(kind, fields) -> phrase        a note
    QUIET                               the kinds of notes that add nothing to the messages

A function falls back on the generic phrase by raising KeyError or the like.

A phrase begins with a third-person verb, and `{to}` is replaced by the receivers. Phrases of one `family`
from one sender are repetitions (heartbeats, retries). Their varying parts are in `fields`, which are shown
only where they are equal.
"""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.library.connections import HEADER
from splitbrain.systems.library.node import BYTES

from ...plugins import registry
from .values import say_value

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from splitbrain.systems.system import System

    from .events import Message, Noted

MAX_FIELD_CHARS = 48
MAX_FIELDS = 5
HIDDEN_FIELDS = frozenset({"type", "msg_id", "in_reply_to", BYTES, HEADER})
"""Body fields that only the harness uses."""
PROGRAM_NOTES = {
    "preempted": "resumes {thread} at {at}, preempted for {ms} ms",
    "split_read": "reads only {bytes} of the {of} bytes that have come from {peer}",
    "exception": "survives {error} at {at}",
    "ignored_option": "sets {option}, which is not simulated",
}
"""Phrases for the simulator's notes about a whole program (`systems/service`)."""
IRREGULAR = {"has": "have", "is": "are", "does": "do", "goes": "go"}
"""Verbs whose plural is not the singular without its s."""


class Phrase(NamedTuple):
    """The description of a message in a story, such as "sends {to} vote", with the `fields` to show.

    Phrases of the same `family` from one sender count as repetitions, such as heartbeats.
    """

    family: str
    text: str
    fields: Mapping[str, Any]


class Words(NamedTuple):
    """The functions by which a system describes its own messages and notes in a story.

    `quiet` are the kinds of note that are not worth showing.
    """

    message: Callable[[Mapping[str, Any]], tuple[str, str]]
    note: Callable[[str, Mapping[str, Any]], str]
    quiet: frozenset[str]


def _unknown(*said: Any) -> Any:
    raise KeyError(said)


NO_WORDS = Words(_unknown, _unknown, frozenset())


def words_of(system: type[System]) -> Words:
    """Return how a system's messages are phrased: the module `phrases` in its package, or its base's."""
    names = (each.__module__ for each in system.__mro__)
    packages = (
        name if hasattr(sys.modules.get(name), "__path__") else name.rpartition(".")[0] for name in names
    )
    package = next((each for each in packages if each and find_spec(f"{each}.phrases")), None)
    if package is None:
        return NO_WORDS
    found = registry.installed(f"{package}.phrases")
    messages = getattr(found, "MESSAGES", {})

    def message(body: Mapping[str, Any]) -> tuple[str, str]:
        text = messages[body["type"]](body)
        return text, text

    return Words(
        getattr(found, "message", message),
        getattr(found, "note", _unknown),
        frozenset(getattr(found, "QUIET", ())),
    )


def say_message(words: Words, message: Message) -> Phrase:
    """Return a message in words."""
    with suppress(KeyError, TypeError, ValueError, IndexError):
        family, text = words.message(message.body)
        return Phrase(family, text, {})
    fields = {name: value for name, value in message.body.items() if name not in HIDDEN_FIELDS}
    verb = "answers {to} with" if "in_reply_to" in message.body else "sends {to}"
    return Phrase(message.type, f"{verb} {message.type}", fields)


def say_sent(words: Words, message: Message) -> str:
    """Return what the sender of one message did, with its receiver and its fields."""
    phrase = say_message(words, message)
    return f"{phrase.text.replace('{to}', message.destination)}{say_fields(phrase.fields)}"


def say_note(words: Words, note: Noted) -> str:
    """Return a note in words."""
    try:
        return words.note(note.kind, note.fields)
    except (KeyError, TypeError, ValueError, IndexError):
        with suppress(KeyError):
            return PROGRAM_NOTES[note.kind].format_map(note.fields)
        return f"notes {note.kind}{say_fields(note.fields)}"


def say_fields(fields: Mapping[str, Any]) -> str:
    """Return fields in brackets, or nothing if there are none."""
    if not fields:
        return ""
    shown = [
        f"{name} {say_value(value, MAX_FIELD_CHARS)}" for name, value in list(fields.items())[:MAX_FIELDS]
    ]
    return f" ({', '.join(shown)}{', …' if len(fields) > MAX_FIELDS else ''})"


def conjugate(verb_phrase: str, subjects: int) -> str:
    """Put a phrase that begins with a third-person verb into the plural if there are several subjects."""
    verb, _, rest = verb_phrase.partition(" ")
    if subjects > 1:
        verb = IRREGULAR.get(verb, verb.removesuffix("s"))
        if "{to}" not in rest:  # with a receiver, "its" may be the receiver's
            rest = re.sub(r"\bits\b", "their", rest)
    return f"{verb} {rest}".rstrip()
