"""The options that say how a history is decided, which `check` and `explain` share."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, TypeVar

import click

from splitbrain.checkers.isolation.levels import ASSUMPTIONS, LEVELS, LINEARIZABLE, OF_REGISTERS
from splitbrain.checkers.linearizability.methods import METHODS
from splitbrain.histories import FORMATS
from splitbrain.histories.keys import Keyed  # noqa: TC001 - msgspec looks up the types of `Asked`
from splitbrain.histories.reading import Format  # noqa: TC001 - as above

from .options import BUDGET, POSITIVE
from .readings import READING_OPTIONS

if TYPE_CHECKING:
    from collections.abc import Callable


F = TypeVar("F", bound="Callable[..., Any]")


@dataclass(frozen=True)
class Asked:
    """The options of one `check`."""

    model: str | None = None
    file_format: Format = "auto"
    fields: tuple[tuple[str, str], ...] = ()
    words: tuple[tuple[str, str], ...] = ()
    initial: tuple[str, ...] = ()
    order: Literal["lines", "time", "clocks"] | None = None
    numbers: Literal["exact", "text"] | None = None
    null: str | None = None
    keyed: Keyed = "auto"
    nil_reads: Literal["exact", "any"] = "exact"
    failed_cas: Literal["ignored", "observed"] = "ignored"
    consistency: str | None = None
    assume: str | None = None
    method: str = "auto"
    timeout: float | None = None
    max_memory: int | None = None
    sensitivity: bool = False


def deciding_options(command: F) -> F:
    """Add the options that say how histories are decided; `check` and `explain` share them."""
    for option in reversed(_DECIDING_OPTIONS):
        command = option(command)
    return command


_DECIDING_OPTIONS = (
    click.option(
        "--model",
        metavar="NAME",
        help="The data type: a name from `splitbrain models`, or ./file.py:Class [default: guessed].",
    ),
    click.option(
        "--format",
        "file_format",
        type=click.Choice(FORMATS),
        default="auto",
        show_default=True,
        help="The format of the files.",
    ),
    *READING_OPTIONS,
    click.option(
        "--keyed",
        type=click.Choice(["auto", "yes", "no"]),
        default="auto",
        show_default=True,
        help="Whether a value [k v] means the value v of the key k.",
    ),
    click.option(
        "--nil-reads",
        type=click.Choice(["exact", "any"]),
        default="exact",
        show_default=True,
        help="Whether a read of null saw an unset value (exact), or says nothing (any).",
    ),
    click.option(
        "--failed-cas",
        type=click.Choice(["ignored", "observed"]),
        default="ignored",
        show_default=True,
        help="Whether a cas that failed proves that the value was another one (observed).",
    ),
    click.option(
        "--consistency",
        type=click.Choice(list(dict.fromkeys((LINEARIZABLE, *OF_REGISTERS, *LEVELS)))),
        metavar="LEVEL",
        help="What the history must be: linearizable, sequential, causal or session-guarantees, or for"
        " transactions an isolation level such as serializable [default: strict-serializable].",
    ),
    click.option(
        "--assume",
        type=click.Choice(ASSUMPTIONS),
        help="What a database promises of each register of its transactions, beside the level.",
    ),
    click.option(
        "--method",
        type=click.Choice(METHODS),
        default="auto",
        show_default=True,
        metavar="NAME",
        help=f"Use one algorithm only: {', '.join(METHODS)}.",
    ),
    click.option(
        "--timeout",
        type=BUDGET,
        metavar="SECONDS",
        help="Time to check each file, counted from when it has been read. Beyond it the verdict is unknown.",
    ),
    click.option(
        "--max-memory",
        type=POSITIVE,
        metavar="MB",
        help="Memory that checking may take, the history included. Beyond it the verdict is unknown.",
    ),
)
