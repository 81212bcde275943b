"""A network that keeps messages until nodes do something, and one that settles."""

from itertools import pairwise

import pytest

from splitbrain.backends.base import Kill, Restart
from splitbrain.backends.sim.adversary import MOST_ROUNDS
from splitbrain.backends.sim.environment import Adversary, Environment, Interference, Network

SECOND = 1_000_000_000
MILLISECOND = 1_000_000


def against(action, share=1.0, until=100 * SECOND, **how):
    rule = Interference(action, "message", share, **how)
    return Environment(Network(adversary=Adversary((rule,), SECOND // 10, until)))


def say(stage, source, destination, *tags, seconds=0.5):
    stage.tell(source, *[("send", destination, tag) for tag in tags])
    stage.run(seconds)


def test_a_copy_of_an_answer_arrives_when_the_question_is_asked_again_after_a_pause(stage):
    stage = stage(environment=against("copy", cues=("asks",)))
    say(stage, "n1", "n2", "question", seconds=0.01)
    say(stage, "n2", "n1", "answer", seconds=0.01)
    say(stage, "n1", "n2", "question, repeated at once")
    assert stage.tags("n1") == ["answer"]
    for _ in range(MOST_ROUNDS):
        say(stage, "n1", "n2", "next question")
    assert stage.tags("n1") == ["answer", "answer"]
    assert any(stale == asked + 1 for asked, stale in pairwise(stage.times("n1")))


def test_a_message_is_held_into_the_next_incarnation_of_its_receiver(stage):
    stage = stage(environment=against("hold", cues=("restarts",)))
    say(stage, "n1", "n2", "old")
    stage.do(Kill("n2"))
    stage.run(1.0)
    assert stage.tags("n2") == []
    stage.do(Restart("n2"))
    stage.run(0.001)
    assert stage.tags("n2") == ["old"]


@pytest.mark.parametrize(("cue", "arrived"), [("turns", []), ("anyone", ["old"])])
def test_turning_points_of_a_third_node_count_only_for_the_cue_anyone(stage, cue, arrived):
    stage = stage(environment=against("hold", cues=(cue,)))
    say(stage, "n1", "n2", "old")
    stage.tell("n3", *[("note", f"event-{number}") for number in range(12)])
    stage.run(0.1)
    assert stage.tags("n2") == arrived


@pytest.mark.parametrize("action", ["hold", "copy"])
def test_at_its_end_the_adversary_has_delivered_everything_once_and_stops(stage, action):
    stage = stage(environment=against(action, until=SECOND, cues=("restarts",)))
    say(stage, "n1", "n2", "early", seconds=1.5)
    say(stage, "n1", "n2", "late")
    assert stage.tags("n2") == ["early", "late"]


def test_a_round_reaches_a_node_entirely_or_not_at_all(stage):
    stage = stage(environment=against("drop", 0.5, by_round=True))
    for number in range(20):
        say(stage, "n1", "n2", *[number] * 5)
    assert {stage.tags("n2").count(number) for number in range(20)} == {0, 5}


def test_a_slow_network_is_quick_once_it_has_settled(stage):
    stage = stage(environment=Environment(Network(latency=100 * MILLISECOND), settles=SECOND))
    say(stage, "n1", "n2", "slow", seconds=2.0)
    say(stage, "n1", "n2", "quick")
    assert stage.times("n2") == [200 * MILLISECOND, 2 * SECOND + 2 * MILLISECOND]


def with_rules(*rules):
    return Environment(Network(adversary=Adversary(rules, SECOND // 10, 100 * SECOND)))


def test_echoes_keep_pace_with_the_questions_of_a_later_spell(stage):
    stage = stage(environment=against("copy", cues=("echoes",)))
    for number in range(3):
        say(stage, "n1", "n2", "question", seconds=0.01)
        say(stage, "n2", "n1", number, seconds=0.01)
    stage.run(1.0)
    for asked in range(1, 4):
        say(stage, "n1", "n2", "question", seconds=0.01)
        assert stage.tags("n1") == [0, 1, 2, *range(asked)]


def test_a_muted_link_loses_the_question_that_got_a_stale_answer(stage):
    copy = Interference("copy", "message", 1.0, cues=("speaks",))
    stage = stage(environment=with_rules(copy, Interference("mute", "message", 1.0, longest=SECOND)))
    say(stage, "n2", "n1", "answer")
    say(stage, "n1", "n2", "question")
    assert (stage.tags("n1"), stage.tags("n2")) == (["answer", "answer"], [])


@pytest.mark.parametrize(("action", "sizes"), [("majority", {2}), ("minority", {0, 1})])
def test_each_phase_reaches_its_own_circle(stage, action, sizes):
    stage = stage(nodes=5, environment=against(action, longest=SECOND))
    peers = ("n2", "n3", "n4", "n5")
    circles = set()
    for number in range(12):
        stage.tell("n1", *[("send", peer, number) for peer in peers])
        stage.run(2.0)
        circles.add(tuple(peer for peer in peers if number in stage.tags(peer)))
    assert set(map(len, circles)) == sizes
    assert len(circles) > 1


def test_a_message_that_a_cycle_would_lose_is_saved_for_its_cue(stage):
    alone = Interference("minority", "message", 1.0, longest=10 * SECOND)
    stage = stage(environment=with_rules(alone, Interference("save", "message", 1.0, cues=("speaks",))))
    say(stage, "n1", "n2", "unheard")
    assert stage.tags("n2") == []
    say(stage, "n2", "n1", "anything")
    assert stage.tags("n2") == ["unheard"]


def test_links_count_as_impaired_while_the_adversary_is_active(stage):
    stage = stage(nodes=2, environment=against("drop", until=SECOND))
    stage.run(2.0)
    *_, during, afterwards = stage.world.reach
    assert during[2] == {("n1", "n2"), ("n2", "n1")}
    assert afterwards[:3] == (SECOND, set(), set())


@pytest.mark.parametrize(
    "environment",
    [against("copy", cues=("restarts",)), Environment(Network(duplicate=1.0))],
    ids=["the adversary's", "the network's"],
)
def test_a_node_that_changes_a_message_does_not_change_its_duplicate(stage, environment):
    class Emptying(stage.puppet):
        def step(self, event, now):
            effects = super().step(event, now)
            getattr(event, "body", {}).pop("tag", None)
            return effects

    stage = stage(environment=environment, node=Emptying)
    say(stage, "n1", "n2", "whole")
    stage.do(Kill("n2"))
    stage.do(Restart("n2"))
    stage.run(0.1)
    assert stage.tags("n2") == ["whole", "whole"]
