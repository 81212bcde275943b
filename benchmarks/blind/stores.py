"""The adapters of the eight stores. Each store is correct unless it gets `--setting bug=true`.

Nothing here says what a bug is, so this file can be read by someone who must not know.
"""

import sys
from pathlib import Path
from typing import Any, ClassVar

from splitbrain.servers import ServerNode
from textbook.stores import LeaderStore


class BlindStore(LeaderStore):
    """Three nodes of the module `design`, which get the name in `defect` if the bug is switched on."""

    recovery = 10
    settings: ClassVar[dict[str, Any]] = {"bug": False, "checkpoint_every": 500}
    variations: ClassVar[dict[str, Any]] = {"checkpoint_every": (10, 100)}

    def start(self, node: ServerNode) -> list[str]:
        bug = self.defect if self.settings["bug"] else "none"
        program = [sys.executable, "-S", "-m", f"blind.{self.design}"]
        return [*program, bug, str(node.port), node.address, *(member.address for member in node.cluster)]

    def environment(self, _: ServerNode) -> dict[str, str]:
        return {
            "PYTHONPATH": str(Path(__file__).resolve().parents[1]),
            "CHECKPOINT_EVERY": str(self.settings["checkpoint_every"]),
        }


class Viewstamped1(BlindStore):
    """Viewstamped Replication."""

    design = "viewstamped"
    defect = "Viewstamped1"


class Viewstamped2(BlindStore):
    """Viewstamped Replication."""

    design = "viewstamped"
    defect = "Viewstamped2"


class Viewstamped3(BlindStore):
    """Viewstamped Replication."""

    design = "viewstamped"
    defect = "Viewstamped3"


class Zab1(BlindStore):
    """Zab."""

    design = "zab"
    defect = "Zab1"


class Zab2(BlindStore):
    """Zab."""

    design = "zab"
    defect = "Zab2"


class MultiPaxos1(BlindStore):
    """Multi-Paxos with a leased leader."""

    design = "multi_paxos"
    defect = "MultiPaxos1"


class MultiPaxos2(BlindStore):
    """Multi-Paxos with a leased leader."""

    design = "multi_paxos"
    defect = "MultiPaxos2"


class MultiPaxos3(BlindStore):
    """Multi-Paxos with a leased leader."""

    design = "multi_paxos"
    defect = "MultiPaxos3"
