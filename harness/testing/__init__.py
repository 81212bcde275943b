"""Test a system or a history from your own tests.

    from splitbrain.testing import simulate

    def test_my_node_is_linearizable():
        simulate(MyNode, seeds=200)

`simulate` searches simulated runs, `deploy` makes one run on real processes, `replay` repeats a failure that
you have kept, and `assert_consistent` checks a history. Each raises an `AssertionError` unless the verdict is
VALID.

With Hypothesis, draw simulated runs from the strategy `cases`, and pass each to `simulate_case`. Hypothesis
then shrinks your own operations and settings together with the faults. Switch Hypothesis's `deadline` off,
since some runs take a second. docs/examples/test_quorums.py is an example.

Under pytest, the fixtures `simulator` and `deployer` take the same arguments as `simulate` and `deploy`.
`simulator` also obeys the options `--splitbrain-seeds N` and `--splitbrain-replays DIR`, which are called
`splitbrain_seeds` and `splitbrain_replays` in the ini file.

For maintainers: each name is imported on first use, since pytest loads this package whenever it starts.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .deploying import Deployment, deploy
    from .failures import (
        Inconclusive,
        NotConsistent,
        NotDeterministic,
        NotLinearizable,
        SimulationFailure,
        ViolationFound,
    )
    from .histories import assert_consistent, assert_linearizable
    from .replaying import replay
    from .simulating import Simulation, simulate
    from .simulator import Simulator
    from .strategies import Case, cases, simulate_case

_HOMES = {
    "Case": "splitbrain.testing.strategies",
    "Deployment": "splitbrain.testing.deploying",
    "Inconclusive": "splitbrain.testing.failures",
    "NotConsistent": "splitbrain.testing.failures",
    "NotDeterministic": "splitbrain.testing.failures",
    "NotLinearizable": "splitbrain.testing.failures",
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
    "Deployment",
    "Inconclusive",
    "NotConsistent",
    "NotDeterministic",
    "NotLinearizable",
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
        """Import a public name from its home."""
        home = _HOMES.get(name)
        if home is None:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(home), name)
