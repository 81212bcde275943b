"""A fault in Jepsen's log is on until something ends it on that node."""

import pytest

from splitbrain.histories import nemesis
from splitbrain.histories.nemesis import faults_of

ISOLATED = ["isolated", {"n1": ["n2"], "n2": ["n1"]}]
NO_SPAN = "only a step"


def spans(*steps):
    """Return each fault with its nodes and the numbers of its steps, of which each is logged twice."""
    lines = [
        {"position": 2 * number + half, "f": name, "value": value if half else None}
        for number, (name, value) in enumerate(steps)
        for half in (0, 1)
    ]
    return [
        (fault.name, list(fault.nodes), fault.begin.position // 2, end_of(fault))
        for fault in faults_of(lines)
    ]


def end_of(fault):
    return NO_SPAN if fault.is_step else fault.end and fault.end.position // 2


@pytest.mark.parametrize(
    ("fault", "remedy"),
    [
        ("start", "stop"),
        ("start-partition", "stop-partition"),
        ("partition-halves", "heal"),
        ("isolate-leader", "heal-network"),
        ("kill", "start"),
        ("kill-node", "start-node"),
        ("kill-process", "restart-process"),
        ("stop-node", "start-node"),
        ("pause-process", "resume-process"),
        ("pause-leader", "resume"),
        ("quorum-pause", "quorum-resume"),
        ("bump-clock", "reset-clock"),
        ("strobe", "reset"),
        ("start-packet", "stop-packet"),
        ("start-kill-master", "stop-kill-master"),
        ("kill-tikv", "start-tikv"),
    ],
)
def test_a_fault_lasts_until_its_remedy_or_else_to_the_end(fault, remedy):
    name = fault.removeprefix("start-")
    assert spans((fault, ["n2"]), (remedy, ["n2"]), (remedy, ["n2"])) == [(name, ["n2"], 0, 1)]
    assert spans((fault, ["n2"])) == [(name, ["n2"], 0, None)]


def test_a_step_ends_a_fault_only_on_the_nodes_that_it_names():
    steps = [("bump-clock", {"n1": 5, "n2": 9}), ("reset-clock", ["n3"]), ("reset-clock", ["n1"])]
    assert spans(*steps) == [("bump-clock", ["n1"], 0, 2), ("bump-clock", ["n2"], 0, None)]
    assert spans(*steps, ("reset-clock", None))[1] == ("bump-clock", ["n2"], 0, 3)


def test_a_remedy_leaves_the_faults_of_another_subject_alone():
    steps = [("kill-tikv", ["n1"]), ("start-pd", ["n1"]), ("start-tikv", ["n1"])]
    assert spans(*steps)[0] == ("kill-tikv", ["n1"], 0, 2)
    assert spans(("kill", ["n1"]), ("start-partition", ISOLATED))[0] == ("kill", ["n1"], 0, None)
    assert spans(("leader-pause", None), ("quorum-resume", None)) == [("leader-pause", [], 0, None)]


def test_the_network_is_healed_as_a_whole():
    assert spans(("start", ISOLATED), ("stop", ["n1"])) == [("start", ["n1", "n2"], 0, 1)]


def test_a_step_that_nothing_ends_is_one_fault_and_a_check_is_none():
    assert spans(("leave", "n3"), ("check-offsets", None)) == [("leave", ["n3"], 0, 0)]


@pytest.mark.parametrize(
    "names",
    [
        ("stop-master", "start-master", "stop-master"),
        ("start-master", "stop-master", "start-master"),
        ("start-stall", "stop-stall"),
        ("stop-master",),
        ("kill", "stop"),
        ("pause", "heal"),
        ("kill", "recover"),
        ("kill-master", "stop-master"),
    ],
)
def test_no_span_is_claimed_where_the_names_do_not_say_which_step_ends_which(names):
    steps = [(name, ["n1"]) for name in names]
    assert spans(*steps) == [(name, ["n1"], number, NO_SPAN) for number, name in enumerate(names)]


def test_what_the_history_says_about_a_step_keeps_its_span():
    assert spans(("kill", None), ("stop", None), ("restart", None)) == [("kill", [], 0, 2)]
    assert spans(("bump", None), ("start", None), ("stop", None))[0] == ("bump", [], 0, None)
    assert spans(("stop", None), ("kill", None)) == [("kill", [], 1, None)]
    assert spans(("truncate", None), ("stop-truncate", None)) == [("truncate", [], 0, 1)]
    assert spans(("start-ring", ISOLATED), ("stop-ring", None)) == [("ring", ["n1", "n2"], 0, 1)]


def test_a_bare_stop_heals_the_network_and_is_named_beside_a_kill():
    assert spans(("isolate", None), ("kill", None), ("stop", None)) == [
        ("isolate", [], 0, 2),
        ("kill", [], 1, NO_SPAN),
        ("stop", [], 2, NO_SPAN),
    ]


def test_a_killed_process_is_no_longer_paused():
    steps = [("pause", ["n1", "n2"]), ("kill", ["n2"]), ("start", ["n2"]), ("resume", None)]
    assert spans(*steps) == [("pause", ["n2"], 0, 1), ("pause", ["n1"], 0, 3), ("kill", ["n2"], 1, 2)]
    assert spans(("pause-pd", ["n1"]), ("kill-tikv", ["n1"]))[0] == ("pause-pd", ["n1"], 0, None)


@pytest.mark.parametrize(
    ("fault", "remedy"), [("start-partition", "stop-partition"), ("kill", "start"), ("split", "heal")]
)
def test_many_names_of_steps_are_not_compared_pair_by_pair(fault, remedy, monkeypatch):
    compared = []
    ends = nemesis.ends
    monkeypatch.setattr(nemesis, "ends", lambda *names: compared.append(names) or ends(*names))
    faults = spans(*((f"{name}-{number}", None) for number in range(100) for name in (fault, remedy)))
    assert [fault[2] for fault in faults if fault[3] != NO_SPAN] == list(range(0, 200, 2))
    assert len(compared) <= 400
