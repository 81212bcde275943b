"""The options of a check, and the two places where some of them are stored.

`check --remember` writes the options that describe a file into `.splitbrain.json`, for all files of that
folder. A certificate records under `reading` the options that `verify` needs to read its history again.
"""

from __future__ import annotations

import json
import os
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypedDict

from splitbrain.checkers.isolation.level_names import LevelError, level_named
from splitbrain.checkers.isolation.levels import ASSUMPTIONS
from splitbrain.checkers.linearizability.methods import METHODS
from splitbrain.decoding import is_encoding
from splitbrain.histories.keys import KEYED, Keyed
from splitbrain.histories.readers.json_objects import whole_number
from splitbrain.histories.readers.names import MAPPABLE
from splitbrain.histories.reading import FORMATS, Format

from ..errors import UsageError, meant

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

ANY = "any"
"""As the initial value: each key held whatever was read from it first."""
CHOICES: Mapping[str, tuple[str, ...]] = {
    "format": FORMATS,
    "order": ("lines", "time", "clocks"),
    "numbers": ("exact", "text"),
    "missing": ("null", "unknown"),
    "unclear_lines": ("read", "skip"),
    "unclear_words": ("read", "skip"),
    "keyed": KEYED,
    "nil_reads": ("exact", "any"),
    "failed_cas": ("ignored", "observed"),
    "assume": ASSUMPTIONS,
    "method": METHODS,
}
"""The options that take one of a few words, by the names of their flags."""


class CommonKeywords(TypedDict, total=False):
    """The options of `splitbrain.check` for which no `splitbrain.testing` assertion has its own argument."""

    format: Format | None
    encoding: str | None
    order: Literal["lines", "time", "clocks"] | None
    numbers: Literal["exact", "text"] | None
    missing: Literal["null", "unknown"] | None
    unclear_lines: Literal["read", "skip"] | None
    unclear_words: Literal["read", "skip"] | None
    keyed: Keyed | None
    nil_reads: Literal["exact", "any"] | None
    failed_cas: Literal["ignored", "observed"] | None
    assume: str | None
    method: str | None
    map: dict[str, str] | None
    rename: dict[Any, str] | None
    ignore: Collection[str] | None
    reading: str | os.PathLike[str] | None
    initials: dict[Any, Any] | None
    null: Any
    max_staleness: float | str | None
    max_memory: int | None
    sensitivity: bool | None
    properties: Collection[str] | None
    verbose: bool | None


class UntimedKeywords(CommonKeywords, total=False):
    """All the options of `splitbrain.check` except `timeout`."""

    initial: Any
    consistency: str | None


class CheckKeywords(UntimedKeywords, total=False):
    """The options of `splitbrain.check`, named after the command's flags. None means the default."""

    timeout: float | str | None


KEYWORDS = tuple(CheckKeywords.__annotations__)
LISTS = {"ignore": "field names", "properties": "names"}

READING = (
    *("file_format", "fields", "words", "order", "numbers", "null", "missing", "ignore", "reading"),
    *("unclear_lines", "unclear_words", "encoding"),
)
"""The options that a certificate records under `reading`.

It has separate fields for the rest of `REMEMBERED`.
"""
REMEMBERED = ("model", *READING, "initial", "keyed", "nil_reads", "failed_cas")
REMEMBERED_FILE = ".splitbrain.json"


class Initial(NamedTuple):
    """The initial value of one key, or of every key if `key` is None."""

    key: Any
    value: Any


@dataclass(frozen=True)
class CheckOptions:
    """The options of one check. The field names are stored in files, so they must not change.

    `fields` are the pairs of `--map`, `words` those of `--rename`, and `initial` the texts of `--initial`.
    """

    model: str | None = None
    file_format: Format = "auto"
    fields: tuple[tuple[str, str], ...] = ()
    words: tuple[tuple[str, str], ...] = ()
    initial: tuple[str, ...] = ()
    order: Literal["lines", "time", "clocks"] | None = None
    numbers: Literal["exact", "text"] | None = None
    null: str | None = None
    missing: Literal["null", "unknown"] | None = None
    keyed: Keyed = "auto"
    nil_reads: Literal["exact", "any"] = "exact"
    failed_cas: Literal["ignored", "observed"] = "ignored"
    consistency: str | None = None
    assume: str | None = None
    method: str = "auto"
    timeout: float | None = None
    max_memory: int | None = None
    sensitivity: bool = False
    own_model: Any = None
    """A subclass of `Model`, or an instance, that a program gave instead of a name."""
    initial_values: tuple[Any, ...] = ()
    """An `Initial` for each value that a program gave. They need not be JSON."""
    ignore: tuple[str, ...] = ()
    """Fields that say nothing about the data."""
    reading: str | None = None
    """The text of the file that `--reading` names, so that a certificate needs no other file."""
    max_staleness: float | None = None
    unclear_lines: Literal["read", "skip"] | None = None
    unclear_words: Literal["read", "skip"] | None = None
    properties: tuple[str, ...] = ()
    """Further properties to check on a run."""
    verbose: bool = False
    """Whether the user has asked for an explanation, so that witnesses and remarks may take longer."""
    encoding: str | None = None

    def __post_init__(self) -> None:
        if self.sensitivity and self.max_staleness:
            raise UsageError("--sensitivity is measured only for linearizability; leave out --max-staleness.")
        if self.encoding is not None and not is_encoding(self.encoding):
            raise UsageError(
                f"There is no encoding {self.encoding!r}. Give --encoding a name such as cp1252, cp1251, "
                "shift_jis, gbk or utf-16-le."
            )
        if self.consistency is not None:
            try:
                object.__setattr__(self, "consistency", level_named(str(self.consistency)))
            except LevelError as error:
                raise UsageError(str(error)) from error

    @classmethod
    def of(cls, model: Any = None, **keywords: Any) -> CheckOptions:
        """Build the options from the arguments of `splitbrain.check`.

        Raises:
            UsageError: an option does not exist, or does not take that value.
        """
        for name in ("timeout", "max_staleness"):
            if isinstance(keywords.get(name), str):
                from ..support.durations import as_seconds

                keywords[name] = as_seconds(keywords[name], f"`{name}`")
        for name, value in keywords.items():
            _validate(name, value)
        given = {name: value for name, value in keywords.items() if value is not None or name == "initial"}
        values = [Initial(*each) for each in given.pop("initials", {}).items()]
        if given.get("initial") == ANY:
            given["initial"] = (ANY,)
        elif "initial" in given:
            values.insert(0, Initial(None, given.pop("initial")))
        if "null" in given and not isinstance(given["null"], str):
            given["null"] = json.dumps(given["null"])
        if "reading" in given:
            given["reading"] = load_reading(Path(given["reading"]))
        given["model" if isinstance(model, str) else "own_model"] = model
        return cls(
            file_format=given.pop("format", "auto"),
            fields=tuple(given.pop("map", {}).items()),
            words=tuple((str(theirs), ours) for theirs, ours in given.pop("rename", {}).items()),
            initial_values=tuple(values),
            properties=tuple(given.pop("properties", ())),
            ignore=tuple(given.pop("ignore", ())),
            **given,
        )

    @property
    def states_initial(self) -> bool:
        """Whether the caller gave an initial value."""
        return bool(self.initial or self.initial_values)

    @property
    def states_model(self) -> bool:
        """Whether the caller gave the model."""
        return self.model is not None or self.own_model is not None

    def stated(self, names: Collection[str]) -> dict[str, Any]:
        """Return those of the named options that differ from their defaults."""
        return {name: getattr(self, name) for name in names if getattr(self, name) != getattr(DEFAULTS, name)}


DEFAULTS = CheckOptions()


def _validate(name: str, value: Any) -> None:
    if name not in KEYWORDS:
        raise UsageError(
            f"There is no option {name!r}{meant(name, KEYWORDS)}; options: {', '.join(sorted(KEYWORDS))}."
        )
    if value is None:
        return
    if name in CHOICES and value not in CHOICES[name]:
        raise UsageError(f"`{name}` must be one of {', '.join(CHOICES[name])}, not {value!r}.")
    if name in ("map", "rename", "initials") and not isinstance(value, dict):
        raise UsageError(f"`{name}` must be a dictionary, not {value!r}.")
    if name in LISTS and not isinstance(value, list | tuple | set):
        raise UsageError(f"`{name}` must be a list of {LISTS[name]}, not {value!r}.")
    if name == "reading" and not isinstance(value, str | os.PathLike):
        raise UsageError(f"`reading` must be the path of a TOML file, not {value!r}.")
    if name == "map" and not value.keys() <= set(MAPPABLE):
        raise UsageError(f"The keys of `map` must be splitbrain's field names: {', '.join(MAPPABLE)}.")
    if name in ("timeout", "max_memory", "max_staleness") and not (
        isinstance(value, int | float) and value >= 0
    ):
        raise UsageError(f"`{name}` must be a number of at least 0, not {value!r}.")


def load_reading(path: Path) -> str:
    """Return the text of the file that `--reading` names, which says what each field of a log means.

    Raises:
        UsageError: the file can't be read, or holds no reading.
    """
    from splitbrain.histories.dialects.reading_file import parse_reading

    from ..support.typed_json import load_text, parse_toml

    text = load_text(path, "The reading")
    parse_toml(text, path)  # it names the place and the character that is wrong
    try:
        parse_reading(text)
    except ValueError as error:
        raise UsageError(
            f"{path} can't be used for --reading: {error}. `check --show-reading` prints a file of the "
            "right form."
        ) from error
    return text


def parse_json(text: str) -> Any:
    """Read one JSON value strictly.

    Raises:
        ValueError: it is not JSON (NaN and infinity are not), nested too deeply, or a number in it too long.
    """
    try:
        return json.loads(text, parse_int=whole_number, parse_constant=_refuse_constant)
    except RecursionError as error:
        raise ValueError("it is nested too deeply") from error


def _refuse_constant(constant: str) -> None:
    raise ValueError(f"{constant} is not a JSON value")


def parse_initial(text: str) -> Initial:
    """Read `JSON` or `KEY=JSON`.

    Raises:
        UsageError: the text is neither.
    """
    try:
        return Initial(None, parse_json(text))
    except ValueError as error:
        key, equals, value = text.partition("=")
        if not equals:
            raise UsageError(f"{text!r} is not JSON: {error}") from error
    try:
        return Initial(key, parse_json(value))
    except ValueError as error:
        raise UsageError(f"{value!r}, the value of key {key}, is not JSON: {error}") from error


def recall(path: Path, options: CheckOptions) -> CheckOptions:
    """Return `options` plus those that `--remember` saved in the file's folder. Given options win.

    Raises:
        UsageError: the file of remembered options is damaged.
    """
    file = path.parent / REMEMBERED_FILE
    if not file.is_file():
        return options
    from ..support.typed_json import load_text

    try:
        remembered = _from_json(parse_json(load_text(file, "The file of remembered options")), REMEMBERED)
    except ValueError as error:
        raise UsageError(f"{file}, which holds remembered options, can't be read: {error}.") from error
    return replace(options, **remembered.stated(set(REMEMBERED) - options.stated(REMEMBERED).keys()))


def remember(path: Path, options: CheckOptions) -> None:
    """Store the options for all files in the folder of this one.

    Raises:
        UsageError: the folder can't be written.
    """
    from ..support.files import replace_file

    file = path.parent / REMEMBERED_FILE
    replace_file(file, json.dumps(options.stated(REMEMBERED), indent=2) + "\n", "The file of options")


def of_certificate(certificate: Mapping[str, Any]) -> CheckOptions:
    """Return the options with which a certificate's history is read.

    Raises:
        UsageError: its `reading` is malformed.
    """
    try:
        options = _from_json(certificate.get("reading", {}), READING)
    except ValueError as error:
        raise UsageError(f"The certificate's `reading` is malformed: {error}.") from error
    return replace(options, keyed="yes" if certificate.get("keyed") else "no")


def _from_json(document: Any, names: Collection[str]) -> CheckOptions:
    """Take the named options from a stored object, and no others.

    Raises:
        ValueError: it is not an object, or an option has the wrong type.
    """
    if document == {}:
        return DEFAULTS
    import msgspec

    try:
        stored = msgspec.convert(document, dict[str, Any])
        return msgspec.convert({name: stored[name] for name in names if name in stored}, CheckOptions)
    except msgspec.ValidationError as error:
        raise ValueError(str(error)) from error
