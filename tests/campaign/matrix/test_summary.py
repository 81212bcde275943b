"""From what searches came to, to the rows of a matrix."""

import pytest

from splitbrain.campaign.matrix.matrix import Column, searches
from splitbrain.campaign.matrix.searches import BugSearchResult
from splitbrain.campaign.matrix.summary import summarise
from splitbrain.campaign.matrix.targets import Target, targets
from splitbrain.systems.system import Bug
from tests.fixtures.results import printed

SIM = Column("sim")
LOCAL = Column("local")


def outcomes(listed, **by_bug):
    """Return what each search came to: what is given for its first bug, else nothing in 100 runs."""
    return [
        BugSearchResult(search=each, **{"runs": 100, "seconds": 60.0, **by_bug.get(name_of(each), {})})
        for each in listed
    ]


def name_of(search):
    return search.bugs[0].replace("-", "_") if search.bugs else "control"


def matrix(columns=(SIM,), tries=1, **by_bug):
    chosen = targets(["kv"], ["K1", "K2"])
    listed = searches(chosen, columns, tries=tries)
    return printed(summarise(chosen, columns, outcomes(listed, **by_bug), cut_short=False))


FOUND = {"runs": 10, "seconds": 2.0, "kinds": ("LIN",)}


def test_survivors_come_first_and_make_the_matrix_unknown():
    made = matrix(ack_before_sync=FOUND)
    assert [row["bugs"] for row in made["bugs"]] == [["torn-tail-as-data"], ["ack-before-sync"]]
    assert [row["worst"] for row in made["bugs"]] == ["survived", "found"]
    assert (made["valid"], made["reason"]) == ("unknown", "1 of 2 searches found their bug.")


def test_a_matrix_in_which_all_are_found_is_valid():
    assert matrix(ack_before_sync=FOUND, torn_tail_as_data=FOUND)["valid"] is True


def test_another_violation_than_documented_does_not_detect_a_bug():
    made = matrix(ack_before_sync=FOUND, torn_tail_as_data={**FOUND, "kinds": ("LIVE",)})
    cell = made["bugs"][0]["cells"][0]
    assert (cell["result"], cell["found"], cell["kinds"]) == ("other verdict", 0, {"LIVE": 1})
    assert made["valid"] == "unknown"


def test_a_detected_control_outranks_everything():
    made = matrix(ack_before_sync=FOUND, torn_tail_as_data=FOUND, control=FOUND)
    assert (made["valid"], made["reason"]) == (False, "Without any seeded bug, kv violated a property.")
    assert made["bugs"][0]["cells"][0]["control"]["kinds"] == ["LIN"]


def test_rates_are_failures_over_all_seeds_and_a_try_without_is_endless():
    chosen = targets(["kv"], ["ack-before-sync"])
    listed = searches(chosen, [SIM], tries=3)
    tries = [each for each in listed if each.bugs]
    ends = [(10, 2.0, ("LIN",)), (100, 60.0, ()), (90, 9.0, ("LIN",))]
    found = [
        BugSearchResult(search=each, runs=runs, seconds=seconds, kinds=kinds)
        for each, (runs, seconds, kinds) in zip(tries, ends, strict=True)
    ]
    (row,) = printed(summarise(chosen, [SIM], found, cut_short=False))["bugs"]
    (cell,) = row["cells"]
    assert (cell["found"], cell["tries"], cell["runs"]) == (2, 3, 200)
    assert (cell["per_1000"], cell["median"]) == (10.0, 9.0)


@pytest.mark.parametrize(
    ("bug", "backends"),
    [("prevote-refreshes-leader", ["sim"]), ("forget-vote", ["sim", "local"])],
)
def test_only_what_processes_can_show_is_searched_for_on_them(bug, backends):
    listed = searches(targets(["raft"], [bug]), [SIM, LOCAL])
    assert [each.on for each in listed if each.bugs] == backends


def test_bugs_that_do_harm_only_together_are_one_target():
    names = [each.names for each in targets(["raft"])]
    assert [each for each in names if "commit-old-term" in each] == [("commit-old-term", "no-leader-noop")]


def test_what_breaks_under_faults_beyond_the_promise_accuses_neither_the_system_nor_its_bugs():
    beyond = Column("sim", ("lost-sync", "power-cut"))
    found = {"ack_before_sync": FOUND, "torn_tail_as_data": FOUND, "control": FOUND}
    made = matrix((beyond,), **found)
    assert (made["valid"], made["reason"]) == ("unknown", "0 of 2 searches found their bug.")
    assert {row["worst"] for row in made["bugs"]} == {"fails anyway"}
    assert matrix((beyond,), **{**found, "control": {"kinds": ("LIVE",)}})["valid"] is True
    assert matrix((Column("sim", ("power-cut",)),), **found)["valid"] is False


def test_a_faithful_protocol_has_no_control_under_the_plan_that_detects_it():
    bug = Bug("faithful", "T0", "nothing is changed", "-", ("ATOM",), plan="x.json")
    listed = searches([Target("kv", (bug,))], [SIM, LOCAL])
    assert [(each.on, bool(each.bugs)) for each in listed] == [("sim", True), ("local", True), ("sim", False)]


def test_one_control_serves_all_bugs_in_simulation_and_each_plan_has_its_own():
    listed = searches(targets(["kv"], ["K1", "K2"]), [SIM, LOCAL])
    controls = [(each.on, each.plan_of) for each in listed if not each.bugs]
    assert controls == [("sim", ""), ("local", "ack-before-sync"), ("local", "torn-tail-as-data")]
    alone = searches(targets(["kv"], ["K1", "K2"]), [SIM, LOCAL], controls=())
    assert alone == [each for each in listed if each.bugs]
    without_bugs = searches([], [SIM, LOCAL], controls=["bug-free"])
    assert [(each.system, each.on) for each in without_bugs] == [("bug-free", "sim")]


def test_a_matrix_without_a_bug_is_not_valid():
    assert (
        printed(summarise([], [SIM], outcomes(searches([], [SIM], controls=["kv"])), cut_short=False))[
            "valid"
        ]
        == "unknown"
    )
