"""Where a stored real run is repeated: where it ran, or on this machine in place of its SSH hosts."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.capabilities import LOCAL, NETNS
from ...errors import HostsAwayError, UnusableHostsError, UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ...spec.run_spec import RunSpec


def can_move(spec: RunSpec, on: str | None) -> bool:
    """Return whether a stored run can be repeated on the backend `on`. None stands for its own."""
    return on in (None, spec.on) or (bool(spec.hosts) and on in (LOCAL, NETNS))


def moved(spec: RunSpec, on: str | None, run: Path) -> RunSpec:
    """Return the specification of the stored `run` for the backend `on`.

    Raises:
        UsageError: it can't be repeated there.
    """
    if not can_move(spec, on):
        raise UsageError(
            f"{run} ran on {spec.on!r}, and can't be repeated on {on!r}. Only a run on SSH hosts can move, "
            f"to {NETNS!r} or {LOCAL!r}."
        )
    return spec if on is None or on == spec.on else replace(spec, on=on, hosts=())


@contextmanager
def offering_this_machine(option: str = f"--on {NETNS}") -> Iterator[None]:
    """If a run's hosts can't be used in the block, add to the error that `option` does without them."""
    try:
        yield
    except (UnusableHostsError, HostsAwayError) as error:
        error.args = (f"{error}\nTo run the nodes on this machine instead, add {option}.",)
        raise
