"""Systems that get slow, or whose nodes stop serving, after two seconds."""

from splitbrain.systems import KeyValueMachine, Node, Role, System
from splitbrain.systems.contract import SECOND
from splitbrain.systems.errors import CRASH
from splitbrain.systems.quorum_kv import QuorumKv
from splitbrain.systems.quorum_kv.replica import Replica


class Tiring(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.replies = []
        self.lag = 0.001

    def started(self):
        self.timer("tired", delay=2.0)

    def when_tired(self):
        self.lag = self.settings["lag"]

    def serve_any(self, request, operation):
        self.timer("due", len(self.replies), delay=self.lag)
        self.replies.append((request, self.machine.apply(operation)))

    def when_due(self, number):
        self.reply(*self.replies[number])


class Lagging(System):
    name = "lagging"
    summary = "a store whose answers come to take `lag` seconds"
    recovery = 1.0
    settings = {"lag": 0.4}
    roles = {"store": Role(Tiring, 1, fixed=True)}


class LaggingWithUsualClaim(Lagging):
    name = "lagging-with-usual-claim"
    recovery = 3.0


class Shaken(Tiring):
    first_boot = None

    def started(self):
        self.persist("boot", at=self.clock.wall / SECOND)

    def wrote_boot(self, at):
        self.first_boot = self.first_boot or at
        self.is_shaken = 0 < at - self.first_boot < 1

    def serve_any(self, request, operation):
        self.lag = self.settings["lag"] if self.is_shaken and self.random.random() < 0.3 else 0.001
        self.persist("operation", operation=operation, request=request)

    def wrote_operation(self, operation, request):
        super().serve_any(request, operation)


class ShakenByEarlyRestart(Lagging):
    """A follow-up doesn't show this defect, since its faults come later."""

    name = "shaken"
    summary = "a store that takes `lag` seconds for some answers after a restart in its first second"
    roles = {"store": Role(Shaken, 1, fixed=True)}
    settings = {**Lagging.settings, "attempt_timeout": 1000.0}  # a retry would get a quick answer


class Sulking(Replica):
    is_stuck = False

    def started(self):
        self.timer("stuck", delay=2.0)

    def when_stuck(self):
        self.is_stuck = self.name == "n3"

    def ask_all(self, *arguments, **fields):
        if not self.is_stuck:
            super().ask_all(*arguments, **fields)


class OneStuck(QuorumKv):
    name = "one-stuck"
    bugs = ()
    variations = {}
    roles = {"replica": Role(Sulking, 3)}


class SlowOrBroken(Replica):
    def started(self):
        self.started_at = self.clock.wall

    @property
    def age(self):
        return (self.clock.wall - self.started_at) / SECOND

    def ask_all(self, question, request, *arguments, **fields):
        if self.name != "n3" or self.age < self.settings["broken_from"]:
            super().ask_all(question, request, *arguments, **fields)
        elif self.settings["refuses"]:
            self.refuse(request, CRASH, "n3 is broken")

    def answer(self, request, value):
        is_slow = 2 < self.age < self.settings["slow_until"]
        self.timer("due", request, value, delay=1.3 if is_slow else 0.001)

    def when_due(self, request, value):
        super().answer(request, value=value)


class SlowAndBroken(QuorumKv):
    """All replicas answer late for a while. Apart from that, n3 may hang or refuse for good."""

    name = "slow-and-broken"
    bugs = ()
    variations = {}
    recovery = 1.0
    settings = {
        **QuorumKv.settings,
        "slow_until": 1000.0,
        "broken_from": 1000.0,
        "refuses": False,
    }
    roles = {"replica": Role(SlowOrBroken, 3)}


class UpsetByPatience(SlowOrBroken):
    """n3 crashes if a client that has had a slow answer asks again, which only a patient one can."""

    def started(self):
        super().started()
        self.have_waited = set()

    def ask_all(self, question, request, *arguments, **fields):
        if self.name == "n3" and self.age > 7 and request.client in self.have_waited:
            raise RuntimeError("the session has expired")
        super().ask_all(question, request, *arguments, **fields)

    def answer(self, request, value):
        if 2 < self.age < self.settings["slow_until"]:
            self.have_waited.add(request.client)
        super().answer(request, value)


class SlowAndUpset(SlowAndBroken):
    name = "slow-and-upset"
    roles = {"replica": Role(UpsetByPatience, 3)}


class WrongWhenSlow(SlowOrBroken):
    def answer(self, request, value):
        is_slow_read = request.type == "read" and 2 < self.age < self.settings["slow_until"]
        super().answer(request, -1 if is_slow_read else value)


class SlowAndWrong(SlowAndBroken):
    """Its slow reads return what nobody wrote, which only a patient client sees."""

    name = "slow-and-wrong"
    roles = {"replica": Role(WrongWhenSlow, 3)}


class Unanimous(Replica):
    def enough(self, asked):
        if asked.question == "store" and asked.request.type == "write":
            return len(asked.answers) == len(self.members)
        return super().enough(asked)


class WritesNeedAll(QuorumKv):
    """It claims to serve with a majority, but takes no write while any replica is away."""

    name = "writes-need-all"
    bugs = ()
    variations = {}
    roles = {"replica": Role(Unanimous, 3, least=3)}


class Lonely(Replica):
    def ask_all(self, *arguments, **fields):
        if len(self.members) > 1 and self.name not in self.settings["stuck"]:
            super().ask_all(*arguments, **fields)


class NeedsTwo(QuorumKv):
    """One replica alone serves nothing, and that is no bug. Neither does one that is named in `stuck`."""

    name = "needs-two"
    bugs = ()
    variations = {}
    settings = {**QuorumKv.settings, "stuck": "n1 n2 n3"}
    roles = {"replica": Role(Lonely, 3, least=2)}
