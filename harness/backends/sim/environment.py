"""What surrounds the simulated nodes when nothing is broken: latencies, disks, clocks. Plain data.

Times are nanoseconds, probabilities are shares of 1. `EVEN` has no chance in it at all: every message
takes a millisecond, every sync half of one. What a run adds to it is spelled out as deviations.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Literal, TypeAlias

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from ...support.typed_json import Count, Share

MILLISECOND = 1_000_000
EPOCH = 1_700_000_000_000_000_000
"""True time when a run begins, in nanoseconds: some day in 2023, the same in each run."""

Cue: TypeAlias = Literal["asks", "echoes", "speaks", "restarts", "turns", "anyone", "later"]
CUES: tuple[Cue, ...] = ("asks", "echoes", "speaks", "restarts", "turns", "anyone", "later")
"""What a kept message may wait for. `adversary.py` explains them."""


class Interference(Struct, frozen=True, forbid_unknown_fields=True):
    """What happens to a `share` of the messages of one type between nodes.

    They are dropped, delayed by up to `longest`, held until one of the `cues`, or delivered and then copied
    at the cue. With `by_round`, all that one round sends on one link is treated alike. With "majority" and
    "minority" the type begins a phase, in which its sender talks with only so many peers for up to `longest`;
    `share` is how often it is a minority indeed. With "mute", a kept message that arrives in place of an
    answer cuts its link for `longest`, so that the true answer is missing. "save" holds what these three
    would lose.
    """

    action: Literal["drop", "majority", "minority", "mute", "delay", "hold", "copy", "save"]
    type: str
    share: Share
    by_round: bool = False
    longest: Count = 0
    cues: Annotated[tuple[Cue, ...], Meta(min_length=1)] = CUES


class Adversary(Struct, frozen=True, forbid_unknown_fields=True):
    """Interferes up to the time `until`. Rules apply in order until one drops, delays or holds a message.

    A node that does something again after more than `pause` is at a turning point.
    """

    rules: tuple[Interference, ...]
    pause: Count
    until: Count


class Network(Struct, frozen=True, forbid_unknown_fields=True):
    """How messages travel. A message takes `latency` and up to `spread` more, uniformly.

    A share `tail` of them takes `tail_latency` on top. `loss`, `duplicate` and `reorder` are the shares
    that are lost, delivered twice, and allowed to overtake or be overtaken; all others keep the
    order of their link. Messages from and to clients are neither doubled nor reordered.
    """

    latency: Count = MILLISECOND
    spread: Count = 0
    tail: Share = 0.0
    tail_latency: Count = 0
    loss: Share = 0.0
    duplicate: Share = 0.0
    reorder: Share = 0.0
    adversary: Adversary | UnsetType = UNSET
    """Unset, it is left out of files."""


class Disk(Struct, frozen=True, forbid_unknown_fields=True):
    """How long a sync takes: `sync` and up to `spread` more, uniformly."""

    sync: Count = MILLISECOND // 2
    spread: Count = 0


class Environment(Struct, frozen=True, forbid_unknown_fields=True):
    """Network, disks, clock rates by node (1 where none is given), and how long a node takes to boot."""

    network: Network = Network()
    disk: Disk = Disk()
    rates: Mapping[str, float] = {}
    boot: Count = 20 * MILLISECOND
    draws: Mapping[str, Count] | UnsetType = UNSET
    """Seeds of some nodes' own random draws, in place of the run's. Unset, it is left out of files."""
    settles: Count | UnsetType = UNSET
    """From this time on, network and disks are quick and lose nothing. Unset, it is left out of files."""

    def settled(self) -> Environment:
        """Return what it is like once it has settled."""
        network, disk = self.network, self.disk
        return replace(
            self,
            network=Network(min(network.latency, MILLISECOND), min(network.spread, MILLISECOND)),
            disk=Disk(min(disk.sync, MILLISECOND), min(disk.spread, MILLISECOND)),
        )


EVEN = Environment()
