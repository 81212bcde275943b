"""Outages and crashes that one real run can't settle. `judging/test_search_oracle.py` has whole searches."""

import json
import shlex
from functools import partial
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.judging.repeats.longer_faults import lengthened
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.real import runs
from splitbrain.search.real.follow_up import PlannedRun, was_swamped
from tests.fixtures.results import stored
from tests.servers.test_runs import TOY, splitbrain, variant

SEARCH = ("--on=local", "--faults=pause", "--jobs=1", "--shrink=0", "--json")
COUNTING = """workloads, defaults, recovery = ("read-write",), {"rate": 40}, 1.0

    def form(self, dbs):
        with Path(__file__).with_name("runs").open("a") as file:
            file.write(".")
            self.run, self.formed = file.tell(), time.monotonic()
"""


def test_a_fault_is_lengthened_with_those_around_it_and_later_ones_wait():
    faults = {"before": (0, 2), "around": (0, 9), "it": (1, 6), "after": (5, 4)}
    plan = Plan(
        0, 10, 1, tuple(PlannedFault(name, "pause", lasts, at) for name, (at, lasts) in faults.items())
    )
    longer = lengthened(plan, ["it"], 20)
    assert [(fault.at, fault.lasts) for fault in longer.faults] == [(0, 2), (0, 26), (1, 23), (22, 4)]
    assert longer.duration == 27
    assert lengthened(longer, ["it"], 20) == longer


@pytest.mark.parametrize(
    ("demands", "has_room"), [([0.5, 0.5], True), ([1.1, 1.1], True), ([1.9, 1.9, 1.9, 0.2], False)]
)
def test_a_cluster_that_rests_for_a_moment_makes_no_room_for_another(monkeypatch, demands, has_room):
    machine = {"monotonic": 0.0, "idle_seconds": 0.0, "cores": 2}
    for name in machine:
        monkeypatch.setattr(runs, name, partial(machine.get, name))
    capacity = runs.Capacity(None)
    answers = []
    for demand in demands:
        machine["monotonic"] += 2
        machine["idle_seconds"] += 2 * (2 - demand)
        answers.append(capacity.has_room(1))
    assert answers[-1] is has_room


@pytest.mark.parametrize(("cores", "idle", "has_room"), [(2, 0.4, True), (2, 0.2, False), (1, 0.4, False)])
def test_an_urgent_run_needs_only_some_of_another_core(monkeypatch, cores, idle, has_room):
    machine = {"monotonic": 0.0, "idle_seconds": 0.0, "cores": cores}
    for name in machine:
        monkeypatch.setattr(runs, name, partial(machine.get, name))
    urgent = runs.Capacity(None)
    usual = runs.Capacity(None)
    machine.update(monotonic=2, idle_seconds=2 * idle)
    assert urgent.has_room(cores, ended=0, is_urgent=True) is has_room
    assert not usual.has_room(cores, ended=0)


def test_a_busy_machine_gets_some_light_clusters_until_one_has_an_outage(monkeypatch):
    for name, value in {"monotonic": 0.0, "idle_seconds": 0.0, "cores": 2}.items():
        monkeypatch.setattr(runs, name, lambda value=value: value)
    capacity = runs.Capacity(None, runs.OF_SIMULATORS_CASES)
    assert [capacity.has_room(running) for running in (3, 4)] == [True, False]
    load = SimpleNamespace(rate=10)
    capacity.back_off(3, load, load, has_served=False)
    assert [capacity.has_room(running) for running in (1, 2)] == [True, False]


@pytest.mark.parametrize(("ended", "has_room"), [(0, False), (1, True)])
def test_there_are_no_more_clusters_than_cores_until_a_run_has_ended(monkeypatch, ended, has_room):
    machine = {"monotonic": 0.0, "idle_seconds": 0.0, "cores": 2}
    for name in machine:
        monkeypatch.setattr(runs, name, partial(machine.get, name))
    capacity = runs.Capacity(None)
    machine.update(monotonic=2, idle_seconds=4)
    assert capacity.has_room(2, ended=ended) is has_room


@pytest.mark.parametrize(
    ("throughput", "causes", "expected"), [(40, [], True), (400, [], False), (40, ["interrupted"], False)]
)
def test_only_a_heavy_load_that_swamped_the_system_is_left_out_of_its_follow_up(throughput, causes, expected):
    assert (
        was_swamped(stored({"measurements": {"throughput": throughput}, "causes": causes}), 300) is expected
    )


def test_calm_runs_win_a_cluster_back_and_more_are_needed_after_each_setback(monkeypatch):
    clock = count(step=2)
    monkeypatch.setattr(runs, "monotonic", partial(next, clock))
    monkeypatch.setattr(runs, "idle_seconds", lambda: runs.cores() * next(clock))
    usual = prepare(RunOptions(f"{TOY}:Toy", "local", faults=())).spec
    capacity = runs.Capacity(None)
    for needed in (2, 4):
        capacity.back_off(2, RunOptions("toy"), usual, has_served=False)
        for _ in range(needed):
            assert not capacity.has_room(1)
            capacity.recover()
        assert (capacity.has_room(1), capacity.has_room(2)) == (True, False)


def test_a_load_that_starved_the_machine_is_halved():
    usual = prepare(RunOptions(f"{TOY}:Toy", "local", faults=(), rate=100, concurrency=6)).spec
    capacity = runs.Capacity(None)
    heavy = RunOptions("toy", rate=1000, concurrency=18)
    assert capacity.fitted(heavy, usual) == heavy
    capacity.back_off(1, heavy, usual, has_served=True)
    assert capacity.fitted(heavy, usual) == RunOptions("toy", rate=500, concurrency=9)
    assert capacity.fitted(RunOptions("toy"), usual) == RunOptions("toy")
    capacity.give_up_heavy_loads()
    assert capacity.fitted(heavy, usual) == RunOptions("toy", rate=100, concurrency=6)


@pytest.mark.cluster
@pytest.mark.slow
def test_a_crash_while_a_later_cluster_forms_is_a_finding_and_a_search_goes_on_once_it_is_known(tmp_path):
    system = variant(tmp_path, f'{COUNTING}        if self.run > 1: self.ask(dbs[0], "crash")')
    first = json.loads(splitbrain("explore", system, *SEARCH, "--runs=3", folder=tmp_path).stdout)
    (found,) = first["violations"]
    assert (found["kind"], found["known"], found["seeds"][0]) == ("CRASH", False, 1)
    for command in ("check", "replay"):
        assert splitbrain(command, found["run"], folder=tmp_path).returncode == 1
    assert splitbrain("report", found["run"], "--issue=issue", folder=tmp_path).returncode == 0
    splitbrain("findings", "known", found["finding"], "--until=2999-01-01", folder=tmp_path)
    (tmp_path / "runs").unlink()
    second = json.loads(splitbrain("explore", system, *SEARCH, "--runs=3", folder=tmp_path).stdout)
    assert (second["valid"], second["runs"], second["violations"][0]["known"]) == (False, 3, True)


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize(("bad_runs", "code"), [(1, 0), (3, 2)])
def test_a_campaign_repeats_an_outage_and_says_how_to_settle_one_that_stays(tmp_path, bad_runs, code):
    refusing = f"""
    def write(self, db, key, value):
        if self.run <= {bad_runs} and 1 < time.monotonic() - self.formed < 4: raise Failed("not now")
        super().write(db, key, value)"""
    system = variant(tmp_path, COUNTING + refusing)
    test = f'system = "{system}"\non = "local"\nfaults = "none"\ntime-limit = 6\n'
    (tmp_path / "night.toml").write_text(f"runs = 1\nseed = 1\n[[tests]]\n{test}")
    ended = splitbrain("campaign", "night.toml", "--allow=.", "--jobs=1", "--json", folder=tmp_path)
    assert ended.returncode == code, ended.stdout + ended.stderr
    assert len((tmp_path / "runs").read_text()) > 1
    (tmp_path / "runs").write_text("...")
    commands = [shlex.split(command)[1:] for command in json.loads(ended.stdout)["settle"]]
    assert [splitbrain(*words, folder=tmp_path).returncode for words in commands] == [0] * bool(code)


@pytest.mark.cluster
@pytest.mark.slow
def test_a_server_that_answers_after_our_timeout_is_not_convicted(tmp_path):
    slow = """
    def ask(self, db, *request):
        time.sleep(0.5 * (time.monotonic() - self.formed > 2))
        return super().ask(db, *request)"""
    options = ("--on=local", "--faults=none", "--time-limit=4", "--operation-timeout=0.3", "--seed=1")
    ended = splitbrain("run", variant(tmp_path, COUNTING + slow), *options, folder=tmp_path)
    assert ended.returncode in (0, 2), ended.stdout


@pytest.mark.cluster
@pytest.mark.slow
def test_a_control_that_serves_takes_the_excuse_from_a_busy_machine(tmp_path):
    hanging = """
    def ask(self, db, *request):
        time.sleep(60 * (not self.is_control and time.monotonic() - self.formed > 2))
        return super().ask(db, *request)

    def connect(self, node, timeout):
        self.is_control = ".control" in str(node.folder) + str(Path("/proc/self/fd/2").resolve())
        return super().connect(node, timeout)

from splitbrain.runner.starvation import Starvation
Starvation.reason = lambda *_: 'no core'"""
    options = RunOptions(variant(tmp_path, COUNTING + hanging), "local", seed=1)
    verdict = PlannedRun(options, Plan(1, 4), 2, has_control=True).start(tmp_path / "store", 120).wait()
    assert [violation.kind for violation in verdict.violations] == ["LIVE"], verdict.reason
    assert json.loads(Path(verdict.run, "second-run.json").read_text())["served_beside"]
