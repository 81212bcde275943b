"""Base class of nodes that run external code: a library (`library`) or a program (`lockstep`).

An ordinary node is only a Python object, which a crash discards. External nodes also own a process or a
folder, so their driver has to set them up and clean up after them.
"""

from __future__ import annotations

import os
import sys
from typing import TYPE_CHECKING

from .contract import BaseNode

if TYPE_CHECKING:
    from pathlib import Path


UPLOADED = "SPLITBRAIN_UPLOADED"
"""An environment variable that tells a node on a remote host where its program was uploaded to.

It holds the program's original folder and the folder of the copy, as JSON.
"""

BUNDLE = "SPLITBRAIN_BUNDLE"
"""An environment variable with the folder of the files that were uploaded to a remote host.

Within that folder, each file has the path that it has on the controller.
"""

OWN_SOCKETS = "own-sockets"
"""A node that opens TCP connections itself, which the network must then carry and faults must reach."""
WHOLE_PROGRAM = "whole-program"
"""A node that is a Python program with its own modules and threads, and so depends on the hash seed."""
UNMETERED = "_unmetered"
"""The attribute in which a node class that counts its calls for coverage names the original class."""
SHARED_GLOBALS = "shared_globals"
"""The setting by which a run tells a simulated `Service` not to load its own file anew at each start."""
NOT_COPIED = "file-not-copied"
"""The note of a simulated `Service` that can't load it anew. Its field `why` is a part of a sentence."""
OWN_PROCESS = "own-process"
"""A node that takes its steps in another process, whose state we can't inspect."""


def uploaded(word: object) -> str:
    """Return a word of a command, or the path of the uploaded copy if it names a file that has one."""
    path = str(word)
    bundle = os.environ.get(BUNDLE)
    shipped = sys.modules.get("extensions")
    if bundle and shipped is not None and hasattr(shipped, "ORIGIN"):
        path = path.replace(shipped.__path__[0], shipped.ORIGIN)  # a class's `__file__` is in an archive
    return bundle + path if bundle and path.startswith("/") and os.access(bundle + path, os.F_OK) else path


class ExternalError(Exception):
    """The code behind a node can't be used, or failed.

    `last_words` is its last output. That may differ from run to run, so it is kept out of the trace.
    """

    def __init__(self, sentence: str, last_words: str = "") -> None:
        super().__init__(sentence)
        self.last_words = last_words


class External(BaseNode):
    """A node that owns something outside of Python's memory."""

    process_folder: Path | None = None
    """The node's own folder when it runs as a process. None in simulation."""

    launching = False
    """Whether the node is starting a program, which may take longer than a step and has its own timeout."""

    @classmethod
    def prepare_nodes(cls) -> None:
        """Prepare before the first node starts. Called for every run, on the controller.

        Raises:
            ExternalError: no node of this class can run.
        """

    @classmethod
    def complete_system(cls, system: type) -> None:
        """Add defaults to a newly defined `System` subclass that uses this class in a role."""

    @classmethod
    def usual_size(cls) -> tuple[int | None, bool]:
        """Return the node count for use without a `System`, and whether that count is fixed."""
        return None, False

    def release_resources(self) -> None:
        """Release this node's resources after a crash or at the end of a simulated run."""

    def waiting_for(self) -> str:
        """Describe what an unfinished step is waiting for, if the Python stack does not show it."""
        return ""
