"""A pass names the faults that never met, the scenes that it left out, and its longest partition."""

from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.judging.remarks.scenes import faults_that_never_met, scenes_not_played
from splitbrain.judging.rules.sanity_checks import sanity_checks
from tests.judging.stories import asked, facts, fault

KILL, CUT = fault(2, 6), fault(5, 8, name="partition")
NEVER = fault(None, None, took_effect=False, has_ended=None, triggered=True, error="no note")


def test_faults_have_met_only_if_both_took_effect_at_one_time():
    pause, idle = fault(8, 9, name="pause"), fault(1, 9, name="slow", took_effect=False)
    assert faults_that_never_met(facts(asked("n1", 0, 9), faults=[KILL, CUT, pause, idle])) == [
        ("kill", "pause"),
        ("partition", "pause"),
    ]


def test_scenes_that_did_not_fit_or_were_pushed_out_are_named_with_a_time_for_all():
    entries = (
        PlannedFault(KILL.id, "kill", 2.0, 1.0, scene=(1, "restart of all nodes")),
        PlannedFault("late", "partition", 5.0, 4.0, scene=(2, "chase")),
    )
    plan = Plan(1, 9.0, faults=entries, paced=True, limit=9.0, unplayed={"contest": 3.0})
    played = facts(faults=[KILL], scenes={entry.id: entry.scene for entry in entries})
    # The run's 9 s, the 8 s of the two scenes, and for each the 4 s that the first scene has waited.
    assert scenes_not_played(played, plan) == {"scenes": ["chase", "contest"], "time_limit": 30}


def test_a_drawn_trigger_that_never_fired_is_a_gap_if_its_kind_of_fault_was_tested():
    def holds(faults, scenes):
        story = facts(asked("n1 n2 n3", 0, 20), faults=faults, scenes=scenes)
        return next(check.held for check in sanity_checks(story, {}) if check.gate == "triggers-fired")

    drawn = {NEVER.id: (1, "contest")}
    assert holds([KILL, NEVER], drawn)
    assert not holds([CUT, NEVER], drawn)
    assert not holds([KILL, NEVER], {})
    gaps = scenes_not_played(facts(faults=[KILL, NEVER], scenes=drawn), Plan(1, 9.0))
    assert gaps == {"triggers": ["contest"]}
