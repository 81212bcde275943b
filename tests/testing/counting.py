"""A system whose node counts its starts in a global, for debugging."""

from collections import Counter

from splitbrain.systems import Role
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode

STARTS = Counter()
STEP = 1


class Counted(KvNode):
    def setup(self):
        STARTS[self.name] += STEP
        super().setup()


class Counting(KvSystem):
    roles = {"server": Role(Counted)}
