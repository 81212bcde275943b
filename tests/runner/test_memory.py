"""A run that won't fit in memory is refused before it begins."""

from functools import partial

import pytest

from splitbrain.errors import UsageError
from splitbrain.runner import memory
from splitbrain.runner.prepare import RunOptions, prepare


@pytest.fixture
def small_container(tmp_path, monkeypatch):
    """The limit is that of a slice, which is neither the process's own group nor the top."""
    files = {"proc/self/cgroup": "0::/slice/job", "sys/fs/cgroup/slice/job/memory.max": "max"}
    of_slice = {"memory.max": str(1 << 30), "memory.current": "0", "memory.stat": "anon 0"}
    for name, text in (
        files | {f"sys/fs/cgroup/slice/{name}": text for name, text in of_slice.items()}
    ).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.setattr(memory, "memory_limits", partial(memory.memory_limits, str(tmp_path)))


def test_a_night_is_refused_with_a_time_that_would_fit(small_container):
    with pytest.raises(UsageError, match=r"this machine has 1\.0 GB; .* well below [\d,]+ s"):
        prepare(RunOptions(system="raft", time_limit=8 * 3600, faults=()))


@pytest.mark.parametrize(("seconds", "rate"), [(3600, 300), (8 * 3600, 10), (600, 100_000)])
def test_a_run_that_may_fit_begins(small_container, seconds, rate):
    assert prepare(RunOptions(system="raft", time_limit=seconds, rate=rate, faults=())).spec.rate == rate
