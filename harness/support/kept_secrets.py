"""Keeps the secrets of a run's settings in the user's state folder, so that the run has only placeholders.

A placeholder such as `[secret password 5f0c1e2a9b7d]` names a file there, and so a replay on this machine has
the secret. Elsewhere it is taken from the variable with `PREFIX` before its name, or asked for. No other
variable is ever read for it: a stranger's run must not choose which of our secrets its servers get.

A Dask worker keeps nothing. A campaign lends it its secrets, with their placeholders, while it runs.
"""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..errors import UsageError
from .files import replace_file
from .server_settings import AT
from .state import state_folder
from .user_secrets import PLACEHOLDER, SETTING, WELL_KNOWN, Secrets, is_weak, name_in

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

PREFIX = "SPLITBRAIN_SECRET_"
LENT = "SPLITBRAIN_LENT"
"""The variable in which a worker's processes have a campaign's secrets, as JSON."""
FOLDER = "folder"
"""The name under which a bug report keeps a path of the user's. Anywhere else that path is no secret."""
TEXT, JSON = VALUE_KINDS = "text.", "json."
"""They begin the name under which a withheld setting is kept. On this machine that is no secret either."""
_NO_TEXT = re.compile(r"|true|false|null|yes|no|on|off|none|-?[\d.]+|[\[{].*[\]}]", re.DOTALL)
"""What is typed for a setting that may be a switch, a number or a list."""


def known_secrets(folders: Iterable[Path] = ()) -> Secrets:
    """Return the kept secrets, those of the environment, and of `.env` files here and in `folders`."""
    secrets = Secrets()
    for file, value in _kept().items():
        name, _, number = file.rpartition(" ")
        if name != FOLDER and not name.startswith(VALUE_KINDS):
            secrets.add(name, value, number)
    here = ""
    with suppress(OSError):
        here = str(Path.cwd())
    # CI services have variables such as PROJECT_KEY, whose value also names the project's folder.
    secrets.add_variables({name: value for name, value in os.environ.items() if value not in here})
    for folder in dict.fromkeys((Path(), *folders)):
        with suppress(OSError):
            for path in sorted({*folder.glob(".env*"), *folder.glob("*.env")}):
                if path.is_file() and not path.name.endswith(("example", "sample", "template")):
                    secrets.add_private_file(path)
    return secrets


def keep(name: str, secret: str) -> str:
    """Keep a secret, and return its placeholder. Equal secrets get the same, so that runs can be compared."""
    name = re.sub(r"[^\w.-]", "-", name)
    alike = (file for file, value in _kept().items() if value == secret and _kind(file) == _kind(name))
    file = next(alike, f"{name} {os.urandom(6).hex()}")
    if file in _kept() or (LENT not in os.environ and _write(file, secret)):
        return f"[secret {file}]"
    os.environ[variable_for(name)] = secret  # so it lasts as long as this command
    return f"[secret {name}]"


def keep_value(name: str, value: Any) -> str:
    """Keep the value of a setting that is withheld, and return its placeholder."""
    return keep(TEXT + name, value) if isinstance(value, str) else keep(JSON + name, json.dumps(value))


def _kind(name: str) -> str:
    """Return "" for the name of a secret. A withheld value is reused only under its own name."""
    return name.partition(" ")[0] if name.startswith(VALUE_KINDS) else ""


def to_lend(words: Iterable[str]) -> dict[str, str]:
    """Return the secrets of some settings, for `borrow` on another machine."""
    placeholders = PLACEHOLDER.findall(" ".join(concealed_words(words)))
    kept = _kept()
    return {file: kept[file] for file in map(" ".join, placeholders) if file in kept}


def borrow(secrets: Mapping[str, str]) -> None:
    """Use another machine's secrets in place of the state folder, in this process and those below it."""
    os.environ[LENT] = json.dumps(secrets)


def variable_for(name: str) -> str:
    """Return the variable in which the user gives a secret that is not kept here."""
    return PREFIX + re.sub(r"\W", "_", name.removeprefix(TEXT).removeprefix(JSON)).upper()


def concealed(settings: Mapping[str, Any], hide: Callable[[str, str], str] = keep) -> dict[str, Any]:
    """Return settings in which each secret is replaced by what `hide` makes of its name and its value."""
    return {name: value if name == AT else _concealed(name, value, hide) for name, value in settings.items()}


def concealed_words(words: Iterable[str], hide: Callable[[str, str], str] = keep) -> tuple[str, ...]:
    """Do what `concealed` does, with settings as `--setting` takes them. Those of splitbrain itself stay."""

    def conceal(word: str) -> str:
        name, _, text = word.partition("=")
        if name.startswith("server.") or (SETTING.fullmatch(name) and _NO_TEXT.fullmatch(text)) or not text:
            return word
        return f"{name}={_concealed(name, text, hide)}"

    return tuple(map(conceal, words))


def concealed_text(text: str) -> str:
    """Return the text of a campaign's file with a placeholder for each secret that it assigns."""
    return str(_concealed("", text, keep))


def by_name(name: str, _secret: str) -> str:
    """Return a placeholder that is the same on every machine, and is filled in from a variable."""
    return f"[secret {name}]"


def revealed(value: Any, *, asks: bool = True) -> Any:
    """Return settings, or a part of them, with the secret for each placeholder.

    Raises:
        UsageError: this machine lacks a secret. Without `asks`, its placeholder stays instead.
    """
    missing: list[str] = []

    def secret_for(found: re.Match[str]) -> str:
        secret = _kept().get(f"{found[1]} {found[2]}", os.environ.get(variable_for(found[1])))
        missing.extend([variable_for(found[1])] * (secret is None))
        return found[0] if secret is None else secret

    def reveal(text: str) -> Any:
        filled = PLACEHOLDER.sub(secret_for, text)
        found = PLACEHOLDER.fullmatch(text)
        if not found or filled == text or not found[1].startswith(VALUE_KINDS):
            return filled
        try:
            kept = json.loads(filled) if found[1].startswith(JSON) else filled
        except ValueError as error:
            raise UsageError(f"{variable_for(found[1])} must be a number or a list, in JSON.") from error
        return _with_texts(kept, lambda part: PLACEHOLDER.sub(secret_for, part))  # it may hold a password

    whole = _with_texts(value, reveal)
    if missing and asks:
        variables = " and ".join(dict.fromkeys(missing))
        raise UsageError(
            f"This test needs a secret that was not stored with it; set {variables} to its value."
        )
    return whole


def _concealed(name: str, value: Any, hide: Callable[[str, str], str]) -> Any:
    if isinstance(value, dict):
        return concealed(value, hide)
    if isinstance(value, str) and SETTING.fullmatch(name) and value:
        return value if WELL_KNOWN.fullmatch(value) and value[0] not in "$%{<" else hide(name, value)
    if not isinstance(value, str | list | tuple):
        return value
    given = Secrets()
    given.add_assigned(value if isinstance(value, str) else " ".join(map(str, value)))
    # A word in a setting is no secret merely because some variable has it too.
    around = {secret: each for secret, each in known_secrets().placeholders.items() if not is_weak(secret)}
    secrets = sorted((given.placeholders | around).items(), key=lambda pair: -len(pair[0]))

    def conceal(text: str) -> str:
        for secret, placeholder in secrets:
            if secret in text:
                text = text.replace(secret, hide(name_in(placeholder), secret))
        return text

    return _with_texts(value, conceal)


def _with_texts(value: Any, change: Callable[[str], Any]) -> Any:
    if isinstance(value, dict):
        return {name: _with_texts(part, change) for name, part in value.items()}
    if type(value) in (list, tuple):
        return type(value)(_with_texts(part, change) for part in value)
    return change(value) if isinstance(value, str) else value


def _folder() -> Path:
    return state_folder() / "secrets"


def _write(file: str, secret: str) -> bool:
    """Write a secret into the state folder. Return False if this user has no home that can be written."""
    with suppress(OSError, RuntimeError, UsageError):
        _folder().mkdir(0o700, parents=True, exist_ok=True)
        replace_file(_folder() / file, os.fsencode(secret), is_private=True)
        return True
    return False


def _kept() -> dict[str, str]:
    """Return the kept secrets by the names of their files, which are those of their placeholders."""
    if LENT in os.environ:
        return dict(json.loads(os.environ[LENT]))
    with suppress(OSError, RuntimeError):
        files = sorted(_folder().glob("* *"))
        return {file.name: os.fsdecode(file.read_bytes()) for file in files}
    return {}
