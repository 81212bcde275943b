"""Nodes that refuse by design, beside nodes that refuse because they are broken."""

from zlib import crc32

from building_blocks import REFUSED, Gateway, Gateways, gateways


class Picky(Gateway):
    def takes(self, key):
        return True

    def serve_any(self, request, operation):
        if self.takes(operation["key"]):
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "not here")


class Shard(Picky):
    def takes(self, key):
        return self.name == f"gateway{1 + crc32(str(key).encode()) % 3}"


class Shards(Gateways):
    """Correct: each gateway takes only its own keys, and names no other."""

    name = "refusing-shards"
    roles = gateways(Shard)


class ForgetfulShard(Shard):
    def takes(self, key):
        return super().takes(key) and not (self.was_restarted and crc32(str(key).encode()) % 4 == 0)


class LosesAShard(Shards):
    """Broken: a restarted gateway disowns a quarter of its keys, so nobody serves those."""

    roles = gateways(ForgetfulShard)


class MuteShard(Shard):
    def serve_any(self, request, operation):
        if not (self.was_restarted and self.takes(operation["key"])):
            super().serve_any(request, operation)


class FallsSilent(Shards):
    """Broken: a restarted gateway drops the requests for its own keys, which its peers then refuse."""

    roles = gateways(MuteShard)


class Disowning(Picky):
    def takes(self, key):
        return not (self.was_restarted and crc32(str(key).encode()) % 4 == 0)


class DisownsKeys(Gateways):
    """Broken: all gateways take all keys, but a restarted one refuses a quarter of them."""

    name = "disowns-keys"
    roles = gateways(Disowning)


class Misconfigured(Picky):
    def takes(self, key):
        return self.name != "gateway3"


class NeverServes(Gateways):
    """Broken: all three gateways should serve, but the third refuses from its first start."""

    name = "never-serves"
    roles = gateways(Misconfigured)


class Active(Picky):
    def takes(self, key):
        return self.name == "gateway1"


class Standbys(Gateways):
    """Correct: the first gateway serves, and the others stand by."""

    name = "standbys"
    roles = gateways(Active)


class FragileActive(Active):
    def takes(self, key):
        return super().takes(key) and not self.was_restarted


class FragileStandbys(Standbys):
    """Broken: once it has been restarted, the first gateway stands by too."""

    roles = gateways(FragileActive)


class Dropping(Gateway):
    def serve_any(self, request, operation):
        if not (self.was_restarted and operation["key"] == "k0"):
            self.forward(request, operation)


class DropsAKey(Gateways):
    """Broken: a restarted gateway never answers for one key. Its clients then ask its peers."""

    name = "drops-a-key"
    roles = gateways(Dropping)


class Fragile(Picky):
    def takes(self, key):
        return not self.was_restarted


class DeafAfterRestart(Gateways):
    """Broken: a restarted gateway refuses everything."""

    name = "deaf-after-restart"
    roles = gateways(Fragile)


class Spare(NeverServes):
    """Correct: the same three gateways, of which the third is meant as a spare."""

    name = "spare"
    spares = ("gateway3",)


class FragileBesideASpare(Misconfigured):
    def takes(self, key):
        return super().takes(key) and not self.was_restarted


class BreaksBesideASpare(Spare):
    """Broken: a restarted gateway refuses just as the spare does."""

    roles = gateways(FragileBesideASpare)


class Warming(Picky):
    def takes(self, key):
        return self.name == "gateway1" or self.now - self.since > 1.5


class SlowToJoin(Gateways):
    """Correct: two gateways refuse for a moment after each start, and so seem standbys at first."""

    name = "slow-to-join"
    roles = gateways(Warming)


class NeverWarmAgain(Warming):
    def takes(self, key):
        return super().takes(key) and (self.name == "gateway1" or not self.was_restarted)


class NeverRejoins(SlowToJoin):
    """Broken: after a restart they refuse for ever."""

    roles = gateways(NeverWarmAgain)


class Flaky(Picky):
    def takes(self, key):
        return self.name != "gateway3" or self.random.random() < 0.3


class OneFlakyNode(Gateways):
    """Broken: one gateway refuses most requests from its first start, however few it gets."""

    name = "one-flaky-node"
    roles = gateways(Flaky)


class Moody(Picky):
    def takes(self, key):
        return self.name != "gateway3" or self.random.random() < 0.6


class OneMoodyNode(Gateways):
    """Broken: one gateway refuses as evenly as a limiter does, but slowing down is no help."""

    name = "one-moody-node"
    roles = gateways(Moody)
