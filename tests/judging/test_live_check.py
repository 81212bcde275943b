"""What `--fail-fast` looks at while a run goes."""

import json
import weakref
from types import SimpleNamespace

import pytest

from splitbrain.checkers.models import Register
from splitbrain.checkers.protocols.atomic_commit import AtomicCommitment
from splitbrain.checkers.protocols.consensus import Consensus
from splitbrain.checkers.protocols.mutual_exclusion import MutualExclusion
from splitbrain.judging.live_check import LiveChecker, _whole_lines
from splitbrain.systems.properties import Broken, NodeNote, Property


class Suspicious(Property):
    """A promise that any note breaks."""

    name = "suspicious"

    def check(self, run):
        return [Broken("SAID", "a node said something.", ())] if run.notes else []

    check_so_far = check


def live_checker(*promises, file=None):
    return LiveChecker(
        SimpleNamespace(
            workload=SimpleNamespace(initial=None, model="register"),
            may_convert_values=False,
            max_staleness=0,
            model=Register(),
            promises=promises,
            of_history=("linearizable",),
        ),
        members=(),
        timeout=60,
        file=file,
    )


def line(process, kind, f, value):
    return {"process": process, "type": kind, "f": f, "value": value}


WRITTEN = [line(0, "invoke", "write", 7), line(0, "ok", "write", 7)]
READ = [line(1, "invoke", "read", None), line(1, "ok", "read", 8)]


def never():
    raise AssertionError("the notes are not needed")


def test_a_violation_of_the_history_is_told_without_a_look_at_the_notes():
    live = live_checker(Suspicious())
    live.add(WRITTEN + READ)
    assert "read 8" in live.look(never)


def test_a_history_that_grows_is_judged_as_far_as_it_goes():
    live = live_checker()
    live.add(WRITTEN + READ[:1])
    assert live.look(dict) is None
    live.add(READ[1:])
    assert "read 8" in live.look(dict)


def test_notes_show_a_violation_in_a_run_whose_history_is_linearizable():
    live = live_checker(Suspicious())
    live.add(WRITTEN)
    assert live.look(dict) is None
    assert live.look(lambda: {"n1": []}) == "a node said something."


def noted(*notes):
    """One note for each node, ten nanoseconds apart."""
    return lambda: {f"n{at}": [NodeNote(f"n{at}", 0, 10 * at, *note)] for at, note in enumerate(notes)}


COMMIT, ABORT = (("decided", {"txn": "t", "outcome": outcome}) for outcome in ("commit", "abort"))


@pytest.mark.parametrize(
    ("prop", "note", "contradiction", "incomplete"),
    [
        (Consensus, ("chosen", {"value": 1}), ("chosen", {"value": 2}), ("proposed", {"value": 2})),
        (AtomicCommitment, COMMIT, ABORT, ("voted", {"txn": "t", "yes": False})),
    ],
)
def test_a_contradiction_ends_a_run_and_a_note_that_may_still_come_does_not(
    prop, note, contradiction, incomplete
):
    assert live_checker(prop()).look(noted(note, contradiction)) is not None
    assert live_checker(prop()).look(noted(note, incomplete)) is None


def test_notes_of_two_hosts_end_a_run_only_if_their_order_is_certain():
    notes = noted(("holds", {"lock": "a", "token": 2}), ("holds", {"lock": "a", "token": 1}))
    assert "acted as the holder" in live_checker(MutualExclusion()).look(notes, {"n1": 5})
    assert live_checker(MutualExclusion()).look(notes, {"n1": 15}) is None


def test_a_note_that_cannot_be_read_stops_no_run():
    notes = {node: [NodeNote(node, 0, 0, "holds", {"lock": "x", "token": "7"})] for node in ("n1", "n2")}
    assert live_checker(MutualExclusion()).look(lambda: notes) is None


def test_lines_of_a_file_are_not_kept_but_read_again(tmp_path):
    class Line(dict):
        """Unlike a plain dictionary, it can have a weak reference."""

    class Counting(Suspicious):
        def check_so_far(self, run):
            return [Broken("SAID", f"{len(run.operations)} operation", ())]

    file = tmp_path / "history.jsonl"
    file.write_text("".join(f"{json.dumps(entry)}\n" for entry in WRITTEN) + '{"process": 1, "ty')
    live = live_checker(Counting(), file=file)
    lines = [Line(entry) for entry in WRITTEN]
    first = weakref.ref(lines[0])
    live.add(lines)
    del lines
    assert first() is None
    assert live.look(dict) == "1 operation"


def test_a_long_file_is_read_in_blocks_of_whole_lines(tmp_path):
    file = tmp_path / "history.jsonl"
    whole = b"x" * 99 + b"\n"
    file.write_bytes(whole * 30_000 + b"torn")
    blocks = list(_whole_lines(file, offset=100))
    assert len(blocks) == 3
    assert [text for block in blocks for text in block] == [whole] * 29_999
