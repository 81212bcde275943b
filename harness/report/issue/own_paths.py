"""Hides the user's own folders in a bug report, since their names tell of the user, the firm and the project.

Each letter of such a folder becomes an x. So the paths below it keep their places, and logs their offsets.
"""

from __future__ import annotations

import json
import os
import re
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...plugins.allowed_code import CODE
from ...spec.run_code import folders_of
from ...store.masking import WITH_DATA
from ...support.distribution import DISTRIBUTION
from ...support.files import replace_file
from ...support.kept_secrets import FOLDER, keep
from ...support.state import cache_folder, state_folder

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...spec.record import RunRecord

EVERYBODYS = re.compile(r"/|/(var/)?tmp|/opt|/usr/local(/.*)?")


class OwnPaths:
    """The folders of a run's user: home, the project, the store, and the Python environment."""

    def __init__(self, record: RunRecord, *places: Path) -> None:
        named = (*record.spec.references, *(host.config or "" for host in record.spec.hosts))
        folders = [_above_its_package(name.split(",")[0], record) for name in named if name.startswith("/")]
        folders += [*folders_of(record.code), Path.cwd(), Path(sys.prefix), Path(sys.base_prefix)]
        folders += [form for place in places for form in (place.absolute(), place.resolve())]
        with suppress(RuntimeError):
            folders += [Path.home(), state_folder(), cache_folder()]
        names = {str(folder) for folder in folders}
        own = [name for name in names if not (EVERYBODYS.fullmatch(name) or DISTRIBUTION.match(name))]
        self._folders = sorted(own, key=len, reverse=True)

    def hide_in_settings(self, settings: Mapping[str, Any]) -> dict[str, Any]:
        """Return settings with a placeholder for each folder, so that a replay here still finds its files."""

        def hide(value: Any) -> Any:
            if isinstance(value, list | tuple):
                return type(value)(map(hide, value))
            if not isinstance(value, str):
                return value
            return re.sub(_pattern(self._folders), lambda found: keep(FOLDER, found[0]), value)

        return {name: hide(value) for name, value in settings.items()}

    def hide_in_file(self, file: Path, top: Path) -> None:
        """Hide the folders in one file of the report's folder `top`, unless it is a program or an archive."""
        content = file.read_bytes()
        if b"\0" in content and file.suffix != ".log":
            return
        # In code or in a key, /app is more likely part of a URL than a folder.
        is_literal = file.is_relative_to(top / CODE) or file.name in WITH_DATA
        folders = [name for name in self._folders if not is_literal or name.count("/") > 1]
        hidden = re.sub(
            os.fsencode(_pattern(folders)), lambda found: re.sub(rb"[^/]", b"x", found[0]), content
        )
        if hidden != content:
            replace_file(file, hidden)


def _above_its_package(reference: str, record: RunRecord) -> Path:
    """Return the folder of a file or a class. A package keeps its name, by which the run's copy is found."""
    file = reference.rpartition(":")[0] or reference
    above = (file.removesuffix(source.path) for source in record.code if file.endswith(f"/{source.path}"))
    return Path(min(above, key=len, default=Path(file).parent))


def _pattern(folders: list[str]) -> str:
    # JSON may have escaped what is not ASCII.
    forms = (form for name in folders for form in (name, json.dumps(name)[1:-1]))
    return (
        rf"(?:(?<![\w.}}-])|(?<=\\[nt])|(?<=-[A-Z]))(?:{'|'.join(map(re.escape, forms)) or '(?!)'})(?![\w-])"
    )
