"""Loads a history from a path or from entries, as the options describe it."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias, Unpack

from splitbrain.histories import History, HistoryError, Names, read_history
from splitbrain.histories.errors import OuterFields
from splitbrain.histories.readers.names import joined
from splitbrain.histories.reading import log_with_notes, read_entries, read_files, read_log

from ..errors import UsageError
from ..store.recognise import is_run
from .options import CheckKeywords, CheckOptions, recall

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.histories.dialects.log import Log

HistorySource: TypeAlias = "str | os.PathLike[str] | History | Iterable[Mapping[str, Any]]"
"""A file, a directory that holds one history, a `History`, or the entries of one as dictionaries."""

REGISTER_FUNCTIONS = frozenset({"read", "write", "cas", "get", "put", "append", "delete"})
"""The functions of a register or key-value store. If one of them has a key in a history, all must."""
ALWAYS_READ = ("process", "type", "f", "key", "value", "applied")
"""The fields of a native history that can't be ignored."""
FIXED_FIELDS = "its format says what its fields mean"


def load_history(source: HistorySource, **options: Unpack[CheckKeywords]) -> History:
    """Read a history exactly as `check` does, with any options that `remember` has saved in its folder.

    Args:
        source: a file, a directory that holds one history, or the entries of one as dictionaries.
        **options: those of `check`.

    Raises:
        HistoryError: the source is not a history.
        UsageError: an option is wrong.
    """
    return load(source, with_remembered(source, CheckOptions.of(**options)))


def path_of(source: HistorySource) -> Path | None:
    """Return the path of a source, or None if it is in memory."""
    return Path(source) if isinstance(source, str | os.PathLike) else None


def with_remembered(source: HistorySource, options: CheckOptions) -> CheckOptions:
    """Add the options that are remembered for the folder of a file."""
    path = path_of(source)
    return options if path is None or is_run(path) else recall(path, options)


def load(source: HistorySource, options: CheckOptions) -> History:
    """Read a history, and apply the interpretations that the options name.

    Raises:
        HistoryError: the source is not a history, or not under these options.
    """
    return interpreted(read_source(source, options), options)


def read_together(paths: Sequence[Path], options: CheckOptions) -> History:
    """Read several files as one history. The options' interpretations are not yet applied."""
    return read_files(
        paths,
        options.file_format,
        options.keyed,
        names=names_in(options),
        data_types=_data_types(options),
        max_memory_mb=options.max_memory,
    )


def load_log(path: Path, options: CheckOptions) -> Log:
    """Return a log file's records, with the meaning of their fields as far as it could be determined."""
    return read_log(
        path,
        options.file_format,
        options.keyed,
        names=names_in(options),
        data_types=_data_types(options),
        max_memory_mb=options.max_memory,
    )


def load_with_notes(history: History, options: CheckOptions) -> Log | None:
    """Return the log of a history in the native format, if its extra fields may explain a violation."""
    return log_with_notes(history, names_in(options), _data_types(options))


def interpreted(history: History, options: CheckOptions) -> History:
    """Apply the interpretations that the options name to a history that has just been read."""
    if options.keyed == "auto":
        _refuse_missing_keys(history)
    if options.ignore:
        notes = (
            each.ignoring(options.ignore) if isinstance(each, OuterFields) else each for each in history.notes
        )
        history = replace(history, notes=tuple(notes))
    if options.stated(("order", "numbers", "null", "missing")):
        from .interpretations.table import as_stated

        history = as_stated(history, options)
    return history


def read_source(source: HistorySource, options: CheckOptions) -> History:
    """Read a history. The options' interpretations are not yet applied."""
    if isinstance(source, History):
        return source
    names = names_in(options)
    data_types = _data_types(options)
    if not isinstance(source, str | os.PathLike):
        return read_entries(source, keyed=options.keyed, names=names, data_types=data_types)
    path = Path(source)
    if is_run(path):
        from ..store.directory import RunDirectory

        file = RunDirectory(path).history
        return read_history(
            file, "jsonl", options.keyed, tolerate_torn=True, max_memory_mb=options.max_memory
        )
    return read_history(
        path,
        options.file_format,
        options.keyed,
        names=names,
        data_types=data_types,
        max_memory_mb=options.max_memory,
    )


def refuse_unused_options(history: History, options: CheckOptions) -> None:
    """Raise `UsageError` if an option that names fields or words has had no effect on a history.

    `load` does not call this, since a certificate of an earlier release may record such an option.
    """
    names = names_in(options)
    unused = list[tuple[str, str]]()
    if history.log is not None:
        unused = [
            (choice.flags, reason)
            for choice, reason in history.log.unused_options()
            if (names.fields if choice.fields else names.words)  # else the folder has remembered it
        ]
    elif history:
        given = {"--map": names.fields, "--rename": names.words, "--reading": names.reading}
        unused = [(flag, FIXED_FIELDS) for flag, stated in given.items() if stated]
        if not any(isinstance(note, OuterFields) for note in history.notes):
            unused += [(f"--ignore {name}", FIXED_FIELDS) for name in names.ignored if name in ALWAYS_READ]
    if unused:
        flags, reason = unused[0]
        raise UsageError(f"{flags} has no effect on {history.source}: {reason}. Correct it, or leave it out.")


def names_in(options: CheckOptions) -> Names:
    """Return what the options say about the fields and words of a log."""
    reading = None
    if options.reading is not None:
        from splitbrain.histories.dialects.reading_file import parse_reading

        try:
            reading = parse_reading(options.reading)
        except ValueError as error:
            raise UsageError(
                f"The saved description of the log's fields (--reading) is malformed: {error}."
            ) from error
    return Names(
        joined(options.fields),
        dict(options.words),
        options.ignore,
        options.null,
        reading,
        options.unclear_lines,
        options.unclear_words,
        options.encoding or (reading.encoding if reading else None),
    )


def _data_types(options: CheckOptions) -> list[tuple[str, ...]]:
    """Return the function names of each model that the options allow for the history."""
    from splitbrain.checkers import models
    from splitbrain.checkers.models.catalog import ALL, SEQUENTIAL
    from splitbrain.checkers.models.variants import own_functions

    if options.own_model is None and options.model in (None, *(entry.name for entry in ALL)):
        return [entry.functions for entry in SEQUENTIAL if options.model in (None, entry.name)]
    from .deciding import stated_model

    _, model = stated_model(options)
    return [model.functions] if models.is_built_in(type(model)) else own_functions(model)


def _refuse_missing_keys(history: History) -> None:
    """Raise `HistoryError` if one operation lacks a key and a similar one has a key."""
    if None not in history.keys or not history.keyed:
        return
    without = history.keys.index(None)
    first: dict[tuple[str, bool], int] = {}
    for index, (f, key) in enumerate(zip(history.f, history.key, strict=True)):
        name = history.functions[f]
        first.setdefault(("" if name in REGISTER_FUNCTIONS else name, key == without), index)
    for (like, missing), index in first.items():
        counterpart = first.get((like, False))
        if missing and counterpart is not None:
            raise HistoryError(
                history.source,
                None,
                f"the {_placed(history, index)} has no key, and the {_placed(history, counterpart)} has "
                "one. Give"
                " all operations a key, or use --keyed no if they are about one object",
            )


def _placed(history: History, index: int) -> str:
    position = history.invoke[index]
    name = history.functions[history.f[index]]
    place = f"position {position}" if history.lines is None else f"line {history.lines[position]}"
    return f"{name} of {place}"
