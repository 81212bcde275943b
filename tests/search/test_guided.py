"""The Hypothesis strategy for cases, and the search by the signature that it had beside that."""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from splitbrain.faults.plan import validate_plan
from splitbrain.search.explore import search_task
from splitbrain.search.generate.cases import surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.search.guided import cases, explore, features
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from splitbrain.spec.run_spec import RunSpec
from splitbrain.support.typed_json import from_json, to_json
from splitbrain.systems.properties import NodeNote


def raft():
    """Return the space of Raft's cases. Surveying it takes a second, which no import should."""
    return surveyed("raft", (), Limits())


@given(st.deferred(lambda: cases(raft())))
@settings(
    max_examples=40, deadline=None, database=None, derandomize=True, suppress_health_check=list(HealthCheck)
)
@pytest.mark.slow
def test_every_case_can_be_carried_out(case):
    assert from_json(RunSpec, to_json(case), "the case") == case
    space = raft()
    validate_plan(case.plan, space.faults, space.resolve(case).cluster(case))


@pytest.fixture(scope="module")
def search():
    task = search_task("kv", ("ack-before-sync",), Limits(), sample=2)
    return explore(task, seeds=300)


@pytest.mark.costly
def test_a_search_finds_a_bug_and_keeps_its_case(search):
    campaign, failing = search
    (found,) = campaign.findings
    case = failing[found.seed]
    resolved = resolve(case)
    assert found.kinds == assess(resolved, simulate(case, resolved)).kinds
    assert campaign.runs <= 300
    assert campaign.coverage.runs > 0


@pytest.mark.slow
def test_a_search_ends_after_the_runs_that_it_was_given():
    campaign, failing = explore(search_task("kv", (), Limits(), sample=0), first=7, seeds=12)
    assert (campaign.first, campaign.runs) == (7, 12)
    assert not failing


def test_features_are_notes_their_flags_and_their_order():
    class Seen:
        def __init__(self, *kinds):
            self.notes = {
                "n1": [
                    NodeNote("n1", at, at, kind, {"own": True, "term": at}) for at, kind in enumerate(kinds)
                ]
            }

    one = features(Seen("voted", "elected"))
    other = features(Seen("elected", "voted"))
    assert ("voted", ("own", True)) in one & other
    assert one != other
    assert features(Seen("voted", "voted")) == {("voted", ("own", True))}
