"""A long run leaves out what an earlier restart has repeated, and nothing else."""

from collections import Counter

import pytest

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.protocols.state_machine import StateMachineSafety
from splitbrain.checkers.verifier import verify_notes
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.simulate import simulate
from splitbrain.systems.contract import Note, SetTimer
from splitbrain.systems.properties import NodeNote, Run
from splitbrain.systems.repeated_notes import NOTES_IN_A_BLOCK, OMITTED, without_known_repeats


def replay(slots, value="c"):
    return [Note("applied", {"slot": slot, "value": value}, None, again=True) for slot in slots]


def test_only_what_is_new_follows_the_last_note_that_was_known():
    known = set()
    assert without_known_repeats(replay(range(150)), known) == replay(range(150))
    omitted, *kept = without_known_repeats(replay(range(200)), known)
    assert (omitted.kind, omitted.fields, kept) == (OMITTED, {"notes": 127}, replay(range(127, 200)))


def test_the_timers_that_a_replay_sets_between_its_notes_stay():
    effects = [effect for note in replay(range(128)) for effect in (note, SetTimer("vote", 0))]
    known = set()
    without_known_repeats(effects, known)
    assert Counter(map(type, without_known_repeats(effects, known))) == {Note: 2, SetTimer: 128}


@pytest.mark.parametrize(
    ("second", "valid"),
    [
        (replay(range(200)), True),
        (replay([*range(128), *range(129, 200)]), False),
        ([*replay(range(70)), *replay([70], "other"), *replay(range(71, 200))], False),
    ],
    ids=["the same", "a slot is skipped", "a slot differs"],
)
def test_a_replay_gets_the_verdict_that_it_would_with_every_note(second, valid):
    known = set()
    effects = [
        note
        for notes in (replay(range(150)), replay(range(5)), second)
        for note in without_known_repeats(notes, known)
    ]
    notes = {"n1": [NodeNote("n1", line, line, *note[:2], note.again) for line, note in enumerate(effects)]}
    result = decide(StateMachineSafety(), Run(members=(), operations=(), notes=notes))
    assert (result.valid, verify_notes(result.certificate, notes).holds) == (valid, True)


@pytest.mark.costly
def test_the_notes_of_a_long_run_grow_no_faster_than_the_run():
    run = prepare(RunOptions("kv", "sim", faults=("kill",), time_limit=90, rate=30, seed=1))
    outcome = simulate(run.spec, run.resolved)
    repeats = sum(note.again for note in outcome.notes["n1"])
    assert 0 < repeats < len(outcome.notes["n1"]) - repeats + NOTES_IN_A_BLOCK * len(outcome.records)


def test_a_users_property_gets_every_note(tmp_path):
    (tmp_path / "mine.py").write_text(
        "from splitbrain.checkers.protocols.state_machine import StateMachineSafety\n"
        "class Mine(StateMachineSafety):\n    name = 'mine'\n"
    )
    options = RunOptions("kv", "sim", time_limit=90, promises=(f"{tmp_path}/mine.py:Mine",))
    assert not prepare(options).spec.omits_repeats
