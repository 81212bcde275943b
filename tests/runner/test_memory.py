"""A run that won't fit in memory is refused before it begins."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.runner import memory
from splitbrain.runner.prepare import RunOptions, prepare


@pytest.fixture
def small_container(tmp_path, monkeypatch):
    (tmp_path / "memory.max").write_text(f"{1 << 30}\n")
    (tmp_path / "unlimited").write_text("max\n")
    monkeypatch.setattr(memory, "CGROUP_LIMITS", (tmp_path / "unlimited", tmp_path / "memory.max"))


def test_a_night_is_refused_with_a_time_that_would_fit(small_container):
    with pytest.raises(UsageError, match=r"this machine has 1\.0 GB; .* well below [\d,]+ s"):
        prepare(RunOptions(system="raft", time_limit=8 * 3600, faults=()))


@pytest.mark.parametrize(("seconds", "rate"), [(3600, 300), (8 * 3600, 10), (600, 100_000)])
def test_a_run_that_may_fit_begins(small_container, seconds, rate):
    assert prepare(RunOptions(system="raft", time_limit=seconds, rate=rate, faults=())).spec.rate == rate
