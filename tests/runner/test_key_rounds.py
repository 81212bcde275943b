"""Which keys a real run changes at its end. `judging/test_oracle.py` runs whole rounds."""

import pytest

import splitbrain
from splitbrain.judging.rules.attempts import Attempt
from splitbrain.runner.key_rounds import keys_to_change
from tests.servers import toy


@pytest.mark.parametrize(("keys", "sample"), [(1, [0]), (3, [0, 1, 2]), (4, [0, 2]), (9, [0, 3, 6])])
def test_of_many_keys_a_sample_from_the_whole_run_is_changed(keys, sample):
    assert keys_to_change(list(range(keys)), [], 3) == sample


def test_so_is_each_key_whose_last_write_was_not_served():
    ended = [(1, "write", "fail"), (1, "write", "ok"), (4, "write", "info"), (4, "read", "ok")]
    attempts = [Attempt(node="n1", f=f, key=key, invoked=0, status=status) for key, f, status in ended]
    assert keys_to_change(list(range(9)), attempts, 3) == [0, 3, 4, 6]


@pytest.mark.cluster
@pytest.mark.slow
def test_the_verdict_says_that_it_was_a_sample(tmp_path, monkeypatch):
    for module in ("runner.key_rounds", "judging.remarks.not_tested"):
        monkeypatch.setattr(f"splitbrain.{module}.MAX_KEYS_CHANGED", 2)
    verdict = splitbrain.run(
        f"{toy.__file__}:Toy", faults=["kill"], time_limit=5, rate=50, seed=1, store=tmp_path
    )
    assert any(remark.startswith("Only a sample of") for remark in verdict.remarks), verdict.reason
