"""The lines of a server's log around a violation."""

from datetime import UTC, datetime

import pytest

from splitbrain.report.logs import lines_around
from splitbrain.support.log_lines import lines_near, telling_lines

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
def test_the_marker_stands_at_the_moment_in_any_format_and_zone_and_past_midnight(form, times):
    start, before, after = (form.format(time, "x") for time in times)
    lines = lines_around([start, before, "  its second line", after], BEGAN, 3.0)
    assert lines[:3] == [start, before, "  its second line"]
    assert "at 3.000 s" in lines[3]
    assert lines[4:] == [after]


def test_a_log_without_times_has_no_such_lines():
    assert lines_around(["listening on 10.0.0.1:2379", "ready"], BEGAN, 3.0) == []


def test_an_excerpt_for_a_finding_leaves_out_what_the_server_always_logs(tmp_path):
    start = ["WARNING a background save may fail", "Loading the snapshot", "No configuration found"]
    lines = [f"23:59:59 {line}" for line in start] + [f"00:00:05 {line}" for line in (*start, "Joined alone")]
    (tmp_path / "node.log").write_text("\n".join(lines))
    assert telling_lines(tmp_path / "node.log", BEGAN, 5.0, 8) == lines[-2:]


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
    assert [line[9:20] for line in telling_lines(log, BEGAN, 100_000, 3)] == ["fatal error"]
