"""`check` without a model, or with a wrong one."""

import json

import pytest


@pytest.fixture
def written(tmp_path):
    def write(*calls):
        file = tmp_path / "history.jsonl"
        lines = [
            {"process": 0, "type": kind, "f": f, "value": value}
            for f, asked, told in calls
            for kind, value in (("invoke", asked), ("ok", told))
        ]
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return file

    return write


@pytest.mark.slow
def test_every_data_type_is_guessed_decided_and_verified(splitbrain, written, tmp_path):
    proof = tmp_path / "proof.json"
    history = written(("push", 1, 1), ("push", 2, 2), ("pop", None, 1))
    ended = splitbrain("check", history, "--certificate", proof)
    assert (ended.code, ended.verdict["model"]) == (1, "stack")
    assert splitbrain("verify", proof, history).code == 0


@pytest.mark.costly
@pytest.mark.parametrize(
    ("options", "words"),
    [
        (
            [],
            "position 2 fits no model that the earlier operations fit (fifo-queue, queue): push is not",
        ),
        (["--model", "fifo-queue"], "position 2 doesn't fit the model fifo-queue: push is not one of"),
    ],
)
def test_where_no_model_fits_the_operation_is_named_and_nothing_is_decided(
    splitbrain, written, options, words
):
    ended = splitbrain("check", written(("enqueue", 1, 1), ("push", 2, 2)), *options)
    assert ended.code == 64
    assert words in ended.err
    assert "Traceback" not in ended.err


@pytest.mark.costly
def test_an_initial_state_that_is_none_is_refused(splitbrain, written):
    ended = splitbrain("check", written(("enqueue", 1, 1)), "--initial", "7")
    assert ended.code == 64
    assert "fifo-queue can't begin with 7" in ended.err


@pytest.mark.slow
def test_a_model_whose_calls_have_a_choice_names_the_write_that_was_lost(splitbrain, written, tmp_path):
    proof = tmp_path / "proof.json"
    history = written(
        ("send", "a", 0), ("send", "b", 1), ("send", "c", 2), ("poll", None, [[0, "a"], [2, "c"]])
    )
    ended = splitbrain("check", history, "--certificate", proof)
    assert (ended.code, ended.verdict["model"]) == (1, "log")
    assert "skipped send" in ended.verdict["reason"]
    assert splitbrain("verify", proof, history).code == 0
