"""The story of a simulated run: complete for what the violation rests on, short for everything else."""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path

import msgspec
import pytest

from splitbrain.backends.sim.overrides import Address, CrashPoint, Override
from splitbrain.report.narrative.render import render_narrative
from splitbrain.simulation.repetition import repeat
from splitbrain.simulation.replay_file import read_replay
from splitbrain.systems.contract import MILLISECOND

REPLAYS = Path(__file__).parents[2] / "replays"

STALE = """\
INVALID  Key "k" is not linearizable: k=1 was overwritten by write 2 (process 0, position 3) before
  process 1 began to read (position 5), yet it read 1.
  copies on 3 nodes (n1, n2, n3), simulated with seed 0: 3 operations of the workload register, 54
  messages, 1.1 s of virtual time; faults: partition.

What happened (virtual time; >> marks the steps that prove the violation):

   0.000 s    n1, n2, n3 start with an empty disk
   0.020 s >> process 0 (position 0) asks n1: write 1 (k)
   0.021 s >> n1 answers process 0 (position 0): write_ok
              n1 sends n2, n3 copy (value 1)
   0.022 s >> process 0 (position 0) is told ok by n1
              n2, n3 note copied (value 1)
   0.050 s    n1 sends n2, n3 beat
   0.100 s    apart-1 begins: cuts the links between n1 and n2, n3
              n1 sends n2, n3 beat [16 messages until 0.450 s; all lost: the link drops it]
   0.200 s >> process 0 (position 3) asks n1: write 2 (k)
   0.202 s >> n1 answers process 0 (position 3): write_ok
              n1 sends n2, n3 copy (value 2) [all lost: the link drops it]
   0.203 s >> process 0 (position 3) is told ok by n1
   0.300 s >> process 1 (position 5) asks n2: read (k)
   0.302 s >> process 1 (position 5) is told 1 by n2
       ⋮      after that: 1 incident, 26 messages

Why this is a violation:
"""


def timeline(text):
    return text.split("prove the violation):\n\n")[1].split("\n\nWhy this")[0].split("\n")


def test_a_stale_read_is_told_from_the_write_to_its_reader(stale_read):
    text = render_narrative(*stale_read)
    assert text.startswith(STALE)
    assert "write 2 had returned when read 1 was invoked" in " ".join(text.split())


def test_a_story_names_the_settings_that_were_changed(stale_read):
    case, *rest = stale_read
    text = render_narrative(msgspec.structs.replace(case, settings={"retry": 0.5}), *rest)
    assert "\n  copies (retry=0.5) on 3 nodes" in text


def test_what_the_violation_rests_on_is_marked_and_nothing_else(stale_read):
    marked = [line for line in timeline(render_narrative(*stale_read)) if ">>" in line]
    assert {int(number) for line in marked for number in re.findall(r"position (\d+)", line)} == {0, 3, 5}
    assert all("position" in line for line in marked)


def test_the_notes_that_break_a_promise_are_marked():
    repeated = repeat(read_replay(REPLAYS / "three-phase-commit-faithful.json"))
    text = render_narrative(repeated.case, repeated.outcome, repeated.assessment)
    marked = [line for line in timeline(text) if ">>" in line]
    assert len(marked) == 2
    assert all("decides to" in line for line in marked)


@pytest.mark.costly
def test_thousands_of_messages_are_told_in_two_hundred_lines_with_all_that_is_cited(long_run):
    _, outcome, assessment = long_run
    assert len(outcome.trace.entries) > 10_000
    text = render_narrative(*long_run)
    assert len(text.split("\n")) <= 200
    cited = {each["position"] for each in assessment.violations[0].evidence["operations"]}
    for position in cited:
        assert re.search(rf">> process \d \(position {position}\) asks", text)
    assert re.search(r"left out: .*[89]\d\d operations", text)


@pytest.mark.costly
def test_lines_stay_within_the_width_that_is_asked_for(long_run):
    assert max(map(len, render_narrative(*long_run, width=80).split("\n"))) <= 80


def test_a_crash_is_told_with_the_effect_that_it_came_after(told):
    point = CrashPoint("n1", "send copy", 0, power=True, lasts=50 * MILLISECOND)
    text = render_narrative(*told([(0.02, 0, "write", 1)], crash_points=(point,)))
    assert "n1 loses power right after it sent n2 copy" in text
    assert "n1 restarts with 1 record on disk" in text
    assert "n1 sends n2 copy (value 1)" in text


def test_a_message_that_comes_late_is_told_when_it_comes(told):
    pause = {"id": "asleep", "fault": "pause", "at": 0.03, "for": 0.4, "target": ["n2"], "parameters": {}}
    text = render_narrative(*told([(0.04, 0, "write", 1)], faults=[pause]))
    assert "n2 is paused (asleep)" in text
    assert re.search(
        r"0\.430 s +n2 resumes \(asleep\)\n +only now n2 receives \d+ messages, sent since 0\.042 s", text
    )


def test_nodes_that_die_together_share_a_line(told):
    kill = {"id": "all", "fault": "kill", "at": 0.3, "for": 0.1, "target": "all", "parameters": {}}
    text = render_narrative(*told([(0.04, 0, "write", 1)], faults=[kill]))
    assert "n1, n2, n3 are killed (all)" in text
    assert "n2, n3 restart with 0 records on disk" in text


def test_a_node_that_raises_is_told_with_the_end_of_its_log(told, stumbles):
    text = render_narrative(*told([(0.02, 0, "write", 1)], node=stumbles))
    assert ">> n2, n3 raised KeyError: 'copies' (conftest.py, line" in text
    assert "| KeyError: 'copies'" in text
    assert "CRASH (a node exited unexpectedly)" in " ".join(text.split())


def test_requests_that_were_refused_are_told_at_the_operation(told):
    kill = {"id": "k", "fault": "kill", "at": 0.1, "for": 0.2, "target": ["n2"], "parameters": {}}
    text = render_narrative(*told([(0.15, 1, "read", None)], faults=[kill]))
    assert re.search(r"process 1 .*is told null by n3 after n2 (\(\d times\) )?was down", text)


def test_attempts_that_found_nobody_are_not_taken_for_answered(told):
    kill = {"id": "k", "fault": "kill", "at": 0.1, "for": 0.1, "target": ["n1"], "parameters": {}}
    text = render_narrative(*told([(0.15, 0, "read", None)], faults=[kill], nodes=1))
    assert re.search(r"is told null by n1 after n1 (\(asked \d times\) )?was down", text)
    assert "refused" not in text
    assert "did not answer" not in text


def test_a_trigger_that_kills_is_told_once_and_with_the_effect_that_it_waited_for(told):
    when = {"effect": "send copy", "where": {}, "node": "n1", "skip": 0, "after": 0.0}
    kill = {"id": "k", "fault": "kill", "when": when, "for": 0.1, "target": "triggered", "parameters": {}}
    text = render_narrative(*told([(0.02, 0, "write", 1)], faults=[kill]))
    assert "n1 is killed right after it sent n2 copy (k)" in text
    assert "is held" not in text


def test_what_changes_from_message_to_message_does_not_keep_a_routine_from_being_one_line(told, copies):
    class Counting(copies):
        rounds = 0

        def when_beat(self):
            self.rounds += 1
            self.send(self.others, "beat", round=self.rounds, same=1, after=None)
            self.timer("beat", delay=0.05)

        def on_beat(self, src, round_: int, same: int):
            pass

    lines = timeline(render_narrative(*told([(0.02, 0, "write", 1)], node=Counting)) + "\n\nWhy this")
    beats = [line for line in lines if "beat" in line]
    assert len(beats) == 1
    assert "beat (same 1) [" in beats[0]


def test_a_run_in_which_nothing_broke_says_so(told):
    text = render_narrative(*told([(0.02, 0, "write", 1)]))
    assert "No violation was found." in text
    assert "Why" not in text


def test_what_steers_a_terminal_is_not_passed_on(told, copies):
    class Hostile(copies):
        def serve_any(self, request, operation):
            super().serve_any(request, operation)
            self.send("n2", "\x1b[31m{red}", x="\x1b")

    assert "\x1b" not in render_narrative(*told([(0.02, 0, "write", "\x1b")], node=Hostile))


def test_the_same_words_again_are_one_line_even_from_a_node_that_answers_each(told, copies):
    class Answering(copies):
        def on_beat(self, src):
            self.send(src, "here")

        def on_here(self, src):
            pass

    lines = timeline(
        render_narrative(*told([(0.02, 0, "write", 1)], node=Answering, duration=20.0)) + "\n\nWhy this"
    )
    assert sum("beat" in line for line in lines) == 1
    assert sum("here" in line for line in lines) == 1
    assert any(re.search(r"n2, n3 send n1 here \[80\d messages until", line) for line in lines)


def test_a_run_without_its_trace_can_not_be_told(stale_read):
    case, outcome, assessment = stale_read
    with pytest.raises(ValueError, match="trace=True"):
        render_narrative(case, dataclasses.replace(outcome, trace=None), assessment)


def story_of(name, folder=REPLAYS):
    shown = repeat(read_replay(folder / f"{name}.json"))
    return render_narrative(shown.case, shown.outcome, shown.assessment, width=200)


def test_nodes_share_a_line_only_if_its_time_is_true_of_all(told):
    pause = {"id": "asleep", "fault": "pause", "at": 0.01, "for": 0.04, "target": ["n3"], "parameters": {}}
    text = render_narrative(*told([(0.02, 0, "write", 1)], faults=[pause]))
    assert "n2 notes copied (value 1)" in text
    assert text.index("n3 resumes") < text.index("n3 notes copied (value 1)")


def test_a_message_of_an_earlier_term_is_marked_as_stale():
    text = story_of("raft-accept-stale-term")
    assert "[stale: it has term 1, but n1 has reached 2; n1 acts on it]" in text
    assert "only now n1 receives what n3 sent at 0.485 s: n3 sends n1 entry 2 in term 1" in text


def test_granting_a_pre_vote_does_not_count_as_reaching_its_term():
    text = story_of("raft-split-vote-write")
    assert "pre-vote" in text
    assert "stale: it has term 0" not in text


def test_a_message_that_arrives_again_is_marked_as_a_duplicate(told):
    twice = Override(Address("n1", "n2", "copy", 0), delay=MILLISECOND, copy=5 * MILLISECOND)
    text = render_narrative(*told([(0.02, 0, "write", 1)], overrides=(twice,)), width=200)
    assert text.count("[duplicate") == 1
    assert (
        "n2 receives what n1 sent at 0.021 s: n1 sends n2 copy (value 1) [duplicate; n2 acts on it]" in text
    )


def test_a_restart_shows_the_records_that_were_lost_or_the_newest_that_was_kept(told):
    assert "n1 has lost 1 record that it wrote: operation (" in story_of("kv-ack-before-sync")
    point = CrashPoint("n1", "send copy", 0, power=True, lasts=50 * MILLISECOND)
    text = render_narrative(*told([(0.02, 0, "write", 1)], crash_points=(point,)))
    assert "n1 recovers this last record: write (" in text
    assert "has lost" not in text


@pytest.mark.parametrize(
    ("values", "parts"),
    [
        ([f"{'a' * 40}{each}{'z' * 40}" for each in ("-old-", "-new-")], ("a-old-z", "a-new-z")),
        ([f"{'a' * 400}{each}{'z' * 400}" for each in ("-old-", "-new-")], ("a-old-z", "a-new-z")),
        (["a" * 90, "a" * 91, "a" * 92], ("a", "a", "a")),
    ],
)
def test_long_values_that_differ_do_not_look_the_same(told, values, parts):
    writes = [(0.02 + 0.1 * number, 0, "write", each) for number, each in enumerate(values)]
    text = render_narrative(*told([*writes, (0.5, 1, "read", None)]))
    written = re.findall(r"write (\".*) \(k\)", text)
    assert len(set(written)) == len(values)
    assert all(part in each and len(each) < 50 for part, each in zip(parts, written, strict=True))
    assert all(f"copy (value {each})" in text for each in written)
    assert f"is told {written[-1]} by" in text


def test_a_long_line_is_not_cut_where_its_values_differ(told):
    old, new = (f"{'a' * 40}-{each}-{'z' * 40}" for each in ("old", "new"))
    text = render_narrative(*told([(0.02, 0, "cas", [old, new])]), width=60)
    assert re.search(r"cas\s+\S+-old-\S+\s+->\s+\S+-new-", text)


def test_a_node_that_has_restarted_is_not_said_to_know_its_earlier_term():
    assert "had reached 1 before its restart" in story_of("forgotten-term", Path(__file__).parent)
