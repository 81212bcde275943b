"""The judge expects nothing of a node that was killed for good, and everything of the others."""

from splitbrain.judging.rules.default_claims import BY_DEFAULT
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.timeline import disturbances
from tests.judging.stories import Store, ending, facts, fault, killed, node
from tests.judging.test_default_claims import Undeclared, failures
from tests.judging.test_rates import ALL, busy


def after_a_death(*attempts, system=Store, earlier=(), at=5):
    death = fault(at, at + 1, name="crash-stop", dead=("n2",))
    story = facts(
        *attempts,
        busy("n2", at, at + 45, 1),
        system=system,
        faults=[*earlier, death],
        changed=[node("n2", killed(at))],
        ending=ending(healed=at + 1),
    )
    return judge_facts(story)


def test_the_silence_of_a_dead_node_is_no_objection():
    assert failures(after_a_death(busy(ALL, 0, 5), busy("n1 n3", 5, 50))) == []


def test_the_others_have_to_serve_and_the_verdict_names_the_dead_node():
    reason = failures(after_a_death(busy(ALL, 0, 5), busy("n1 n3", 5, 50, 1), system=Undeclared))[0]
    assert reason.startswith("The system did not recover")
    assert reason.endswith(f"n2 had been killed for good. {BY_DEFAULT}")


def test_each_of_them_has_to():
    judgement = after_a_death(busy(ALL, 0, 5), busy("n1", 5, 50), busy("n3", 5, 50, 1))
    assert failures(judgement)[0].startswith("n3 did not recover")


def test_they_have_to_serve_as_well_as_before():
    assert "did not recover fully" in failures(after_a_death(busy(ALL, 0, 5), busy("n1 n3", 5, 50, 3)))[0]


def test_a_leader_counts_for_what_it_served_before_it_died():
    led_by_n2 = busy("n2", 0, 30), busy("n1 n3", 0, 30, 1)
    judgement = after_a_death(*led_by_n2, busy("n1", 30, 75), busy("n3", 30, 75, 1), at=30)
    assert [check.reason for check in judgement.checks if check.valid is not True] == []


def test_properties_see_the_node_as_silent_to_the_end():
    assert disturbances([fault(name="crash-stop", dead=("n2",))])[-1].silent == {"n2"}
