"""`shrink` and `replay` as a stranger uses them: exit codes, files, sentences."""

import json
import shutil
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.faults.plan import Plan, PlannedFault, Trigger
from splitbrain.main import main
from splitbrain.plugins import registry
from splitbrain.simulation.repetition import record
from splitbrain.simulation.replay_file import write_replay
from splitbrain.spec.record import RunRecord, read_record, write_record
from splitbrain.spec.run_spec import RunSpec, ScriptedOperation, places
from splitbrain.store.directory import RunDirectory
from splitbrain.systems.kv import KvSystem

ANSWER = Trigger(effect="answer write", node="n1")
CUT = PlannedFault(id="cut-1", fault="power-cut", lasts=0.1, when=ANSWER, target="triggered")
IDLE = PlannedFault(id="pause-1", fault="pause", lasts=0.1, at=0.32)
LOST_WRITE = RunSpec(
    system="kv",
    members=places(KvSystem.members()),
    workload="register",
    plan=Plan(seed=1, duration=0.4, recovery=0.0, faults=(CUT, IDLE)),
    bugs=("ack-before-sync",),
    patience=0.0,
    concurrency=2,
    operations=(
        ScriptedOperation(0, 0, "write", "k0", 1),
        ScriptedOperation(300_000_000, 1, "read", "k0"),
        ScriptedOperation(310_000_000, 1, "read", "k1"),
    ),
)


def quiet(system, workload):
    """A short run without faults."""
    plan = Plan(seed=0, duration=0.2, recovery=0.0)
    members = places(registry.find("systems", system).value.members())
    return RunSpec(system=system, members=members, workload=workload, plan=plan, patience=0.0)


@pytest.fixture
def replay_file(tmp_path):
    path = tmp_path / "lost-write.json"
    write_replay(path, record(LOST_WRITE))
    return path


@pytest.mark.slow
def test_a_replay_file_detects_with_exit_code_1_and_the_recorded_trace(splitbrain, replay_file):
    ended = splitbrain("replay", replay_file)
    assert ended.code == 1
    assert ended.kinds == {"LIN"}
    assert ended.verdict["trace"]["recorded"] is True
    assert ended.out.count("\n") == 1


@pytest.mark.slow
def test_the_fixed_system_passes_with_exit_code_0_and_is_told_apart(splitbrain, replay_file):
    ended = splitbrain("replay", replay_file, "--without-bug", "ack-before-sync", json_output=False)
    assert ended.code == 0
    assert "VALID" in ended.out
    assert "differs from the recorded one" in ended.out
    assert "recorded with other seeded bugs" in " ".join(ended.out.split())


@pytest.mark.slow
def test_another_bug_can_be_seeded_into_a_replay(splitbrain, replay_file):
    ended = splitbrain(
        "replay", replay_file, "--without-bug", "ack-before-sync", "--bug", "torn-tail-as-data"
    )
    assert ended.code == 0
    assert ended.verdict["trace"]["recorded"] is False


@pytest.mark.slow
def test_the_story_and_its_picture_come_with_a_replay(splitbrain, replay_file, tmp_path):
    picture = tmp_path / "story.svg"
    ended = splitbrain("replay", replay_file, "--story", "--svg", picture, json_output=False)
    assert "power" in ended.out
    assert picture.read_text().startswith(("<svg", "<?xml"))


@pytest.mark.slow
def test_shrink_writes_a_smaller_replay_with_its_story_beside_it(splitbrain, replay_file, tmp_path):
    ended = splitbrain("shrink", replay_file, "--runs", 200)
    assert ended.code == 1
    small = tmp_path / "lost-write.shrunk.json"
    assert ended.verdict["files"] == [str(small.with_suffix(suffix)) for suffix in (".json", ".txt", ".svg")]
    assert all(Path(path).stat().st_size for path in ended.verdict["files"])
    assert ended.verdict["before"] == {"operations": 3, "faults": 2, "deviations": 0, "nodes": 1}
    assert ended.verdict["after"] == {"operations": 2, "faults": 1, "deviations": 0, "nodes": 1}
    assert "From 3 operations and 2 faults to 2 operations and 1 fault" in ended.err
    again = splitbrain("replay", small)
    assert (again.code, again.verdict["trace"]["recorded"]) == (1, True)


@pytest.mark.slow
def test_a_simulated_run_is_shrunk_into_its_own_directory_and_repeated_to_the_byte(splitbrain):
    first = splitbrain(
        "run", "kv", "--on", "sim", "--bug", "ack-before-sync", "--rate", 30, "--seed", 5, "--time-limit", 9
    )
    assert first.code == 1
    second = splitbrain("replay", first.run, "--once")
    assert second.code == 1
    assert (second.run / "history.jsonl").read_bytes() == (first.run / "history.jsonl").read_bytes()
    traces = [read_record(RunDirectory(run)).outcome.trace for run in (first.run, second.run)]
    assert traces[0] == traces[1]
    assert f"This run was identical to {first.run}, step for step." in second.err
    record = read_record(RunDirectory(first.run))
    write_record(
        RunDirectory(first.run), replace(record, outcome=replace(record.outcome, trace="of older code"))
    )
    assert "the code has changed since" in splitbrain("replay", first.run, "--once").err
    write_record(RunDirectory(first.run), replace(read_record(RunDirectory(first.run)), python="3.9.2"))
    assert "recorded with Python 3.9, and this is" in splitbrain("replay", first.run, "--once").err
    shrunk = splitbrain("shrink", first.run, "--runs", 150)
    assert shrunk.code == 1
    assert (first.run / "shrunk-LIN.json").exists()


@pytest.fixture
def refused(capsys):
    """Call a verb that must end with exit code 64 and one sentence; return that."""

    def call(*arguments):
        assert main([str(argument) for argument in arguments]) == 64
        out, err = capsys.readouterr()
        assert out == ""
        assert err.count("\n") == 1
        return err

    return call


def test_a_real_run_is_sent_to_the_search(refused, tmp_path):
    run = tmp_path / "run"
    run.mkdir()
    spec = replace(quiet("kv", "register"), on="local")
    write_record(RunDirectory(run), RunRecord(started="today", spec=spec, model="register"))
    assert f"splitbrain replay {run} --on sim --search" in refused("shrink", run)
    assert f"splitbrain replay {run} --on sim --search" in refused("replay", run, "--on", "sim")


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["--system", "raft"], "is a replay of the system kv, not of raft"),
        (["--without-bug", "forget-vote"], "was recorded without the bug 'forget-vote'"),
        (["--bug", "forget-vote"], "kv has no seeded bug 'forget-vote'"),
        (["--on", "sim"], "--on is for run directories"),
        (["--kind", "LIN"], "--kind is for run directories"),
    ],
)
def test_what_does_not_fit_a_replay_file_is_refused(refused, replay_file, arguments, sentence):
    assert sentence in refused("replay", replay_file, *arguments)


@pytest.mark.slow
def test_its_own_system_is_not_another_one(splitbrain, replay_file):
    assert splitbrain("replay", replay_file, "--system", "kv").code == 1


def test_a_replay_file_of_another_version_is_refused(refused, replay_file):
    document = json.loads(replay_file.read_text())
    replay_file.write_text(json.dumps({**document, "version": 9, "splitbrain": "7.0"}))
    sentence = refused("replay", replay_file)
    assert "has version 9" in sentence
    assert "written by splitbrain 7.0" in sentence


@pytest.mark.costly
def test_a_replay_file_in_words_that_the_system_has_not_is_refused(refused, replay_file):
    document = json.loads(replay_file.read_text())
    scribbled = {"node": "n1", "after": "send scribble", "ordinal": 0, "power": True, "for": 1, "seed": 0}
    document["case"]["crash_points"] = [scribbled]
    replay_file.write_text(json.dumps(document))
    sentence = refused("replay", replay_file)
    assert "`send scribble`, which kv never does" in sentence


def test_what_is_neither_run_nor_replay_is_refused(refused, tmp_path):
    assert "does not exist" in refused("replay", tmp_path / "nothing")
    assert "not a run directory" in refused("replay", tmp_path)
    assert "not a run directory" in refused("shrink", tmp_path)
    assert "does not exist" in refused("shrink", tmp_path / "nothing")


def test_a_replay_that_breaks_nothing_cant_be_shrunk(refused, tmp_path):
    path = tmp_path / "healthy.json"
    write_replay(path, record(quiet("kv", "register")))
    assert "nothing to shrink" in refused("shrink", path)


@pytest.mark.slow
def test_a_replay_of_ones_own_system_moves_with_its_folder(splitbrain, examples, tmp_path):
    """The reference in the file is relative: what was committed together is found together."""
    here = tmp_path / "here"
    there = tmp_path / "there"
    here.mkdir()
    for name in ("counter.py", "counter_workload.py", "counter_model.py"):
        shutil.copy(examples / name, here)
    case = quiet(f"{here}/counter.py:Counters", f"{here}/counter_workload.py:CounterWorkload")
    write_replay(here / "quiet.json", record(case))
    here.rename(there)
    ended = splitbrain("replay", there / "quiet.json", "--allow", there)
    assert (ended.code, ended.verdict["trace"]["recorded"]) == (0, True)
