"""The time axis: which faults were on when."""

from splitbrain.faults.occurrence import FaultRecord
from splitbrain.judging.rules.timeline import absences, disturbances, timeline_of
from splitbrain.systems.raft import RaftSystem
from tests.judging.stories import facts, fault

SECOND = 1_000_000_000


def killed(*nodes, began=1, ended=2, cleared=3):
    times = (None if time is None else time * SECOND for time in (began, ended, cleared))
    began, ended, cleared = times
    return FaultRecord("k", "kill", nodes, nodes, began=began, ended=ended, cleared=cleared)


def cut(*records, end=5):
    return timeline_of(facts(system=RaftSystem, members=RaftSystem.members(), faults=records, now=end))


def test_a_fault_counts_as_on_until_it_is_cleared():
    found = [
        (each.start // SECOND, each.end // SECOND, each.is_claimed) for each in cut(killed("n1", "n2", "n3"))
    ]
    assert found == [(0, 1, True), (1, 2, False), (2, 3, False), (3, 5, True)]
    assert [sorted(each.faults) for each in cut(killed("n1"))] == [[], ["k"], ["k"], []]


def test_a_fault_that_was_never_cleared_lasts_to_the_end():
    assert cut(killed("n1", ended=None, cleared=None))[-1].faults == ("k",)


def test_faults_that_overlap_disturb_together():
    records = [killed("n1", began=1, cleared=4), killed("n2", began=2, cleared=3)]
    assert [(each.time // SECOND, sorted(each.silent)) for each in disturbances(records)] == [
        (0, []),
        (1, ["n1"]),
        (2, ["n1", "n2"]),
        (3, ["n1"]),
        (4, []),
    ]


def test_no_interval_goes_past_the_end():
    assert [each.end // SECOND for each in cut(killed("n1", ended=7, cleared=8))] == [1, 5]


def test_the_others_have_to_serve_while_the_links_of_one_node_are_slow():
    links = tuple(("n1", f"n{number}") for number in range(2, 6))
    slow = FaultRecord("s", "slow", impaired=links, strained=links, began=SECOND)
    assert [each.is_claimed for each in cut(slow)] == [True, True]


def test_a_node_is_absent_while_it_waits_at_a_trigger_for_its_fault_to_begin():
    def absent(began):
        removal = fault(began, 20, name="membership", triggered_by={"node": "n1", "effect": "answer write"})
        story = facts(faults=[removal], injected={removal.id: 5 * SECOND})
        return [(span.silent, span.began, span.cleared) for span in absences(story)]

    assert absent(14) == [(("n1",), 5 * SECOND, 14 * SECOND)]
    assert absent(5) == []
