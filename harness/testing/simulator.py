"""The classes of the pytest fixtures `simulator` and `deployer`.

They are separate from the plugin, so that they can be imported for type hints without pytest.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Unpack

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.systems.contract import BaseNode
    from splitbrain.systems.system import System

    from ..spec.options import RunKeywords
    from .deploying import Deployment
    from .keywords import ReplayKeywords, SimulateKeywords
    from .replaying import Replayed
    from .simulating import Simulation


class Simulator:
    """`splitbrain.testing.simulate` with the seeds and the directory that pytest was given."""

    def __init__(self, seeds: int | None, usual: int | None, directory: Path) -> None:
        """`seeds` overrides a call's number of seeds, and `usual` is the default. None means unset."""
        self.seeds = seeds
        self.usual = usual
        self.directory = directory

    def __call__(
        self, tested: type[System | BaseNode] | str, **options: Unpack[SimulateKeywords]
    ) -> Simulation:
        """Simulate; the options are those of `splitbrain.testing.simulate`.

        The command line's number of seeds wins over that of the call, which wins over the ini file's.
        """
        __tracebackhide__ = True
        from .simulating import simulate

        if self.seeds is not None:
            options["seeds"] = self.seeds
        elif self.usual is not None:
            options.setdefault("seeds", self.usual)
        options.setdefault("directory", self.directory)
        return simulate(tested, **options)

    def replay(
        self,
        path: Path | str,
        tested: type[System | BaseNode] | str | None = None,
        **options: Unpack[ReplayKeywords],
    ) -> Replayed:
        """Replay a file; the options are those of `splitbrain.testing.replay`."""
        __tracebackhide__ = True
        from .replaying import replay

        return replay(path, tested, **options)


class Deployer:
    """`splitbrain.testing.deploy` with the directory that pytest was given."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def __call__(
        self,
        tested: type[System] | str,
        *,
        seconds: float | str | None = None,
        directory: Path | str | None = None,
        **options: Unpack[RunKeywords],
    ) -> Deployment:
        """Run a system on real processes, with the options of `splitbrain.testing.deploy`."""
        __tracebackhide__ = True
        from .deploying import DEFAULT_SECONDS, deploy

        seconds = DEFAULT_SECONDS if seconds is None else seconds
        return deploy(tested, seconds=seconds, directory=directory or self.directory, **options)
