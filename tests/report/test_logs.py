"""The lines of a server's log around a violation."""

from datetime import UTC, datetime

import pytest

from splitbrain.support.log_lines import kind_of, lines_near
from splitbrain.support.node_logs import NodeLog

BEGAN = datetime(2026, 3, 1, 23, 59, 58, tzinfo=UTC).timestamp()


@pytest.mark.parametrize(
    "form",
    [
        "2026-03-01 {}.419068 I | raft: {}",
        "31:S 01 Mar 2026 {}.419 * {}",
        '{{"t":{{"$date":"2026-03-01T{}.419+00:00"}},"msg":"{}"}}',
        "2026-03-01 {},419 [myid:1] - INFO {}",
    ],
)
@pytest.mark.parametrize(
    "times", [("23:59:55", "00:00:00", "00:00:01"), ("05:29:55", "05:30:00", "05:30:01")]
)
def test_lines_are_timed_in_any_format_and_zone_and_past_midnight(form, times, tmp_path):
    start, before, after = (form.format(time, "x") for time in times)
    (log := tmp_path / "node.log").write_text(f"{start}\n{before}\n  its second line\n{after}")
    lines = NodeLog("n1", log, BEGAN).lines_around(3.0)
    assert [round(line.time, 1) for line in lines] == [-2.6, 2.4, 2.4, 3.4]


def test_a_line_without_a_time_has_that_of_its_arrival(tmp_path):
    (log := tmp_path / "node.log").write_bytes(b"one\ntwo\n\xff three")
    assert NodeLog("n1", log, BEGAN).lines_around(3.0) == []
    (tmp_path / "node.times").write_text("4 6000000000\n15 7500000000\n20 8")
    lines = NodeLog("n1", log, BEGAN, origin=5 * 10**9).lines_around(3.0)
    assert [(line.time, line.text) for line in lines] == [(1, "one"), (2.5, "two"), (2.5, "\ufffd three")]


def test_an_excerpt_for_a_finding_leaves_out_what_the_server_always_logs(tmp_path):
    start = ["WARNING a background save may fail", "Loading the snapshot", "No configuration found"]
    lines = [f"23:59:59 {line}" for line in start] + [f"00:00:05 {line}" for line in (*start, "Joined alone")]
    (tmp_path / "node.log").write_text("\n".join(lines))
    assert NodeLog("n1", tmp_path / "node.log", BEGAN).news_since(5.0, 8) == lines[-2:]


def test_a_log_of_which_no_time_is_known_is_quoted_too(tmp_path):
    (tmp_path / "node.log").write_text("error: disk full\n")
    assert NodeLog("n1", tmp_path / "node.log", BEGAN).news_since(5.0, 8) == ["error: disk full"]


@pytest.mark.costly
def test_a_large_log_is_read_near_the_moment_even_on_its_second_day(tmp_path):
    lines = [
        f"{datetime.fromtimestamp(BEGAN + second, UTC):%T} all is well {second:0300}"
        for second in range(0, 120_000, 2)
    ]
    lines[50_010] = lines[50_010].replace("all is well", "fatal error")
    (log := tmp_path / "node.log").write_text("\n".join(lines))
    near = list(lines_near(log, BEGAN, 100_000))
    assert len(near) < len(lines) / 5
    assert near[near.index(lines[48_000]) :][:4000] == lines[48_000:52_000]
    assert near[-1] == lines[-1]
    assert [line[9:20] for line in NodeLog("n1", log, BEGAN).news_since(100_000, 3)] == ["fatal error"]


@pytest.mark.parametrize("name", ["election_won", "NOT_LEADER", "RequestVote"])
def test_the_kind_of_a_structured_line_has_its_message(name):
    assert kind_of(f'{{"msg": "{name}", "id": "req_7f3a"}}') == f"msg {name} id"


@pytest.mark.parametrize(("fraction", "times"), [("", [3, 4.5, 7]), (".25", [2.25, 4.25, 6.25])])
def test_a_stamp_of_whole_seconds_is_not_put_at_the_start_of_its_second(tmp_path, fraction, times):
    (tmp_path / "node.log").write_text("".join(f"00:00:0{second}{fraction} up\n" for second in (2, 4, 6)))
    assert [line.time for line in NodeLog("n1", tmp_path / "node.log", 0).lines_around(4.5)] == times
