"""The workload for eventually consistent stores: gets, puts and deletes on a few keys.

Keys follow a Zipf distribution: the n-th is used n times less than the first. So some change while replicas
disagree about them, and others stay untouched for a whole fault, which shows whether their last change
survived. At the end, after replicas had time to converge, every thread reads all keys, each starting at a
different replica.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from random import Random
from typing import Any

from splitbrain.checkers.protocols.convergence import CONVERGENCE_NS
from splitbrain.systems.contract import SECOND

from ..generators import Answer, Context, Generator, Liftable, each_thread, sleep
from .base import Operations, Workload, at_least
from .mix import Leaning
from .unusual import other_values, with_unusual

FUNCTIONS = ("get", "put", "delete")


@dataclass(frozen=True, slots=True)
class Accesses(Operations):
    """An endless stream of gets, puts and deletes. `number` counts them, and is the value of a put."""

    keys: int
    seed: int
    number: int = 0
    leaning: Leaning | None = None

    def next(self, context: Context) -> Answer:
        random = Random(f"{self.seed}/{self.number}")
        gets = 8 * min(1, self.leaning.factor(self.number)) if self.leaning else 8  # writes are rare enough
        (f,) = random.choices(FUNCTIONS, (gets, 1, 1))
        if context.wanted in FUNCTIONS:
            f = context.wanted
        (key,) = random.choices(range(self.keys), [1 / (1 + each) for each in range(self.keys)])
        value = self.number if f == "put" else None
        return context.invocation(f, f"k{key}", value), Accesses(
            self.keys, self.seed, self.number + 1, self.leaning
        )


class SessionsWorkload(Workload):
    """Eight gets to a put and a delete; no two puts write the same value."""

    name = "sessions"
    summary = "get, put and delete on a few keys, then final reads by every thread"
    model = "kv"
    functions = FUNCTIONS
    options = {"keys": 10}
    cannot_show = "bugs that need many keys, a value twice, or a move to another replica without a fault"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, keys=1)
        if not self.run_mix.is_wide:
            return Accesses(options["keys"], random.getrandbits(64))
        usual = Accesses(options["keys"], random.getrandbits(64), leaning=Leaning(random.getrandbits(64)))
        return with_unusual(usual, random, other_values(self.run_mix.takes, "put"))

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Give the replicas time to agree, then read all keys on every thread."""
        # No read comes earlier to see whether they agree already, since it might repair them.
        reads = [{"f": "get", "key": f"k{number}"} for number in range(options["keys"])]
        return [sleep(max(CONVERGENCE_NS / SECOND, self.catch_up_seconds)), each_thread(reads)]

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> None:
        """Return None, so that no key is written at the end, after which the replicas would differ again."""
