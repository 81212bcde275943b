"""What a test and its runner say to each other, as pickles over two pipes.

The test sends an `Order`, and then numbered requests: a step of `spec/scenario.py`, or one of the classes
here. The runner gives each an `Answer`, and never speaks unasked, so a test that sleeps can't block it. Its
last message is an `End`, which also stands for the answer to any open request.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ...faults.plan import PlannedFault
    from ...spec.run_spec import RunSpec
    from .set_up import SetUp


class Order(NamedTuple):
    """The run to start. `listeners` has, by node, the descriptor of a socket to forward (`forwarding.py`)."""

    spec: RunSpec
    set_up: SetUp
    store: Path
    listeners: Mapping[str, int]


class Look(NamedTuple):
    """Asks for the news. The answer comes when something has happened, or after `wait` nanoseconds."""

    wait: int = 0


class Begin(NamedTuple):
    """Begins a fault. Without `seconds`, it lasts until it is ended."""

    entry: PlannedFault
    seconds: float | None


class FreeThreads(NamedTuple):
    """Asks for the idle threads of a node, or with None for those that know all nodes."""

    node: str | None


class Address(NamedTuple):
    """Asks where a node takes clients."""

    node: str


class News(NamedTuple):
    """The state of the run. `lines` are the new ones of its history.

    `faults` has some fields of each `Occurrence`, by its ID.
    """

    now: int
    lines: Sequence[Mapping[str, Any]]
    faults: Mapping[str, Mapping[str, Any]]
    leading: Mapping[str, tuple[str, ...]]
    down: frozenset[str]
    is_arming: bool


class Started(NamedTuple):
    """The result of the `Order`: what the hosts are prepared for, and why not for other capabilities."""

    needs: frozenset[str]
    lacks: Mapping[str, str]


class Answer(NamedTuple):
    """The answer to the request with that `number`. `refusal` is the text of a `UsageError`."""

    number: int
    news: News
    result: Any = None
    refusal: str = ""


class End(NamedTuple):
    """The run is over: it is judged and stored in `folder`, or else the harness has raised the `error`.

    `news` is the last state of the faults, with the history up to the end of the steps' operations.
    """

    folder: Path | None = None
    news: News | None = None
    error: tuple[type[Exception], tuple[Any, ...], dict[str, Any]] | None = None
