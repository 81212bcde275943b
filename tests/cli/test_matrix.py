"""`splitbrain bugs --matrix`, as a stranger would use it."""

import json

import pytest


@pytest.mark.slow
def test_a_matrix_says_what_became_of_each_bug_in_every_form(splitbrain, tmp_path):
    page = tmp_path / "matrix.html"
    results = tmp_path / "results.jsonl"
    arguments = ["bugs", "kv", "--matrix", "--bug", "K1", "--on", "sim", "--runs", 200, "--results", results]
    arguments += ["--store", tmp_path / "store"]
    ended = splitbrain(*arguments)
    assert ended.code == 0
    (row,) = ended.verdict["bugs"]
    (cell,) = row["cells"]
    assert (row["bugs"], cell["result"], cell["control"]["kinds"]) == (["ack-before-sync"], "found", [])
    assert "wrote_operation" in json.dumps(ended.verdict["coverage"]["kv"]["rules"])
    # Nothing is searched again, so the other forms show the same.
    again = splitbrain(*arguments, "--html", page, json_output=False)
    assert "search 1" not in again.err
    assert "kv ack-before-sync" in again.out
    assert "ack-before-sync" in page.read_text()
    assert len(results.read_text().splitlines()) == 2


@pytest.mark.slow
def test_a_bug_that_survives_is_no_success(splitbrain, tmp_path):
    arguments = ["bugs", "kv", "--matrix", "--bug", "torn-tail-as-data", "--on", "sim", "--faults", "pause"]
    ended = splitbrain(*arguments, "--runs", 20, "--store", tmp_path)
    assert ended.code == 2
    assert ended.verdict["bugs"][0]["worst"] == "survived"


@pytest.mark.slow
def test_options_of_a_matrix_are_refused_without_one(splitbrain):
    ended = splitbrain("bugs", "kv", "--tries", 3)
    assert ended.code == 64
    assert "--matrix" in ended.err


@pytest.mark.parametrize(
    ("option", "value", "told"),
    [
        ("--faults", "bogus", "no fault 'bogus'"),
        ("--faults", "partition", "needs at least 2 nodes; kv has 1"),
        ("--html", "nowhere/matrix.html", "there is no folder"),
    ],
)
@pytest.mark.slow
def test_a_mistake_is_refused_before_the_first_search(splitbrain, tmp_path, option, value, told):
    results = tmp_path / "results.jsonl"
    arguments = ["--on", "sim", "--runs", 1, "--results", results, "--store", tmp_path]
    ended = splitbrain("bugs", "kv", "--matrix", *arguments, option, value)
    assert ended.code == 64
    assert told in ended.err
    assert not results.exists()


@pytest.mark.slow
def test_a_results_file_resumes_after_a_torn_line_and_another_file_is_left_alone(splitbrain, tmp_path):
    results = tmp_path / "results.jsonl"
    arguments = ["bugs", "kv", "--matrix", "--bug", "K1", "--on", "sim", "--runs", 1, "--no-controls"]
    arguments += ["--jobs", 1, "--results", results, "--store", tmp_path]
    results.write_text('{"notes": "mine"}')
    assert splitbrain(*arguments).code == 64
    assert results.read_text() == '{"notes": "mine"}'
    results.write_text('{"code": "of an earlier version", "search": {}}\n{"code": "torn')
    assert splitbrain(*arguments).verdict["bugs"][0]["cells"][0]["tries"] == 1
    assert [len(json.loads(line)) > 2 for line in results.read_text().splitlines()] == [False, True]
