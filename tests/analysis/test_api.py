"""`splitbrain.check` and `splitbrain.run` take the flags as keywords."""

import json
from pathlib import Path

import pytest

import splitbrain
from splitbrain.checkers.models import Model, Register
from splitbrain.main import main
from splitbrain.systems.kv import KvSystem
from splitbrain.testing import NotConsistent, assert_consistent


def reads(**found):
    return [
        {"client": 1, "op": "read", "key": key, "value": value, "start": 2 * at, "end": 2 * at + 1}
        for at, (key, value) in enumerate(found.items())
    ]


def at_once(*transactions):
    return [
        {"process": process, "type": kind, "f": "txn", "value": actions}
        for kind in ("invoke", "ok")
        for process, actions in enumerate(transactions)
    ]


WRITE_SKEW = at_once([["r", "x", None], ["w", "y", 1]], [["r", "y", None], ["w", "x", 2]])


@pytest.mark.parametrize(
    ("options", "valid"),
    [
        ({"initial": 0}, False),
        ({"initial": None}, False),
        ({"initial": "any"}, True),
        ({"initial": 0, "initials": {"y": "none"}}, True),
        ({"initials": {"x": 0}, "null": "none"}, True),
    ],
)
def test_initial_values_are_python_values(options, valid):
    verdict = splitbrain.check(reads(x=0, y="none"), **options)
    assert verdict.valid is valid
    assert splitbrain.verify(verdict.certificate, verdict.history).holds is True


def test_fields_and_words_are_dictionaries():
    lines = [{"who": 1, "does": "Look", "saw": None, "start": 0, "end": 1}]
    names = {"process": "who", "f": "does", "value": "saw"}
    assert splitbrain.check(lines, map=names, rename={"Look": "read"}).valid is True


class Constant(Model):
    name = "constant"

    def __init__(self, value=5):
        self.initial = value

    def step(self, state, call):
        from splitbrain.checkers.models import ILLEGAL

        return state if call.result == state else ILLEGAL


@pytest.mark.parametrize(
    ("model", "valid"),
    [(Constant, True), (Constant(6), False), (Register, "unknown"), ("register", "unknown")],
)
def test_the_model_is_a_name_a_class_or_an_instance(model, valid):
    assert splitbrain.check(reads(x=5), model).valid == valid


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"consistancy": "causal"}, "did you mean consistency"),
        ({"consistency": "serialisable"}, "did you mean serializable"),
        ({"order": "random"}, "one of lines, time, clocks"),
        ({"timeout": "soon"}, "a duration such as"),
        ({"map": "process=who"}, "a dictionary"),
        ({"model": 5}, "a subclass of Model"),
    ],
)
def test_a_wrong_option_of_check_gets_one_sentence(options, words):
    with pytest.raises(splitbrain.UsageError, match=words):
        splitbrain.check(reads(x=None), **options)


def test_assert_consistent_takes_a_level():
    assert assert_consistent(WRITE_SKEW, "snapshot-isolation").valid is True
    with pytest.raises(NotConsistent, match="write skew"):
        assert_consistent(WRITE_SKEW, "serializable")


@pytest.mark.slow
def test_run_returns_the_verdict_that_the_command_prints(tmp_path, capsys):
    flags = ["--on", "sim", "--seed", "3", "--time-limit", "2", "--rate", "40", "--faults", "none", "--json"]
    code = main(["run", "kv", *flags, "--store", str(tmp_path)])
    printed = json.loads(capsys.readouterr().out)
    for system in ("kv", KvSystem):
        verdict = splitbrain.run(system, on="sim", seed=3, time_limit=2, rate=40, faults=[], store=tmp_path)
        assert (verdict.exit_code, verdict.reason, verdict.trace) == (
            code,
            printed["reason"],
            printed["trace"],
        )
    assert Path(verdict.run).is_relative_to(tmp_path)
    assert splitbrain.check(verdict.run).valid is verdict.valid is True


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"bug": "x"}, "did you mean bugs"),
        ({"time_limit": float("nan")}, "above 0"),
        ({"on": "mars"}, "one of"),
    ],
)
def test_a_wrong_option_of_run_gets_one_sentence(options, words, tmp_path):
    with pytest.raises(splitbrain.UsageError, match=words):
        splitbrain.run("kv", store=tmp_path, **options)
    assert not list(tmp_path.iterdir())
