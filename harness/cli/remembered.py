"""Options that are remembered beside the histories they are for, in a file `.splitbrain.json`.

How the files of a folder are to be read is found out once: `check --initial 0 --map process=client FILE
--remember` writes it down, and later checks of that folder's files begin with it. What is given on the
command line comes first.
"""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from typing import TYPE_CHECKING

from ..errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

    from .deciding import Asked

FILE = ".splitbrain.json"
REMEMBERED = (
    "model",
    "file_format",
    "fields",
    "words",
    "initial",
    "order",
    "numbers",
    "null",
    "keyed",
    "nil_reads",
    "failed_cas",
)
"""The options that say how a file is to be read, and not how long that may take."""


def recall(path: Path, asked: Asked) -> Asked:
    """Return the options with those that are remembered for a file's folder where none are given.

    Raises:
        UsageError: the file that remembers them is damaged.
    """
    file = path.parent / FILE
    if not file.is_file():
        return asked
    import msgspec  # noqa: PLC0415  only where something is remembered

    try:
        known = msgspec.json.decode(file.read_bytes(), type=type(asked))
    except (OSError, msgspec.MsgspecError) as error:
        raise UsageError(f"{file}, which holds remembered options, can't be read: {error}.") from error
    default = type(asked)()
    kept = {
        name: getattr(known, name) for name in REMEMBERED if getattr(asked, name) == getattr(default, name)
    }
    return replace(asked, **kept)


def write_down(path: Path, asked: Asked) -> Path:
    """Write the options down for all files in the folder of this one; return where.

    Raises:
        UsageError: the folder can't be written.
    """
    file = path.parent / FILE
    default = asdict(type(asked)())
    told = {
        name: each for name, each in asdict(asked).items() if name in REMEMBERED and each != default[name]
    }
    try:
        file.write_text(json.dumps(told, indent=2) + "\n", encoding="utf-8")
    except OSError as error:
        raise UsageError(f"The options can't be written to {file}: {error.strerror}.") from error
    return file
