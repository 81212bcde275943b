"""A rival that was turned away has not raced. It is tried later, and counted if it fails again."""

import pytest

from splitbrain.search.sweep import messages
from splitbrain.search.sweep.grid import Result
from splitbrain.spec.trial_log import Message, TrialLog, TrialRecord

USUAL = ("POST /order", "SET guard:?", "INCR count:?")


@pytest.fixture
def learned(learn):
    def program(wire, f, key):
        wire.ask(f"SET guard:{key} 1")
        wire.ask(f"INCR count:{key}")

    return learn(program, faults=("hold-request",))


def of_the_rival(label):
    asker, asked = ("clients", "app") if label.startswith("POST") else ("app", "redis")
    return Message(asker=asker, asked=asked, label=label, node=asker, sent=1, side="rival")


@pytest.mark.parametrize(
    ("outcome", "sent", "is_turned_away", "has_failed"),
    [("ok", 3, False, False), ("ok", 2, True, False), ("info", 2, True, True), ("fail", 3, True, True)],
)
def test_a_rival_is_turned_away_by_an_error_or_by_a_polite_refusal(
    learned, monkeypatch, outcome, sent, is_turned_away, has_failed
):
    record = TrialRecord(
        began=1, struck=1, rival_outcome=outcome, messages=[*map(of_the_rival, USUAL[:sent])]
    )
    monkeypatch.setattr(messages, "read_trials", lambda run: TrialLog(trials=[TrialRecord(began=0), record]))
    [seen] = learned.sweep.observe(learned.experiments[:1], None)
    assert (seen.is_turned_away, seen.rival_failed) == (is_turned_away, has_failed)


def test_only_a_rival_that_was_turned_away_begins_late(learned):
    first, second, *_ = learned.experiments
    second.was_turned_away = True
    assert [trial.delay > 0 for trial in learned.sweep.plan([first, second]).trials] == [False, False, True]


@pytest.mark.parametrize("got_in_once", [True, False])
def test_failed_rivals_are_counted_and_one_that_never_got_in_is_a_doubt(learned, got_in_once):
    trials = [experiment for experiment in learned.experiments if experiment.rival == "order"]
    for experiment in trials:
        experiment.result, experiment.rival_failed = Result.OK, True
    trials[0].rival_failed = not got_in_once
    assert bool(learned.sweep.doubts_on(trials)) == (not got_in_once)
    assert f"In {len(trials) - got_in_once} of the trials" in learned.sweep.caveats(trials)[0]
