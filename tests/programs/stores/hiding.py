"""Correct stores that need an excuse, each beside a broken one with the same symptom."""

from zlib import crc32

import enrolled_gateway
from building_blocks import ABORTED, REFUSED, Gateway, Gateways, OneNode, Store, gateways, one_node

from splitbrain import generators as gen
from splitbrain.systems import Broken, KeyValueRequests, Property, Requests, Role
from splitbrain.workloads.base import Workload


class LeakedLockStore(Store):
    def serve_any(self, request, operation):
        if operation["type"] != "read" and self.was_restarted:
            self.decline(request, operation, ABORTED, "a conflict with another transaction")
        else:
            self.finish(request, operation)


class LeakedLock(OneNode):
    """Broken: after a restart, every change conflicts with a transaction that is long dead."""

    name = "leaked-lock"
    roles = one_node(LeakedLockStore)


class Replaceable(enrolled_gateway.Good):
    """A gateway that has lost its disk refuses until somebody enrols it, and the others go on."""

    tolerates = ("kill", "wiped-disk")


class FragileRegistry(enrolled_gateway.Registry):
    is_confused = False

    def on_enrol(self, src, secret):
        self.is_confused = self.secrets.get(src, secret) != secret
        super().on_enrol(src, secret)

    def on_query(self, src, request, operation):
        if not (self.is_confused and src == "gateway1"):
            super().on_query(src, request, operation)


class DragsAnotherDown(Replaceable):
    """Broken: when one gateway loses its disk, another one stops serving too."""

    roles = {**Replaceable.roles, "database": Role(FragileRegistry, fixed=True)}


class Shard(Gateway):
    def owns(self, key):
        return self.name == f"gateway{1 + crc32(str(key).encode()) % 3}"

    def serve_any(self, request, operation):
        if self.owns(operation["key"]):
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "not my key")


class Sharded(Gateways):
    """Each gateway takes only its own keys, and names no other."""

    name = "refusing-shards"
    roles = gateways(Shard)


class ForgetfulShard(Shard):
    def owns(self, key):
        return super().owns(key) and not (self.was_restarted and crc32(str(key).encode()) % 4 == 0)


class LosesAShard(Sharded):
    """Broken: a restarted gateway disowns a quarter of its keys, so nobody serves those."""

    roles = gateways(ForgetfulShard)


class SmallShard(Shard):
    def owns(self, key):
        return self.name != "gateway2" or key != self.settings["elsewhere"]


class OneKeyElsewhere(Gateways):
    """gateway2 leaves one key to the others, which a run sees too seldom to know it for a shard."""

    name = "one-key-elsewhere"
    roles = gateways(SmallShard)
    settings = {"elsewhere": "k1"}


class DisowningShard(SmallShard):
    def owns(self, key):
        return super().owns(key) and not (self.was_restarted and key == "k0")


class DisownsAKey(OneKeyElsewhere):
    """Broken: after a restart, gateway2 also refuses a key that it has served."""

    roles = gateways(DisowningShard)


class StrictStore(Store):
    def has(self, key):
        return self.machine.apply({"type": "read", "key": key}).get("value") is not None

    def serve_any(self, request, operation):
        if operation["type"] == "read" and not self.has(operation["key"]):
            self.decline(request, operation, REFUSED, "no such key")
        else:
            self.finish(request, operation)


class ErrsOnAbsence(OneNode):
    """Answers the read of a key that has no value with an error."""

    name = "errs-on-absence"
    roles = one_node(StrictStore)
    workloads = ("read-write",)


class BlindStore(StrictStore):
    def has(self, key):
        return super().has(key) and not (self.was_restarted and key == "k0")


class LosesAnIndexEntry(ErrsOnAbsence):
    """Broken: after a restart it says that of a key which has a value."""

    roles = one_node(BlindStore)


class Booking(Workload):
    name = "booking"
    summary = "sell seats, and look at the plan"
    functions = ("sell", "look")
    checked_properties = ("./hiding.py:AnyAnswer",)

    def generator(self, options, random):
        return gen.mix([gen.repeat({"f": f}) for f in self.functions], random)


class AnyAnswer(Property):
    name = "any-answer"
    summary = "each answer is a number"

    def check(self, run):
        for operation in run.operations:
            if operation.status == "ok" and not isinstance(operation.result, int):
                yield Broken("NUMBER", "An answer is no number.", ((operation, "is that answer"),))


class BoxOffice(Store):
    sold = 0

    def is_closed(self):
        return self.sold >= 100

    def serve_any(self, request, operation):
        if operation["type"] == "sell" and self.is_closed():
            self.refuse(request, REFUSED, "sold out")
        else:
            self.persist(operation["type"])
            self.reply(request, {"type": f"{operation['type']}_ok", "value": self.sold})

    def wrote_sell(self):
        self.sold += 1

    def wrote_look(self): ...


class SoldOut(OneNode):
    """Sells a hundred seats, and then refuses."""

    name = "sold-out"
    roles = one_node(BoxOffice)
    client = Requests()
    workloads = ("./hiding.py:Booking",)


class ClosedBoxOffice(BoxOffice):
    def is_closed(self):
        return self.was_restarted


class NeverReopens(SoldOut):
    """Broken: it says that it is sold out once it has been restarted."""

    roles = one_node(ClosedBoxOffice)


class Electing(Store):
    """Takes 3 s to come back from its 30th restart, as after an unlucky election. It claims 2 s."""

    def is_late(self):
        return self.boots == 30 and self.is_just_back(3.0)

    def serve_any(self, request, operation):
        if self.is_late():
            self.decline(request, operation, REFUSED, "no leader yet")
        else:
            self.finish(request, operation)


class LateOnce(OneNode):
    name = "late-once"
    roles = one_node(Electing)
    tolerates = ("kill",)
    client = KeyValueRequests("read", "write")
    workloads = ("read-write",)


class HonestlyLateOnce(LateOnce):
    """The same store, with a claim that is true."""

    recovery = 3.5


class UnluckyStore(Electing):
    """One start in a few hundred is late by chance, and a repeat of the run draws again."""

    lateness = 5.0

    def started(self):
        super().started()
        self.draw = crc32(str(self.clock.wall).encode()) / 2**32

    def is_late(self):
        return self.draw < self.settings["share"] and self.is_just_back(self.lateness)


class Unlucky(LateOnce):
    """Broken: it claims to be back within 2 s, and now and then takes 5 s."""

    name = "unlucky"
    roles = one_node(UnluckyStore)
    settings = {"share": 0.015}


class HonestlyUnlucky(Unlucky):
    """The same store, with a claim that is true."""

    recovery = 6.0


class HangingStore(UnluckyStore):
    lateness = 3600.0


class RarelyHangs(Unlucky):
    """Broken: such a start never ends."""

    roles = one_node(HangingStore)


class Brittle(Property):
    """A property with a slip of its own, which one run in many meets."""

    name = "brittle"
    summary = "raises on some histories"
    every = 61

    def check(self, run):
        return [] if len(run.operations) % self.every else [1 / 0]


class Plain(OneNode):
    name = "plain"
    roles = one_node(Store)


class OneUndecidedRun(Plain):
    checked_properties = ("linearizable", Brittle)


class CrashingStore(Store):
    def serve_any(self, request, operation):
        assert self.boots < 3 or operation["type"] != "cas"
        self.finish(request, operation)


class KnownCrash(Plain):
    """Has one bug, which its owner knows."""

    roles = one_node(CrashingStore)


class StaleStore(CrashingStore):
    def wrote_operation(self, request, operation):
        if self._replaying and operation["type"] == "write":
            operation = {**operation, "type": "read"}
        super().wrote_operation(request, operation)


class KnownCrashAndLostWrites(Plain):
    """Broken twice: a restart also loses writes."""

    roles = one_node(StaleStore)
