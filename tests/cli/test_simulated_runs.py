"""Whole runs in simulation: the same command, gates and verdicts, and the same bytes twice."""

import json

import pytest

PLAN = {
    "version": 2,
    "seed": 3,
    "duration": 8.0,
    "recovery": 4.0,
    "faults": [
        {"id": "cut", "fault": "partition", "at": 1.0, "for": 2.0, "parameters": {"shape": "leader-alone"}},
        {"id": "kill", "fault": "kill", "at": 4.0, "for": 2.0, "target": "leader"},
    ],
}


@pytest.fixture(scope="session")
def planned(tmp_path_factory):
    """The arguments of a Raft that loses its leader twice."""
    path = tmp_path_factory.mktemp("plans") / "plan.json"
    path.write_text(json.dumps(PLAN))
    return ("raft", "--on", "sim", "--plan", str(path), "--rate", "50")


@pytest.mark.slow
def test_a_healthy_raft_is_valid_in_simulation_and_every_gate_holds(splitbrain):
    # The check of liveness needs a majority that stays up for long, and the default faults have blackouts.
    faults = ("--faults", "partition,kill,pause")
    ended = splitbrain("run", "raft", "--on", "sim", *faults, "--time-limit", 20, "--seed", 1, "--rate", 60)
    assert ended.code == 0, ended.verdict.get("reason")
    assert ended.failed_sanity_checks == set()
    checked = {check["checker"] for check in ended.verdict["checks"]}
    assert checked >= {"linearizable", "raft", "crash", "liveness"}
    assert ended.verdict["trace"]


@pytest.mark.slow
def test_every_verdict_names_faults_that_the_system_does_not_promise_to_survive(
    shared_run, splitbrain, tmp_path
):
    said = (
        "beyond the fault model of primary-backup: it doesn't claim to survive clock-skew (see its "
        "`tolerates`)."
    )
    few = ("primary-backup", "--faults", "clock-skew")
    valid = shared_run(*few, "--on", "sim", "--time-limit", 5, "--seed", 1, "--rate", 30)
    assert valid.code == 0
    for ended in (valid, splitbrain("check", valid.run), splitbrain("replay", valid.run)):
        assert ended.verdict["reason"].endswith(said)
    # A disk that forgets what it claimed to have synced: no protocol is to blame.
    found = splitbrain("explore", "kv", "--faults", "lost-sync,power-cut", "--runs", 100, "--store", tmp_path)
    assert found.code == 1
    again = splitbrain("replay", found.verdict["violations"][0]["file"])
    assert again.code == 1
    for ended in (found, again):
        assert ended.verdict["reason"].endswith(
            "kv: it doesn't claim to survive lost-sync (see its `tolerates`)."
        )
    tolerated = shared_run("kv", "--on", "sim", "--time-limit", 8, "--seed", 1, "--rate", 20)
    assert "`tolerates`" not in tolerated.verdict["reason"]


@pytest.mark.slow
def test_a_run_that_is_judged_without_time_is_not_judged_valid(shared_run, splitbrain):
    ended = shared_run("kv", "--on", "sim", "--time-limit", 8, "--seed", 1, "--rate", 20)
    assert ended.code == 0, ended.verdict.get("reason")
    assert splitbrain("check", ended.verdict["run"], "--time-limit", 0).code == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("system", "bug", "kinds"),
    [
        ("raft", "unconfirmed-read", {"LIN"}),
        ("raft", "forget-vote", {"ES", "LIN", "LC", "SMS", "LM"}),
        ("kv", "ack-before-sync", {"LIN"}),
    ],
)
def test_a_seeded_bug_is_detected_in_simulation_by_the_plan_of_real_runs(shared_run, system, bug, kinds):
    ended = shared_run(system, "--bug", bug, "--on", "sim", "--seed", 1, "--rate", 60)
    assert ended.code == 1, ended.verdict.get("reason")
    assert ended.kinds & kinds
    assert ended.kinds <= kinds | {"LC", "SMS", "LM"}


@pytest.mark.slow
def test_one_seed_gives_one_history_and_one_trace_under_any_hash_seed(
    shared_run, splitbrain, planned, monkeypatch
):
    one = shared_run(*planned, "--seed", 9)
    assert one.code in (0, 2), one.err
    monkeypatch.setenv("PYTHONHASHSEED", "4711")
    other = splitbrain("run", *planned, "--seed", 9)
    assert one.verdict["trace"] == other.verdict["trace"]
    history, again = ((each.run / "history.jsonl").read_bytes() for each in (one, other))
    assert history == again
    assert len(history) > 10_000


@pytest.mark.slow
def test_another_seed_gives_another_trace(shared_run, splitbrain, planned):
    other = splitbrain("run", *planned, "--seed", 1, "--fail-fast")
    assert other.verdict["trace"] != shared_run(*planned, "--seed", 9).verdict["trace"]


@pytest.mark.slow
def test_a_system_of_ones_own_runs_in_simulation_too(splitbrain, examples):
    ended = splitbrain(
        "run",
        f"{examples / 'counter.py'}:Counters",
        *("--on", "sim", "--faults", "kill", "--time-limit", 12, "--seed", 2, "--rate", 50),
    )
    assert ended.code == 0, ended.verdict.get("reason")
    assert ended.verdict["operations"] > 100


@pytest.mark.slow
def test_a_node_that_reads_the_clock_makes_a_simulated_run_inconclusive_and_names_the_step(
    splitbrain, tmp_path
):
    (tmp_path / "hasty.py").write_text(
        "import time\n"
        "from splitbrain.systems.kv.node import KvNode\n"
        "from splitbrain.systems.kv.system import KvSystem\n"
        "from splitbrain.systems.topology import Role\n"
        "class Hasty(KvNode):\n"
        "    def serve_any(self, request, operation):\n"
        "        self.note('read-clock', at=time.time_ns())\n"
        "        super().serve_any(request, operation)\n"
        "class HastySystem(KvSystem):\n"
        "    name = 'hasty'\n"
        "    roles = {'server': Role(Hasty, 1)}\n"
        "    bugs = ()\n"
    )
    ended = splitbrain(
        "run",
        f"{tmp_path / 'hasty.py'}:HastySystem",
        *("--on", "sim", "--faults", "none", "--time-limit", 3, "--seed", 1, "--rate", 20),
    )
    assert ended.code == 2
    assert ended.failed_sanity_checks == {"trace-repeats"}
    (sanity_check,) = [each for each in ended.verdict["gates"] if each["gate"] == "trace-repeats"]
    assert "read-clock" in sanity_check["observed"]
    assert "time.time_ns" in sanity_check["observed"]


@pytest.mark.costly
def test_only_a_run_with_code_of_the_user_is_repeated(splitbrain, examples):
    def is_repeated(system):
        ended = splitbrain("run", system, "--on", "sim", "--faults", "none", "--time-limit", 1, "--seed", 1)
        return "trace-repeats" in [each["gate"] for each in ended.verdict["gates"]]

    assert is_repeated(f"{examples}/volatile.py:Volatile")
    assert not is_repeated("kv")


@pytest.mark.slow
@pytest.mark.parametrize(("system", "bug"), [("raft", "unconfirmed-read"), ("raft", "forget-vote")])
def test_fail_fast_ends_a_simulated_run_at_its_first_violation(shared_run, splitbrain, system, bug):
    """One is seen by the clients, the other in the notes of the nodes."""
    whole = shared_run(system, "--bug", bug, "--on", "sim", "--seed", 1, "--rate", 60)
    ended = splitbrain(
        *("run", system, "--bug", bug, "--on", "sim", "--seed", 1, "--rate", 60, "--fail-fast")
    )
    assert (whole.code, ended.code) == (1, 1)
    assert ended.kinds <= whole.kinds
    assert ended.verdict["operations"] < whole.verdict["operations"]
    assert " The run was stopped at the first violation." in ended.verdict["reason"]


@pytest.mark.slow
def test_fail_fast_leaves_a_healthy_simulated_run_as_it_is(shared_run, splitbrain, planned):
    ended = splitbrain("run", *planned, "--seed", 9, "--fail-fast")
    assert ended.verdict["trace"] == shared_run(*planned, "--seed", 9).verdict["trace"]


@pytest.mark.slow
def test_a_size_that_a_bugs_plan_does_not_fit_is_refused_by_that_plans_name(splitbrain):
    ended = splitbrain("run", "quorum-kv", "--bug", "small-quorum", "--nodes", 3, "--on", "sim")
    assert ended.code == 64
    assert "The plan of small-quorum doesn't fit 3 nodes" in ended.err
