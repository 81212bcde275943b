"""A model of a cluster, which produces the facts of a run without any process: the judge's oracle.

It knows what the judge has to guess: who leads, who is merely slow, and whether its one defect has shown. It
takes the steps of `runner/driver.py`, and asks `judging/rules/waiting.py` when to take the next.
"""

from dataclasses import dataclass, field
from itertools import count
from random import Random
from types import SimpleNamespace

from msgspec.structs import replace

from splitbrain.backends.incarnations import KILL, STOP, IncarnationRecord, NodeRecord
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.faults.status import PlanStatus
from splitbrain.generators import Completion
from splitbrain.judging.outage_context import outage_context
from splitbrain.judging.rules import waiting
from splitbrain.judging.rules.attempts import WRITES, Attempt, Attempts
from splitbrain.judging.rules.facts import Facts
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.keys import divides_keys
from splitbrain.judging.rules.staying_up import stay_up_time
from splitbrain.judging.rules.waiting import Next
from splitbrain.runner.fault_records import FaultRecords
from splitbrain.runner.read_back import Round, Visitor
from splitbrain.spec.ending import Ending
from splitbrain.systems.contract import SECOND, Member
from splitbrain.systems.system import System
from splitbrain.verdict import conclude
from tests.judging.stories import CONFLICT

TICK = SECOND // 4
RECOVERY, STARTUP, JOB_PATIENCE = 3, 15, 15
KEYS = (0, 1, 2, 3)
WORKLOADS = {
    "registers": ("read", "write"),
    "queue": ("enqueue", "dequeue"),
    "set": ("add",),
    "transactions": ("txn",),
    "own": ("buy", "browse"),
    "jobs": ("submit",),
    "load": ("load",),
}
LAYOUTS = ("equals", "leader", "leader-writes", "standby", "shards")
RESTARTING = ("kill", "stop", "wiped-disk", "disk-error")
FAULTS = (*RESTARTING, "pause", "partition")
ACTIONS = {"wiped-disk": {"action": "SpoilDisk", "how": "wipe"}, "disk-error": {"action": "FailCall"}}
SILENT = ("refuses", "hangs", "aborts")
SYMPTOMS = (*SILENT, "exits", "segfaults", "quits", "segfaults-on-stop", "never-comes-up")
PARTIAL = "sometimes-refuses"
NEEDED = ("others-refuse-without-it", "others-hang-without-it")
"""While a fault holds the node, the others serve only until its lease of `delay` ticks has run out."""
FREEZES = "freezes-at-the-end"
"""From the first final operation on, all nodes refuse everything for `delay` ticks."""
SLOW_RESTART = "restarts-slowly"
"""After a restart, the node that all others need is up, but refuses everything for `delay` ticks."""
SEGFAULT = "signal 11 (SIGSEGV)"


class Modelled(System):
    name = "modelled"
    recovery = RECOVERY
    tolerates = FAULTS
    skipped_gates = ("operations-overlapped",)

    @staticmethod
    def serves(up):
        return up.members.majority

    @classmethod
    def served_by(cls, members):
        return tuple(member.name for member in members if member.role == "api")


class UnderLoad(Modelled):
    workloads = ("load",)
    skipped_gates = (
        "operations-overlapped",
        "served-during-faults",
        "served-after-faults",
        "served-while-healthy",
    )


@dataclass(frozen=True)
class Defect:
    """From the end of the fault `after`, and `delay` ticks later, a node shows a symptom."""

    node: str
    symptom: str
    after: int = 0
    delay: int = 0
    f: str | None = None
    key: int | None = None
    is_cured_by_restart: bool = False
    share: float = 1.0
    """Of the operations that a partial failure refuses."""


@dataclass(frozen=True)
class Cluster:
    """Gateways, their database, and nodes without a port. Durations are ticks."""

    gateways: int = 3
    layout: str = "equals"
    workload: str = "registers"
    portless: int = 0
    """Workers if there are jobs, and otherwise containers that nobody sees at work."""
    has_restart_policy: bool = False
    """With one, the nodes without a port exit when they lose the database."""
    faults: tuple[tuple[str, str, int], ...] = ()
    """Kind, node and duration."""
    start_time: int = 1
    catch_up_time: int = 0
    """For how long a worker, or a restarted gateway, is up without working."""
    election_time: int = 2
    early_election: int | None = None
    hiccups: float = 0.0
    conflicts: float = 0.0
    """The share of the writes that are aborted."""
    gives_up_on_bad_disk: bool = False
    is_starved: bool = False
    """If so, all operations time out after a restart, for longer than they may."""
    defect: Defect | None = None
    seed: int = 0

    @property
    def roles(self):
        apis = {f"api{number + 1}": "api" for number in range(self.gateways)}
        return {**apis, "db": "db", **{f"worker{number + 1}": "worker" for number in range(self.portless)}}


@dataclass
class Run:
    cluster: Cluster
    now: int = 0
    ending: Ending = field(default_factory=Ending)
    has_shown: bool = False
    """Whether the defect has made any difference."""
    partial_failures: int = 0
    """How many of the usual operations a partial failure has refused, since the last fault."""

    def __post_init__(self):
        cluster = self.cluster
        self.random = Random(cluster.seed)
        self.attempts = Attempts()
        self.faults = []
        self.jobs = {}
        self.members = [Member(name, role, "", {}) for name, role in cluster.roles.items()]
        self.apis = Modelled.served_by(self.members)
        self.nodes = {
            name: NodeRecord(
                name=name,
                protocol="own",
                startup=STARTUP,
                up_when="running" if role == "worker" else "listening",
                lives=[IncarnationRecord(started=-TICK, up=0)],
            )
            for name, role in cluster.roles.items()
        }
        self.leader = 0
        self.elected = 0
        self.luck = Random(cluster.seed + 1)
        self.held = None
        self.held_since = 0
        self.has_bad_disk = None
        self.defect_from = None
        self.is_over = False
        self.status = PlanStatus()
        self.records = FaultRecords(self.status)

    # The cluster.

    def is_up(self, node):
        incarnation = self.nodes[node].lives[-1]
        return node != self.held and incarnation.up is not None and incarnation.ended is None

    def works(self, node):
        incarnation = self.nodes[node].lives[-1]
        slowness = self.cluster.catch_up_time * TICK
        if node == "db" or (incarnation.started < 0 and node in self.apis):
            slowness = 0
        elif node in self.apis and (self.cluster.layout != "equals" or len(self.apis) == 1):
            slowness = min(slowness, SECOND)  # the system depends on it, and claims to recover
        return self.is_up(node) and self.now >= incarnation.up + slowness

    def is_overloaded(self):
        restarted = max(node.lives[-1].started for node in self.nodes.values())
        return self.cluster.is_starved and restarted > 0 and self.now < restarted + 2 * STARTUP * SECOND

    def is_in_charge(self, node, f, key):
        number = self.apis.index(node)
        layout = self.cluster.layout
        if layout == "leader" or (layout == "leader-writes" and f not in ("read", "browse", "final-read")):
            return number == self.leader and self.now >= self.elected
        if layout == "shards" and key is not None:
            return key % len(self.apis) == number
        return layout != "standby" or number != 1

    def elect(self):
        defect = self.cluster.defect
        has_leader = self.cluster.layout.startswith("leader")
        if has_leader and defect and defect.symptom in SILENT and defect.node == self.apis[self.leader]:
            self.has_shown = False  # the cluster must fill the role, and may now do so
        self.leader = (self.leader + 1) % len(self.apis)
        self.elected = self.now + self.cluster.election_time * TICK

    def shows(self, node, *symptoms, f=None, key=None):
        defect = self.cluster.defect
        if self.defect_from is None or self.now < self.defect_from or defect.node != node:
            return False
        if defect.symptom in symptoms and defect.f in (None, f) and defect.key in (None, key):
            self.has_shown |= f != "final-read" or self.must_answer_final_read(node)
            return True
        return False

    def must_answer_final_read(self, node):
        """A follower that fails its only read looks like a standby, unless it once led and another reads."""
        if self.is_in_charge(node, "add", None):
            return True
        followers = [other for other in self.apis if other not in (node, self.apis[self.leader])]
        return self.attempts.by_node[node].last_served() is not None and any(map(self.works, followers))

    def lacks_needed_node(self, f):
        defect = self.cluster.defect
        if (
            defect is None
            or defect.symptom not in NEEDED
            or self.held != defect.node
            or defect.f not in (None, f)
        ):
            return False
        without = self.now - self.held_since
        self.has_shown |= without >= (RECOVERY + 1) * SECOND  # it must serve for a second of it
        return without >= defect.delay * TICK

    def fails_this_time(self, node, f):
        defect = self.cluster.defect
        if self.defect_from is None or self.now < self.defect_from or defect.symptom != PARTIAL:
            return False
        if defect.node not in (node, "db") or defect.f not in (None, f) or self.luck.random() >= defect.share:
            return False
        self.partial_failures += self.ending.final is None
        return True

    def is_frozen(self):
        defect = self.cluster.defect
        if defect is None or defect.symptom not in (FREEZES, SLOW_RESTART):
            return False
        database = self.nodes["db"].lives
        since = self.ending.final if defect.symptom == FREEZES else database[-1].up if database[1:] else None
        if since is None or self.now >= since + defect.delay * TICK:
            return False
        self.has_shown |= self.now >= since + (RECOVERY + 1) * SECOND
        return True

    def ask(self, node, f, key=None):
        status = "ok"
        lasts = TICK // 10
        error = "500 internal error"
        if self.is_overloaded():
            status = "info"
            lasts = TICK - 1
        elif self.is_frozen() or not (
            self.works(node) and self.works("db") and self.is_in_charge(node, f, key)
        ):
            status = "fail"
        elif self.lacks_needed_node(f):
            hangs = self.cluster.defect.symptom == "others-hang-without-it"
            status, lasts = ("info", TICK - 1) if hangs else ("fail", lasts)
        elif self.fails_this_time(node, f):
            status = "fail"
        elif self.shows(node, "hangs", f=f, key=key):
            status = "info"
            lasts = TICK - 1
        elif self.shows(node, "refuses", f=f, key=key) or self.random.random() < self.cluster.hiccups:
            status = "fail"
        elif f in WRITES and (
            self.shows(node, "aborts", f=f, key=key) or self.luck.random() < self.cluster.conflicts
        ):
            status = "fail"
            error = CONFLICT
        error = None if status == "ok" else error
        invoked = self.now + len(self.attempts.all) % 1000  # no two at one instant
        ended = self.now + lasts
        self.attempts.add(
            Attempt(node=node, f=f, key=key, invoked=invoked, ended=ended, status=status, error=error)
        )
        return Completion(None, status, None, ended, error)

    def end(self, node, status="", **how):
        self.nodes[node].update({"ended": self.now, "status": status, **how})

    def move_processes(self):
        policy = self.cluster.has_restart_policy
        for name, node in self.nodes.items():
            incarnation = node.lives[-1]
            if name == self.held:
                continue
            if incarnation.ended is not None:
                if incarnation.restarts and self.now >= incarnation.ended + 2 * TICK:
                    node.start(self.now)
            elif incarnation.up is None:
                self.come_up(name, incarnation)
            elif self.now < incarnation.up + self.defect_delay():
                pass
            elif self.shows(name, "exits", "segfaults"):
                is_segfault = self.cluster.defect.symptom == "segfaults"
                self.end(name, SEGFAULT if is_segfault else "exit status 1", restarts=policy)
            elif self.shows(name, "quits"):
                self.end(name, "exit status 0", finished=True)
            if policy and node.up_when == "running" and self.is_up(name) and not self.is_up("db"):
                self.end(name, "exit status 1", restarts=True)

    def defect_delay(self):
        return self.cluster.defect.delay * TICK if self.cluster.defect else 0

    def come_up(self, name, incarnation):
        if name == self.has_bad_disk and self.cluster.gives_up_on_bad_disk:
            self.end(name, "exit status 1")
        elif self.shows(name, "never-comes-up"):
            if self.now >= incarnation.started + STARTUP * SECOND:
                self.end(name, "nothing listened", overdue=True)
        elif self.now >= incarnation.started + self.cluster.start_time * TICK:
            self.nodes[name].update({"up": self.now})

    def tick(self, *, is_asking=True):
        if self.now // TICK == self.cluster.early_election:
            self.elect()
        self.move_processes()
        is_due = self.cluster.workload != "load" or not self.now % SECOND
        if is_asking and is_due:
            for node in self.apis:
                for f in WORKLOADS[self.cluster.workload]:
                    self.ask(node, f, self.random.choice(KEYS) if f in ("read", "write") else None)
        if is_asking and self.cluster.workload == "jobs" and self.works("db"):
            for name, role in self.cluster.roles.items():
                if role == "worker" and self.works(name) and not self.shows(name, *SILENT):
                    self.jobs.setdefault(name, []).append(self.now + 1)
        self.now += TICK

    # The nemesis.

    def strike(self, kind, node):
        if kind == "stop" and self.is_up(node) and self.shows(node, "segfaults-on-stop"):
            self.end(node, SEGFAULT, asked=STOP)
        elif kind == "stop":
            self.end(node, "exit status 0", asked=STOP, obeyed=True)
        elif kind == "disk-error" and self.cluster.gives_up_on_bad_disk:
            self.end(node, "exit status 1", had_bad_disk=True)
        elif kind in RESTARTING:
            self.end(node, asked=KILL)

    def inject(self, number, kind, node, ticks):
        defect = self.cluster.defect
        began = self.now
        is_trigger = defect is not None and defect.after == number
        if is_trigger and defect.symptom == "segfaults-on-stop":
            self.defect_from = self.now
        self.strike(kind, node)
        if node == self.apis[self.leader]:
            self.elect()
        self.held = node
        self.held_since = self.now
        for _ in range(ticks):
            self.tick()
        self.held = None
        ended = self.now
        if kind in RESTARTING and defect is not None and defect.is_cured_by_restart and defect.node == node:
            self.defect_from = None
        if is_trigger:
            self.defect_from = self.now + self.defect_delay()
        if kind in RESTARTING:
            self.has_bad_disk = node if kind == "wiped-disk" else None
            self.nodes[node].start(self.now)
            while (incarnation := self.nodes[node].lives[-1]).up is None and incarnation.ended is None:
                self.tick()
        self.partial_failures = 0  # until now the fault was on
        evidence = ({**ACTIONS[kind], "node": node},) if kind in ACTIONS else ()
        times = {"began": began, "ended": ended, "cleared": self.now}
        seen = {"took_effect": True, "has_ended": True, "evidence": evidence}
        self.faults.append(FaultRecord(f"{kind}-{number}", kind, (node,), (node,), **times, **seen))
        self.status.past.append(SimpleNamespace(record=lambda record=self.faults[-1]: record))

    # The runner.

    def facts(self, *, recent=False):
        return Facts(
            system=UnderLoad if self.cluster.workload == "load" else Modelled,
            members=self.members,
            functions=WORKLOADS[self.cluster.workload],
            attempts=self.attempts,
            now=self.now,
            faults=self.records.recent() if recent else self.faults,
            nodes=self.records.recent_incarnations(self.nodes) if recent else self.nodes,
            ending=self.ending,
            jobs=self.jobs,
            job_timeout=JOB_PATIENCE * SECOND if self.cluster.workload == "jobs" else 0,
        )

    def record(self, **fields):
        self.ending = replace(self.ending, **fields)

    def wait(self, question, since=0, *, is_asking=True):
        for turn in count():
            assert turn < 300, "a wait without a bound"
            facts = self.facts(recent=True)
            settled = self.records.exits_settled_until()
            if self.is_over or (
                waiting.fatal_exit(facts, settled) and waiting.fatal_exit(self.facts(), settled)
            ):
                self.is_over = True
                return Next.STOP
            if (step := question(facts)) is Next.STOP:
                step = question(self.facts())
            if step is not Next.WAIT:
                break
            for _ in range(1 + turn // 4):  # a long wait needs no fine steps
                self.tick(is_asking=is_asking)
        if step is Next.STOP and is_asking:
            self.record(stuck=True, healed=since, insisted=True)
            self.is_over = not waiting.may_get_worse(self.facts())
        return step

    def await_recovery(self, *, is_asking=True):
        since = self.now
        stay_up = stay_up_time(self.facts())

        def question(facts):
            return waiting.after_faults(facts, since, stay_up=stay_up, is_asking=is_asking)

        if (
            not self.ending.stuck
            and self.wait(question, since, is_asking=is_asking) is Next.GO_ON
            and is_asking
        ):
            self.record(healed=since, insisted=True)

    def visit_keys(self, f):
        facts = self.facts()
        visits = Round(
            lambda key: key,
            control=self.attempts.all.last_served().key,
            patience=waiting.liveness_timeout_of_keys(facts),
            must_serve_kind=lambda: waiting.must_serve_kind(self.facts(), f, facts.now),
            is_divided=divides_keys(facts, f),
            needs_ok=True,
        )
        scripts = {node: Visitor(visits).visit(KEYS) for node in self.apis}
        steps = {node: next(script) for node, script in scripts.items()}
        while steps:
            assert self.now - facts.now < 300 * SECOND, "a wait without a bound"
            answers = {node: self.ask(node, f, key) for node, (key, due) in steps.items() if due <= self.now}
            self.tick(is_asking=False)
            for node, answer in answers.items():
                try:
                    steps[node] = scripts[node].send(answer)
                except StopIteration:
                    del steps[node]

    def final_operations(self):
        began = self.now
        if self.cluster.workload == "jobs":
            while self.now <= began + JOB_PATIENCE * SECOND and any(
                ends[-1] < began for ends in self.jobs.values()
            ):
                self.tick()
        elif self.cluster.workload == "set":
            unread = self.apis
            while unread and (self.now < began + 3 * SECOND or self.is_frozen()):
                unread = [node for node in unread if self.ask(node, "final-read").type != "ok"]
                self.tick(is_asking=False)
        elif self.cluster.workload == "registers" and self.attempts.all.last_served():
            self.record(read_back=began, keys=len(KEYS))
            self.visit_keys("read")
            if waiting.wants_keys_written(self.facts()):
                self.visit_keys("write")

    def take_steps(self):
        step = self.wait(waiting.before_faults)
        self.record(warm=self.now if step is Next.GO_ON else None)
        for number, fault in enumerate(self.cluster.faults):
            if number and step is Next.GO_ON:
                step = self.wait(lambda facts, since=self.now: waiting.between_faults(facts, since), self.now)
            if step is Next.GO_ON:
                for _ in range(1 if number else 16):
                    self.tick()
                self.inject(number, *fault)
        self.await_recovery()
        self.await_recovery()
        self.record(final=self.now)
        if not self.is_over:
            self.final_operations()
        self.await_recovery(is_asking=False)

    def is_put_down_to_the_machine(self):
        """Return whether a search would excuse the outage of this run, on a machine that was busy."""
        self.record(busy="splitbrain waited for a core for 70% of its working time")
        context = outage_context(judge_facts(self.facts()), interrupted=False)
        return "outage" in context and not context["outage"].get("prompt")

    def verdict(self):
        self.record(starved="a process got 1% of a core" if self.cluster.is_starved else "")
        self.take_steps()
        # `cut` stays empty: a run that was ended early must fail by the rule that ended it.
        judgement = judge_facts(self.facts())
        return conclude(judgement.checks, gates=judgement.gates, remarks=judgement.remarks, run="model")
