"""Prepares the nodes that run a library or a program, before any backend starts one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.external import External, ExternalError

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.systems.contract import BaseNode


def prepare_nodes(classes: Iterable[type[BaseNode]]) -> None:
    """Build the programs of these node classes, and check that they can run.

    Raises:
        UsageError: a program can't run. The message ends with its last output.
    """
    for each in classes:
        if issubclass(each, External):
            try:
                each.prepare_nodes()
            except ExternalError as error:
                printed = getattr(error, "__notes__", None) or [error.last_words]
                raise UsageError("\n".join([f"{error}.", *printed]).rstrip()) from error
