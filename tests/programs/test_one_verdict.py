"""One case of each simulated program gets the same verdict from `run`, from a search and from `replay`."""

import gc
import re
import warnings
from datetime import UTC, datetime

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.judging.conclusion.suspicions import has_outage
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.check_case import settle
from splitbrain.simulation.programs import with_hash_seed
from splitbrain.simulation.repetition import record, repeat
from splitbrain.simulation.replay_file import read_replay
from splitbrain.simulation.simulate import simulate
from splitbrain.simulation.stored_run import execute_simulated
from splitbrain.store.run_journals import RunResult
from tests.programs.table import HERE, read_rows

SYSTEM = re.compile(r"splitbrain (?:run|explore) \./(\S+\.py:\w+)")
SETTING = re.compile(r"--setting (\S+)")
PROGRAMS = sorted(
    {
        (f"{row.folder}/{found[1]}", *SETTING.findall(row.command))
        for row in read_rows()
        if not (row.is_real or row.needs or row.verdict == "REFUSED") and (found := SYSTEM.match(row.command))
    }
)


@pytest.fixture(autouse=True)
def without_leftovers():
    """Collect the event loops that killed programs never closed, so that no later test is blamed for them."""
    yield
    with warnings.catch_warnings(action="ignore", category=ResourceWarning):
        gc.collect()


def shown_by(assessment):
    return assessment.kinds[:1] or bool(assessment.outage)


@pytest.mark.slow
@pytest.mark.sampled(12)
@pytest.mark.filterwarnings("ignore:unclosed event loop:ResourceWarning")
@pytest.mark.parametrize("program", PROGRAMS, ids=" ".join)
def test_a_case_has_one_verdict(program, tmp_path):
    system, *settings = program
    options = RunOptions(str(HERE / system), "sim", seed=1, time_limit=10, rate=30, settings=tuple(settings))
    prepared = prepare(options)
    case = with_hash_seed(replace(prepared.spec, environment=USUAL), prepared.resolved.system)
    verdict, directory = execute_simulated(prepared, tmp_path, datetime.now(UTC), lambda *_, **__: None)
    if any(gate.gate == "trace-repeats" and not gate.held for gate in verdict.gates):
        # Its state outlives a run, so no two runs have the same case. It gets neither a pass nor a replay.
        assert (verdict.valid, (directory.path / "replay.json").exists()) == ("unknown", False)
        return
    kinds = tuple(violation.kind for violation in verdict.violations)
    of_run = kinds[:1] or has_outage(RunResult(system="", started="").with_verdict(directory.read_verdict()))

    # Only a failed run leaves a replay file.
    replayed = read_replay(directory.path / "replay.json") if kinds else record(case)
    assert shown_by(repeat(replayed).assessment) == of_run
    searched = settle(prepared.resolved, simulate(case, prepared.resolved))
    # Only a search goes on to prove or clear an outage.
    assert shown_by(searched.assessment) == of_run or (
        of_run is True and (searched.number or searched.assessment.cleared)
    )
