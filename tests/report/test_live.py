"""The live line: on a terminal drawn over itself, elsewhere a plain line now and then."""

from __future__ import annotations

import io
import sys
import time

from splitbrain.report.campaign import CampaignLine
from splitbrain.report.explore import ExplorationLine
from splitbrain.report.progress import LiveLine
from splitbrain.report.run_progress import Bounds, RunLine, RunState
from splitbrain.report.search_progress import SearchProgress
from splitbrain.support.slow_steps import slow_step


class Terminal(io.StringIO):
    def isatty(self):
        return True


class Broken(io.StringIO):
    def write(self, text):
        raise BrokenPipeError


BOUNDS = Bounds(duration=30.0, faults=3, recovery=5.0, operation_timeout=1.0)


def run(stream, until=10.0, step=0.01, width=100, **more):
    with RunLine(BOUNDS, stream, width) as live:
        for tick in range(int(until / step) + 1):
            live.update(RunState("main", tick * step, ok=tick * 10, fail=tick, info=1, **more))


def test_a_terminal_is_drawn_at_most_five_times_a_second():
    stream = Terminal()
    run(stream, until=10.0)
    assert 45 <= stream.getvalue().count("\r") <= 52


def test_elsewhere_a_plain_line_is_written_once_a_minute():
    stream = io.StringIO()
    run(stream, until=70.0, step=0.5)
    lines = stream.getvalue().split("\n")
    assert [line[:4].strip() for line in lines[:-1]] == ["5", "65"]
    assert "\r" not in stream.getvalue()
    assert "\x1b" not in stream.getvalue()


def test_each_step_of_a_run_is_named_with_what_is_known_of_it():
    stream = io.StringIO()
    with RunLine(BOUNDS, stream) as line:
        line.update(RunState("main", 10.0, 203, 1, 2, ["pause"], past_faults=2))
        line.update(RunState("heal", 12.0, 250, 1, 2, past_faults=3))
        line.update(RunState("recovery", 16.0, 334, 1, 2, past_faults=3))
        line.update(RunState("final", 21.0, 1491, 1, 2, past_faults=3))
        line.update(RunState("drain", 27.0, 1500, 1, 2, past_faults=3))
    assert [" ".join(line.split()) for line in stream.getvalue().splitlines()] == [
        "10 s 1/4 faults: pause, 2 of 3 done 203 ok, 1 failed, 2 unknown",
        "16 s 2/4 recovering for 4 s; it claims 5 s 334 ok, 1 failed, 2 unknown",
        "21 s 3/4 last operations for 0 s 1,491 ok, 1 failed, 2 unknown",
    ]


def test_a_run_without_faults_names_its_length():
    stream = io.StringIO()
    RunLine(BOUNDS._replace(faults=0), stream).update(RunState("main", 5.0, 1, 0, 0))
    assert "no faults, for 30 s" in stream.getvalue()


def test_judging_takes_over_the_line_of_a_run_which_is_then_erased():
    stream = Terminal()
    with RunLine(BOUNDS, stream) as line, line.showing_slow_steps():
        line.update(RunState("final", 21.0, 491, 0, 0))
        with slow_step("judging the run"):
            deadline = time.monotonic() + 30
            while "4/4 judging the run" not in stream.getvalue() and time.monotonic() < deadline:
                time.sleep(0.01)
    *_, judging, last = stream.getvalue().split("\r")
    assert ("4/4 judging the run" in judging, last.replace("\x1b[K", "")) == (True, "")
    assert "\n" not in stream.getvalue()


def test_a_log_says_once_that_a_search_is_being_prepared():
    stream = io.StringIO()
    with ExplorationLine(stream) as line:
        for seconds in (1.0, 5.4, 6.1, 12.0):
            line.pilots(seconds)
    assert stream.getvalue().count("\n") == 1


def test_a_terminal_line_never_wraps():
    stream = Terminal()
    run(stream, until=1.0, width=50, active_faults=[f"fault{number}" for number in range(9)])
    assert max(len(line.removeprefix("\x1b[K")) for line in stream.getvalue().rstrip("\n").split("\r")) <= 49


def test_a_standard_error_that_went_away_ends_no_run():
    run(Broken())
    closed = io.StringIO()
    with RunLine(BOUNDS, closed) as live:
        closed.close()
        live.update(RunState("main", 6.0, ok=1, fail=0, info=0))


def test_a_run_without_updates_writes_nothing():
    stream = Terminal()
    with LiveLine(stream):
        pass
    assert stream.getvalue() == ""


def test_one_rerun_is_counted_in_the_singular(capsys):
    SearchProgress(sys.stderr).futures(1, 0.0)
    assert "1 rerun in 0 s" in capsys.readouterr().err


def test_a_log_gets_a_line_when_the_state_changes():
    stream = io.StringIO()
    line = LiveLine(stream)
    for second in range(40):
        line.say(str(second), second, state=second >= 22)
    assert stream.getvalue().split() == ["5", "22"]


def test_a_slow_campaign_counts_its_runs_by_the_minute():
    for runs, shown in ((3, "1.5 runs/min"), (600, "5.0 runs/s")):
        stream = io.StringIO()
        with CampaignLine(stream) as line:
            line.campaign(runs=runs, seconds=120.0, before=0, failures=0, left=None)
        assert shown in stream.getvalue()
