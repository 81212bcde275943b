"""From a failing simulation to a finding that people talk about."""

import shutil

import pytest

from splitbrain.main import main


@pytest.fixture(scope="module")
def shared_store(tmp_path_factory):
    """A store in which an exploration found something, and a run that can't be read."""
    store = tmp_path_factory.mktemp("findings") / "store"
    explored = ["explore", "kv", "--bug", "ack-before-sync", "--runs", "40", "--jobs", "1"]
    assert main([*explored, "--store", str(store)]) == 1
    (store / "kv" / "half" / "nodes").mkdir(parents=True)
    return store


@pytest.fixture
def found(shared_store, tmp_path):
    """A copy of that store, which a test may change."""
    return shutil.copytree(shared_store, tmp_path / "found", symlinks=True)


@pytest.mark.slow
def test_an_exploration_leaves_a_finding_with_the_command_that_shows_it_again(found, splitbrain):
    listed = splitbrain("findings", "--store", found).verdict
    (finding,) = listed["findings"]
    assert (finding["system"], finding["kind"], finding["state"]) == ("kv", "LIN", "seeded")
    assert [each["run"] for each in listed["damaged"]] == ["kv/half"]
    again = splitbrain(*finding["command"].split()[1:])
    assert again.code == 1
    assert "LIN" in again.kinds


@pytest.mark.slow
def test_what_people_say_is_shown_and_a_smaller_replay_takes_the_place_of_the_first(found, splitbrain):
    def say(*words):
        ended = splitbrain("findings", *words, "--store", found, json_output=False)
        assert ended.code == 0, ended.err
        return ended.out

    assert "known until 2999-01-31 (ticket 12)" in say(
        "known", "lin", "--until", "2999-01-31", "--why", "ticket 12"
    )
    before = splitbrain("findings", "show", "lin", "--store", found).verdict["replay"]
    say("shrink", "lin", "--time-limit", 3)
    shown = say("show", "lin")
    assert "ticket 12" in shown
    assert str(found / "findings") in shown
    assert before not in shown


@pytest.mark.parametrize(
    ("words", "told"),
    [
        (("show", "nothing"), "There is no finding 'nothing'"),
        (("known", "lin", "--until", "tomorrow"), "'tomorrow' is not a date"),
        (("merge", "lin", "lin"), "merged with itself"),
        (("split", "lin", "kv/half"), "neither a run that shows"),
    ],
)
@pytest.mark.slow
def test_a_mistake_is_told_in_a_sentence(found, splitbrain, words, told):
    ended = splitbrain("findings", *words, "--store", found, json_output=False)
    assert ended.code == 64
    assert told in ended.err
