"""A user's own word: when it is checked, and what the verdict says."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.judging.invariants import remarks_on_unchecked
from splitbrain.plugins.kinds import validated
from splitbrain.store.findings.fingerprint import all_fingerprints, fingerprint
from splitbrain.systems import Broken, Invariant, KeyValueMachine, Node, Property, Role, System
from splitbrain.testing import Cluster, Inconclusive, ViolationFound
from tests.findings.violations import violations_of


class Logged(Invariant):
    """An answer is on disk."""

    about = "answer write"

    def claim(self, said, node):
        return node.count

    def is_kept(self, claim, disk):
        return disk.count >= claim


class Store(Node):
    checked_invariants = (Logged,)
    waits = True

    def setup(self):
        self.machine = KeyValueMachine()
        self.count = 0

    def serve_any(self, request, operation):
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        self.count += 1
        self.reply(request, self.machine.apply(operation), **({} if self.waits else {"after": None}))


def system(**changes):
    claimed = changes.pop("checked_properties", ("linearizable",))
    roles = {"store": Role(type("Changed", (Store,), changes))}
    about = {"name": "mine", "summary": "a store", "roles": roles, "checked_properties": claimed}
    return type("Mine", (System,), {**about, "__module__": __name__})


@pytest.mark.costly
def test_a_broken_invariant_fails_a_run_in_which_no_client_was_hurt():
    sentence = r"(?s)n1 broke the rule logged: An answer is on disk\..*No\s+client\s+was\s+hurt"
    with pytest.raises(ViolationFound, match=sentence), Cluster(system(waits=False)) as cluster:
        cluster.call("write", "x", 1)


def failure_of(mine):
    with pytest.raises(ViolationFound) as failure, Cluster(mine) as cluster:
        cluster.call("write", "x", 1)
    return " ".join(str(failure.value).split())


@pytest.mark.costly
@pytest.mark.parametrize(
    ("explain", "said"),
    [
        (lambda self, claim, disk: f"It has {disk.count} of {claim}.", "It has 0 of 1."),
        (lambda self, claim, disk: disk.cuont, "The rule's explanation raised AttributeError"),
    ],
)
def test_the_verdict_prints_an_invariants_own_explanation(explain, said):
    explained = type("Explained", (Logged,), {"explain": explain})
    assert said in failure_of(system(waits=False, checked_invariants=(explained,)))


@pytest.mark.costly
def test_an_invariant_of_ones_own_is_checked_whatever_the_system_tolerates():
    mine = system(waits=False)
    mine.tolerates = ("pause",)
    assert "inherited" not in failure_of(mine)


def test_harm_to_a_client_leads_and_keeps_its_finding():
    cluster = Cluster(system(waits=False)).start()
    cluster.begin("slow-disk", "n1", delay=1)
    cluster.call("write", "x", 1)
    cluster.power_cut("n1", keep=0)
    cluster.restart("n1")
    cluster.call("read", "x")
    assert list(cluster.violations()) == ["LIN", "WORD"]


@pytest.mark.parametrize("kind", ["LIN", "LIVE", "CRASH"])
def test_a_broken_invariant_is_a_finding_only_by_itself(kind):
    harm = {"kind": kind, "summary": "", "evidence": {}}
    one, other = ({"kind": "WORD", "summary": "", "evidence": {"word": name}} for name in ("one", "other"))
    assert [found.id for found in all_fingerprints("mine", violations_of([one, harm]))] == [
        fingerprint("mine", violations_of([harm])).id
    ]
    assert fingerprint("mine", violations_of([one])).id != fingerprint("mine", violations_of([other])).id


def test_what_a_restart_repairs_is_no_broken_invariant():
    def wrote_operation(self, request, operation):
        self.replayed += 1
        self.count += not self._replaying
        self.reply(request, self.machine.apply(operation))

    def started(self):
        self.count = self.replayed

    with Cluster(system(replayed=0, wrote_operation=wrote_operation, started=started)) as cluster:
        cluster.call("write", "x", 1)


def test_a_node_is_not_blamed_for_a_disk_that_was_replaced():
    with Cluster(system()) as cluster:
        cluster.call("write", "x", 1)
        cluster.replace_disk("n1")
        cluster.call("write", "x", 2)


def test_an_invariant_that_raises_leaves_the_run_undecided():
    misspelt = type("Misspelt", (Logged,), {"is_kept": lambda _self, _claim, disk: disk.cuont})
    with (
        pytest.raises(Inconclusive, match="cuont"),
        Cluster(system(checked_invariants=(misspelt,))) as cluster,
    ):
        cluster.call("write", "x", 1)


def test_a_real_run_says_that_it_has_not_checked_the_invariants():
    [remark] = remarks_on_unchecked(system(), ())
    assert "--on sim" in remark


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (Logged, "must be a tuple"),
        ((type("Vague", (Invariant,), {}),), "needs `about`"),
        ((type("Misspelt", (Invariant,), {"about": "send copeid"}),), "on_copeid"),
    ],
)
def test_an_invariant_that_could_check_nothing_is_refused(words, said):
    with pytest.raises(UsageError, match=said):
        validated("systems", system(checked_invariants=words), "mine")


def test_a_class_works_as_a_property():
    class Never(Property):
        name = "never"
        summary = "nothing is written"

        def check(self, run):
            yield Broken("NEVER", "It was written.", ((run.operations[0], "writes"),))

    cluster = Cluster(system(checked_properties=("linearizable", Never))).start()
    cluster.call("write", "x", 1)
    assert list(cluster.violations()) == ["NEVER"]
