"""The correct stores of right.py, each with the same bug: a restarted node never serves a client again.

A habit that excuses some failed requests must not excuse these.
"""

import right

from parts import LeaseDatabase, LeaseGateway, gateways
from splitbrain.systems import Role


def deaf_after_restart(node):
    class Deaf(node):
        starts = 0

        def started(self):
            self.persist("start")
            super().started()

        def wrote_start(self):
            self.starts += 1

        def serve_any(self, request, operation):
            if self.starts == 1:
                super().serve_any(request, operation)

    return Deaf


def one(store):
    return {"store": Role(deaf_after_restart(store), fixed=True)}


class RateLimited(right.RateLimited):
    roles = one(right.LimitedStore)


class Breaker(right.Breaker):
    roles = gateways(deaf_after_restart(right.SoundBreakerGateway))


class Checkpoints(right.Checkpoints):
    roles = one(right.CheckpointingStore)


class ActiveStandby(right.ActiveStandby):
    roles = gateways(deaf_after_restart(right.RefusingStandby), LeaseDatabase, 2)


class Sharded(right.Sharded):
    roles = {"store": Role(deaf_after_restart(right.Shard), 3)}


class ReadReplicas(right.ReadReplicas):
    roles = gateways(deaf_after_restart(right.ReadingStandby), LeaseDatabase)


class SlowStart(right.SlowStart):
    roles = one(right.WarmingStore)


class Conflicts(right.Conflicts):
    roles = one(right.OptimisticStore)


class ScalesToZero(right.ScalesToZero):
    roles = one(right.SleepingStore)


class BoundedQueue(right.BoundedQueue):
    roles = one(right.QueueingStore)


class FailBack(right.FailBack):
    roles = gateways(deaf_after_restart(LeaseGateway), right.PreferringDatabase)


class LazyKeys(right.LazyKeys):
    roles = one(right.LazyStore)
