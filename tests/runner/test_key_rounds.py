"""Which keys a real run changes at its end. `judging/test_oracle.py` runs whole rounds."""

import pytest

from splitbrain.judging.rules.attempts import Attempt
from splitbrain.runner.key_rounds import keys_to_change


@pytest.mark.parametrize(("keys", "sample"), [(1, [0]), (3, [0, 1, 2]), (4, [0, 2]), (9, [0, 3, 6])])
def test_of_many_keys_a_sample_from_the_whole_run_is_changed(keys, sample):
    assert keys_to_change(list(range(keys)), [], 3) == sample


def test_so_is_each_key_whose_last_write_was_not_served():
    ended = [(1, "write", "fail"), (1, "write", "ok"), (4, "write", "info"), (4, "read", "ok")]
    attempts = [Attempt(node="n1", f=f, key=key, invoked=0, status=status) for key, f, status in ended]
    assert keys_to_change(list(range(9)), attempts, 3) == [0, 3, 4, 6]
