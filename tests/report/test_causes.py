"""What an explanation adds to a witness: nodes, faults, logs, totals, and where each order ends."""

import json

import networkx as nx
import pytest

from splitbrain.main import main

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
    assert "n3 answered `read 1` at 8.000 s, during partition (n3 cut off from n1 and n2)" in said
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
    first, second = done(0, "write", 1), done(1, "write", 2)
    events = [first[0], *second, first[1], *done(0, "read", 1), *done(1, "read", 2)]
    page, export = tmp_path / "page.html", tmp_path / "orders.graphml"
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
    write, read = (
        {"process": 0, "f": "write", "key": key, "value": 77},
        {"process": 1, "f": "read", "key": "x"},
    )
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
    events += [event for value in (0, 1, 2, 4) for event in done(0, "write", value)]
    said = explain(written(tmp_path / "h.edn", events), "--initial", "null")
    assert "overwritten" not in said
    assert "not linearizable: cas 2 -> 4 (process 0, position 0)" in said


def test_every_separate_cycle_is_explained(tmp_path, explain):
    events = []
    for key in (10, 20, 30):
        one, other = (
            done(side, "txn", f"[[:r {key + side} []] [:append {key + 1 - side} 1]]") for side in (0, 1)
        )
        events += [one[0], *other, one[1]]
    assert explain(written(tmp_path / "h.edn", events)).count("depend on each other in a cycle") == 3


def test_violations_without_a_witness_are_counted(tmp_path, explain):
    events = [
        event
        for n in range(24)
        for event in ((0, "invoke", "generate", "nil"), (0, "ok", "generate", n // 2))
    ]
    assert "Of 12 violations in all" in explain(written(tmp_path / "h.edn", events))
