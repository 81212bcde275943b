"""The type of the fixture `simulator`. It is apart from the plugin, so that naming it needs no pytest."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.systems.contract import BaseNode
    from splitbrain.systems.system import System

    from .replaying import Replayed
    from .simulating import Simulation


class Simulator:
    """`splitbrain.testing.simulate` with the seeds and the directory that pytest was given."""

    def __init__(self, seeds: int | None, usual: int | None, directory: Path) -> None:
        """`seeds` overrides a call's number of seeds, and `usual` is the default. None means unset."""
        self.seeds = seeds
        self.usual = usual
        self.directory = directory

    def __call__(self, tested: type[System | BaseNode] | str, **options: Any) -> Simulation:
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

    def replay(self, path: Path | str, *arguments: Any, **options: Any) -> Replayed:
        """Replay a file; the options are those of `splitbrain.testing.replay`."""
        __tracebackhide__ = True
        from .replaying import replay

        return replay(path, *arguments, **options)
