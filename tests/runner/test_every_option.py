"""Each option of a run takes effect on each backend, or is refused there. None is ignored in silence."""

import json
from pathlib import Path

import pytest

import splitbrain
from splitbrain.errors import UsageError
from splitbrain.spec.options import OPTIONS

STORE = f"{Path(__file__).parents[1] / 'judging' / 'lessened.py'}:Single"
USUAL = {"system": "kv", "faults": [], "time_limit": 1, "rate": 40, "seed": 1}
PAUSE = {"id": "the-pause", "fault": "pause", "at": 0.2, "for": 0.8}
BACKENDS = [
    "sim",
    pytest.param("local", marks=[pytest.mark.slow, pytest.mark.cluster]),
    pytest.param("netns", marks=[pytest.mark.slow, pytest.mark.cluster, pytest.mark.needs("ip", "nft")]),
]


class Run:
    """What a run left, as far as an option shows in it."""

    def __init__(self, verdict):
        self.verdict = verdict
        self.path = Path(verdict.run)
        self.lines = [json.loads(line) for line in (self.path / "history.jsonl").read_text().splitlines()]
        self.outcome = json.loads((self.path / "run.json").read_text())["outcome"]
        self.invoked = [line for line in self.lines if line["type"] == "invoke"]
        self.before_the_end = [
            line for line in self.invoked if line["time"] < self.outcome["ending"]["final"]
        ]
        self.checks = {check.checker for check in verdict.checks}

    def longest_fault(self):
        return max(fault["ended"] - fault["began"] for fault in self.outcome["faults"]) / 1e9


EFFECTS = {
    "workload": ({"workload": "register"}, lambda run: "cas" in {line["f"] for line in run.invoked}),
    "workload_options": (
        {"workload_options": {"keys": 1, "mix": 1}, "workload": "register"},
        lambda run: {line["key"] for line in run.invoked[:10]} == {"k0"},
    ),
    "faults": (
        {"faults": ["pause"], "time_limit": 6},
        lambda run: run.outcome["faults"][0]["fault"] == "pause",
    ),
    "plan": (
        {"plan": [PAUSE]},
        lambda run: [fault["id"] for fault in run.outcome["faults"]] == ["the-pause"],
    ),
    "nodes": ({"system": "quorum-kv", "nodes": 3}, lambda run: len(run.outcome["nodes"]) == 3),
    "time_limit": ({"time_limit": 3}, lambda run: 3 <= run.outcome["ending"]["final"] / 1e9 < 30),
    "rate": ({"rate": 4, "time_limit": 2}, lambda run: len(run.before_the_end) < 40),
    "concurrency": ({"concurrency": 1}, lambda run: {line["process"] for line in run.invoked} == {0}),
    "operation_timeout": (
        {"operation_timeout": 0.2, "plan": [PAUSE]},
        lambda run: "info" in {line["type"] for line in run.lines if line["process"] != "nemesis"},
    ),
    "fault_interval": (
        {"faults": ["pause"], "fault_interval": 1, "time_limit": 6},
        lambda run: run.longest_fault() < 2,
    ),
    "seed": ({"seed": 77}, lambda run: run.path.name.endswith("-77")),
    "bugs": (
        {"bugs": ["ack-before-sync"]},
        lambda run: "seeded-bug-found" in {sanity_check.gate for sanity_check in run.verdict.gates},
    ),
    "max_staleness": ({"max_staleness": "200ms"}, lambda run: "up to 200 ms" in run.verdict.checks[0].reason),
    "consistency": (
        {"consistency": "sequential", "workload": "register"},
        lambda run: "sequential" in run.checks,
    ),
    "model": (
        {"model": "cas-register", "workload": "register"},
        lambda run: run.verdict.model == "cas-register",
    ),
    "promises": ({"promises": ["assertions"]}, lambda run: "assertions" in run.checks),
    "settings": (
        {"system": STORE, "settings": {"how": "refuses"}, "plan": [{**PAUSE, "fault": "kill"}]},
        lambda run: "fail" in {line["type"] for line in run.lines[-10:]},
    ),
    "require": (
        {"require": "p99<=0.000001ms"},
        lambda run: [bound.held for bound in run.verdict.requirements] == [False],
    ),
}
"""By option, a run with it, and what shows that it took effect."""

REFUSED = {
    "hosts": ["nowhere.invalid"],
    "image": "etcd:3",
    "program": "/bin/true",
    "upgrade_to": "/bin/true",
    "disk": "ext4",
    "spare": ["*.log"],
    "skip_idle": 60,
    "load": "true",
    "check": "true",
    "without": ["web"],
    "at": "redis://127.0.0.1:1/0",
    "begin": {"restart": "true"},
    "end": {"restart": "true"},
    "probe": {"restart": "true"},
    "commands": {"restart": {"begin": "true"}},
    "recovery": 5,
    "accept": ["production"],
}
"""The options that are for hosts, servers or running systems, each with a value."""


def run_with(options, on, folder):
    options = {**USUAL, **options}
    if "plan" in options:
        plan = {"version": 2, "seed": 1, "duration": 1.5, "recovery": 1, "faults": options["plan"]}
        (folder / "plan.json").write_text(json.dumps(plan))
        options |= {"plan": folder / "plan.json", "faults": None, "time_limit": None}
    return splitbrain.run(options.pop("system"), on=on, store=folder, **options)


def test_each_option_is_in_one_of_the_tables():
    assert sorted(OPTIONS) == sorted(["on", *EFFECTS, *REFUSED])


@pytest.mark.costly
@pytest.mark.sampled(24)
@pytest.mark.parametrize("on", BACKENDS)
@pytest.mark.parametrize("option", EFFECTS)
def test_an_option_takes_effect(option, on, tmp_path):
    options, has_taken_effect = EFFECTS[option]
    assert has_taken_effect(Run(run_with(options, on, tmp_path)))


@pytest.mark.parametrize("on", ["sim", "local", "netns"])
@pytest.mark.parametrize("option", REFUSED)
def test_an_option_that_would_have_no_effect_is_refused(option, on, tmp_path):
    with pytest.raises(UsageError):
        run_with({option: REFUSED[option]}, on, tmp_path)


@pytest.mark.costly
@pytest.mark.parametrize("on", BACKENDS)
def test_the_verdict_names_an_option_that_a_plan_overrules(on, tmp_path):
    verdict = run_with({"fault_interval": 3, "plan": [PAUSE]}, on, tmp_path)
    assert any(remark.startswith("--fault-interval had no effect") for remark in verdict.remarks)
