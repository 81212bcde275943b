r"""A reading as a TOML file, which `check --show-reading` prints and `--reading` takes.

version = 1

[fields]
op = "function"
ok = "outcome"
value = { put = "argument", get = "result" }

[outcomes.ok]
false = { put = "info", get = "absent" }

What the file leaves out is still guessed. A field is named by its path, such as `"Input.Key"` or `"args.0"`.
A role or a meaning is one word, or a table with a word for each function. The roles in `[fields]`, with the
options that are their short forms:

    client                who ran the operation; it pairs an invocation with its completion
                          (`--map process=F`)
    start, end, duration  when a whole operation ran; without an end, it may or may not have happened
                          (`--map start=F,end=F`)
    event, time           whether the record is an invocation or a completion, and when
                          (`--map type=F,time=F`)
    function              which operation it is; `function-event` is for words such as `put_start`
                          (`--map f=F`)
    key                   which object it is about; several fields make one key (`--map key=F+G`)
    argument              what was written; several fields make one object (`--map value=F`)
    expected              what a cas compares with (`--map expected=F`)
    compared              what a cas found; it matched if that is what it expected
    result                what was returned; `value` is both argument and result (`--map result=F`)
    previous              the value that a write replaced, or that a delete or a cas found; of an increment,
                          the total before it (`--map previous=F`, or `previous=FUNCTION:F`)
    total                 the total after an increment (`--map total=F`)
    exchange              the argument in an invocation, and the previous value in its completion
                          (`--map previous=F`)
    version               the version that a put expects, or that a get returns (`--map version=F`)
    if-absent             that a put succeeds only if the key has no value (`--map if-absent=F`)
    outcome, error        how it ended, as a word, a flag or a count (`--map
                          outcome=F,applied=F,found=F,unknown=F,error=F`)
    mark                  one of splitbrain's own marks, such as `final`
    none                  nothing about the data (`--ignore F`, or `--ignore FUNCTION:F`)

`[outcomes.FIELD]` gives each word of a field its meaning. `""` is an empty or missing field, and `"*"` any
other word. The short form is `--rename WORD=MEANING`, `FIELD:WORD=MEANING` or `FUNCTION:FIELD:WORD=MEANING`,
with `\,` for a comma.

    invoke    began
    skip      is none: the record is left out
    info      may or may not have happened
    fail      did not happen
    absent    found no value
    mismatch  compared unequal, and changed nothing
    error     is as for `info`, unless another field says more
    ok        happened

If fields disagree, the meaning that is higher in this table holds. But `false`, 0 and an empty field yield to
an `error`, since a Go function that fails returns such zero values beside its error.

`[functions]` renames functions, as `--rename Put=put` does. `skip` leaves one out, and `put-if-absent` is a
cas from null. `[units]` gives a time or a duration its unit: `s`, `ms`, `us` or `ns`. Units are otherwise
taken from names such as `latency_ms`, and from the size of times since 1970. They matter for durations,
leases and pages.

A line such as `encoding = "cp1252"`, above the first section, does what `--encoding` does.
"""

from __future__ import annotations

import json
import re
import textwrap
import tomllib
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.decoding import is_encoding

from ..errors import printable
from ..readers.times import UNITS
from .guess import ROLES_OF_OPTIONS
from .reading import ANY, MEANINGS, ROLES, SKIP, Choice, Reading
from .records import word_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from .log import Log

# A *reading* says what the fields of a foreign log mean. `parse_reading` reads the file, and `format_reading`
# writes it, with one function for each section. A field is open if the log has a question about it: the
# guess has assumed one meaning, and lists alternatives. The lines of an open field are written as comments.
# In a table by function or by word, `ANY` stands for all that are not listed.
VERSION = 1
SECTIONS = ("version", "encoding", "fields", "functions", "outcomes", "units")
MAX_WORDS = 12
"""If a field has more words, those that mean `error` are printed as one line."""
WIDTH = 108
MAX_SAMPLES, MAX_SAMPLE_CHARS = 4, 40
# By the name in `--map`, the role in this file, for the names that `ROLES_OF_OPTIONS` lacks.
ROLES_OF_OTHER_OPTIONS = {
    "type": "event",
    "value": "argument",
    **dict.fromkeys(("applied", "found", "unknown"), "outcome"),
}
HOW_TO_CONFIRM = (
    "The fields below are open. The last line of each says how it was read. Correct that line if it is "
    "wrong, and remove its first # to confirm it. Do the same with the field's lines under [outcomes]."
)


def parse_reading(text: str) -> Reading:
    """Read the TOML form of a reading.

    Raises:
        ValueError: it is not TOML, or not a reading. The message says where.
    """
    try:
        document = tomllib.loads(text)
    except RecursionError as error:
        raise ValueError("it is nested too deeply") from error
    if unknown := [name for name in document if name not in SECTIONS]:
        raise ValueError(f"there is no section {unknown[0]!r}; a reading has {', '.join(SECTIONS)}")
    if str(version := document.get("version", VERSION)) != str(VERSION):
        raise ValueError(f"its version is {version!r}, and this splitbrain reads version {VERSION}")
    if (encoding := document.get("encoding")) is not None and not is_encoding(encoding):
        raise ValueError(f"encoding is {encoding!r}, expected a name such as cp1252, gbk or utf-16-le")
    roles = dict(_paths(_table(document.get("fields", {}), "fields")))
    outcomes = _table(document.get("outcomes", {}), "outcomes")
    functions = _table(document.get("functions", {}), "functions")
    units = _table(document.get("units", {}), "units")
    for word, function in functions.items():
        if not isinstance(function, str) or not function:
            raise ValueError(f"functions.{word} is {function!r}, expected the name of a function")
    return Reading(
        roles={path: _by_function(role, f"fields.{path}", ROLES) for path, role in roles.items()},
        functions=functions,
        outcomes={
            path: {
                word_of(word): _by_function(meaning, f"outcomes.{path}.{word}", MEANINGS)
                for word, meaning in _table(words, f"outcomes.{path}").items()
            }
            for path, words in outcomes.items()
        },
        units={path: _one_of(unit, f"units.{path}", UNITS) for path, unit in units.items()},
        encoding=encoding,
    )


def _paths(fields: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each field with its roles. TOML makes tables of a path that is written without quotes."""
    for name, roles in fields.items():
        if isinstance(roles, dict) and any(isinstance(role, dict) for role in roles.values()):
            yield from _paths(roles, f"{prefix}{name}.")
        else:
            yield prefix + name, roles


def _table(value: Any, where: str) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise ValueError(f"{where} is {value!r}, expected a table")  # noqa: TRY004 - it is the file's mistake
    return value


def _by_function(value: Any, where: str, allowed: Collection[str]) -> dict[str, str]:
    """Return a role or a meaning as a table by function. A single word holds for `ANY` function."""
    listed = value if isinstance(value, dict) else {ANY: value}
    return {function: _one_of(word, where, allowed) for function, word in listed.items()}


def _one_of(word: Any, where: str, allowed: Collection[str]) -> str:
    if not isinstance(word, str) or word.strip().lower() not in allowed:
        raise ValueError(f"{where} is {word!r}, expected one of {', '.join(allowed)}")
    return word.strip().lower()


def format_reading(log: Log, examples: Collection[str] = ()) -> str:
    """Return the TOML form of a log's reading. `examples` are lines for the comment at its top."""
    lines = [*(f"# {printable(line)}".rstrip() for line in examples), f"version = {VERSION}"]
    lines += [f"encoding = {_text(log.names.encoding)}"] if log.names.encoding else []
    for section in (_fields, _functions, _outcomes, _units):
        if found := list(section(log)):
            lines += ["", *found]
    return "\n".join(lines)


def _fields(log: Log) -> Iterator[str]:
    """Yield the section [fields]: first the settled fields, and then the open ones with sample values."""
    yield from _comment(f"Roles: {', '.join(ROLES)}. A table gives one for each function.")
    yield "[fields]"
    open_fields = []
    for path in filter(partial(_needs_line, log), log.table.paths):
        roles = _roles_to_show(log, path)
        covers_every_function = roles.keys() >= set(log.functions_with(path))
        line = f"{_key(path)} = {_value(roles, may_merge=covers_every_function)}"
        if _is_open(log, path):
            open_fields += ["", *_describe_open_field(log, path), f"# {line}  # open"]
        else:
            yield line
    if open_fields:
        yield from ["", *_comment(HOW_TO_CONFIRM), *open_fields]


def _needs_line(log: Log, path: str) -> bool:
    """Return False for a field without a role that only holds other fields, or is only a part of a value."""
    if log.reading.roles.get(path):
        return True
    functions = log.functions_with(path) or [ANY]
    is_only_a_part = all(_is_part_of_value(log, path, function) for function in functions)
    return not log.table.holds_only_objects(path) and not is_only_a_part


def _is_part_of_value(log: Log, path: str, function: str) -> bool:
    """Return whether an object around a field has a role in a function that covers all that is in it."""
    around = (outer for outer in log.reading.roles if path.startswith(f"{outer}."))
    roles = {log.reading.role(outer, function) for outer in around}
    return not roles <= {None, "function", "function-event", "event", "none"}


def _roles_to_show(log: Log, path: str) -> Mapping[str, str]:
    """Return a field's role in each kind of operation, as `--show-reading` prints it.

    If the field has a role for all operations, its roles are returned as they are.
    """
    roles = log.reading.roles.get(path)
    if roles and ANY in roles:
        return roles
    questions = [question for question in log.questions if question.path == path]
    assumed_ignored = [name for question in questions for name in question.assumed.ignored]
    role_by_function: dict[str, str] = {}
    for function in log.functions_with(path):
        # "none" would ignore all parts of an object, and would take a part out of the value around it.
        is_nested = log.table.holds_only_objects(path) or _is_part_of_value(log, path, function)
        if is_nested and log.reading.role(path, function) is None:
            continue
        role = log.reading.role(path, function) or "none"
        # If a question assumes that a function's result is ignored, show that, and not the guessed role.
        is_ignored = role == "result" and f"{function}:{log.table.short_name(path)}" in assumed_ignored
        role_by_function[function] = "none" if is_ignored else role
    return role_by_function or {ANY: "none"}


def _describe_open_field(log: Log, path: str) -> Iterator[str]:
    """Yield comments with some values of a field in each function, and with what else it may mean."""
    yield f"## {printable(path)} holds"
    for function, values in log.samples(path, MAX_SAMPLES + 1).items():
        shown = [_sample(value) for value in values[:MAX_SAMPLES]]
        if len(values) > MAX_SAMPLES:
            shown.append("...")
        yield printable(f"##   in {function}: {', '.join(shown)}")
    answers = [answer for asked in log.questions if asked.path == path for answer in asked.alternatives]
    for answer in dict.fromkeys(answers):
        yield printable(f"## If {answer.words}: {_describe_edit(answer.choice)}.")


def _sample(value: object) -> str:
    text = json.dumps(value, ensure_ascii=False, default=str)
    return text if len(text) <= MAX_SAMPLE_CHARS else f"{text[:MAX_SAMPLE_CHARS]}..."


def _describe_edit(choice: Choice) -> str:
    """Return what to write in the TOML file instead of giving an option, such as `the role "result"`."""
    if choice.fields:
        option = choice.fields[-1][0]
        role = ROLES_OF_OPTIONS.get(option, ROLES_OF_OTHER_OPTIONS.get(option, option))
        return f'the role "{role}"'
    if choice.words:
        meaning = choice.words[0][1]
        return f'the meaning "{meaning}" under [outcomes]' if meaning in MEANINGS else f'the name "{meaning}"'
    return 'the role "none"'


def _is_open(log: Log, path: str) -> bool:
    """Return whether the log has a question about a field, or about an object that it is a part of.

    A stated role of a part would answer that question: an object with such a part is never a value.
    """
    return any(f"{path}.".startswith(f"{question.path}.") for question in log.questions)


def _functions(log: Log) -> Iterator[str]:
    """Yield the section [functions]. A renaming that is only assumed is written as a comment."""
    renamed = {word: function for word, function in log.reading.functions.items() if word != function}
    unknown = [name for name in log.unknown_functions if name not in renamed.values()]
    if renamed or unknown:
        yield "[functions]"
        assumed = {word for question in log.questions for word, _ in question.assumed.words}
        for word, function in renamed.items():
            prefix = "# " if word in assumed and function != SKIP else ""
            yield f"{prefix}{_key(word)} = {_text(function)}"
        yield from (f'# {_key(name)} = "NAME"  # no built-in model has this function' for name in unknown)


def _outcomes(log: Log) -> Iterator[str]:
    """Yield a section [outcomes.FIELD] for each field whose words have meanings."""
    outcomes = {path: words for path, words in log.reading.outcomes.items() if words}
    if outcomes:
        yield from _comment(f'Meanings: {", ".join(MEANINGS)}. "" is an empty field, and "*" any other word.')
    for path, words in outcomes.items():
        # The lines of an open field are comments, so that only an edit answers its question.
        prefix = "# " if _is_open(log, path) else ""
        yield f"{prefix}[outcomes.{_key(path)}]"
        for word, meanings in _merge_error_words(words).items():
            yield f"{prefix}{_key(word)} = {_format_meanings(log, path, word, meanings)}"


def _merge_error_words(meanings_by_word: Mapping[str, Mapping[str, str]]) -> Mapping[str, Mapping[str, str]]:
    """If a field has more than `MAX_WORDS` words, let `ANY` word stand for those that mean `error`."""
    always_error = {ANY: "error"}
    has_errors = always_error in meanings_by_word.values()
    is_any_taken = meanings_by_word.get(ANY, always_error) != always_error
    if len(meanings_by_word) <= MAX_WORDS or not has_errors or is_any_taken:
        return meanings_by_word
    others = {word: meanings for word, meanings in meanings_by_word.items() if meanings != always_error}
    return {**others, ANY: always_error}


def _format_meanings(log: Log, path: str, word: str, meanings: Mapping[str, str]) -> str:
    """Return as TOML what one word of a field means. `meanings` are by function."""
    functions = log.functions_with(path, word)
    # If the field is also some function's result, keep the table by function. A single word would give the
    # meaning to that function too.
    if any(log.reading.role(path, function) in ("result", "value") for function in functions):
        return _value(meanings, may_merge=False)
    if ANY in meanings or not functions:
        return _value(meanings)
    return _value({function: meanings.get(function, "ok") for function in functions})


def _units(log: Log) -> Iterator[str]:
    units = {path: unit for path, unit in log.reading.units.items() if not log.has_dates(path)}
    if units:
        yield "[units]"
        yield from (f"{_key(path)} = {_text(unit)}" for path, unit in units.items())


def _comment(text: str) -> list[str]:
    return [f"# {line}" for line in textwrap.wrap(text, WIDTH, break_on_hyphens=False)]


def _value(by_function: Mapping[str, str], *, may_merge: bool = True) -> str:
    """Return a table by function as TOML. With `may_merge`, it is one word if all functions agree."""
    words = set(by_function.values())
    if len(words) == 1 and (may_merge or ANY in by_function):
        return _text(words.pop())
    entries = ", ".join(f"{_key(function)} = {_text(word)}" for function, word in by_function.items())
    return f"{{ {entries} }}"


def _key(name: str) -> str:
    return name if re.fullmatch(r"[A-Za-z0-9_-]+", name) else _text(name)


def _text(text: str) -> str:
    """Return a TOML string. Characters that a terminal would act on are escaped."""
    quoted = json.dumps(text, ensure_ascii=False)
    return "".join(char if char.isprintable() else f"\\U{ord(char):08x}" for char in quoted)
