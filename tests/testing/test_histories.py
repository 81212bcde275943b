"""`assert_linearizable`, and `deploy` on real processes."""

import json
from contextlib import suppress

import pytest

from splitbrain.checkers.models import CasRegister
from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.testing import (
    Inconclusive,
    NotLinearizable,
    ViolationFound,
    assert_consistent,
    assert_linearizable,
)


def calls(*done):
    return [
        {
            "process": 0,
            "type": kind,
            "f": f,
            "key": "x",
            "value": None if kind == "invoke" and f == "read" else value,
        }
        for f, value in done
        for kind in ("invoke", "ok")
    ]


def test_a_linearizable_history_passes_from_lines_or_a_file(tmp_path):
    lines = calls(("write", 1), ("read", 1))
    file = tmp_path / "history.jsonl"
    file.write_text("".join(json.dumps(line) + "\n" for line in lines))
    for history in (lines, file, str(file)):
        assert assert_linearizable(history).valid is True
    assert assert_linearizable(lines, CasRegister).valid is True


def test_one_that_is_not_fails_with_the_operations_that_contradict_each_other():
    with pytest.raises(NotLinearizable, match="had returned when read 1 was invoked") as failure:
        assert_linearizable(calls(("write", 1), ("write", 2), ("read", 1)))
    assert failure.value.result.violations


def test_a_history_without_operations_is_no_pass():
    with pytest.raises(Inconclusive):
        assert_linearizable([])


def test_operations_that_fit_no_data_type_are_a_mistake_of_the_caller():
    with pytest.raises(UsageError, match="fits no model"):
        assert_linearizable(calls(("frobnicate", 1)))


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.timeout(180)
def test_a_real_cluster_detects_a_seeded_bug(deployer, tmp_path):
    def three_tries():  # a write may hide each lost one before anybody reads
        for seed in (1, 2, 3):
            with suppress(Inconclusive):
                return deployer("kv", bugs=["ack-before-sync"], seconds=8, seed=seed)
        return None

    with pytest.raises(ViolationFound, match="not linearizable") as failure:
        three_tries()
    assert "LIN" in failure.value.kinds
    assert (failure.value.path / "run.json").is_file()
    assert failure.value.path.is_relative_to(tmp_path)


def test_a_class_that_nodes_can_not_find_is_said_so(deployer):
    class Local:
        pass

    with pytest.raises(UsageError, match="can't be deployed"):
        deployer(Local)


@pytest.mark.cluster
@pytest.mark.slow
def test_a_run_that_misses_a_required_bound_passes_nowhere(deployer, tmp_path):
    with pytest.raises(AssertionError, match=r"p99<=0\.001ms"):
        deployer("kv", faults=[], seconds=2, require="p99<=0.001ms")
    run = next(tmp_path.rglob("run.json")).parent
    with pytest.raises(AssertionError):
        assert_consistent(run)
    main(["check", str(run), "--junit", str(tmp_path / "junit.xml")])
    assert 'failures="0" errors="0"' not in (tmp_path / "junit.xml").read_text()
