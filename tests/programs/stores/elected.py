"""Gateways that say that they were elected."""

from building_blocks import Gateway, Gateways, gateways


class Boastful(Gateway):
    def started(self):
        super().started()
        self.note("elected", term=2)


class TwoLeaders(Gateways):
    """Broken: each gateway says that it was elected in term 2."""

    name = "two-leaders"
    roles = gateways(Boastful)


class ManyLeaders(TwoLeaders):
    """Correct: the same gateways, in a system that allows this."""

    one_leader_per_term = False
