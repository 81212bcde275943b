"""Events of a server, as its agent reads them from real files."""

import json
import os
import subprocess
import sys
import time

import orjson
import pytest

from splitbrain.agent.event_loop import Loop
from splitbrain.agent.servers import events
from splitbrain.agent.servers.events import Events, variables
from splitbrain.checkers.protocols.assertions import Assertions, coverage_of
from splitbrain.checkers.protocols.notes import read_notes
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.judging.remarks.node_events import remarks_on_events
from splitbrain.systems.properties import Run


class Node:
    def __init__(self, folder):
        self.folder = folder
        self.path = folder / "events.jsonl"
        self.loop = Loop(time.monotonic_ns)
        self.environment = variables(str(self.path))
        self.events = Events(self.path, folder / "n1", self.loop, lambda _kind, _fields: None)

    def write(self, data):
        with self.path.open("ab") as file:
            file.write(data)

    def ended(self):
        self.events.flush()
        return read_notes("n1", self.folder / "n1/notes.jsonl")

    def said(self):
        return [(note.kind, note.fields) for note in self.ended()]


@pytest.fixture
def node(tmp_path):
    made = Node(tmp_path)
    yield made
    made.loop.close()


def test_an_event_is_dated_between_the_look_that_missed_it_and_the_one_that_saw_it(node):
    node.ended()
    before = time.monotonic_ns()
    node.write(b'{"kind": "paid", "time": 5}\n')
    after = time.monotonic_ns()
    [note] = node.ended()
    assert (note.kind, note.fields) == ("paid", {"time": 5})
    assert note.time - note.margin <= before < after <= note.time


def test_a_line_may_come_in_pieces_and_with_the_habits_of_other_systems(node):
    node.write(b'\xef\xbb\xbf{"kind": "a"}\r\n\n{"kind":')
    node.events._look()
    node.write(b' "b"}\n{"any": 1}\n{"kind": "c"}')
    assert node.said() == [("a", {}), ("b", {}), ("event", {"any": 1}), ("c", {})]


@pytest.mark.parametrize(
    ("line", "why"),
    [
        (b"hello\n", "not JSON"),
        (b"\xff\x00\n", "not JSON"),
        (b"[1]\n", "not a JSON object"),
        (b'{"a":' * 5000 + b"1" + b"}" * 5000 + b"\n", "nested too deeply"),
        (b"x" * 5_000_000 + b"\n", "longer than"),
        (b"x" * 5_000_000, "longer than"),
        (b'{"kind": "pa', "torn"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_bad_line_is_reported_once_and_the_next_incarnation_is_heard(node, line, why):
    node.write(line)
    node.ended()
    node.write(b'{"kind": "next"}\n')
    bad, good = node.ended()
    assert (bad.kind, good.kind) == ("bad-event", "next")
    assert why in remarks_on_events({"n1": [bad, good]})[0]


def test_values_that_other_libraries_refuse_become_text(node):
    node.write(b'{"kind": "a", "v": [NaN, 1e999, 100000000000000000000000, "\\ud800", true, null, 0]}\n')
    [(_, fields)] = node.said()
    assert orjson.loads(orjson.dumps(fields))["v"] == ["NaN", "inf", str(10**23), "?", True, None, 0]


def test_a_link_or_a_pipe_in_place_of_the_file_is_not_followed(node, tmp_path):
    (tmp_path / "other").write_text('{"kind": "private"}\n')
    node.path.symlink_to(tmp_path / "other")
    os.mkfifo(node.environment["ANTITHESIS_SDK_LOCAL_OUTPUT"])
    assert node.said() == []


def test_processes_that_truncate_the_file_of_the_sdk_do_not_overwrite_each_other(node, monkeypatch):
    monkeypatch.setattr(events, "LINGER_NS", 0)
    path = node.environment["ANTITHESIS_SDK_LOCAL_OUTPUT"]
    with open(path, "wb", buffering=0) as server:  # noqa: PTH123  as Go's, Rust's and C++'s do
        server.write(b'{"first": {}}\n')
        node.ended()
        with open(path, "wb") as command:  # noqa: PTH123  the same
            command.write(b'{"second": {}}\n')
        node.ended()
        node.ended()
        assert len(node.events._files) == 1  # the command's is closed
        server.write(b'{"third": {}}\n')
    assert [kind for kind, _ in node.said()] == ["first", "second", "third"]


def judged(node, *calls):
    pytest.importorskip("antithesis")
    lines = ["from antithesis.assertions import *", "from antithesis.lifecycle import *", *calls]
    (node.folder / "app.py").write_text("\n".join(lines))
    subprocess.run(
        [sys.executable, "app.py"], cwd=node.folder, env=node.environment, check=True, capture_output=True
    )
    notes = {"n1": node.ended()}
    result = decide(Assertions(), Run((), (), notes))
    if result.valid != "unknown":
        assert verify_notes(json.loads(json.dumps(result.certificate)), notes).holds is True
    return result, notes


@pytest.mark.costly
@pytest.mark.parametrize("call", ["always(False, ", "always_or_unreachable(False, ", "unreachable("])
def test_a_failed_assertion_of_the_real_sdk_is_a_violation_with_message_place_and_details(node, call):
    result, _ = judged(node, "always(True, 'sums agree')", call + "'sums agree!', {'sum': 3})")
    assert result.valid is False
    assert '"sums agree!" at ' in result.reason
    assert "app.py:4 " in result.reason
    assert '{"sum": 3}' in result.reason


@pytest.mark.costly
def test_a_sometimes_that_never_held_is_not_covered_and_no_violation(node):
    calls = ["setup_complete()", "sometimes(False, 'retried')", "sometimes(True, 'paid')", "reachable('ran')"]
    result, notes = judged(node, *calls, "send_event('tick', {'n': 1})")
    assert result.valid is True
    assert coverage_of(notes) == {"paid": True, "ran": True, "retried": False}
    assert remarks_on_events(notes) == [
        'The run never reached or satisfied these assertions in your code: "retried".'
    ]
    assert [note.kind for note in notes["n1"] if note.kind != "assertion"] == ["setup-complete", "tick"]


@pytest.mark.costly
def test_an_assertion_that_can_not_be_read_keeps_the_run_from_passing(node):
    result, _ = judged(node, "always(True, 'small')", "always(False, 'huge', {'dump': 'x' * 3_000_000})")
    assert result.valid == "unknown"
