"""A node that loops, blocks or crawls is stopped, and what a node raises is always shown."""

import json
import signal
import textwrap

import pytest

from splitbrain.backends.sim import watchdog
from splitbrain.backends.sim.watchdog import StuckError, watching_steps
from splitbrain.main import main
from splitbrain.report.explore import ExplorationLine
from splitbrain.search import explore as campaigns
from splitbrain.search.explore import explore, search_task
from splitbrain.search.generate.space import Limits, Vocabulary
from splitbrain.search.task import Task
from splitbrain.search.verdict import judge

NODE = """\
import random, sys, threading, time
from splitbrain.systems import KeyValueMachine, Node

class Store(Node):
    def serve_any(self, request, operation):
{body}
        self.reply(request, KeyValueMachine().apply(operation))

    def helper(self):
        return 1
"""
BUSY_PROGRAM = """\
from splitbrain.systems import Service

class Busy(Service):
    workloads, nodes = ("echo",), 1

    def main(self):
        while True:
            pass

    def handle(self, op):
        return op
"""


@pytest.fixture
def system(tmp_path, monkeypatch):
    """Write a node whose handler begins, in line 6, with some code."""
    monkeypatch.setenv(watchdog.VARIABLE, "0.5")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))

    def write(body):
        (tmp_path / "mine.py").write_text(NODE.format(body=textwrap.indent(body, " " * 8)))
        return f"{tmp_path}/mine.py:Store"

    return write


@pytest.mark.costly
@pytest.mark.parametrize(
    "body",
    [
        "while self.helper(): pass",
        "threading.Event().wait()",
        "if hasattr(self, 'helper'):\n    try: time.sleep(999)\n    except: del Store.helper",
    ],
    ids=["loops", "blocks", "catches everything"],
)
def test_a_step_that_does_not_end_is_undecided_and_its_line_is_named(system, body, tmp_path, capsys):
    assert (
        main(["explore", system(body), "--jobs", "1", "--time-limit", "600", "--store", str(tmp_path)]) == 2
    )
    said = capsys.readouterr().err
    assert "did not end within 0.5 s" in said
    assert f"mine.py, line {7 if 'try' in body else 6}, in serve_any" in said


@pytest.mark.costly
def test_a_search_that_meets_a_loop_stops_and_names_the_seed(system):
    campaign = explore(Task(system("while True: pass"), (), Limits(), Vocabulary()), first=4, seeds=500)
    valid, reason = judge(campaign)
    assert (valid, campaign.runs) == ("unknown", 0)
    assert "Seed 4: A step of n" in reason


@pytest.mark.costly
def test_the_time_limit_holds_when_every_step_is_slow(system, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "600")
    monkeypatch.setattr(campaigns, "PILOT_SECONDS", 0)
    monkeypatch.setattr(campaigns, "STARTUP_SECONDS", 0)
    slow = system("time.sleep(30)")
    with pytest.raises(StuckError, match=r"without a crash, took more than 0\.3 s"):
        search_task(slow, (), Limits(), seconds=0.3)
    campaign = explore(Task(slow, (), Limits(), Vocabulary()), seconds=0.3)
    assert "No run finished in time" in judge(campaign)[1]


@pytest.mark.slow
def test_the_pilot_run_of_a_program_obeys_a_short_time(tmp_path, monkeypatch):
    monkeypatch.setenv(watchdog.VARIABLE, "600")
    (tmp_path / "busy.py").write_text(BUSY_PROGRAM)
    with pytest.raises(StuckError, match=r"without a crash, took more than 0\.1 s"):
        search_task(f"{tmp_path}/busy.py:Busy", (), Limits(), seconds=0.1)


@pytest.mark.parametrize("kept", [True, False], ids=["during the search", "while its findings are kept"])
@pytest.mark.slow
def test_an_interrupt_keeps_what_was_found(system, kept, tmp_path, capsys, monkeypatch, wait_until):
    def interrupt(*_arguments, violations=1, **_counts):
        # The SIGTERMs of one second are a single request, so a second interrupt takes that long.
        if violations:
            wait_until(lambda: signal.raise_signal(signal.SIGTERM), seconds=5)

    monkeypatch.delenv(watchdog.VARIABLE)
    monkeypatch.setattr(ExplorationLine, "campaign", interrupt)
    if not kept:
        monkeypatch.setattr("splitbrain.commands.explore.keep_case", interrupt)
    words = ["--jobs", "1", "--time-limit", "600", "--keep-going", "--store", str(tmp_path)]
    assert main(["explore", system("raise ValueError"), *words]) == 1
    said = capsys.readouterr().out
    assert "raised ValueError" in said
    assert "seed 0" in said
    assert bool([*tmp_path.rglob("replay.json")]) == kept


def test_the_alarm_of_the_caller_rings_during_a_simulation_and_is_kept(wait_until):
    rung = []
    handler = lambda *_: rung.append(True)  # noqa: E731  one expression
    before = signal.signal(signal.SIGALRM, handler)
    timer = signal.setitimer(signal.ITIMER_REAL, 0.2, 500)
    try:
        with watching_steps():
            wait_until(lambda: rung)
        assert signal.getsignal(signal.SIGALRM) is handler
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 400
        assert len(rung) == 1
    finally:
        signal.setitimer(signal.ITIMER_REAL, *timer)
        signal.signal(signal.SIGALRM, before)


@pytest.mark.parametrize(
    ("body", "code", "shown"),
    [
        ("raise ValueError(object())", 1, "raised ValueError: <object object> (mine.py, line 6"),
        ("sys.exit(0)", 1, "raised SystemExit: 0 (mine.py, line 6"),
        (
            "self.note('luck', value=random.random()); request.msg_id > 1 and {}['x']",
            2,
            "raised KeyError: 'x' (mine.py, line 6",
        ),
    ],
    ids=["with an address", "exit", "after a difference"],
)
@pytest.mark.slow
def test_an_exception_is_shown(system, body, code, shown, tmp_path, capsys, monkeypatch):
    reference = system(body)
    monkeypatch.delenv(watchdog.VARIABLE)
    assert (
        main(["explore", reference, "--jobs", "1", "--runs", "3", "--store", str(tmp_path), "--json"]) == code
    )
    verdict = json.loads(capsys.readouterr().out)
    assert shown in " ".join([verdict["reason"], *(each["summary"] for each in verdict["violations"])])
