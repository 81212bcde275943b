"""One name for each concept on the command line. Earlier names and Jepsen's work too, but are hidden."""

from __future__ import annotations

from copy import copy
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from collections.abc import Callable

    from .options import F

OF_A_RUN = {
    "--promise": ("--property", "--promise"),
    "--faults": ("--faults", "--nemesis"),
    "--fault-interval": ("--fault-interval", "--nemesis-interval"),
    "--host": ("--host", "--node"),
}
"""All names of some of the flags that `spec/options.py` declares. Stored commands have the declared one."""
EARLIER_VERBS = {"promises": "properties"}
JEPSEN_VERBS = {"test": "run", "test-all": "campaign", "analyze": "check"}
"""These are only suggested, since their arguments differ from ours."""


class _WithSynonyms(click.Option):
    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        shown = copy(self)
        shown.opts = self.opts[:1]
        return click.Option.get_help_record(shown, ctx)


def option(*declarations: str, **attributes: Any) -> Callable[[F], F]:
    """Return an option as `click.option` does, whose help shows only the first of its flags."""
    return click.option(*declarations, cls=_WithSynonyms, **attributes)
