"""A night is green only if each bug that showed in it has a mark that still holds.

A state machine lives through a week of a small simulated system, by way of the real commands. Each bug has a
kind of violation of its own, so the journal tells which bugs showed without asking about any finding.

    SPLITBRAIN_WEEKS=200 pytest tests/campaign/test_weeks.py --hypothesis-profile fresh
"""

import contextlib
import io
import json
import os
from pathlib import Path
from tempfile import mkdtemp

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
    run_state_machine_as_test,
)

from splitbrain.campaign.journal import read_runs
from splitbrain.main import main
from splitbrain.report.campaign import CampaignLine

SYSTEM = """
from splitbrain.systems import KeyValueMachine, Node, Role, System

BUGS = {bugs}


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.lives = 0

    def started(self):
        self.persist("start")

    def wrote_start(self):
        self.lives += 1

    def serve_any(self, request, operation):
        if "hangs" in BUGS and self.lives > 2:
            return
        if "raises" in BUGS and self.lives == 2 and self.now > 2:
            raise KeyError(operation["key"])
        if "forgets" in BUGS:
            self.wrote_change(request, operation)
        else:
            self.persist("change", request=request, operation=operation)

    def wrote_change(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Tin(System):
    name, summary, recovery = "tin", "a store of one node", 1.0
    roles, workloads, tolerates = {{"store": Role(Store)}}, ("read-write",), ("kill", "pause")
"""
NIGHT = 'runs = 8\nshrink = 0\n[[tests]]\nsystem = "./tin.py:Tin"\n'
BUG_OF_KIND = {
    "LIN": "forgets",
    "CRASH": "raises",
    "LIVE": "hangs",
    "UNREADABLE": "hangs",
    "UNWRITABLE": "hangs",
}
BUGS = sorted(set(BUG_OF_KIND.values()))
DAYS = 7


def command(*words):
    """Return the exit code of a command, and the document that it printed with --json."""
    with contextlib.redirect_stdout(io.StringIO()) as output:
        code = main(list(words))
    return code, json.loads(output.getvalue()) if "--json" in words else None


def bugs_shown(folder):
    """An outage may follow from a crash, as limits.md says, so it then shows no second bug."""
    shown = set()
    for run in read_runs(Path(folder)):
        if run.system == "tin":
            bugs = {BUG_OF_KIND[kind] for kind in run.kinds}
            shown |= bugs - {"hangs"} if "raises" in bugs else bugs
    return shown


class Week(RuleBasedStateMachine):
    """Each rule is a day's work, and the night after it."""

    def __init__(self, folder):
        super().__init__()
        os.chdir(mkdtemp(dir=folder))
        Path("night.toml").write_text(NIGHT)
        self.bugs = set()
        self.fixed = set()
        self.failing = {}
        """The bug of each finding that failed the last night."""
        self.marks = {}
        """The bug of each finding whose mark holds."""
        self.write_code()

    def write_code(self):
        Path("tin.py").write_text(SYSTEM.format(bugs=sorted(self.bugs)))

    def night(self):
        self.write_code()
        code, summary = command("campaign", "night.toml", "--allow=.", "--jobs=1", "--json")
        shown = bugs_shown(summary["folder"])
        assert shown <= self.bugs, "the night tested other code than today's"
        assert code != 0 or shown <= set(self.marks.values()), summary["reason"]
        self.failing = {
            found["id"]: BUG_OF_KIND[found["kind"]] for found in summary["findings"] if found["wanting"]
        }
        for found in summary["findings"]:
            if found["change"] == "gone":
                self.marks.pop(found["id"], None)
        return code

    @initialize(bug=st.sampled_from(BUGS))
    def begin_with_a_bug(self, bug):
        self.add_a_bug(bug)

    @rule(bug=st.sampled_from(BUGS))
    def add_a_bug(self, bug):
        self.bugs.add(bug)
        self.night()

    @precondition(lambda self: self.failing)
    @rule(data=st.data())
    def mark_a_finding(self, data):
        self.mark(data.draw(st.sampled_from(sorted(self.failing))))
        self.night()

    def mark(self, finding):
        assert command("findings", "known", finding, "--until=2999-01-01")[0] == 0
        self.marks[finding] = self.failing[finding]

    @precondition(lambda self: self.bugs)
    @rule(data=st.data())
    def fix_a_bug(self, data):
        bug = data.draw(st.sampled_from(sorted(self.bugs)))
        self.bugs.remove(bug)
        self.fixed.add(bug)
        self.night()

    @precondition(lambda self: self.fixed - self.bugs)
    @rule(data=st.data())
    def bring_a_bug_back(self, data):
        self.add_a_bug(data.draw(st.sampled_from(sorted(self.fixed - self.bugs))))

    @rule(after=st.integers(1, 7), added=st.sets(st.sampled_from(BUGS), max_size=1))
    def interrupt_and_resume_a_night(self, after, added):
        def interrupt(_line, runs, **_counts):
            if runs >= after:
                raise KeyboardInterrupt

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(CampaignLine, "campaign", interrupt)
            assert self.night() != 0
        self.bugs |= added
        self.night()


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_mark_makes_a_night_green_until_its_bug_has_company_or_has_returned(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    week = Week(tmp_path)
    Path("night.toml").write_text(f"seed = 0\n{NIGHT}")
    codes = []
    for bugs in ({"forgets"}, {"forgets"}, {"forgets", "hangs"}, set(), {"forgets"}):
        week.bugs = bugs
        codes.append(week.night())
        if len(codes) == 1:
            week.mark(*week.failing)
    assert codes == [1, 0, 1, 0, 1]


@pytest.mark.nightly
@pytest.mark.timeout(int(os.environ.get("SPLITBRAIN_WEEKS", "2")) * 900)
def test_no_drawn_week_has_a_wrong_green_night(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    weeks = int(os.environ.get("SPLITBRAIN_WEEKS", "2"))
    # Shrinking would live through hundreds of weeks, and seven days are a short story anyway.
    drawn = settings(max_examples=weeks, stateful_step_count=DAYS, phases=[Phase.generate])
    run_state_machine_as_test(lambda: Week(tmp_path), settings=drawn)
