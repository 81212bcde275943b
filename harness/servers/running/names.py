"""The random name with which all tables and keys of a run begin, its `data_name`.

By that name, leftovers are told from the owner's data.
"""

from __future__ import annotations

import hashlib
import re
import secrets

_DATA_NAME = re.compile(r"(splitbrain_[0-9a-f]{12})(_.*)?", re.DOTALL)


def new_data_name() -> str:
    """Return a new random prefix for a run's data. It is a valid table name, key prefix and bucket folder.

    Of its twelve hexadecimal digits, six are random and six are check digits. It is kept this short because
    some databases allow only 30 characters in the name of an index.
    """
    while not has_check_digits(name := _with_check_digits(secrets.token_hex(3))):
        pass
    return name


def _with_check_digits(digits: str) -> str:
    return f"splitbrain_{digits}{hashlib.sha256(f'splitbrain guest {digits}'.encode()).hexdigest()[:6]}"


def has_check_digits(data_name: str) -> bool:
    """Return whether `new_data_name` can have made a name. It makes none that could be a date."""
    digits = data_name.removeprefix("splitbrain_")
    return data_name == _with_check_digits(digits[:6]) and not digits.isdecimal()


def data_name_of(name: str) -> str:
    """Return the run's prefix (`splitbrain_` and 12 hex digits) in a table's or key's name, or ""."""
    found = _DATA_NAME.fullmatch(name.lower())
    return found[1] if found else ""
