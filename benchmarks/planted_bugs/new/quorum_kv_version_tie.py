"""The replica's name decides between equal versions, so two writes through one replica can share a version.

Each replica then keeps the one that it got first.

Source: the last-writer-wins register of actor-ts, https://github.com/pathosDev/actor-ts/issues/950

Schedule (lost messages): two clients write through n1 at the same time. n4 and n5 miss the first write and
store the second; the others keep the first. Both writes are acknowledged. Then a read that asks n1, n2 and n3
returns one value, and a read that asks n3, n4 and n5 the other.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems import Json
from splitbrain.systems.quorum_kv import QuorumKv
from splitbrain.systems.quorum_kv.replica import Replica


class VersionTie(Replica):
    """Signs a version with its own name."""

    def next_version(self, highest: list[Json], name: str) -> list[Json]:
        """Name the replica instead of the write (removes: no two writes share a version)."""
        del name
        return super().next_version(highest, self.name)


class QuorumKvVersionTie(QuorumKv):
    """quorum-kv with this mistake."""

    name = "quorum-kv-version-tie"
    roles: ClassVar = {**QuorumKv.roles, "replica": replace(QuorumKv.roles["replica"], node=VersionTie)}
    bugs = ()
