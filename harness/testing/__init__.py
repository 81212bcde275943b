"""Test a system or a history from your own tests.

    from splitbrain.testing import simulate

    def test_my_node_is_linearizable():
        simulate(MyNode, seeds=200)

`simulate` searches simulated runs, `deploy` makes one run on real processes, `replay` repeats a failure that
you have kept, and `assert_consistent` checks a history. Each raises an `AssertionError` unless the verdict is
VALID. A `Cluster` is a simulated or real cluster that a test drives step by step.

With Hypothesis, draw simulated runs from the strategy `cases`, and pass each to `simulate_case`. Hypothesis
then shrinks your own operations and settings together with the faults. Switch Hypothesis's `deadline` off,
since some runs take a second. A `ClusterMachine` is a state machine that drives a `Cluster`.

Under pytest, `--splitbrain-seed N` chooses the first seed, and `--splitbrain-replays DIR` the folder for all
failures. The fixtures `simulator` and `deployer` take the same arguments as `simulate` and `deploy`.
`simulator` also obeys `--splitbrain-seeds N`. The ini file can set `splitbrain_seeds` and
`splitbrain_replays`.

For maintainers: each name is imported on first use, since pytest loads this package whenever it starts.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..backends.sim.chosen_messages import Message
    from .case import Case
    from .cluster import Cluster
    from .deploying import Deployment, deploy
    from .failures import (
        IdleStep,
        Inconclusive,
        NeverHappened,
        NotConsistent,
        NotDeterministic,
        NotLinearizable,
        SimulationFailure,
        ViolationFound,
    )
    from .histories import assert_consistent, assert_linearizable
    from .machine import ClusterMachine
    from .operations import Operation
    from .replaying import replay
    from .simulating import Simulation, simulate
    from .simulator import Deployer, Simulator
    from .strategies import cases, simulate_case

_HOMES = {
    "Case": "splitbrain.testing.case",
    "Cluster": "splitbrain.testing.cluster",
    "ClusterMachine": "splitbrain.testing.machine",
    "Deployer": "splitbrain.testing.simulator",
    "Deployment": "splitbrain.testing.deploying",
    "IdleStep": "splitbrain.testing.failures",
    "Inconclusive": "splitbrain.testing.failures",
    "Message": "splitbrain.backends.sim.chosen_messages",
    "NeverHappened": "splitbrain.testing.failures",
    "NotConsistent": "splitbrain.testing.failures",
    "NotDeterministic": "splitbrain.testing.failures",
    "NotLinearizable": "splitbrain.testing.failures",
    "Operation": "splitbrain.testing.operations",
    "Simulation": "splitbrain.testing.simulating",
    "SimulationFailure": "splitbrain.testing.failures",
    "Simulator": "splitbrain.testing.simulator",
    "ViolationFound": "splitbrain.testing.failures",
    "assert_consistent": "splitbrain.testing.histories",
    "assert_linearizable": "splitbrain.testing.histories",
    "cases": "splitbrain.testing.strategies",
    "deploy": "splitbrain.testing.deploying",
    "replay": "splitbrain.testing.replaying",
    "simulate": "splitbrain.testing.simulating",
    "simulate_case": "splitbrain.testing.strategies",
}

__all__ = [
    "Case",
    "Cluster",
    "ClusterMachine",
    "Deployer",
    "Deployment",
    "IdleStep",
    "Inconclusive",
    "Message",
    "NeverHappened",
    "NotConsistent",
    "NotDeterministic",
    "NotLinearizable",
    "Operation",
    "Simulation",
    "SimulationFailure",
    "Simulator",
    "ViolationFound",
    "assert_consistent",
    "assert_linearizable",
    "cases",
    "deploy",
    "replay",
    "simulate",
    "simulate_case",
]


def __dir__() -> list[str]:
    """List the public names too, although they are not imported yet."""
    return sorted({*globals(), *__all__})


if not TYPE_CHECKING:  # or a type checker would accept any misspelt name

    def __getattr__(name: str) -> Any:
        """Import a public name from the module that defines it."""
        home = _HOMES.get(name)
        if home is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(home), name)
