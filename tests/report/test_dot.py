"""The forced order as a graph: every label stands for itself, and Graphviz takes it."""

import shutil
import subprocess

import networkx as nx
import pytest

import splitbrain
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import CasRegister
from splitbrain.histories import build_history
from splitbrain.report.witness.dot import render_dot
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed


def _verdict(*values):
    lines = []
    for process, (f, value) in enumerate(values):
        asked = None if f == "read" else value
        lines.append({"process": process, "type": "invoke", "f": f, "value": asked})
        lines.append({"process": process, "type": "ok", "f": f, "value": value})
    result = check_linearizable(build_history(lines), CasRegister)
    return {"violations": [violation.to_json() for violation in result.violations]}


STALE = _verdict(("write", 1), ("write", 2), ("read", 1))
HOSTILE = 'a"b\\c\n</label> %n {x|y} \\N'


def test_each_operation_is_a_node_and_the_circle_is_marked():
    text = render_dot(typed(StoredVerdict, STALE))
    lines = text.splitlines()
    assert '    v0_0 [label="write 1\\nprocess 0, position 0"];' in lines
    (read,) = [line for line in lines if line.strip().startswith("v0_4 [")]
    assert "penwidth=2.5" in read
    circular = [line.split("[")[0].strip() for line in lines if "penwidth=2.2" in line]
    assert sorted(circular) == ["v0_2 -> v0_4", "v0_4 -> v0_2"]


def test_several_reasons_for_one_edge_are_one_edge():
    text = render_dot(typed(StoredVerdict, _verdict(("write", 1), ("cas", [1, 2]), ("read", 1))))
    assert text.count("v0_0 -> v0_2 ") == 1
    assert 'label="real-time, overwrites"' in text


def test_no_conflicting_operations_are_no_graph():
    assert render_dot(typed(StoredVerdict, {"violations": []})) is None
    assert (
        render_dot(
            typed(StoredVerdict, {"violations": [{"kind": "ES", "summary": "s", "evidence": {"notes": []}}]})
        )
        is None
    )


def test_quotes_and_backslashes_are_escaped():
    text = render_dot(typed(StoredVerdict, _verdict(("write", HOSTILE), ("write", 2), ("read", HOSTILE))))
    assert 'write \\"a\\\\\\"b\\\\\\\\c\\\\n' in text


@pytest.mark.skipif(shutil.which("dot") is None, reason="needs dot")
@pytest.mark.parametrize("value", [1, HOSTILE, "é\x1b[2J", ["x", {"y": None}], "\\", '"'])
def test_graphviz_draws_it(value):
    text = render_dot(typed(StoredVerdict, _verdict(("write", value), ("write", 2), ("read", value))))
    done = subprocess.run(["dot", "-Tsvg"], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stderr == ""
    assert done.stdout.count("<g id=") >= 4


def test_graphml_has_the_operations_and_the_cycle_of_the_graph_of_the_api(tmp_path):
    skew = ([["r", "x", None], ["w", "y", 1]], [["r", "y", None], ["w", "x", 2]])
    lines = [
        {"process": process, "type": kind, "f": "txn", "value": actions}
        for kind in ("invoke", "ok")
        for process, actions in enumerate(skew)
    ]
    verdict = splitbrain.check(lines, consistency="serializable", dot=tmp_path / "why.graphml")
    written = nx.read_graphml(tmp_path / "why.graphml")
    offered = splitbrain.witness_graph(verdict.violations[0].evidence)
    assert nx.is_isomorphic(written, offered, edge_match=lambda one, other: one == other)
    assert [edge["why"] for _, _, edge in written.edges(data=True) if edge["on_cycle"]] == ["rw", "rw"]
