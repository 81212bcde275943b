"""Whatever a campaign file, a fault plan or a hosts file holds, it is read or refused: never a traceback."""

import copy
import json
from contextlib import suppress

import pytest
import tomlkit
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.backends.hosts.inventory import read_host, read_hosts
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.errors import UsageError
from splitbrain.plugins import registry
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.simulate import simulate

SEEDED = settings(derandomize=True, deadline=None, database=None, max_examples=150)

CAMPAIGN = """\
hours = 1
seed = 1
false-alarms = 0.01
[[tests]]
system = ["kv"]
weight = 2
[[tests]]
system = "kv"
on = "ssh"
hosts = ["localhost"]
nodes = 1
workload = "register"
faults = "kill"
promise = "linearizable"
time-limit = 5
rate = 10
concurrency = 2
bounds = ["p99<=50ms"]
[[known]]
system = "kv"
kind = "LIN"
until = 2030-01-31
[[canary]]
system = "kv"
bug = "ack-before-sync"
"""
TRIGGER = {"effect": "send vote", "where": {"granted": True}, "node": "any", "skip": 0, "after": 0.1}
PLAN = {
    "version": 2,
    "seed": 1,
    "duration": 0.3,
    "recovery": 0.1,
    "faults": [
        {"id": "a", "fault": "partition", "at": 0.1, "for": 0.1, "parameters": {"shape": "halves"}},
        {"id": "b", "fault": "kill", "when": TRIGGER, "for": 0.1, "target": "triggered"},
        {"id": "c", "fault": "slow", "at": 0.1, "for": 0.1, "target": ["n1"], "parameters": {"delay": 0.1}},
        {"id": "d", "fault": "clock-jump", "at": 0.1, "for": 0.1, "parameters": {}},
    ],
}
HOSTS = "# two\nlocalhost ports=7000-7010 via=openssh\nme@127.0.0.2 address=127.0.0.2 folder='/a b'\n"

WORDS = [
    *(
        "",
        " ",
        "\0",
        "\n",
        "`",
        "²",
        "a" * 5000,
        ":",
        "/:",
        "./\0.py:A",
        "a:b",
        ",",
        "=",
        "n=1",
        "none",
        "sim",
    ),
    *("raft", "n1", "leader", "all", "p99<=nan", "p99<=1e999s", "throughput>=0%", *registry.names("faults")),
]
NUMBERS = [0, -1, 2, 0.25, 1e-300, 1e99, 2**63 - 1, float("inf"), float("nan")]
SCALARS = st.sampled_from(WORDS) | st.sampled_from(NUMBERS) | st.booleans() | st.text(max_size=4)
KEYS = st.sampled_from(["", "a b", "`", "é", "until", "runs", "target", "rate", "offset", "loss", "bug"])
VALUES = SCALARS | st.lists(SCALARS, max_size=2) | st.dictionaries(KEYS, SCALARS, max_size=1)


def places(value):
    """Yield each container in a document, with each of its keys."""
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield value, key
            yield from places(value[key])


@st.composite
def changed(draw, document):
    """A document with a value replaced, removed or added."""
    document = copy.deepcopy(document)
    container, key = draw(st.sampled_from([*places(document)]))
    how = draw(st.sampled_from(["replace", "replace", "remove", "add"]))
    if how == "remove":
        del container[key]
    else:
        container[draw(KEYS) if how == "add" and isinstance(container, dict) else key] = draw(VALUES)
    return document


@st.composite
def damaged(draw, text):
    """The bytes of a text, with a few of them replaced."""
    data = text.encode()
    at = draw(st.integers(0, len(text)))
    put = draw(st.binary(max_size=3) | st.sampled_from([*WORDS, '"', "'", "\\", "9" * 5000]).map(str.encode))
    return data[:at] + put + data[at + draw(st.integers(0, 20)) :]


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    return tmp_path_factory.mktemp("settings") / "file"


def run_plan(file):
    prepared = prepare(RunOptions("raft", on="sim", nodes="3", rate=10, plan=str(file)))
    plan = prepared.spec.plan
    if plan.duration + plan.recovery < 1:
        simulate(prepared.spec, prepared.resolved)
    return plan


@pytest.mark.slow
@SEEDED
@given(
    changed(tomlkit.parse(CAMPAIGN).unwrap()).map(lambda each: tomlkit.dumps(each).encode())
    | damaged(CAMPAIGN)
)
def test_any_campaign_file_has_tests_or_is_refused(file, content):
    file.write_bytes(content)
    with suppress(UsageError):
        plan, tests = read_plan(file)
        assert sum(not each.canary for each in tests) >= len(plan.tests)


@SEEDED
@given(changed(PLAN).map(lambda each: json.dumps(each).encode()) | damaged(json.dumps(PLAN)))
@pytest.mark.slow
def test_any_plan_runs_or_is_refused(file, content):
    file.write_bytes(content)
    with suppress(UsageError):
        assert run_plan(file).duration <= 1_000_000


@pytest.mark.costly
@SEEDED
@given(damaged(HOSTS))
def test_any_hosts_file_is_read_as_it_would_be_written_or_is_refused(file, content):
    file.write_bytes(content)
    try:
        hosts = read_hosts(file)
    except UsageError:
        return
    assert tuple(read_host(each.line()) for each in hosts) == hosts


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\r\n", "\r"])
@pytest.mark.parametrize(
    ("text", "read"),
    [(CAMPAIGN, read_plan), (json.dumps(PLAN, indent=1), run_plan), (HOSTS, read_hosts)],
    ids=["campaign", "plan", "hosts"],
)
def test_a_file_means_the_same_however_an_editor_saved_it(file, text, read, encoding, end):
    file.write_text(text, encoding="utf-8")
    usual = read(file)
    file.write_bytes(text.replace("\n", end).encode(encoding))
    assert read(file) == usual
