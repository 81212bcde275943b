"""From a simulated failure to the lines of the system's code."""

import linecache
import re
from pathlib import Path

import pytest
from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.diagnosis.cause.executed import LINE, HandledEvent, Visit, execute, is_own
from splitbrain.diagnosis.cause.locate import locate, trace_lines
from splitbrain.diagnosis.cause.spectrum import Spectrum
from splitbrain.replay.detect import is_replay_file
from splitbrain.replay.file import read_replay
from splitbrain.report.source_lines import deciding, story_of_run
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve

REPLAYS = Path(__file__).parents[1] / "replays"


def replay(name):
    return read_replay(REPLAYS / f"{name}.json")


def source(origin):
    return linecache.getline(origin.code.co_filename, origin.line)


@pytest.mark.parametrize("name", ["paxos-count-stale-promise", "two-phase-commit-trusts-any-peer"])
def test_recording_changes_nothing_and_has_one_step_for_each_of_the_simulator(name):
    recorded = replay(name)
    resolved = resolve(recorded.case)
    outcome, steps = execute(recorded.case, resolved, trace=True)
    assert outcome.trace.digest() == simulate(recorded.case, resolved, trace=True).trace.digest()
    assert len(steps) == outcome.steps


def test_a_run_stops_at_its_horizon_though_a_fault_is_slow_to_end():
    case = replace(replay("primary-backup-ack-before-backup").case, steps=UNSET)
    _, steps = execute(case, resolve(case), until=700_000_000)
    assert 600_000_000 < steps[-1].time <= 700_000_000


def test_only_the_code_of_a_system_is_its_own():
    assert all(map(is_own, ["store", "splitbrain.systems.raft.log", "splitbrain_extras.node"]))
    others = [
        "json.decoder",
        "splitbrain.systems.node",
        "splitbrain.systems.library.node",
        "splitbrain.cli.run",
    ]
    assert not any(map(is_own, others))


def test_a_note_that_waited_for_the_disk_is_traced_to_the_line_that_made_it():
    found = deciding(locate(replay("raft-forget-vote").case, seconds=0))
    assert len(found) == 2
    for each in found:
        assert "is leader in term 1" in each.text
        assert each.origin.handler.co_name in ("when_election", "on_vote")
        assert "self.note(" in source(each.origin)


@pytest.mark.slow
def test_a_crash_is_traced_to_the_line_that_raised():
    located = locate(replay("kv-dies-of-garbage").case)
    [crash] = deciding(located)
    assert 'operation["key"]' in source(crash.origin)
    first = located.places[0]
    assert first.code.co_qualname == "DiesOfGarbage.serve_any"
    assert (first.contrast.result, first.contrast.passing) == ("raised", 0)


def test_lines_are_scored_by_how_well_they_tell_failing_from_passing_runs():
    always, often, only, twice = (
        Visit(LINE, each.__code__, 1) for each in (replay, source, locate, deciding)
    )

    def run(*visits):
        return [HandledEvent(0, "n1", (each,)) for each in visits]

    spectrum = Spectrum(run(always, often, twice, twice, only))
    spectrum.add(run(always, often, twice), failed=False)
    spectrum.add(run(always, twice), failed=False)
    scored = {code: (each.times, each.excess) for code, each in spectrum.contrasts().items()}
    assert scored == {twice.code: (2, 1), only.code: (1, 1), often.code: (1, 0.5)}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('{"case": {}, "format":"splitbrain-replay"}', True),
        ('{"format": "splitbrain-replay", "ca', True),
        ('{"type": "invoke", "value": {"format": "splitbrain-replay"}}\n{"type": "ok"}', False),
        ("", False),
    ],
)
def test_a_replay_file_is_told_from_a_history(tmp_path, text, expected):
    (tmp_path / "file.json").write_text(text)
    assert is_replay_file(tmp_path / "file.json") is expected


@pytest.mark.slow
def test_the_brief_story_of_a_long_run_fits_a_log_and_keeps_the_evidence_and_the_handlers():
    story = story_of_run(trace_lines(replay("raft-figure-8").case))
    assert len(story.brief.splitlines()) <= 36 < len(story.text.splitlines())
    assert story.brief.startswith("INVALID  Entry ")
    assert re.search(r">> n\d is elected", story.brief)
    assert "Election.begin_leadership, " in story.brief
