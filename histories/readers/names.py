"""`Names`: what the caller states about the fields and words of a log."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias

from ..builder import show
from ..unread import NATIVE_FIELDS

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ..dialects.reading import Choice, Reading

MAPPABLE = (
    *("process", "type", "f", "key", "value", "expected", "result", "start", "end", "time", "duration"),
    *("error", "unknown", "applied", "found", "version", "if-absent", "outcome", "previous", "total"),
    *("from", "to", "amount"),
)
"""What `--map` can name."""
Unclear: TypeAlias = Literal["read", "skip"]


class Names(NamedTuple):
    """Says what the names in a log mean: `fields` is like `--map`, and `words` like `--rename`."""

    fields: Mapping[str, str] = {}
    words: Mapping[str, str] = {}
    ignored: Collection[str] = ()
    null: str | None = None
    reading: Reading | None = None
    unclear_lines: Unclear | None = None
    unclear_words: Unclear | None = None
    encoding: str | None = None

    def __bool__(self) -> bool:
        """Return whether they may change how a file in the native format is read."""
        return bool(self.fields or self.words or self.reading)

    def word(self, told: Any) -> Any:
        """Return the name of an operation or of its outcome, after the renaming that `words` asks for."""
        text = told if isinstance(told, str) else show(told)
        return self.words.get(text, told)

    def settles(self, choice: Choice) -> bool:
        """Return whether the user's options already answer a question on how to read a log.

        `choice` is one possible answer, a set of options. It is accepted if the user has given all of these
        options. It is ruled out if one of them would replace a field that the user has mapped. Both count.
        """
        chosen = self.choosing(choice)
        if any(not chosen.fields[role].startswith(field) for role, field in self.fields.items()):
            return True
        return (chosen.fields, chosen.words, {*chosen.ignored}) == (self.fields, self.words, {*self.ignored})

    def choosing(self, choice: Choice) -> Names:
        return self._replace(
            fields=joined([*self.fields.items(), *choice.fields]),
            words={**self.words, **dict(choice.words)},
            ignored=(*self.ignored, *choice.ignored),
        )


def given_by(options: Names) -> frozenset[str]:
    """Return the fields and words of a log that the user has named."""
    named = [*(part for each in options.fields.values() for part in each.split("+")), *options.words]
    named += [*options.reading.roles, *options.reading.functions] if options.reading else []
    return frozenset({*named, *(each.rpartition(":")[2] for each in named)} - {""})


def joined(pairs: Collection[tuple[str, str]]) -> dict[str, str]:
    """Return the pairs of `--map` by our name. A key or a flag that is named twice has both fields."""
    fields: dict[str, str] = {}
    for role, theirs in pairs:
        earlier = (
            fields[role].split("+")
            if role in ("key", "applied", "found", "outcome", "previous") and fields.get(role)
            else []
        )
        fields[role] = "+".join(dict.fromkeys([*earlier, *theirs.split("+")]))
    return fields


def is_ours(fields: Mapping[str, Any]) -> bool:
    """Return whether an entry uses the native field names, and is no whole operation."""
    if "process" not in fields or fields["process"] == "nemesis":
        return "process" in fields
    if "type" not in fields or fields.keys() >= {"start", "end"}:
        return False
    has_our_type = fields["type"] in ("invoke", "ok", "fail", "info") or not isinstance(fields["type"], str)
    if has_our_type and fields.keys() <= NATIVE_FIELDS:
        return True
    from ..dialects import vocabulary

    has_times = (
        any(hint.exactly(str(name)) for name in fields) for hint in (vocabulary.START, vocabulary.END)
    )
    if fields["type"] != "invoke" and "f" in fields and all(has_times):
        return False
    if "f" not in fields and any(
        vocabulary.FUNCTION.exactly(str(name)) for name in fields.keys() - NATIVE_FIELDS
    ):
        return False
    return has_our_type or not (
        vocabulary.function_in(fields["type"]) or vocabulary.meaning_of_status(fields["type"])
    )


def is_etcd(entry: Mapping[str, Any]) -> bool:
    """Return whether an entry is an operation in a report of etcd's robustness tests."""
    asked = entry.get("Input")
    return isinstance(asked, dict) and "Type" in asked and "Txn" in asked and "Call" in entry
