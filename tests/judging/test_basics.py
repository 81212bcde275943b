"""A pass needs each basic fault of its plan, and no other fault of its kind stands in for one."""

from msgspec.structs import replace

from splitbrain.judging.rules.basics import basics_without_effect
from splitbrain.judging.rules.sanity_checks import sanity_checks
from tests.judging.stories import asked, facts, fault

NEVER_BEGAN = {"began": None, "ended": None, "cleared": None, "took_effect": False, "error": "no leader"}


def story(*faults):
    return facts(asked("n1 n2 n3", 0, 20), faults=[fault(), *faults], basics=["kill-9"])


def missing(run):
    check = next(check for check in sanity_checks(run, {}) if check.gate == "faults-took-effect")
    return check.observed.get("missing", {})


def test_a_basic_that_came_is_enough():
    run = story(fault(9, 10))
    assert (missing(run), basics_without_effect(run)) == ({}, [])


def test_one_that_had_no_turn_or_never_began_is_missed():
    assert missing(story()) == {"kill-9": "the run ended before its turn"}
    assert missing(story(replace(fault(9, 10), **NEVER_BEGAN))) == {"kill-9": "no leader"}


def test_its_second_chance_counts():
    run = story(replace(fault(9, 10), **NEVER_BEGAN), replace(fault(12, 13), id="kill-9-again"))
    assert (missing(run), basics_without_effect(run)) == ({}, [])


def test_one_that_was_in_place_and_met_nothing_gets_a_second_chance_but_fails_no_run():
    run = story(fault(9, 10, took_effect=False))
    assert (missing(run), basics_without_effect(run)) == ({}, ["kill-9"])
