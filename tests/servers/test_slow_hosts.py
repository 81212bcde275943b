"""Each host compiles the clock library, and a machine that is many hosts does so slowly."""

import os
import shutil

import pytest

import splitbrain
from splitbrain.agent.host import LEASE_SECONDS
from splitbrain.errors import UndecidedError
from splitbrain.systems.contract import SECOND

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.needs("cc")]


@pytest.fixture
def run(namespaces, tmp_path, monkeypatch):
    """Return a function that makes a run in which the library takes longer than a lease to compile."""
    (tmp_path / "cc").write_text(
        f"""#!/bin/sh
        case "$*" in *clocks.so*) sleep {LEASE_SECONDS + 1} ;; esac
        exec {shutil.which("cc")} "$@"
        """
    )
    (tmp_path / "cc").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return lambda: splitbrain.run(
        "kv", on="netns", faults=["clock-jump"], time_limit=4, seed=1, store=tmp_path / "store"
    )


def test_a_host_may_take_longer_than_a_lease_to_deploy(run, conclusive):
    verdict = conclusive(run, lambda verdict: verdict.to_json())
    assert verdict.valid is True, verdict.reason


def test_one_that_takes_too_long_is_called_slow(run, monkeypatch):
    monkeypatch.setattr("splitbrain.backends.hosts.placement.HOST_TIMEOUT_NS", 2 * SECOND)
    with pytest.raises(UndecidedError, match=r"no response for \d s.*set SPLITBRAIN_SETUP_FACTOR"):
        run()
