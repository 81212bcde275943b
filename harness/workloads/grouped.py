"""A generator of operations on small groups of objects. Each group is one key, and is checked separately.

Groups are replaced by new ones after a while. So histories of any length can be checked, even if the cost
grows with each operation on a key.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

from ..generators import PENDING, Answer, Context, Generator, Invocation

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True, slots=True)
class Grouped(Generator):
    """An endless stream of the operations that `make` returns, each in one of `groups` groups.

    `make(random, number)` returns (f, value), where `number` counts the operations. A generation of groups
    lasts for `lifetime` operations per group.
    """

    make: Callable[[Random, int], tuple[str, Any]]
    groups: int
    lifetime: int
    seed: int
    number: int = 0

    def op(self, context: Context) -> Answer:
        if not context.free:
            return PENDING, self
        random = Random(f"{self.seed}/{self.number}")
        generation = self.number // (self.groups * self.lifetime)
        key = f"g{generation * self.groups + random.randrange(self.groups)}"
        f, value = self.make(random, self.number)
        following = Grouped(self.make, self.groups, self.lifetime, self.seed, self.number + 1)
        process = context.processes[context.free_thread()]
        return Invocation(f, key, value, process, context.time), following
