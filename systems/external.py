"""The base of nodes that run somebody else's code: a library (`library`) or a program (`lockstep`).

An ordinary node is only a Python object, and a crash is the loss of that object. These also own a process or
a folder, so their driver has to prepare for them and clean up after them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .contract import BaseNode

if TYPE_CHECKING:
    from pathlib import Path


class ExternalError(Exception):
    """The code behind a node can't be used, or failed.

    `last_words` is what it printed before. That may differ from run to run, so it is kept out of the trace.
    """

    def __init__(self, sentence: str, last_words: str = "") -> None:
        super().__init__(sentence)
        self.last_words = last_words


class External(BaseNode):
    """A node that owns something outside of Python's memory."""

    process_folder: Path | None = None
    """The node's own folder when it runs as a process. None in simulation."""

    launching = False
    """Whether it is starting a program, which may take longer than a step and has its own time limit."""

    @classmethod
    def prepare_nodes(cls) -> None:
        """Do what has to be done before the first node starts. Called for every run, on the controller.

        Raises:
            ExternalError: no node of this class can run.
        """

    @classmethod
    def complete_system(cls, system: type) -> None:
        """Add defaults to a subclass of `System` that has this class in a role, as it is defined."""

    @classmethod
    def usual_size(cls) -> tuple[int | None, bool]:
        """Return the number of nodes of this class as a system by itself, and whether it is fixed."""
        return None, False

    def release_resources(self) -> None:
        """Give up what this node owns: it has crashed, or the simulated run is over."""

    def waiting_for(self) -> str:
        """Say what an unfinished step waits for, if Python's own stack does not show it."""
        return ""
