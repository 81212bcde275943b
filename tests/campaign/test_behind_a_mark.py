"""A mark holds only for its settings, and a night looks for a second bug behind it."""

import json
from datetime import date
from math import inf
from pathlib import Path
from types import SimpleNamespace

import pytest

from splitbrain.campaign.known_rates import has_grown
from splitbrain.main import main
from splitbrain.search import marked_seeds
from splitbrain.search.marked_seeds import newly_failing
from splitbrain.store.findings.configuration import configuration_of
from splitbrain.store.findings.known import Marks
from splitbrain.store.findings.marks import Remark, read_remarks
from splitbrain.store.findings.outages import outage_id, outage_id_of
from splitbrain.store.findings.scope import Failure
from splitbrain.store.run_journals import RunResult
from tests.campaign.test_weeks import make_nights_short

LEDGER = """
from splitbrain.systems import KeyValueMachine, Node, Role, System
from splitbrain.workloads.register import ReadWriteWorkload

DIVISORS = {divisors}


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.is_serving = False

    def serve_any(self, request, operation):
        self.is_serving = True
        self.timer("due", request, operation, delay={delay})

    def when_due(self, request, operation):
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        divisors = DIVISORS[self.settings["sync"]]
        is_lost = operation["type"] == "write" and any(operation["value"] % each == 0 for each in divisors)
        if self.is_serving or not is_lost:
            self.reply(request, self.machine.apply(operation))


class Few(ReadWriteWorkload):
    name, most_operations = "few", 30


class Ledger(System):
    name, summary, recovery = "ledger", "a store whose restart loses some writes", 0.5
    roles, workloads, tolerates = {{"store": Role(Store)}}, ("./ledger.py:Few",), ("kill", "pause")
    settings, variations, defaults = {{"sync": "always", "batch": 1}}, {{"batch": (2, 3)}}, {{"rate": 10}}
"""
NIGHT = """
runs = 60
shrink = 0
tests = [{system = "./ledger.py:Ledger", settings = {sync = ["always", "lazy"]}, runs = 30}]
canary = [{system = "./ledger.py:Ledger", settings = {sync = "never"}}]
"""
FINDING = "db-lin-3f9a2c"


@pytest.fixture
def night(tmp_path, monkeypatch, capfd):
    """Return a function that makes a night in which each setting loses the multiples of some numbers."""
    monkeypatch.chdir(tmp_path)
    make_nights_short(monkeypatch)
    monkeypatch.setattr(marked_seeds, "MOST_SEEDS", 60)

    def night(*, lazy, always=(), delay=0.001, seed):
        divisors = {"always": always, "lazy": lazy, "never": (1,)}
        Path("ledger.py").write_text(LEDGER.format(divisors=divisors, delay=delay))
        Path("night.toml").write_text(f"seed = {seed}{NIGHT}")
        capfd.readouterr()
        main(["campaign", "night.toml", "--jobs=1", "--allow=.", "--json"])
        return json.loads(capfd.readouterr().out)

    return night


def verdicts(summary):
    return [test["verdict"] for test in summary["tests"]]


@pytest.mark.slow
def test_a_mark_covers_its_own_bug_with_its_own_settings_and_nothing_else(night):
    first = night(lazy=(3,), seed=0)
    (finding,) = first["findings"]
    assert (verdicts(first), first["canaries"][0]["convicted"]) == (["valid", "invalid"], True)
    assert finding["told_settings"].endswith("It did not show with the default settings (30 runs).")
    assert finding["of"] == 60, "the canary's runs are not counted"
    assert main(["findings", "known", finding["id"], "--until=2999-01-01", "--allow=."]) == 0
    assert read_remarks(Path("store"))[finding["id"]].settings == (("sync=lazy",),)

    assert night(lazy=(3,), seed=100)["exit_code"] == 0

    worse = night(lazy=(3, 2), seed=200)
    assert (verdicts(worse), "A second bug may hide" in worse["reason"]) == (["valid", "unknown"], True)

    strict = night(lazy=(3,), always=(3,), seed=0)
    assert verdicts(strict) == ["invalid", "valid"]
    assert strict["findings"][0]["id"] == f"{finding['id']}-with-default-settings"
    assert "did not show" not in strict["findings"][0]["told_settings"]

    assert main(["findings", "known", finding["id"], "--until=2999-01-01", "--any-setting", "--allow=."]) == 0
    assert night(lazy=(3,), always=(3,), seed=0)["exit_code"] == 0


def mark_the_finding(night, **divisors):
    (finding,) = night(**divisors, seed=0)["findings"]
    assert main(["findings", "known", finding["id"], "--until=2999-01-01", "--allow=."]) == 0
    return finding["id"]


@pytest.mark.slow
def test_a_rare_second_bug_is_suspected_even_after_the_timing_has_moved(night, monkeypatch):
    monkeypatch.setattr(marked_seeds, "MOST_SEEDS", 200)
    monkeypatch.setattr(marked_seeds, "CPU_SECONDS", inf)
    finding = mark_the_finding(night, lazy=(5,))
    assert "A second bug may hide" in night(lazy=(5, 23), seed=100)["reason"]

    assert night(lazy=(5,), delay=0.002, seed=200)["exit_code"] == 0
    assert len(read_remarks(Path("store"))[finding].controls) == 2
    assert "A second bug may hide" in night(lazy=(5, 7), delay=0.002, seed=300)["reason"]


@pytest.mark.slow
def test_a_night_without_time_for_the_marked_seeds_does_not_pass(night, monkeypatch):
    finding = mark_the_finding(night, lazy=(3,))
    monkeypatch.setattr(marked_seeds, "monotonic", lambda: inf)
    summary = night(lazy=(3,), seed=100)
    assert verdicts(summary) == ["valid", "unknown"]
    assert [(undone["what"], undone["name"]) for undone in summary["undone"]] == [("seeds", finding)]


@pytest.mark.parametrize(
    ("marked", "run", "added"),
    [
        ((("reads=stale",),), ("reads=stale",), ""),
        ((("reads=stale",),), (), "-with-default-settings"),
        (((),), ("reads=stale",), "-with-reads-stale"),
        (((),), None, ""),  # a run of an earlier release
        (None, ("reads=stale",), ""),  # a mark of an earlier release
        ("any", ("reads=stale",), ""),
    ],
)
def test_a_failure_with_other_settings_is_another_finding(marked, run, added):
    marks = Marks({FINDING: Remark(known_until=date.max, needs=(), settings=marked)})
    finding = marks.finding_of(Failure(FINDING, "", (), settings=run))
    assert (finding, marks.is_known(finding)) == (FINDING + added, not added)


@pytest.mark.parametrize(
    ("settings", "faults", "is_known"), [((), ("kill",), True), (("a=1",), ("kill",), False), ((), (), False)]
)
def test_known_outages_cover_only_those_with_their_settings_and_faults(settings, faults, is_known):
    marks = Marks({outage_id("db"): Remark(known_until=date.max, needs=(("kill",),), settings=((),))})
    run = marks.with_outage_named(RunResult(system="db", started="", settings=settings, faults=faults))
    assert marks.is_known(outage_id_of(run)) is is_known


@pytest.mark.parametrize(
    ("settings", "configuration"),
    [
        ({"reads": "strict", "every": 20, "range": (1, 2)}, ()),
        ({"every": 7, "reads": "stale"}, ("every=7", "reads=stale")),
        ({"password": "hunter2", "peer": "db://me:hunter2@host"}, ("peer=db://me:[secret]@host",)),
        ({"peer": "db://me:[secret password 5f0c1e2a9b7d]@host"}, ("peer=db://me:[secret]@host",)),
        ({"server.image": "docker.io/library/db:7@sha256:ab", "server.skip_idle": "5"}, ()),
        ({"server.image": "db:8@sha256:cd"}, ("server.image=db:8",)),
        ({"time_scale": 4, "attempt_timeout": 2.0, "hash_seed": 3}, ()),
    ],
)
def test_a_configuration_has_only_what_the_user_chose(settings, configuration):
    system = SimpleNamespace(
        settings={"reads": "strict", "every": 100, "range": [1, 2]},
        variations={"every": (20,)},
        defaults={},
        image="db:7",
    )
    assert configuration_of(system, settings) == configuration


@pytest.mark.parametrize(
    ("before", "now", "seeds"),
    [
        ("ab!c", "ab!c", []),
        ("ab!c", "a!!c", [1]),
        ("ab!c", "x!!c", []),  # the timing has moved
        ("ab!c", "a!xc", []),
        ("ab!" + "c" * 20, "x!!" + "c" * 20, [1]),  # a rare bug also changes a history without harm
        ("ab!" + "c" * 20, "x!y" + "c" * 20, []),
        ("ab!c", "a?!c", []),  # that is another finding
        ("a" * 12 + "!", "!" * 11 + "x!", [*range(11)]),
    ],
)
def test_a_seed_that_fails_only_now_is_suspect_unless_timing_explains_it(before, now, seeds):
    assert newly_failing(before, now) == seeds


@pytest.mark.parametrize(
    ("before", "now", "is_suspect"),
    [
        ((20, 100), (9, 10), True),
        ((20, 100), (5, 10), False),
        ((10_000, 100_000), (1200, 10_000), False),
        ((10_000, 100_000), (1600, 10_000), True),
        ((0, 0), (10, 10), False),
    ],
)
def test_a_known_finding_is_suspect_once_it_is_much_more_frequent(before, now, is_suspect):
    assert has_grown(*before, *now) is is_suspect


def test_the_outcomes_of_another_release_count_only_by_their_rate():
    assert newly_failing("abcdefghij", "a!cdefghij") == [1]
    assert newly_failing("abcdefghij", "a!cdefghij", is_exact=False) == []
    assert newly_failing("a" * 20, "!" * 12 + "b" * 8, is_exact=False) == list(range(12))
