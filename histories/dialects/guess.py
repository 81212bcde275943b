"""`Guess`: the state of guessing what the fields of a log in an unknown format mean.

It begins with what the user has stated in options such as `--map`, which no later step changes.
"""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Any, NamedTuple

from ..coded import Coded, first_given
from ..columns import joined
from ..errors import HOW_TO_CONVERT, Caveat, HistoryError
from . import vocabulary
from .calls import Calls, Frame
from .further_fields import is_note
from .reading import ANY, MEANINGS, Question, Reading
from .records import is_blank

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

    from ..readers.names import Names
    from .records import Table
    from .vocabulary import Hint

ROLES_OF_OPTIONS = {
    "process": "client",
    "f": "function",
    **{name: name for name in ("start", "end", "time", "duration", "key", "expected", "result", "error")},
    **{name: name for name in ("version", "if-absent", "outcome", "from", "to", "amount")},
}
"""For each name in `--map` that directly stands for a role of a field, that role.

The other names are looked up by the steps of the guessing.
"""
OF_WRITES = {"previous": ("write", "delete", "cas", "add"), "total": ("add",)}
"""The roles in `--map` that apply only to some kinds of write, each with those kinds.

Reads may have their result in the same field.
"""
OF_ANSWERS = ("result", "error", "outcome", "unknown", "applied", "found", *OF_WRITES)
OPTIONAL = ("error", "unknown")
"""The roles in `--map` whose field may be missing from a log, since a run without failures has neither."""
NEEDED = frozenset({"client", "start", "event", "function", "key", "argument", "result", "value"})
"""The roles whose fields must exist. If a reading file names one that the log lacks, that is an error."""


class Contest(NamedTuple):
    """Records that the field `chosen` was given a role in a log, although the `rivals` would fit it too.

    `option` is the role's name in `--map`, such as "result". The user is later asked which field is right.
    """

    option: str
    function: str
    chosen: str
    rivals: Sequence[str]


class Guess:
    """A log in an unknown format, with what has been guessed so far about the meaning of its fields."""

    def __init__(self, table: Table, names: Names, known_functions: Collection[str]) -> None:
        """Raise `HistoryError` if the user has named a field that the log doesn't have."""
        self.table = table
        self.names = names
        self.known_functions = known_functions
        """The operation names of the built-in models. It is empty if the model is the user's own."""
        self.reading = deepcopy(names.reading) if names.reading else Reading()
        self.stated_reading = self._fit_to_log()
        self.calls: dict[str, Calls] = {}
        """The log's operations, by their name, such as "put"."""
        self.frame = Frame(Coded.same("", 0), (), ())
        self.problems: list[tuple[int, str]] = []
        """What keeps the log from being read, each with the record that shows it."""
        self.questions: list[Question] = []
        self.contests: list[Contest] = []
        self.remarks: list[str] = []
        self.is_native = False
        """Whether the log has the names and words of splitbrain and Jepsen, so that they were not guessed."""
        self.notes: set[str] = set()
        """The extra fields of a log in the native format, which are ignored and get no guessed role."""
        self._settled: dict[tuple[str, str], list[str]] = {}
        self.previous_by_function = list(self._by_function(names.fields.get("previous", "")))
        """The function and the field of each `--map previous=FUNCTION:FIELD`."""
        self.mapped = {
            mapped_role: self._resolved(mapped_role, theirs) for mapped_role, theirs in names.fields.items()
        }
        """For each name in `--map`, the log's fields. The list is empty if the user says there is none."""
        self.mapped_in_writes = {role: self.mapped.pop(role) for role in OF_WRITES if role in self.mapped}
        # Those with a role come last, so that one field can be both the value and the result.
        for mapped_role, paths in sorted(self.mapped.items(), key=lambda item: item[0] in ROLES_OF_OPTIONS):
            if (role := ROLES_OF_OPTIONS.get(mapped_role)) and role != "outcome":
                for path in self.reading.fields(role):
                    self.reading.roles[path] = {ANY: "none"}
            for path in paths:
                self.reading.roles.pop(path, None)
                self.assign([path] if role else [], role or "")
        for name in names.ignored:
            self.reading.roles.update({path: {ANY: "none"} for path in table.called(name)})
        self.stated = set(self.reading.roles)

    def apply_options_by_function(self) -> None:
        """Let the user's options for single kinds of operation override the guessed roles of fields.

        Those are `--ignore FUNCTION:FIELD`, and the `--map` roles for what writes return (`OF_WRITES`).
        """
        for function in self.calls:
            kind = vocabulary.kind_of(function)
            stated = [
                (path, role)
                for role, paths in self.mapped_in_writes.items()
                if kind in OF_WRITES[role]
                for path in paths
            ]
            stated += [(path, "previous") for named, path in self.previous_by_function if named == function]
            names = (name.partition(":") for name in self.names.ignored)
            stated += [
                (path, "none")
                for its_function, _, name in names
                if its_function == function
                for path in self.table.called(name)
            ]
            for path, role in stated:
                if is_blank(self.answered(path, self.calls[function])):
                    continue  # the function doesn't use the field
                combined = self._combined(path, function, role)
                self.assign([path], combined, function)
                is_overruled = role != "none" and combined in ("argument", "value") and not self.has_events
                if is_overruled and path not in (*self.stated, *self.mapped.get("value", ())):
                    self.remarks.append(
                        Caveat(
                            f"--map {role} was not checked for {function}, whose argument seems to be in "
                            f"{self.table.short_name(path)} too; if it is not, add --map value=FIELD"
                        )
                    )
        self._settled.clear()

    def _combined(self, path: str, function: str, stated: str) -> str:
        """Return the role for a field, from the one that the user `stated` and the one that was guessed.

        The user's role is about answers. A field that also holds the request's argument keeps that use.
        """
        guessed = self.reading.role(path, function)
        if stated == "previous" and vocabulary.kind_of(function) == "delete" and not self.has_events:
            return stated  # a delete needs no argument
        if guessed in ("argument", "value") and self.has_events:
            return {"previous": "exchange", "total": "value"}.get(stated, "argument")
        if guessed in ("argument", "value", "expected"):
            return guessed
        return "outcome" if stated == "none" and self.tells_failures(path, function) else stated

    def tells_failures(self, path: str, function: str) -> bool:
        """Return whether a field marks some operation of the kind `function` as anything but successful."""
        words = self.words_of(path, self.calls[function])
        return any(self.reading.meaning(path, word, function) not in (None, "ok") for word in words)

    def _fit_to_log(self) -> Reading:
        """Match the names in the user's reading file to the log's fields, and return a copy of the result.

        TOML is ambiguous there: in `Input.Key = "key"`, Key is a nested field and not an operation's name.
        Later guesses don't change the copy.
        """
        roles = self.reading.roles
        for path, assigned_role in list(roles.items()):
            for name in [name for name in assigned_role if f"{path}.{name}" in self.table.paths]:
                roles[f"{path}.{name}"] = {ANY: assigned_role.pop(name)}
            if not assigned_role:
                del roles[path]
            elif path not in self.table.paths and (needed := NEEDED.intersection(assigned_role.values())):
                message = f"the reading has {path} as the {min(needed)}, but the fields are {self.listed}"
                raise HistoryError(self.table.source(0), None, message)
        # A table by function may use the log's word for one that is renamed.
        renamed = {**self.reading.functions, **self.names.words}
        meanings = (each for words in self.reading.outcomes.values() for each in words.values())
        for by_function in (*roles.values(), *meanings):
            for word in by_function.keys() & (renamed.keys() - set(renamed.values())):
                by_function.setdefault(renamed[word], by_function.pop(word))
        return deepcopy(self.reading)

    def _names_in(self, theirs: str) -> list[str]:
        return [theirs] if self.table.called(theirs) else list(filter(None, theirs.split("+")))

    def _is_for_one_function(self, name: str) -> bool:
        return ":" in name and not self.table.called(name)

    def _by_function(self, theirs: str) -> Iterator[tuple[str, str]]:
        for name in filter(self._is_for_one_function, self._names_in(theirs)):
            function, _, field = name.partition(":")
            yield from ((function, path) for path in self._resolved("result", field))

    def _resolved(self, role: str, theirs: str) -> list[str]:
        paths = []
        for name in self._names_in(theirs):
            if role == "previous" and self._is_for_one_function(name):
                continue
            avoided = "request" if role in OF_ANSWERS else "answer"
            found = sorted(self.table.called(name), key=lambda path: vocabulary.side(path) == avoided)
            if not found and role not in OPTIONAL:
                message = f"there is no field {name} to use as the {role}; the fields are {self.listed}"
                raise HistoryError(self.table.source(0), None, f"{message}. {HOW_TO_CONVERT}")
            paths += found[:1]
        return paths

    @property
    def listed(self) -> str:
        """The fields of the log, for a message."""
        return (
            ", ".join(path for path in self.table.paths if not self.table.holds_only_objects(path)) or "none"
        )

    @property
    def has_events(self) -> bool:
        return bool(self.reading.fields("event"))

    def recognise_native_format(self) -> None:
        """Find out whether the log is in splitbrain's own format, and if so which extra fields to ignore.

        This sets `is_native` and `notes`. The fields for client, event and operation must be known by now.
        """
        frame = [self.reading.fields(role) for role in ("client", "event", "function")]
        self.is_native = (
            frame in ([["process"], ["type"], ["f"]], [["process"], ["type"], []])
            and self.table.all_words("type") <= {"", "invoke", "ok", "fail", "info"}
            and not self._has_values_elsewhere()
        )
        if self.is_native:
            named = self.stated.union(*self.mapped.values(), self.stated_reading.outcomes)
            further = set(filter(is_note, self.table.paths)) - named
            self.notes = {path for path in further if not self.is_renamed(path)}
            if "time" in self.table.paths:
                for path in self.notes:
                    self.reading.roles.pop(path, None)  # the frame took it for another time stamp

    def _has_values_elsewhere(self) -> bool:
        """Return whether a log keeps arguments or results in other fields than `value`, unlike our format."""
        written = self.asked("value", self.of_kind("write", "insert"))
        compared = self.asked("value", self.of_kind("cas"))
        read = self.answered("value", self.of_kind("read"))
        has_result = any(map(vocabulary.RESULT.exactly, self.free())) or "value" not in self.table.paths
        return bool(
            (written and "value" not in self.mapped and is_blank(written))
            or (compared and not any(isinstance(each, list | dict) for each in compared.distinct()))
            or (read and has_result and is_blank(read))
        )

    def is_renamed(self, path: str) -> bool:
        """Return whether the user has explained a value of this field with `--rename FIELD:WORD=MEANING`."""
        names = (path, vocabulary.last_name(path))
        return any(f":{name}:" in f":{spelling}" for spelling in self.names.words for name in names)

    def assign(self, paths: Iterable[str], role: str, function: str = ANY) -> None:
        for path in paths:
            self.reading.roles.setdefault(path, {})[function] = role

    def fields_of(self, role: str, function: str) -> list[str]:
        """Return the fields that have a `role`, such as "result", in operations of the kind `function`.

        The answer is cached, so call this only when no further field can get that role.
        """
        if (role, function) not in self._settled:
            self._settled[role, function] = self.reading.fields(role, function)
        return self._settled[role, function]

    def values_of(self, role: str, calls: Calls) -> Coded[Any]:
        """Return each operation's value for a `role`, such as "result", from the first field that has one."""
        look = self.answered if role == "result" else self.asked
        parts = []
        for function, places in calls.functions.groups():
            fields = (look(path, calls.at(places)) for path in self.fields_of(role, function))
            parts.append((places, first_given(fields, len(places))))
        return Coded.merged(len(calls), parts)

    def is_free(self, path: str, function: str = ANY) -> bool:
        """Return whether a log's field still has no meaning in operations of the kind `function`.

        A field counts as having one if the object that contains it has.
        """
        if path in self.stated or path in self.notes or self.reading.role(path, function) is not None:
            return False
        return not self.lies_in_used_object(path, function)

    def lies_in_used_object(self, path: str, function: str) -> bool:
        """Return whether a field is part of an object that has a role as a whole, such as a written value."""
        while path := path.rpartition(".")[0]:
            role = self.reading.role(path, function)
            is_variant = self.table.is_enum(path) and (role == "outcome" or _is_write_result(role, function))
            if role not in (None, "function", "function-event", "event") and not is_variant:
                return True
        return False

    def free(self, hint: Hint | None = None, function: str = ANY) -> list[str]:
        """Return the log's fields that have no meaning yet, those whose names fit `hint` best first."""
        mapped = {path for paths in self.mapped.values() for path in paths}
        paths = [path for path in self.table.paths if path not in mapped and self.is_free(path, function)]
        return sorted(paths, key=hint.rank) if hint else paths

    def together(self, calls: Iterable[Calls]) -> Calls:
        every = list(calls)
        return Calls(
            self.frame, joined(each.requests for each in every), joined(each.answers for each in every)
        )

    def of_kind(self, *kinds: str | None) -> Calls:
        """Return the calls of all functions of some of `vocabulary.KINDS`."""
        return self.together(
            calls for function, calls in self.calls.items() if vocabulary.kind_of(function) in kinds
        )

    def asked(self, path: str, calls: Calls) -> Coded[Any]:
        """Return the value that a field has in the request of each of these operations."""
        return self.table.column(path).at(calls.requests)

    def answered(self, path: str, calls: Calls) -> Coded[Any]:
        """Return a field's value in the answer to each of these operations, or None if it has no answer."""
        return self.table.column(path).at_or_none(calls.answers)

    def is_logged(self, path: str, calls: Calls) -> bool:
        """Return whether the answer to some call has a field, be it empty."""
        return bool(calls.answering(self.table.has(path), bool))

    def of_requests(self, paths: Iterable[str]) -> list[str]:
        """Return those of some fields that may belong to a request."""
        return [path for path in paths if vocabulary.side(path) != "answer" and not self.is_sealed(path)]

    def of_answers(self, paths: Iterable[str]) -> list[str]:
        """Return those of some fields that may belong to an answer."""
        paths = [path for path in paths if self.has_events or vocabulary.side(path) != "request"]
        return [path for path in paths if not self.is_sealed(path)]

    def words_of(self, path: str, calls: Calls) -> Counter[str]:
        """Count how often each value, as text, occurs in a field of the answers to these operations."""
        return self.table.words(path).at(calls.with_answer().answers).counts()

    def words_of_found_values(self, path: str, reads: Calls) -> set[str]:
        """Return the values, as text, that a field has in those of the `reads` that returned some value.

        Such reads evidently succeeded, so these are the field's words for success.
        """
        found = reads.at(self.values_of("result", reads).where(bool))
        return set(self.table.words(path).at(found.records()).distinct())

    def functions_with(self, path: str, word: str | None = None) -> list[str]:
        """Return the functions whose records have a field, or have a word in it."""
        if word is None:
            return [
                name
                for name, calls in self.calls.items()
                if not is_blank(self.table.column(path).at(calls.records()))
            ]
        words = self.table.words(path)
        return [name for name, calls in self.calls.items() if word in words.at(calls.records()).distinct()]

    def is_sealed(self, path: str) -> bool:
        """Return whether a field is part of a stored value, so that its name is no clue to its meaning."""
        outer = path.rpartition(".")[0]
        is_inside = not vocabulary.VALUES.isdisjoint(map(vocabulary.plain, outer.split(".")))
        holders = (each.rpartition(".")[0] for each in self.reading.fields("function"))
        return is_inside and outer not in holders

    def stated_meaning(self, path: str, word: str, function: str = ANY) -> str | None:
        """Return what the user says that a word means: WORD, FIELD:WORD or FUNCTION:FIELD:WORD."""
        if not self.names.words and self.names.null is None:
            return self.stated_reading.meaning(path, word, function)
        words = dict.fromkeys([word, word.partition(":")[0], *[ANY] * (not vocabulary.is_no_error(word))])
        if word in ("true", "false"):  # the log may spell it as Python or a spreadsheet does
            words = dict.fromkeys([word, word.title(), word.upper(), *words])
        spellings = [f"{name}:{each}" for each in words for name in (path, vocabulary.last_name(path))]
        if self.names.words:
            for spelling in (*(f"{function}:{each}" for each in spellings), *spellings, *words):
                if (meaning := self.names.words.get(spelling)) in MEANINGS:
                    return meaning
        is_null = self.names.null in (word, word.partition(":")[0]) and self.names.null != "null"
        # Under --null '' or --null 0, a flag or an error that is not set still says nothing.
        is_unset = word in ("", "0", "false") or (
            vocabulary.ERROR.fits(path) and vocabulary.is_no_error(word)
        )
        if is_null and not is_unset and vocabulary.kind_of(function) == "read":
            return "absent"
        return self.stated_reading.meaning(path, word, function)

    def mean(self, path: str, word: str, meaning: str, function: str = ANY) -> None:
        """Record the outcome, such as "ok", that a `word` in a field stands for, unless the user gave one."""
        meaning = self.stated_meaning(path, word, function) or meaning
        self.reading.outcomes.setdefault(path, {}).setdefault(word, {})[function] = meaning

    def first(self, paths: Iterable[str], fits: Callable[[str], object]) -> list[str]:
        """Return the first field that fits, as a list that is empty if none does."""
        return next(([path] for path in paths if fits(path)), [])


def _is_write_result(role: str | None, function: str) -> bool:
    return role == "result" and vocabulary.kind_of(function) in ("write", "cas", "delete")
