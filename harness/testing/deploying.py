"""`deploy`: runs a real cluster in a test, as `simulate` runs a simulated one.

The nodes are processes on this machine, under faults, and the run is judged as by `splitbrain run`. A node's
process loads only the file of its class, without test dependencies. So the class must be in a file of its
own, not the test's module, and import no part of splitbrain but `splitbrain.systems`. A subclass of
`splitbrain.servers.Servers` may be in the test's module, and import anything.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Unpack

from splitbrain.systems.system import System

from ..backends.capabilities import LOCAL, NETNS, usual_backend
from ..errors import MISSED, VALID, UsageError
from ..execute import execute_run
from ..plugins import registry
from ..plugins.allowed_code import allowing
from ..plugins.source_files import package_of
from ..report.card.of_run import card_of
from ..report.card.text import as_text
from ..runner.prepare import prepare
from ..runner.signals import passing_interrupts_on
from ..servers.endpoints import secrets_forgotten
from ..spec.keywords import run_options
from ..spec.record import RunRecord, read_record
from ..support.durations import as_seconds
from .failures import Inconclusive, SimulationFailure, ViolationFound
from .session_defaults import failure_folder, first_seed
from .simulating import reference

if TYPE_CHECKING:
    from ..spec.options import RunKeywords
    from ..verdict import Verdict

DEFAULT_SECONDS = 10.0
WIDTH = 100


class Deployment(NamedTuple):
    """A run that passed: its verdict, and the directory that it left."""

    verdict: Verdict
    run: Path


def deploy(
    tested: type[System] | str,
    *,
    seconds: float | str = DEFAULT_SECONDS,
    directory: Path | str | None = None,
    **options: Unpack[RunKeywords],
) -> Deployment:
    """Run a system on real processes under faults and load, and fail if it violated a property.

    Args:
        tested: a system as a class, by name ("raft"), or as "./file.py:Class".
        seconds: how long it is under load and faults, unless a `plan` or `time_limit` says that.
        directory: the store for the run; by default that of `--splitbrain-replays`, or a temporary one.
        **options: those of `splitbrain.run`, such as `workload`, `nodes`, `faults`, `bugs`, `settings`,
            `concurrency` or `at`. The default `seed` is that of `--splitbrain-seed`, or 0. `on` is "local"
            or "netns"; by default the first for nodes, and the second for servers.

    Raises:
        ViolationFound: a property was violated; the text is that of `splitbrain run`.
        Inconclusive: nothing broke, but too little happened for a pass.
        SimulationFailure: the run was valid, but missed a bound of `require`.
        UsageError: the arguments don't fit together.
        KeyboardInterrupt: Ctrl-C was pressed. The cluster is gone by then, and the run is kept.
    """
    __tracebackhide__ = True
    system = tested if isinstance(tested, str) else _findable(tested)
    if (on := options.get("on")) not in (None, LOCAL, NETNS):
        raise UsageError(f'`on` must be "{LOCAL}" or "{NETNS}", not {on!r}.')
    asked = run_options(system, {"seed": first_seed(), **options}, others=("seconds", "directory"))
    if asked.on is None and not (asked.hosts or options.get("at")):  # a bug's default may be simulation
        asked = replace(asked, on=usual_backend(registry.find("systems", system).value))
    if asked.plan is None and asked.time_limit is None:
        asked = replace(asked, time_limit=as_seconds(seconds, "`seconds`"))
    with passing_interrupts_on(), secrets_forgotten():
        verdict, run = execute_run(prepare(asked), failure_folder(directory))
    if verdict.exit_code == VALID:
        return Deployment(verdict, run.path)
    record = read_record(run)
    text = in_words(verdict, record)
    if verdict.valid is False:
        kinds = tuple(dict.fromkeys(violation.kind for violation in verdict.violations))
        raise ViolationFound(text, kinds=kinds, seed=record.spec.seed, narrative=text, path=run.path)
    if verdict.exit_code == MISSED:
        raise SimulationFailure(text)
    raise Inconclusive(text)


def _findable(tested: Any) -> str:
    if not isinstance(tested, type) or not issubclass(tested, System):
        raise UsageError(
            f"{tested!r} can't be deployed: expected a subclass of splitbrain.systems.System, or the name "
            "of a system."
        )
    name, findable = reference(tested)
    if not findable:
        raise UsageError(
            f"{tested.__qualname__} can't be deployed: define it at the top level of a file, so that nodes "
            "can import it."
        )
    return name


def in_words(verdict: Verdict, record: RunRecord) -> str:
    """Return the text of a verdict for the message of a failing test.

    The commands that the text suggests get the option that lets them load the user's code. The test has
    already loaded that code, but a command loads it only with permission (`allowed_code.py`).
    """
    classes = (Path(file.original) for file in record.code if not file.program)
    roots = dict.fromkeys(str(package_of(file)[0]) for file in classes)
    return as_text(card_of(verdict.stored, allowing=allowing(roots)), width=WIDTH, colour=False)
