"""`deploy`: runs a real cluster in a test, as `simulate` runs a simulated one.

The nodes are processes on this machine, under faults, and the run is judged as by `splitbrain run`. A node's
process loads only the file of its class, without test dependencies. So the class must be in a file of its
own, not the test's module, and import no part of splitbrain but `splitbrain.systems`. A subclass of
`splitbrain.servers.Servers` may be in the test's module, and import anything.
"""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.system import System

from ..api import execute_run, run_options
from ..backends.capabilities import LOCAL, NETNS, usual_backend
from ..errors import UsageError
from ..plugins import registry
from ..report.verdict import render_verdict
from ..runner.prepare import prepare
from ..support.guests import secrets_forgotten
from .failures import Inconclusive, ViolationFound
from .simulating import reference

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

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
    workload: str | None = None,
    nodes: int | str | None = None,
    faults: Sequence[str] | None = None,
    bugs: Sequence[str] = (),
    seconds: float = DEFAULT_SECONDS,
    rate: float | None = None,
    seed: int = 0,
    directory: Path | str | None = None,
    settings: Mapping[str, Any] | None = None,
    on: str | None = None,
    **more: Any,
) -> Deployment:
    """Run a system on real processes under faults and load, and fail if it violated a property.

    Args:
        tested: a system as a class, by name ("raft"), or as "./file.py:Class".
        workload: what clients do; by default the system's first.
        nodes: how many; by default the system's usual number.
        faults: which are injected; by default partitions, kills and pauses, if the system tolerates them.
        bugs: seeded bugs, to see that the test finds them.
        seconds: how long it is under load and faults.
        rate: operations a second.
        seed: of operations and faults. It does not fix how messages interleave.
        directory: the store in which the run is kept; by default a new temporary directory.
        settings: changes to the system's settings.
        on: "local" or "netns"; by default the first for nodes, and the second for servers.
        **more: any other option of `splitbrain.run`, such as `concurrency`, `plan` or `at`.

    Raises:
        ViolationFound: a property was violated; the text is that of `splitbrain run`.
        Inconclusive: nothing broke, but too little happened for a pass.
        UsageError: the arguments don't fit together.
    """
    __tracebackhide__ = True
    system = tested if isinstance(tested, str) else _findable(tested)
    if on not in (None, LOCAL, NETNS):
        raise UsageError(f'`on` must be "{LOCAL}" or "{NETNS}", not {on!r}.')
    given: dict[str, Any] = {
        "workload": workload,
        "nodes": nodes,
        "faults": faults,
        "bugs": bugs,
        "rate": rate,
        "seed": seed,
    }
    given |= {"settings": dict(settings or {}), "time_limit": None if more.get("plan") else seconds, "on": on}
    if on is None and not (more.get("at") or more.get("hosts")):  # a bug's default may be simulation
        given["on"] = usual_backend(registry.find("systems", system).value)
    store = Path(directory or tempfile.mkdtemp(prefix="splitbrain-"))
    with secrets_forgotten():
        verdict, run = execute_run(prepare(run_options(system, given | more)), store)
    if verdict.valid is True:
        return Deployment(verdict, run.path)
    text = render_verdict(verdict.to_json(), width=WIDTH, colour=False)
    if verdict.valid is False:
        kinds = tuple(dict.fromkeys(each.kind for each in verdict.violations))
        raise ViolationFound(text, kinds=kinds, seed=seed, narrative=text, path=run.path)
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
