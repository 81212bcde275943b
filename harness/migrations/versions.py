"""Rejects files stored by a newer splitbrain, so that they are not mistaken for damaged or wrong ones."""

from __future__ import annotations

from typing import Any

from .. import __version__
from ..errors import UsageError


class NewerVersionError(UsageError):
    """The file is from a newer release, and must be neither read nor overwritten."""


def version_of(document: Any, newest: int, what: object) -> int:
    """Return the `version` of a document; `what` names it in errors.

    One that has none is of version 1: formats were given a version when they already existed.

    Raises:
        UsageError: it is above `newest`, or no version at all.
    """
    version = document.get("version", 1) if isinstance(document, dict) else 1
    if type(version) is not int or version < 1:
        raise UsageError(f"{what}: `version` must be a whole number from 1 to {newest}, not {version!r}.")
    if version > newest:
        by = (
            f" The file was written by splitbrain {document['splitbrain']}."
            if "splitbrain" in document
            else ""
        )
        raise NewerVersionError(
            f"{what} has version {version}, and splitbrain {__version__} reads up to version {newest};"
            f" upgrade splitbrain to read it.{by}"
        )
    return version
