"""A night is green only if each bug that showed in it has a mark that still holds.

A state machine lives through a week of a small simulated system, by way of the real commands. Each bug has a
kind of violation of its own, so the journal tells which bugs showed without asking about any finding.
The system lies in a Git repository. Its server is a library that is installed outside of that.

    SPLITBRAIN_WEEKS=200 pytest tests/campaign/test_weeks.py --hypothesis-profile fresh -m nightly -rP
"""

import contextlib
import importlib
import io
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from functools import partial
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

from splitbrain.campaign import simulated, this_machine
from splitbrain.campaign.journal import read_runs
from splitbrain.main import main
from splitbrain.plugins import revisions
from splitbrain.report.campaign import CampaignLine
from splitbrain.search import known_bugs, marked_seeds
from splitbrain.search.generate import cases
from splitbrain.search.replay import regression
from splitbrain.store.directory import RunDirectory
from splitbrain.store.findings.nights import read_nights
from tests.campaign.tin import SYSTEM, let_short_nights_pass

pytestmark = pytest.mark.needs("git")
RUNS = 4
NIGHT = """
seed = {seed}
runs = {runs}
shrink = 0
tests = [{{system = "./{adapter}:Tin"}}]
canary = [{{system = "./{adapter}:Tin", bug = "broken"}}]
"""
BUG_OF_KIND = {
    "LIN": "forgets",
    "CRASH": "raises",
    "LIVE": "hangs",
    "UNREADABLE": "hangs",
    "UNWRITABLE": "hangs",
}
BUGS = sorted(set(BUG_OF_KIND.values()))
DAYS = 7
WEEKS = int(os.environ.get("SPLITBRAIN_WEEKS", "10"))
SEEDS = st.integers(0, 10**6)


def make_nights_short(patch):
    """Scale down what only makes a search thorough. None of it decides what a mark excuses."""
    # A new interpreter takes as long as all the rest of a night, and a night starts two.
    patch.setattr(this_machine, "Pool", partial(this_machine.Pool, start="fork", handful=1))
    patch.setattr(simulated, "repeats", partial(simulated.repeats, hash_seeds=()))
    let_short_nights_pass(patch)
    patch.setattr(marked_seeds, "MOST_SEEDS", 4)
    patch.setattr(cases, "PILOTS", 1)
    patch.setattr(cases, "USUAL_SECONDS", (1.0, 2.0))
    patch.setattr(known_bugs, "RUNS_FOR_A_FAULT", 2)
    for name in ("EARLY_STOP_RUNS", "EARLY_STOP_SEEDS", "MIN_PASSING_RUNS", "MIN_PASSING_SEEDS"):
        patch.setattr(regression, name, 1)
    patch.setattr(regression, "MAX_RUNS", 4)
    patch.setattr(regression, "MIN_FOLLOWED_SHARE", 0.0)


def command(*words):
    """Return the exit code of a command, and the document that it printed with --json."""
    with contextlib.redirect_stdout(io.StringIO()) as output:
        code = main(list(words))
    assert code in (0, 1, 2), output.getvalue()
    return code, json.loads(output.getvalue()) if "--json" in words else None


def git(*words):
    subprocess.run(
        ["git", "-c", "user.name=n", "-c", "user.email=e", *words], check=True, capture_output=True
    )
    revisions._revision.cache_clear()  # each command of a user is a new process


def commit():
    git("add", "--all")
    git("commit", "--allow-empty", "--message", "a day's work")


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """A folder for weeks, with the place at which their server is installed."""
    (tmp_path / "site-packages").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"), prepend=os.pathsep)
    yield tmp_path
    sys.modules.pop("tin_server", None)


def bugs_shown(summary):
    """Return the bugs in the runs and the replays of a night."""
    store = Path(summary["store"])
    of_runs = [run.kinds for run in read_runs(Path(summary["folder"])) if not run.bugs]
    for night in read_nights(store):
        if night.campaign == summary["campaign"] and night.showed:
            violations = RunDirectory(store / night.where).read("verdict.json")["violations"]
            of_runs.append([violation["kind"] for violation in violations])
    shown = set()
    for kinds in of_runs:
        bugs = {BUG_OF_KIND[kind] for kind in kinds}
        # An outage may follow from a crash, as limits.md says, so it then shows no second bug.
        shown |= bugs - {"hangs"} if "raises" in bugs else bugs
    return shown


class Week(RuleBasedStateMachine):
    """Each rule is a day's work, and the night after it. `seen` counts what happens in all weeks."""

    def __init__(self, folder, seen):
        super().__init__()
        os.chdir(mkdtemp(dir=folder))
        git("init", "--initial-branch", "main")
        self.server = folder / "site-packages/tin_server.py"
        self.adapter = "tin.py"
        self.seen = seen
        self.bugs = set()
        self.of_server = set()
        """The bugs that lie in the server, whenever they are there."""
        self.tested = None
        """The bugs of the last night."""
        self.fixed = set()
        self.failing = {}
        """The bug of each finding that failed the last night."""
        self.marks = {}
        """The bug of each finding whose mark holds."""
        self.once_marked = set()
        self.campaign = ""
        self.changes = {}
        self.was_interrupted = False
        """Once a week is enough. That rule could always be drawn, and would crowd the others out."""

    def write_code(self, bugs):
        source = SYSTEM.format(bugs=sorted(bugs - self.of_server)).replace("tin.py", self.adapter)
        source = source.replace(" in BUGS", " in BUGS + tin_server.BUGS")
        Path(self.adapter).write_text(f"import tin_server\n{source}")
        self.server.write_text(f"BUGS = {sorted(bugs & self.of_server)}")
        importlib.invalidate_caches()
        importlib.reload(importlib.import_module("tin_server"))

    def night(self, seed, runs=RUNS, *, commits=True):
        self.write_code(self.bugs)
        Path("night.toml").write_text(NIGHT.format(seed=seed, runs=runs, adapter=self.adapter))
        if commits:
            commit()
        code, summary = command("campaign", "night.toml", "--allow=.", "--jobs=1", "--json")
        shown = bugs_shown(summary)
        assert shown <= self.bugs, "the night tested other code than today's"
        assert summary["campaign"] != self.campaign or self.tested == self.bugs, "it resumed other code"
        self.tested = set(self.bugs)
        assert code != 0 or shown <= set(self.marks.values()), summary["reason"]
        self.count(code, summary, shown)
        self.campaign = summary["campaign"]
        self.changes = {found["id"]: found["change"] for found in summary["findings"]}
        self.failing = {
            found["id"]: BUG_OF_KIND[found["kind"]] for found in summary["findings"] if found["wanting"]
        }
        for found in summary["findings"]:
            if found["change"] == "gone":
                self.marks.pop(found["id"], None)
        return code

    def count(self, code, summary, shown):
        marked = shown & set(self.marks.values())
        changes = {(found["change"], found["id"] in self.once_marked) for found in summary["findings"]}
        events = {
            "nights": True,
            "green": code == 0,
            "green with a marked bug": code == 0 and marked,
            "red with a marked bug and a second one": code == 1 and marked and shown > marked,
            "red with only marked bugs": code == 1 and marked and shown == marked,
            "a marked finding is gone": ("gone", True) in changes,
            "a marked finding is not seen, and not gone": ("not seen", True) in changes,
            "a marked finding has returned": ("returned", True) in changes,
            "another finding has returned": ("returned", False) in changes,
            "resumed": summary["campaign"] == self.campaign,
        }
        self.seen.update(event for event, has_happened in events.items() if has_happened)

    def mark(self, finding):
        assert command("findings", "known", finding, "--until=2999-01-01")[0] == 0
        self.marks[finding] = self.failing[finding]
        self.once_marked.add(finding)

    @initialize(bug=st.sampled_from(BUGS), seed=SEEDS)
    def begin_with_a_marked_bug(self, bug, seed):
        """A week without any mark can't be green for a wrong reason, and a drawn one often has none."""
        self.seen["weeks"] += 1
        self.bugs.add(bug)
        self.night(seed)
        for finding in self.failing:
            self.mark(finding)
        self.failing = {}

    @precondition(lambda self: len(self.bugs | self.fixed) < len(BUGS))
    @rule(data=st.data(), seed=SEEDS)
    def add_a_bug(self, data, seed):
        self.bugs.add(data.draw(st.sampled_from(sorted({*BUGS} - self.bugs - self.fixed))))
        self.night(seed)

    @precondition(lambda self: self.failing)
    @rule(data=st.data(), seed=SEEDS)
    def mark_a_finding(self, data, seed):
        self.mark(data.draw(st.sampled_from(sorted(self.failing))))
        self.night(seed)

    @precondition(lambda self: self.bugs)
    @rule(data=st.data(), seed=SEEDS)
    def fix_a_bug(self, data, seed):
        bug = data.draw(st.sampled_from(sorted(self.bugs)))
        self.bugs.remove(bug)
        self.fixed.add(bug)
        self.night(seed)

    @precondition(lambda self: self.fixed - self.bugs)
    @rule(data=st.data(), seed=SEEDS)
    def bring_a_bug_back(self, data, seed):
        self.bugs.add(data.draw(st.sampled_from(sorted(self.fixed - self.bugs))))
        self.night(seed)

    @rule(bug=st.sampled_from(BUGS), seed=SEEDS)
    def edit_without_a_commit(self, bug, seed):
        self.bugs ^= {bug}
        self.fixed |= {bug} - self.bugs
        self.night(seed, commits=False)

    @rule(bug=st.sampled_from(BUGS), seed=SEEDS)
    def rebuild_the_server(self, bug, seed):
        self.of_server.add(bug)
        self.edit_without_a_commit(bug, seed)

    @precondition(lambda self: self.adapter == "tin.py")
    @rule(seed=SEEDS)
    def rename_the_adapter(self, seed):
        self.adapter = Path(self.adapter).rename("adapter.py").name
        self.write_code(self.bugs)
        before = len(read_nights(Path("store")))
        command("findings", "replay", "--allow=.")
        assert {night.change for night in read_nights(Path("store"))[before:]} <= {"not replayed"}
        self.night(seed)

    def marked_bugs_of_repository(self):
        return sorted(set(self.marks.values()) & (self.bugs - self.of_server))

    @precondition(marked_bugs_of_repository)
    @rule(data=st.data(), seed=SEEDS)
    def merge_a_branch(self, data, seed):
        self.merge_the_fix_of(data.draw(st.sampled_from(self.marked_bugs_of_repository())), seed)

    def merge_the_fix_of(self, bug, seed):
        """The fix waits on its branch for one night."""
        mended = [finding for finding in self.marks if self.marks[finding] == bug]
        commit()
        git("switch", "--force-create", "mend")
        self.write_code(self.bugs - {bug})
        commit()
        for finding in mended:
            assert command("findings", "fixed", finding, "--by=HEAD")[0] == 0
            del self.marks[finding]
        git("switch", "main")
        self.night(seed)
        assert "returned" not in map(self.changes.get, mended), "no code with the fix has failed"
        git("merge", "--no-edit", "mend")
        self.bugs.remove(bug)
        self.fixed.add(bug)
        self.night(seed)

    @precondition(lambda self: self.marks)
    @rule(seed=SEEDS)
    def lose_the_store(self, seed):
        shutil.rmtree("store")
        self.marks = {}
        self.campaign = ""
        self.night(seed)

    @precondition(lambda self: not self.was_interrupted)
    @rule(
        after=st.integers(1, RUNS - 1),
        added=st.sets(st.sampled_from(BUGS), max_size=1),
        in_server=st.booleans(),
        seed=SEEDS,
    )
    def interrupt_and_resume_a_night(self, after, added, in_server, seed):
        def interrupt(_line, runs, **_counts):
            if runs >= after:
                raise KeyboardInterrupt

        self.was_interrupted = True
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(CampaignLine, "campaign", interrupt)
            assert self.night(seed) != 0
        self.of_server |= added if in_server else set()
        self.bugs |= added
        self.night(seed, commits=False)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_mark_makes_a_night_green_until_its_bug_has_company_or_has_returned(folder, monkeypatch):
    """Unlike the drawn weeks, this one has the processes and the thoroughness of a user's nights."""
    let_short_nights_pass(monkeypatch)
    week = Week(folder, Counter())
    codes = []
    for bugs in ({"forgets"}, {"forgets"}, {"forgets", "hangs"}, set(), {"forgets"}):
        week.bugs = bugs
        codes.append(week.night(seed=0, runs=10))
        if len(codes) == 1:
            week.mark(*week.failing)
    assert codes == [1, 0, 1, 0, 1]


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_no_night_is_wrong_in_a_week_with_each_kind_of_change(folder, monkeypatch):
    make_nights_short(monkeypatch)
    week = Week(folder, Counter())
    week.begin_with_a_marked_bug("forgets", seed=0)
    assert week.marks
    week.rename_the_adapter(seed=0)
    week.merge_the_fix_of("forgets", seed=0)
    week.interrupt_and_resume_a_night(after=2, added={"forgets"}, in_server=True, seed=0)
    assert "returned" in week.changes.values()
    week.lose_the_store(seed=0)


@pytest.mark.nightly
@pytest.mark.timeout(WEEKS * 120)
def test_no_drawn_week_has_a_wrong_green_night(folder, monkeypatch):
    make_nights_short(monkeypatch)
    seen = Counter()
    # Shrinking would live through hundreds of weeks, and seven days are a short story anyway.
    drawn = settings(max_examples=WEEKS, stateful_step_count=DAYS, phases=[Phase.generate])
    try:
        run_state_machine_as_test(lambda: Week(folder, seen), settings=drawn)
    finally:
        print(*(f"{count:5} {event}" for event, count in seen.most_common()), sep="\n")  # noqa: T201  for -rP
    assert seen["green with a marked bug"], "the weeks have tested nothing"
