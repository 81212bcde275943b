"""The faults of a history are the same in every format, and in every output."""

import json

import pytest

import splitbrain
from splitbrain.main import main
from splitbrain.report.output_files import Files, with_context, write_files
from splitbrain.report.story.build import story_of
from tests.report.test_page import data_of, texts_of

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
    for each in (verdict, *splitbrain.check_all(verdict.file)):
        faults = each.to_json()["context"]["faults"]
        told = [(fault["fault"], fault["nodes"], fault["began"], fault["ended"]) for fault in faults]
        assert told == [("partition", [], 1, None), ("kill", ["n2"], 3, 6)]


def test_the_page_has_the_times_of_faults_and_operations(verdict, tmp_path):
    write_files(Files(witness=tmp_path / "page.html"), verdict, tmp_path)
    data = data_of((tmp_path / "page.html").read_text())
    assert [(name, began) for name, _, _, began, _ in data["faults"]] == [("partition", 1e6), ("kill", 3e6)]
    assert data["time"] == [11e6, 2e6, 2e6]


def test_the_junit_of_several_files_names_the_faults_of_each(verdict, tmp_path):
    assert main(["check", verdict.file, verdict.file, "--junit", str(tmp_path / "junit.xml")]) == 1
    assert (tmp_path / "junit.xml").read_text().count("during partition since 1.000 s") == 2


def test_junit_names_the_fault_that_was_on(verdict, tmp_path):
    write_files(Files(junit=tmp_path / "junit.xml"), verdict, tmp_path)
    assert "at 16.000 s, during partition since 1.000 s" in (tmp_path / "junit.xml").read_text()


def test_the_story_has_the_last_fault_although_an_older_one_is_on(verdict):
    story = "\n".join(story_of(with_context(verdict).stored).lines())
    assert "partition begins" in story
    assert "kill (n2) ends" in story


def test_a_log_has_its_times_beyond_the_part_that_is_read_for_its_nodes(verdict, monkeypatch):
    monkeypatch.setattr("splitbrain.histories.jepsen_cluster.HEAD_BYTES", 200)
    monkeypatch.setattr("splitbrain.histories.readers.source.CHUNK_BYTES", 200)
    assert splitbrain.check(verdict.file).context == verdict.context


def test_steps_without_a_span_are_named_on_both_sides_of_the_violation(tmp_path):
    before = [(1, "nemesis", "info", "stop-master", "n1")]
    after = [(20, "nemesis", "info", "start-master", "n1")]
    events = [*before, *EVENTS[6:], *after]
    (tmp_path / "a.edn").write_text("".join(f"{line('edn', *each)}\n" for each in events))
    verdict = splitbrain.check(tmp_path / "a.edn")
    said = " ".join(str(verdict).split())
    assert "after the step stop-master (n1) at 1.000 s, and before the step start-master (n1) at 20" in said
    assert "nemesis steps: 1 stop-master" in said  # the second came after the last operation
    assert story_of(verdict.stored).lines()[0].endswith("** the step stop-master (n1)")


@pytest.mark.parametrize("suffix", ["edn", "jsonl", "csv"])
def test_the_node_of_an_operation_is_read_in_each_format(suffix, tmp_path):
    ending = {"edn": ', :node "NODE"}', "jsonl": ', "node": "NODE"}', "csv": ",NODE"}[suffix]
    lines = [line(suffix, *each).rstrip("}") + ending.replace("NODE", f"db{each[1]}") for each in EVENTS[6:]]
    file = tmp_path / f"a.{suffix}"
    file.write_text("\n".join([*(f"{head},node" for head in HEADS[suffix]), *lines, ""]))
    verdict = splitbrain.check(file, witness=tmp_path / "page.html")
    assert [each["node"] for each in with_context(verdict).to_json()["context"]["operations"]] == [
        "db0",
        "db0",
        "db1",
    ]
    data = data_of((tmp_path / "page.html").read_text())
    assert [texts_of(data["nodes"])[number] for number in data["node"]] == ["db0", "db0", "db1"]


@pytest.mark.parametrize("suffix", ["jsonl", "csv"])
def test_faults_and_operations_are_on_one_clock_if_times_are_seconds(suffix, tmp_path):
    lines = (line(suffix, *each).replace("000000000", ".5") for each in EVENTS)
    (tmp_path / "a").write_text("\n".join([*HEADS[suffix], *lines, ""]))
    context = splitbrain.check(tmp_path / "a").context
    assert [fault["began"] for fault in context["faults"]] == [1.5, 3.5]
    assert context["operations"][0]["time"] == 11.5


@pytest.mark.parametrize("suffix", ["jsonl", "csv"])
def test_they_are_also_if_times_are_milliseconds_since_1970(suffix, tmp_path):
    lines = (line(suffix, 1_790_000_000 + second, *rest) for second, *rest in EVENTS)
    in_milliseconds = (each.replace("000000,", ",", 1) for each in lines)
    (tmp_path / "a").write_text("\n".join([*HEADS[suffix], *in_milliseconds, ""]))
    context = splitbrain.check(tmp_path / "a").context
    assert context["operations"][0]["time"] - context["faults"][0]["began"] == 10


def test_an_event_at_an_infinite_time_has_no_time(tmp_path):
    lines = [line("csv", *each).replace("12000000000", "inf") for each in EVENTS]
    (tmp_path / "a.csv").write_text("\n".join([*HEADS["csv"], *lines, ""]))
    assert splitbrain.check(tmp_path / "a.csv").valid is False


def said(events, tmp_path, capsys):
    file = tmp_path / "test.jsonl"
    file.write_text("".join(f"{line('jsonl', *each)}\n" for each in events))
    main(["check", str(file)])
    return " ".join(capsys.readouterr().out.split())


def kill(second):
    steps = [("kill", None), ("kill", "n2"), ("start", None), ("start", "n2")]
    return [(second, "nemesis", "info", *step) for step in steps]


def test_a_verdict_counts_only_the_faults_that_met_an_operation(tmp_path, capsys):
    events = [*EVENTS[:8], *kill(12), *EVENTS[8:], *kill(20), *kill(30)]
    text = said(events, tmp_path, capsys)
    assert "faults 1 partition, 1 kill" in text
    assert "2 of the 5 faults began after the last operation" in text


def test_a_pass_says_that_its_faults_came_after_the_load(tmp_path, capsys):
    load = [*EVENTS[6:-1], (16, 1, "ok", "read", 2)]
    assert "All 2 faults began after the last" in said([*load, *kill(20), *kill(30)], tmp_path, capsys)
    assert "after the last" not in said([*load[:-1], *kill(15), load[-1]], tmp_path, capsys)
