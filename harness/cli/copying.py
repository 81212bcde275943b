"""Copies the files of a built-in reference system into a package that the user can edit."""

from __future__ import annotations

import re
from importlib.util import resolve_name
from pathlib import Path
from typing import NamedTuple

from ..errors import UsageError, meant
from ..plugins import registry

RELATIVE_IMPORT = re.compile(r"^( *from )(\.[\w.]*)( import )", re.MULTILINE)
SUFFIXES = (".py", ".json")


class Copy(NamedTuple):
    """A copied reference system: the text of each file by path, and the reference to its system class."""

    texts: dict[Path, str]
    reference: str


def copy_of(system: str, folder: Path) -> Copy:
    """Return a copy of a reference system that lives in a folder, and has the folder's name.

    Raises:
        UsageError: there is no such reference system.
    """
    known = [name for name in registry.names("systems") if _is_reference(name)]
    name = registry.current_name("systems", system)
    if name not in known:
        raise UsageError(
            f"There is no reference system {system!r}{meant(system, known)}; choose from {', '.join(known)}."
        )
    original = registry.find("systems", name).value
    package = ".".join(original.__module__.split(".")[:3])
    root = Path(str(registry.installed(package).__file__)).parent
    definition = Path(*original.__module__.split(".")[3:]).with_suffix(".py")
    texts = {}
    for file in sorted(each.relative_to(root) for each in root.rglob("*") if each.suffix in SUFFIXES):
        text = (root / file).read_text(encoding="utf-8")
        if file.suffix == ".py":
            text = _with_absolute_imports(text, ".".join([package, *file.parent.parts]), package)
        if file == definition:
            text = text.replace(f'name = "{name}"', f'name = "{folder.name}"')
        texts[folder / file] = text
    is_exported = getattr(registry.installed(package), original.__name__, None) is original
    place = folder if is_exported else folder / definition
    return Copy(texts, f"{'' if folder.is_absolute() else './'}{place}:{original.__name__}")


def _is_reference(name: str) -> bool:
    return str(registry.registered_as("systems", name)).startswith("splitbrain.systems.")


def _with_absolute_imports(source: str, inside: str, copied: str) -> str:
    """Return `source` with its relative imports made absolute, unless they stay in the `copied` package.

    `inside` is the package that the module is in.
    """

    def rewritten(found: re.Match[str]) -> str:
        module = resolve_name(found[2], inside)
        stays = f"{module}.".startswith(f"{copied}.")
        return found[0] if stays else f"{found[1]}{module}{found[3]}"

    return RELATIVE_IMPORT.sub(rewritten, source)
