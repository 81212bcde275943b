"""A tiny store with bugs that can be switched on. Each has a kind of violation of its own.

All wait for one event: a read of what was written before a restart. So two bugs mostly show in the same
runs, where a mark on one can hide the other.
"""

from splitbrain.search.generate.cases import draw_case
from splitbrain.search.generate.space import Limits
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve

SYSTEM = """
from splitbrain.systems import Bug, KeyValueMachine, Node, Role, System
from splitbrain.workloads.register import ReadWriteWorkload

BUGS = {bugs}


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.lives = 0
        self.written_in = {{}}
        self.is_exposed = False

    def started(self):
        self.persist("start")

    def wrote_start(self):
        self.lives += 1
        if "forgets" in BUGS:
            self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        if "raises" in BUGS and self.is_exposed:
            raise KeyError(operation["key"])
        if not ("hangs" in BUGS and self.is_exposed):
            self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        if operation["type"] == "write":
            self.written_in[operation["key"]] = self.lives
        elif self.written_in.get(operation["key"], self.lives) < self.lives:
            self.is_exposed = True
        self.reply(request, self.machine.apply(operation))


class Broken(Store):
    def serve_any(self, request, operation):
        raise KeyError(operation["key"])


class Few(ReadWriteWorkload):
    name, most_operations = "few", 12


class Tin(System):
    name, summary, recovery = "tin", "a store of one node", 0.5
    roles, workloads, tolerates = {{"store": Role(Store)}}, ("./tin.py:Few",), ("kill", "pause")
    defaults = {{"rate": 5}}
    bugs = (Bug("broken", "1", "the canary", "", ("CRASH",), {{"store": Broken}}),)
"""


def let_short_nights_pass(patch):
    """Let a simulated test of a campaign in this process pass with fewer than a hundred runs."""
    patch.setattr("splitbrain.campaign.totals.too_few", lambda _runs: "")


def write_tin(folder, *bugs):
    """Write the store with some bugs, and return the reference of its system."""
    (folder / "tin.py").write_text(SYSTEM.format(bugs=sorted(bugs)))
    return f"{folder}/tin.py:Tin"


def failing_cases(system, *kinds, **limits):
    """Yield drawn cases that have just these kinds of violation."""
    for seed in range(100):
        case = draw_case(system, (), seed, limits=Limits(**limits))
        resolved = resolve(case)
        if {*assess(resolved, simulate(case, resolved)).kinds} == {*kinds}:
            yield case
