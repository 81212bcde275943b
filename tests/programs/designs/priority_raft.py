"""Raft with election priorities: each server waits a little longer than the one before it.

The twin also lets its messages leave before its log is synced.
"""

from splitbrain.systems import Role
from splitbrain.systems.raft import RaftSystem

STAGGER = 0.08
RaftServer = RaftSystem.roles["server"].node


class RankedServer(RaftServer):
    def timer(self, name, *args, delay):
        if name == "election":
            rank = [member.name for member in self.members].index(self.name)
            delay += rank * STAGGER
        return super().timer(name, *args, delay=delay)


class HastyServer(RankedServer):
    def send(self, dest, kind, /, **fields):
        fields["after"] = None
        return super().send(dest, kind, **fields)


class Good(RaftSystem):
    name = "priority-raft"
    summary = "Raft with election priorities"
    roles = {"server": Role(RankedServer, 5, least=3)}
    recovery = 4.0


class Bad(Good):
    name = "priority-raft-bad"
    roles = {"server": Role(HastyServer, 5, least=3)}
