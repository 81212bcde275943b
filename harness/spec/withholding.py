"""Finds the values of settings and of servers' variables that a run or a store must not pass on.

`harmless.py` has the rule. The user releases a value by its name, with `--share` or in the variable `SHARE`.
A name such as `password` overrules both.
"""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ..store.findings.configuration import OF_THE_SIMULATOR
from ..support.files import replace_file
from ..support.kept_secrets import keep_value
from ..support.private_files import is_committed
from ..support.user_secrets import SETTING, VARIABLE, WELL_KNOWN, is_place, plain_name
from .harmless import SWITCH, Vocabulary

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping
    from pathlib import Path

    from ..support.user_secrets import Secrets

SHARE = "SPLITBRAIN_SHARE"
JOB_FILES = ("*.toml", "*.yml", "*.yaml")
WITH_SETTINGS = ("*.jsonl", "campaigns/*/runs.jsonl", "campaigns/*/summary.json")
"""The files of a store that name the settings of runs which were not kept."""
_SETTINGS = re.compile(rb'"settings": ?(\[\s*"(?:[^"\\]|\\.|",\s*")*"\s*\])')


class Withholding:
    """Adds to `secrets` the values that are not known to be harmless, except those with a `shared` name.

    A store that `stays_with_checkout`, as that of a CI job does, also keeps the values that are committed
    in a campaign's, a job's or a compose file. The next night needs them to replay its findings.
    """

    def __init__(self, secrets: Secrets, shared: Collection[str], *, stays_with_checkout: bool) -> None:
        self._secrets = secrets
        self._shared = {*shared, *os.environ.get(SHARE, "").replace(",", " ").split()}
        self._stays_with_checkout = stays_with_checkout
        self._committed: dict[str, bool] = {}
        self._seen: set[tuple[str, str]] = set()

    def add_variables(self, variables: Mapping[str, Any], vocabulary: Vocabulary) -> None:
        for name, value in variables.items():
            self._add(name, value, vocabulary, is_setting=False)

    def add_settings(self, settings: Mapping[str, Any], vocabulary: Vocabulary) -> None:
        for name, value in settings.items():
            if not name.startswith("server.") and name not in OF_THE_SIMULATOR:  # those are our own options
                self._add(name, value, vocabulary, is_setting=True)
                self._seen.add((name, as_text(value)))

    def add_journals(self, store: Path, vocabulary: Vocabulary) -> None:
        """Add the settings of a store's searches and campaigns, if no stored run has them."""
        lists = set()
        for file in (file for pattern in WITH_SETTINGS for file in store.glob(pattern)):
            with suppress(OSError), file.open("rb") as stream:
                for text in stream if file.suffix == ".jsonl" else [stream.read()]:
                    lists.update(_SETTINGS.findall(text))
        for words in sorted(lists):
            with suppress(ValueError):
                pairs = (word.partition("=")[::2] for word in json.loads(words))
                self.add_settings(dict(pair for pair in pairs if pair not in self._seen), vocabulary)

    def _add(self, name: str, value: Any, vocabulary: Vocabulary, *, is_setting: bool) -> None:
        is_secret = (SETTING if is_setting else VARIABLE).fullmatch(name) is not None
        if name in self._shared and not is_secret:
            return
        parts = []
        for text in _texts(value):
            # What stands around a secret that is masked already is judged by itself.
            for piece in filter(None, re.sub(r"\[secret[^\]]*\]", "\0", text).split("\0")):
                unknown = (
                    [piece] if is_secret and _may_be_password(piece) else vocabulary.unknown_words(piece)
                )
                if unknown and not (not is_secret and self._is_committed(piece)):
                    parts.append((piece, unknown))
        if parts:
            pieces, words = [piece for piece, _ in parts], [word for _, words in parts for word in words]
            self._secrets.withhold(name, as_text(value), pieces, words, is_secret=is_secret)

    def _is_committed(self, text: str) -> bool:
        if self._stays_with_checkout and text not in self._committed:
            self._committed[text] = is_committed(text, JOB_FILES)
        return self._committed.get(text, False)


def as_text(value: object) -> str:
    """Return a value as `--setting` takes it."""
    return value if isinstance(value, str) else json.dumps(value, separators=(",", ":"))


def withhold_in_document(file: Path, secrets: Secrets) -> None:
    """Put placeholders for the withheld values into the `settings` and the `environment` of a JSON file.

    Masking alone would miss a number or a short word. A setting is kept in the user's state folder, so that a
    replay on this machine still has it.
    """

    def hidden(table: str, name: str, value: Any) -> Any:
        if (name, as_text(value)) not in secrets.withheld:
            return value
        secrets.masked.add(plain_name(name))
        return f"[secret {plain_name(name)}]" if table == "environment" else keep_value(name, value)

    def visit(part: Any, key: str = "") -> Any:
        if isinstance(part, list):
            return [visit(each, key) for each in part]
        if isinstance(part, str) and key in (
            "command",
            "first_command",
            "prepare",
        ):  # here a plain word is no name of ours
            return secrets.mask(part)
        if not isinstance(part, dict):
            return part
        if key in ("settings", "environment", "members"):  # a member is a list that ends in its settings
            part = {name: hidden(key, name, value) for name, value in part.items()}
        return {name: visit(value, name) for name, value in part.items()}

    with suppress(ValueError, RecursionError, PermissionError):  # a damaged file is masked as text
        document = json.loads(file.read_bytes())
        if (changed := visit(document)) != document:
            replace_file(file, json.dumps(changed, indent=1) + "\n")


def _may_be_password(text: str) -> bool:
    is_count = re.fullmatch(r"\d{1,3}", text)
    return not (is_count or SWITCH.fullmatch(text) or WELL_KNOWN.fullmatch(text) or is_place(text))


def _texts(value: Any) -> Iterator[str]:
    """Yield the strings and numbers in a value."""
    if isinstance(value, dict | list):
        parts: Iterable[Any] = value.values() if isinstance(value, dict) else value
        yield from (text for part in parts for text in _texts(part))
    else:
        yield as_text(value)
