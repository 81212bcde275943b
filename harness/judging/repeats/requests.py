"""What `decide` and its caller hand each other: a budget, requests for runs, and those runs."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import nullcontext
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeAlias, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence
    from contextlib import AbstractContextManager

    from ...spec.run_spec import RunSpec
    from ...store.findings.scope import Need
    from ..assessment import Assessment
    from ..finished_run import FinishedRun

DEFAULT_TIMEOUT = 120.0
"""Seconds that deciding one run's history may take."""
QUICK_TIMEOUT = 5.0
"""The same for one of many simulated runs. Most take milliseconds, and runs are cheap."""


class Purpose(Enum):
    """Why a run is made. Each value is what a user who waits for it is told."""

    CONTROL = "nodes refused or exited: repeating the run without faults, to see if they always do"
    LONGER_TIMEOUTS = "requests timed out: repeating the run with clients that wait for longer"
    WITH_ITS_CONTROL = "repeated with what the run without faults has shown"
    FAILING_REPEAT = "repeated, since it fails with clients that wait for longer"
    FOLLOW_UP = "repeated with enough time to prove or clear an outage"
    WITHOUT_KNOWN_FAULTS = "repeated without the faults that a known bug needs"


EVIDENCE = (Purpose.CONTROL, Purpose.LONGER_TIMEOUTS)
"""Such runs only tell how to judge another one. A run with any other purpose may take that one's place."""


class Request(NamedTuple):
    """A run that is to be made."""

    purpose: Purpose
    case: RunSpec


@dataclass(frozen=True, kw_only=True)
class MadeRun:
    """A run that is over, and what it takes to repeat it."""

    run: FinishedRun
    case: RunSpec
    """What it was made from. The spec of a stored run lacks the secrets."""
    is_exact: bool = False
    """Whether `case` gives this very run again, as that of a simulation does."""
    as_played: RunSpec | None = None
    """The case of a simulation, with each fault at the time at which it came."""


class JudgedRun(NamedTuple):
    """A run with its assessment.

    `number` is 0 for the original run, 1 for its first follow-up, and so on. `without` are the groups of
    faults that it lacks, since a known bug needs them.
    """

    made: MadeRun
    assessment: Assessment
    number: int = 0
    without: Need = ()


@dataclass(frozen=True)
class Budget:
    """What a command may spend on the verdict of one case."""

    purposes: Collection[Purpose]
    timeouts: Sequence[float] = (QUICK_TIMEOUT,)
    """The seconds for the check of a history. One that runs out of time gets the next."""
    is_known: Callable[[JudgedRun], bool] = lambda _run: False
    """Returns whether all violations of a run are known findings."""
    needs: Callable[[JudgedRun], Iterable[Need]] = lambda _run: ()
    """Returns the groups of faults that those findings need."""


OF_THIS_RUN = Budget(EVIDENCE)
"""For a caller that asks about the very run which it has made, as the shrinker does."""
OF_A_RUN = Budget((*EVIDENCE, Purpose.WITH_ITS_CONTROL, Purpose.FAILING_REPEAT))
OF_A_SEARCH = Budget(tuple(Purpose), (QUICK_TIMEOUT, DEFAULT_TIMEOUT))

Result = TypeVar("Result")
Requests: TypeAlias = Generator[Request, MadeRun, Result]
"""Yields each run that it needs, is sent that run when it has been made, and returns a result in the end."""


def carry_out(
    requests: Requests[Result],
    make: Callable[[Request], MadeRun],
    judging: Callable[[], AbstractContextManager[object]] = nullcontext,
) -> Result:
    """Make each run that is requested, and return the result. `judging` encloses the work between them."""
    resume: Callable[[], Request] = partial(next, requests)
    while True:
        try:
            with judging():
                request = resume()
        except StopIteration as end:
            result: Result = end.value
            return result
        resume = partial(requests.send, make(request))
