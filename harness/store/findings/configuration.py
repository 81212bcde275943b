"""The configuration of a run: those of its settings that the user chose, each as NAME=VALUE.

A result belongs to its configuration. Stale reads may be accepted with `reads=stale`, and be a bug otherwise.
These settings are no part of it, so that they don't split one bug into many:

- one that has its default value, or a value among the system's `variations`, which a search draws by itself;
- one that the simulator sets for a program, such as its pace;
- the options of servers, except for the image, the program and the kind of disk;
- a password, since configurations are written into files that users commit.

An image counts without its digest, and a path from the top of the checkout. So the next build in the same
place has the same configuration, on any machine.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any
from zlib import crc32

from ...support.checkouts import checkout_of
from ...support.finding_ids import slug
from ...support.kept_secrets import by_name, concealed
from ...support.server_settings import DISK, DISKS, IMAGE, PROGRAM
from ...support.user_secrets import PLACEHOLDER, SETTING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.systems.system import System

Configuration = tuple[str, ...]
"""Sorted settings, such as ("reads=stale",). It is empty for the defaults."""

MAX_SLUG_CHARACTERS = 40
OF_THE_SIMULATOR = ("hash_seed", "preemption", "split_reads", "time_scale")


def chosen_settings(system: type[System], settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return those of a run's settings that make its configuration."""
    usual = {**system.settings, **system.defaults.get("settings", {}), DISK: DISKS[0]}
    is_paced = "time_scale" in settings

    def is_chosen(name: str, value: Any) -> bool:
        if name == IMAGE:
            return _image_name(value) != _image_name(getattr(system, "image", None))
        if name.startswith("server.") and name not in (PROGRAM, DISK):
            return False
        if name in OF_THE_SIMULATOR or (is_paced and name == "attempt_timeout"):
            return False
        if isinstance(value, str) and SETTING.fullmatch(name):
            return False
        others = [*system.variations.get(name, ()), *([usual[name]] if name in usual else [])]
        return value not in others and _as_text(value) not in map(_as_text, others)

    return {name: value for name, value in settings.items() if is_chosen(name, value)}


def configuration_of(system: type[System], settings: Mapping[str, Any]) -> Configuration:
    """Return the configuration of a run of `system` with these settings."""
    words = []
    for name, value in sorted(concealed(chosen_settings(system, settings), by_name).items()):
        text = _image_name(value) if name == IMAGE else PLACEHOLDER.sub("[secret]", _as_text(value))
        if "/" in text:
            top = checkout_of(Path.cwd()) or Path.cwd()
            text = re.sub(rf'(^|"){re.escape(str(top))}/', r"\1./", text)
        words.append(f"{name}={text}")
    return tuple(words)


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, separators=(",", ":"), default=str)


def _image_name(image: object) -> str:
    return str(image).partition("@")[0].rpartition("/")[2].removesuffix(":latest")


def in_words(configuration: Configuration) -> str:
    """Return a configuration as it follows the word "with"."""
    return ", ".join(configuration) or "the default settings"


def as_part_of_id(configuration: Configuration) -> str:
    """Return a configuration as the end of a finding's ID, such as `reads-stale`."""
    whole = slug(" ".join(configuration)) if configuration else "default-settings"
    if 0 < len(whole) <= MAX_SLUG_CHARACTERS:
        return whole
    return slug(f"{whole[:MAX_SLUG_CHARACTERS]}-{crc32(repr(configuration).encode()):08x}")
