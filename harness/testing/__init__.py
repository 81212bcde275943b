"""For one's own tests: simulated and real clusters, replay files, and histories from anywhere.

    from splitbrain.testing import simulate

    def test_my_node_is_linearizable():
        simulate(MyNode, seeds=200)

`replay` repeats a file that was kept, `deploy` runs a real cluster, `assert_consistent` checks a history.
`cases` is a strategy for Hypothesis, and `simulate_case` runs what it draws.
With pytest there are fixtures too: `simulator`, whose seeds are set on the command line, and `deployer`.
docs/pytest.md is the guide. Each name is imported on first use, since pytest loads this package whenever
it starts.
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
