"""Text stays text: nothing that a node or a file says steers a terminal or a CI job."""

import io
import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.support.terminal import PlainStream, overwrite_line, plain
from splitbrain.testing.failures import SimulationFailure

STEERING = (
    "\x1b[31mred\x1b]0;title\x07\rover\x9b\u202e\n::error::a\n  ::add-mask::b ##[error]c ##vso[task.x]d"
)
PARTS = st.lists(
    st.sampled_from([*"#[: \n\r\\\x1b\x85\xa0", "::", "##", "vso", "error", "\ud800"]), max_size=9
)
LOUD = f"""
from splitbrain.systems import Node, Role, System

class Store(Node):
    def serve_any(self, request, operation):
        print({STEERING!r})
        raise ValueError({STEERING!r})

class Loud(System):
    name = summary = "loud"
    roles = {{"store": Role(Store)}}
    recovery = 0.2
"""


def steers(text):
    return re.search(r"[\x1b\x07\x85\x9b\u202e\ud800]|\r(?!\n)|##(vso)?\[|(?m:^\s*::[a-z])", text)


@pytest.mark.costly
@given(PARTS)
def test_nothing_steers_however_it_is_split_into_writes(parts):
    stream = PlainStream(io.StringIO(newline=""))
    stream.writelines(parts)
    assert not steers(stream.getvalue())


@pytest.mark.costly
@given(PARTS.map("".join), st.sampled_from([None, 1]))
def test_json_keeps_its_values(text, indent):
    assert json.loads(plain(json.dumps({text: [text]}, ensure_ascii=False, indent=indent))) == {text: [text]}


def test_ordinary_text_is_not_changed():
    text = "tests/a.py::test_b\n::1 is é, 漢字\tand # [x] ## y\r\n"
    assert plain(text) == text


@pytest.mark.parametrize("is_terminal", [True, False])
def test_only_a_terminal_gets_the_colour_of_a_verdict(is_terminal):
    screen = io.StringIO()
    screen.isatty = lambda: is_terminal
    PlainStream(screen).write("\x1b[1;31mINVALID\x1b[0m \x1b[8mhidden")
    assert screen.getvalue().count("\x1b") == (2 if is_terminal else 0)


def test_a_line_is_overwritten_with_plain_text():
    stream = PlainStream(io.StringIO(newline=""))
    overwrite_line(stream, "a\x1b[2J")
    assert stream.getvalue() == "\r\x1b[Ka\\u001b[2J"


def test_what_pytest_prints_of_a_failure_is_plain():
    assert not steers(str(SimulationFailure(STEERING)))


@pytest.mark.slow
def test_what_a_node_raises_or_prints_reaches_no_command_output_raw(splitbrain, tmp_path):
    (tmp_path / "loud.py").write_text(LOUD)

    def said(*arguments):
        ended = splitbrain(*arguments, json_output=False, cwd=tmp_path)
        assert ended.code == 1
        assert "add-mask" in ended.out
        return ended.out + ended.err

    assert not steers(said("run", "./loud.py:Loud", "--on", "sim", "--time-limit", 0.2, "--faults", "none"))
    (run,) = {each.parent.resolve() for each in tmp_path.glob("store/loud/*/run.json")}
    splitbrain("shrink", run, "--output", "small.json", json_output=False, cwd=tmp_path)
    assert not steers(said("replay", "small.json", "--story"))
    assert not steers(said("explore", "./loud.py:Loud", "--runs", 2, "--jobs", 2))
