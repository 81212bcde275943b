"""The tests of Jepsen's suites are recognised in their own shapes. Their verdicts are in `oracles/`."""

import pytest

import splitbrain

ROW = "{{:val {}, :sts {}N, :node 0}}".format
SHAPES = {
    "g2": [("insert", "[0 [1 nil]]", "[0 [1 nil]]"), ("insert", "[{0} [nil 2]]", "[{0} [nil 2]]"), (1, 0)],
    "sequential-writes": [("write", 0, 0), ("read", 0, '[0 ["0_1" {0}]]'), ('"0_0"', "nil")],
    "dirty-reads": [("write", 1, 1), ("write", 2, None), ("read", "nil", "[{0} {0}]"), (1, 2)],
    "comments": [
        *[("write", f"[0 {n}]", f"[0 {n}]") for n in (1, 2)],
        ("read", "[0 nil]", "[0 ({0})]"),
        (1, 2),
    ],
    "strong-read": [("write", 1, 1), ("read", 1, 1), ("strong-read", "nil", "[{0}]"), (1, "")],
    "monotonic-rows": [
        *[("add", "[0 nil]", "[0 {" + ROW(n, n) + "}]") for n in (1, 2)],
        ("read", "[0 nil]", "[0 [{0}]]"),
        (ROW(1, 1) + ROW(2, 2), ROW(2, 1) + ROW(1, 2)),
    ],
    "monotonic-keys": [("inc", 0, "{{0 1}}"), ("read", "{{0 nil}}", "{{0 {0}}}"), (2, 0)],
    "monotonic-reads": [("inc", "nil", "nil"), ("read", "nil", 1), ("read", "nil", "{0}"), (2, 0)],
}
"""The function, argument and result (None: it fails) of each call; then a right and a wrong `{0}`."""
SHARED_SHAPES = ("comments", "dirty-reads", "monotonic-reads")


def written(folder, calls, word=""):
    lines = [
        f"{{:process 0, :type :{kind}, :f :{f}, :value {str(value).format(word)}}}\n"
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("fail", asked) if told is None else ("ok", told))
    ]
    (folder / "h.edn").write_text("".join(lines))
    return folder / "h.edn"


@pytest.mark.parametrize("model", SHAPES)
def test_a_shape_is_recognised_and_its_verdict_is_proved(tmp_path, model):
    *calls, words = SHAPES[model]
    for word, valid in zip(words, (True, False), strict=True):
        file = written(tmp_path, calls, word)
        guessed = splitbrain.check(file)
        named = splitbrain.check(file, model)
        is_withheld = valid and model in SHARED_SHAPES
        if is_withheld:
            assert (guessed.model, guessed.valid) == (model, "unknown")
            assert f"--model {model}" in guessed.reason
        for verdict in (named,) if is_withheld else (guessed, named):
            assert (verdict.model, verdict.valid) == (model, valid)
            assert splitbrain.verify(verdict.certificate, file).holds is True


@pytest.mark.parametrize(
    "calls",
    [
        [("write", 1, 1), ("write", 2, 2), ("read", "nil", "[1 2]"), ("read", "nil", "[1]")],
        [("write", 1, 1), ("write", 2, 2), ("read", "nil", "[1 1]")],
        [("inc", "nil", "nil"), ("read", "nil", 1), *[("inc", "nil", "nil")] * 5, ("read", "nil", 2)],
    ],
    ids=["an element", "a row", "increments"],
)
def test_a_guess_does_not_excuse_a_lost_write(tmp_path, calls):
    assert splitbrain.check(written(tmp_path, calls)).valid == "unknown"


def test_a_shape_that_other_programs_share_passes_only_if_its_model_is_named():
    calls = [("write", 1, 1), ("write", 2, 2), ("read", None, [1])]
    lines = [
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("ok", told))
    ]
    guessed = splitbrain.check(lines)
    named = splitbrain.check(lines, "comments")
    assert (guessed.valid, named.valid) == ("unknown", True)
    assert "--model comments" in guessed.reason
    assert "1 read lacked an acknowledged write" in named.reason


def test_a_pass_mentions_rows_that_differ(tmp_path):
    file = written(tmp_path, [("write", 1, 1), ("write", 2, 2), ("read", "nil", "[1 2 2]")])
    assert "The rows differ in 1 read" in splitbrain.check(file, "dirty-reads").reason


def test_writes_that_do_not_say_what_they_write_need_a_model_of_ones_own(tmp_path):
    file = written(tmp_path, [("write", "nil", "nil"), ("read", "nil", "{{:a1 0, :b2 1}}")])
    with pytest.raises(splitbrain.UsageError, match=r"No write says what it writes.*\./file\.py:Class"):
        splitbrain.check(file)
