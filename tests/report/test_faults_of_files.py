"""The faults of a history are the same in every format, and in every output."""

import json

import pytest

import splitbrain
from splitbrain.cli.check import _as_json
from splitbrain.report.output_files import Files, with_context, write_files
from splitbrain.report.story.build import story_of

EVENTS = [
    (1, "nemesis", "info", "start-partition", None),
    (2, "nemesis", "info", "start-partition", None),
    (3, "nemesis", "info", "kill", None),
    (4, "nemesis", "info", "kill", "n2"),
    (5, "nemesis", "info", "start", None),
    (6, "nemesis", "info", "start", "n2"),
    (11, 0, "invoke", "write", 1),
    (12, 0, "ok", "write", 1),
    (13, 0, "invoke", "write", 2),
    (14, 0, "ok", "write", 2),
    (15, 1, "invoke", "read", None),
    (16, 1, "ok", "read", 1),
]


def edn(value):
    return "nil" if value is None else ":nemesis" if value == "nemesis" else json.dumps(value)


def line(suffix, second, process, kind, f, value):
    time = second * 10**9
    return {
        "edn": f"{{:time {time}, :process {edn(process)}, :type :{kind}, :f :{f}, :value {edn(value)}}}",
        "jsonl": json.dumps({"time": time, "process": process, "type": kind, "f": f, "value": value}),
        "csv": f"{time},{process},{kind},{f},{value or ''}",
        "log": f"2026-03-04 10:00:{second:02},000\tINFO\t{edn(process)}\t:{kind}\t:{f}\t{edn(value)}",
    }[suffix]


HEADS = {
    "edn": [],
    "jsonl": [],
    "csv": ["time,process,type,f,value"],
    "log": ["2026-03-04 10:00:00,000\tINFO\tjepsen.core: Relative time begins now"],
}


@pytest.fixture(params=HEADS)
def verdict(request, tmp_path):
    suffix = request.param
    file = tmp_path / f"test.{suffix}"
    file.write_text("\n".join([*HEADS[suffix], *(line(suffix, *each) for each in EVENTS), ""]))
    return splitbrain.check(file)


def test_json_has_the_faults(verdict):
    faults = json.loads(_as_json(verdict))["context"]["faults"]
    told = [(each["fault"], each["nodes"], each["began"], each["ended"]) for each in faults]
    assert told == [("partition", [], 1, None), ("kill", ["n2"], 3, 6)]


def test_junit_names_the_fault_that_was_on(verdict, tmp_path):
    write_files(Files(junit=tmp_path / "junit.xml"), verdict, tmp_path)
    assert "at 16.000 s, during partition since 1.000 s" in (tmp_path / "junit.xml").read_text()


def test_the_story_has_the_last_fault_although_an_older_one_is_on(verdict):
    story = "\n".join(story_of(with_context(verdict)).lines())
    assert "partition begins" in story
    assert "kill (n2) ends" in story
