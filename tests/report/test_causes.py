"""What an explanation adds to a witness: nodes, faults, logs, totals, and where each order ends."""

import gzip
import json

import networkx as nx
import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.main import main
from splitbrain.report.story.build import tell
from splitbrain.report.story.rows import Row
from splitbrain.support.node_logs import NodeLog

ISOLATED = '[:isolated {"n3" #{"n1" "n2"}, "n1" #{"n3"}, "n2" #{"n3"}}]'


def done(process, f, value, outcome="ok"):
    return [(process, "invoke", f, "nil" if f == "read" else value), (process, outcome, f, value)]


def written(path, events):
    lines = (
        f"{{:time {second}000000000, :process {process}, :type :{kind}, :f :{f}, :value {value}}}\n"
        for second, (process, kind, f, value) in enumerate(events, 1)
    )
    path.write_text("".join(lines))
    return path


@pytest.fixture
def explain(capsys):
    def explained(*words):
        assert main(["explain", *map(str, words)]) == 1
        return " ".join(capsys.readouterr().out.split())

    return explained


def store(folder, grudge=ISOLATED):
    """Write a Jepsen folder in which n3 is cut off from the third second on, and gives two stale reads."""
    nemesis = [(":nemesis", "info", "start", "nil"), (":nemesis", "info", "start", grudge)]
    events = [
        *done(0, "write", 1),
        *nemesis,
        *done(0, "write", 2),
        *done(6, "read", 1) * 2,
        *done(1, "read", 2),
    ]
    written(folder / "history.edn", [*events, *[(":nemesis", "info", "stop", "nil")] * 2])
    (folder / "jepsen.log").write_text(
        '{:concurrency 4\n :nodes ["n1" "n2" "n3"]}\n10:00:00,000 INFO Relative time begins now\n'
    )
    beats = [f"12:00:{tick / 20:05.2f} event=heart_beat {tick}" for tick in range(200)]
    (folder / "n3").mkdir()
    (folder / "n3/db.log").write_text(
        "\n".join([*beats[:90], "12:00:04.50 event=lease_kept <b>", *beats[90:]])
    )
    return folder


@pytest.mark.parametrize("grudge", [ISOLATED, '"Cut off {:n3 #{:n1 :n2}, :n1 #{:n3}, :n2 #{:n3}}"'])
def test_a_jepsen_folder_tells_the_node_the_fault_and_the_rare_line(grudge, tmp_path, explain):
    said = explain(store(tmp_path, grudge))
    assert (
        "`read 1`, sent to n3, was answered at 8.000 s, during partition (n3 cut off from n1 and n2)" in said
    )
    assert "derived from the process numbers" in said
    assert (
        "At least 2 reads in the history are stale, on n3. All of them began on a node that was cut" in said
    )
    story = said.partition("The story of this failure (stale read)")[2]
    assert (
        story.index("n2) begins")
        < story.index("4.500 s n3 12:00:04.50 event=lease_kept")
        < story.index(": write 2")
    )
    assert story.count("heart_beat") == 1


def test_the_page_opens_the_logs_at_each_row_as_text(tmp_path, explain):
    explain(store(tmp_path), "--html", tmp_path / "page.html")
    page = (tmp_path / "page.html").read_text()
    assert "lease_kept &lt;b&gt;</mark>\n   4.500 s  n3    12:00:04.50 event=heart_beat 90" in page


def test_the_graph_shows_where_each_order_ends(tmp_path, explain):
    first = done(0, "write", 1)
    second = done(1, "write", 2)
    events = [first[0], *second, first[1], *done(0, "read", 1), *done(1, "read", 2)]
    page = tmp_path / "page.html"
    export = tmp_path / "orders.graphml"
    explain(written(tmp_path / "h.edn", events), "--method", "graph", "--html", page, "--dot", export)
    graph = nx.read_graphml(export)
    ends = {
        (graph.nodes[source]["label"], label)
        for source, target, label in graph.edges(data="label")
        if graph.nodes[target].get("dead_end")
    }
    assert ("1", "read 2") in ends
    assert "read 2  ✗ impossible in this state" in page.read_text()


@pytest.mark.parametrize(
    ("key", "outcome", "words"),
    [("y", "ok", 'sent only to another key, "y"'), ("x", "fail", 'it was refused: "not the leader"')],
)
def test_the_write_that_a_wrong_value_came_from_is_shown(key, outcome, words, tmp_path, explain):
    write = {"process": 0, "f": "write", "key": key, "value": 77}
    read = {"process": 1, "f": "read", "key": "x"}
    error = {"error": "not the leader"} if outcome == "fail" else {}
    lines = [write | {"type": "invoke"}, write | {"type": outcome} | error]
    lines += [read | {"type": "invoke"}, read | {"type": "ok", "value": 77}]
    (file := tmp_path / "h.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    said = explain(file, "--initial", "null")
    assert words in said
    assert f"write {key}: 77" in said


def test_a_read_is_no_proof_of_a_write_and_the_first_wrong_answer_is_blamed(tmp_path, explain):
    events = [
        event
        for pair in ("[2 4]", "[1 4]", "[4 2]")
        for event in (*done(0, "cas", pair), *done(1, "read", 0))
    ]
    events += [
        event for value in (0, 1, 2, 3, 4) * 4 for event in (*done(0, "write", value), *done(1, "read", 0))
    ]
    said = explain(written(tmp_path / "h.edn", events), "--initial", "null")
    assert "overwritten" not in said
    assert "not linearizable: cas 2 -> 4 (process 0, position 0)" in said


def test_every_separate_cycle_is_explained(tmp_path, explain, monkeypatch):
    events = []
    for key in (10, 20, 30):
        one, other = (
            done(side, "txn", f"[[:r {key + side} []] [:append {key + 1 - side} 1]]") for side in (0, 1)
        )
        events += [one[0], *other, one[1]]
    assert explain(written(tmp_path / "h.edn", events)).count("depend on each other in a cycle") == 3
    monkeypatch.setattr("splitbrain.report.witness.further.Budget", lambda _seconds: Budget(0))
    assert "may have more anomalies" in explain(tmp_path / "h.edn")


def test_violations_without_a_witness_are_counted(tmp_path, explain):
    events = [
        event
        for n in range(24)
        for event in ((0, "invoke", "generate", "nil"), (0, "ok", "generate", n // 2))
    ]
    assert "Of 12 violations in all" in explain(written(tmp_path / "h.edn", events))


STORED_TEST = b"\xca\xf7\xcd\xe3\x0bconcurrency\x04\xca\xf7\xcd\xdfnodes\xe7\xe3\x0910.0.0.11\xdcn2\xdcn3"


@pytest.mark.parametrize(
    ("test", "node"), [(STORED_TEST, "`read 1`, sent to n3,"), (STORED_TEST[:-1], "The system answered")]
)
def test_without_a_log_the_nodes_come_from_the_stored_test_if_it_has_them_all(test, node, tmp_path, explain):
    (store(tmp_path) / "jepsen.log").unlink()
    (tmp_path / "test.jepsen").write_bytes(test)
    assert node in explain(tmp_path)


def test_logs_may_be_compressed_and_lie_beside_the_history(tmp_path, explain):
    store(tmp_path)
    for name in ("jepsen.log", "n3/db.log"):
        (tmp_path / f"{name.replace('/', '-')}.gz").write_bytes(gzip.compress((tmp_path / name).read_bytes()))
        (tmp_path / name).unlink()
    assert "4.500 s n3 12:00:04.50 event=lease_kept" in explain(tmp_path)


@pytest.mark.parametrize("missing", [0, 1])
def test_a_history_without_times_gets_those_of_a_log_that_has_its_events(missing, tmp_path, explain):
    (store(tmp_path) / "history.edn").unlink()
    cut = [(":nemesis", "info", "start", ISOLATED)] * 2
    events = [
        *done(0, "write", 1),
        *cut,
        *done(0, "write", 2),
        *done(2, "read", 1),
        *done(1, "write", 3, "info"),
    ]
    lines = ["{}\t:{}\t:{}\t{}\n".format(*event) for event in events]
    (tmp_path / "history.txt").write_text("".join(lines))
    logged = [f"10:00:0{second},000 INFO jepsen.util: {line}" for second, line in enumerate(lines)]
    options = ' {:concurrency 3,\n :nodes\n ["n1" "n2" "n3"]}\n'
    (tmp_path / "jepsen.log").write_text(options + "".join(logged[missing:-1]))
    said = explain(tmp_path)
    for words in (
        "`read 1`, sent to n3, was answered at 7.000 s",
        "partition (n3",
        "4.500 s n3 12:00:04.50 event=lease",
    ):
        assert (words in said) is not bool(missing)


def test_a_fault_lasts_until_the_step_that_ends_it_has_completed(tmp_path, explain):
    pause, resume = ((":nemesis", "info", f"quorum-{f}", '{"n2" :done}') for f in ("pause", "resume"))
    events = [*done(0, "write", 1), pause, pause, *done(0, "write", 2), resume, *done(1, "read", 1), resume]
    written(store(tmp_path) / "history.edn", events)
    assert "during quorum-pause (n2) since 3.000 s" in explain(tmp_path)


def test_old_writes_that_failed_or_timed_out_are_not_made_part_of_a_stale_read(tmp_path, explain):
    events = [*done(1, "cas", "[5 1]", "fail"), *done(3, "write", 7, "info")]
    events += [*done(0, "write", 1), *done(0, "write", 2), *done(1, "read", 1)]
    written(store(tmp_path) / "history.edn", events)
    witness, _, story = explain(tmp_path, "--html", tmp_path / "page.html").partition("The story")
    assert "write 7 (outcome unknown)" in witness
    assert "write 7" not in story
    assert "it found 1, but the value is 2.<" in (tmp_path / "page.html").read_text()


def test_an_anomaly_has_one_total(tmp_path, explain):
    events = [event for key in range(4) for event in done(0, "txn", f"[[:append {key} 1] [:r {key} []]]")]
    said = explain(written(tmp_path / "h.edn", events))
    assert said.count("the first of") == said.count("the first of 4") > 0


def test_elements_that_different_nodes_lack_are_added_up(tmp_path, explain):
    events = [event for value in (1, 2, 3) for event in done(0, "broadcast", value)]
    one = done(0, "read", "[1 2]")
    other = done(1, "read", "[3]")
    events += [
        (0, "invoke", "read", "nil, :final? true"),
        (1, "invoke", "read", "nil, :final? true"),
        one[1],
        other[1],
    ]
    assert "In all, 3 elements are missing" in explain(written(tmp_path / "h.edn", events))


@pytest.mark.parametrize("key", ["k1", "user:1"])
def test_a_long_story_keeps_what_happened_around_the_lost_write(key, tmp_path):
    operations = [
        {"position": 0, "complete": 1, "f": "write", "value": 77, "time": 2.0, "end_time": 2.1},
        {"position": 2, "complete": 3, "f": "read", "result": None, "time": 50.0, "end_time": 50.1},
    ]
    evidence = {"key": key, "operations": [{**op, "status": "ok", "node": "n1"} for op in operations]}
    faults = [
        {"fault": "pause", "nodes": ["n1"], "effect": "", "began": second, "ended": second + 1}
        for second in range(2, 50, 5)
    ]
    leaders = [Row(second, "n2", "leads", "leader") for second in range(3, 50, 5)]
    log = tmp_path / "n2.log"
    log.write_text("".join(f"0:00:{n / 10:04.1f} set {key}={n}\n" for n in range(500)))
    story = tell({"kind": "LIN", "evidence": evidence}, {"faults": faults}, [NodeLog("n2", log, 0)], leaders)
    assert {(2, "fault"), (3, "leader")} <= {(row.time, row.source) for row in story.rows}
    assert [row.text for row in story.rows if row.source == "log"] == [f"0:00:07.7 set {key}=77"]
