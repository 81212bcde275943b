"""The examples of extensions in docs/examples: their commands do what they say."""

import json
import re
import shlex
import tomllib
from pathlib import Path

import pytest

from splitbrain.systems.properties import NodeNote, Run

REPOSITORY = Path(__file__).parents[2]
VOLATILE = "splitbrain run docs/examples/volatile.py:Volatile --faults kill --time-limit 4"
COUNTER = "splitbrain run docs/examples/counter.py:Counters --faults kill --time-limit 8"
FORGETFUL = "splitbrain run docs/examples/counter.py:Counters --bug forgetful --faults kill --time-limit 4"
EARLY = "splitbrain run docs/examples/counter.py:Counters --bug early-answer"
PRIMARY = "splitbrain run primary-backup --faults kill,partition --time-limit 12"
PROMISE = (
    "splitbrain run paxos --property docs/examples/few_ballots.py:FewBallots --faults kill --time-limit 8"
)
HOT_KEY = "splitbrain run raft --workload docs/examples/hot_key.py:HotKey --faults none --time-limit 2"
CHECK = "splitbrain check --model docs/examples/counter_model.py:Counter docs/examples/counter.jsonl"
FREEZE = (
    "splitbrain run raft --nodes 3 --faults kill,docs/examples/freeze_leader.py:FreezeLeader --time-limit 16"
)
PLANNED = (
    "splitbrain run raft --nodes 3 --plan docs/examples/plans/freeze-leader.json --allow"
    " docs/examples/freeze_leader.py"
)
LISTED = "splitbrain workloads"
MAXIMUM = (
    "splitbrain check --model docs/examples/max_register.py:MaxRegister docs/examples/max_register.jsonl"
)

cluster = [pytest.mark.cluster, pytest.mark.timeout(120)]


@pytest.fixture
def typed(splitbrain):
    """Type a command in the root of the clone."""

    def type_in(command, *more):
        name, *arguments = shlex.split(command)
        assert name == "splitbrain"
        return splitbrain(*arguments, *more, cwd=REPOSITORY)

    return type_in


def record_of(ended):
    return json.loads((ended.run / "run.json").read_text())


SIMULATED = ("--on", "sim", "--rate", 60, "--seed", 1)
"""Most commands are typed with these: the same run, without waiting for a real cluster."""


def test_a_command_that_an_example_names_for_itself_is_tested_here():
    for path in (REPOSITORY / "docs" / "examples").glob("*.py"):
        for command in re.findall(r"^ *(splitbrain .*)$", path.read_text(), re.MULTILINE):
            assert command in (VOLATILE, COUNTER, PROMISE, HOT_KEY, CHECK, FREEZE, MAXIMUM), path.name


@pytest.mark.costly
def test_the_model_refutes_a_maximum_that_went_down(typed, tmp_path):
    assert typed(MAXIMUM).code == 1
    *_, history = shlex.split(MAXIMUM)
    right = tmp_path / "right.jsonl"
    right.write_text((REPOSITORY / history).read_text().replace('"read", "value": 3', '"read", "value": 5'))
    assert typed(MAXIMUM.replace(history, str(right))).code == 0


@pytest.mark.costly
def test_the_model_refutes_a_counter_that_goes_back_and_accepts_it_up_to_there(typed, tmp_path):
    refuted = typed(CHECK)
    assert refuted.code == 1
    assert refuted.verdict["method"] == "configurations"
    *_, history = shlex.split(CHECK)
    lines = (REPOSITORY / history).read_text().splitlines(keepends=True)
    shorter = tmp_path / "shorter.jsonl"
    shorter.write_text("".join(lines[:-2]))
    accepted = typed(CHECK.replace(history, str(shorter)))
    assert (accepted.code, accepted.verdict["valid"]) == (0, True)


@pytest.mark.slow
def test_a_registered_name_is_listed_and_found(splitbrain, examples, tmp_path, monkeypatch):
    installed = tmp_path / "splitbrain_examples-1.dist-info"
    installed.mkdir()
    (installed / "METADATA").write_text("Metadata-Version: 2.1\nName: splitbrain-examples\nVersion: 1\n")
    groups = tomllib.loads((examples / "pyproject.toml").read_text())["project"]["entry-points"]
    lines = [
        f"[{group}]\n" + "".join(f"{name} = {place}\n" for name, place in points.items())
        for group, points in groups.items()
    ]
    (installed / "entry_points.txt").write_text("\n".join(lines))
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}:{examples}")
    for group, points in groups.items():
        kind = group.removeprefix("splitbrain.")
        if kind != "promises":
            listed = splitbrain(kind).verdict[kind]
            assert set(points) <= {row["name"] for row in listed}
    assert splitbrain("check", "--model", "counter", examples / "counter.jsonl").code == 1
    # Refused for its leaders, not for its name: it was found.
    ended = splitbrain("run", "volatile", "--nodes", 3, "--faults", "freeze-leader", "--time-limit", 20)
    assert ended.code == 64
    assert "freeze-leader-1: freeze-leader needs a system that has leaders" in ended.err


class TestOnProcesses:
    pytestmark = cluster

    @pytest.mark.slow
    def test_the_system_that_forgets_is_detected_when_it_is_killed(self, typed, conclusive):
        ended = conclusive(lambda: typed(VOLATILE, "--seed", 1))
        assert ended.code == 1
        assert ended.kinds == {"LIN"}

    @pytest.mark.slow
    def test_the_bug_with_a_plan_beside_it_is_detected_under_that_plan(self, typed, conclusive, examples):
        ended = conclusive(lambda: typed(EARLY, "--seed", 1))
        assert ended.code == 1
        assert ended.kinds == {"LIN"}
        planned = json.loads((examples / "plans" / "early-answer.json").read_text())
        followed = [entry["id"] for entry in record_of(ended)["spec"]["plan"]["faults"]]
        assert followed == [entry["id"] for entry in planned["faults"]]


@pytest.mark.slow
@pytest.mark.parametrize("command", [COUNTER, PROMISE, PRIMARY], ids=["counter", "paxos", "primary-backup"])
def test_the_systems_of_the_examples_keep_their_promises(command, typed):
    ended = typed(command, *SIMULATED)
    assert ended.code == 0, ended.verdict.get("reason")


@pytest.mark.slow
def test_the_promise_is_checked_and_measured_and_can_be_broken(typed, examples, monkeypatch):
    ended = typed(PROMISE, *SIMULATED)
    assert "few-ballots" in {check["checker"] for check in ended.verdict["checks"]}
    assert ended.verdict["measurements"]["most refusals"] < 20
    monkeypatch.syspath_prepend(examples)
    from few_ballots import FewBallots

    refused = {"proposer": "proposer1", "key": "g0"}
    notes = [NodeNote("acceptor1", line, line, "outbid", refused) for line in range(20)]
    assert list(FewBallots().check(Run((), (), {"acceptor1": notes[1:]}))) == []
    (broken,) = FewBallots().check(Run((), (), {"acceptor1": notes}))
    assert broken.sentence == "acceptor1 refused proposer1 20 times before g0 was decided."


@pytest.mark.slow
def test_the_bug_without_a_plan_is_detected_under_the_faults_that_are_named(typed):
    ended = typed(FORGETFUL, *SIMULATED)
    assert ended.code == 1, ended.verdict.get("reason")
    assert ended.kinds == {"LIN"}


@pytest.mark.slow
def test_the_workload_runs_on_a_system_of_ours_and_on_its_own_key_alone(typed):
    ended = typed(HOT_KEY, *SIMULATED)
    assert ended.code == 0, ended.verdict.get("reason")
    lines = [json.loads(line) for line in (ended.run / "history.jsonl").read_text().splitlines()]
    invoked = [line["f"] for line in lines if line["type"] == "invoke"]
    assert {line["key"] for line in lines} == {"hot"}
    assert invoked.count("read") > 4 * invoked.count("write") > 0


@pytest.mark.slow
def test_the_fault_takes_effect_beside_ours_and_stands_in_the_plan(typed, examples):
    ended = typed(FREEZE, *SIMULATED, "--time-limit", 45)  # time for more than the basics
    assert ended.code == 0, ended.verdict.get("reason")
    own = f"{examples}/freeze_leader.py:FreezeLeader"
    record = record_of(ended)
    assert {entry["fault"] for entry in record["spec"]["plan"]["faults"]} == {"kill", own}
    frozen = [fault for fault in record["outcome"]["faults"] if fault["fault"] == own]
    assert len(frozen) >= 2
    assert {(fault["took_effect"], fault["has_ended"]) for fault in frozen} == {(True, True)}


@pytest.mark.slow
def test_a_plan_finds_its_fault_beside_itself_and_is_replayed_from_another_directory(
    typed, splitbrain, tmp_path
):
    first = typed(PLANNED, *SIMULATED)
    assert first.code == 0, first.verdict.get("reason")
    second = splitbrain("replay", first.run, cwd=tmp_path)
    assert second.code == 0, second.err
    assert record_of(second)["spec"] == record_of(first)["spec"]


@pytest.mark.costly
def test_the_built_in_workloads_are_listed(typed):
    assert {"kv", "register"} <= {row["name"] for row in typed(LISTED).verdict["workloads"]}


@pytest.mark.slow
def test_a_bug_without_a_plan_asks_for_one(splitbrain, examples):
    ended = splitbrain("run", f"{examples}/counter.py:Counters", "--bug", "forgetful")
    assert ended.code == 64
    assert "--faults or --plan" in ended.err
