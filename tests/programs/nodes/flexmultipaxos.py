"""The reference Multi-Paxos with flexible quorums: two of five promise, and four of five accept."""

from dataclasses import replace

from splitbrain.systems.multipaxos import MultiPaxos, Server


class Flexible(Server):
    """`Server` counts to three. So this adds an empty promise, and holds acceptances back until four came."""

    acceptances_needed = 4

    def setup(self):
        super().setup()
        self.heard = {}

    def on_promise(self, src, ballot, accepted):
        super().on_promise(src, ballot, accepted)
        if self.promises is not None and len(self.promises) == 2:
            super().on_promise("nobody", ballot, [])

    def on_accepted(self, src, ballot, slot):
        acceptors = self.heard.setdefault((slot, *ballot), set())
        acceptors.add(src)
        if len(acceptors) >= self.acceptances_needed:
            for acceptor in sorted(acceptors):
                super().on_accepted(acceptor, ballot, slot)


class Good(MultiPaxos):
    name = "flexible-multipaxos"
    roles = {"server": replace(MultiPaxos.roles["server"], node=Flexible, count=5, fixed=True)}
    bugs = ()

    @staticmethod
    def serves(up):
        return up.members.all


class Disjoint(Flexible):
    acceptances_needed = 3


class Bad(Good):
    roles = {"server": replace(Good.roles["server"], node=Disjoint)}
