"""Which keys a real run changes at its end. `judging/test_oracle.py` runs whole rounds."""

import pytest

from splitbrain.runner.key_rounds import spread_sample


@pytest.mark.parametrize(("keys", "sample"), [(1, [0]), (3, [0, 1, 2]), (4, [1, 3]), (9, [2, 5, 8])])
def test_of_many_keys_a_sample_from_the_whole_run_is_changed(keys, sample):
    assert spread_sample(list(range(keys)), 3) == sample
