from splitbrain.report.run_timeline import lanes
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed


def test_the_lane_of_a_node_shows_its_side_of_a_partition():
    fault = {"fault": "partition", "effect": "", "began": 1, "ended": 2, "cut": [["n1", "n2"], ["n3", "n1"]]}
    verdict = typed(StoredVerdict, {"valid": True, "reason": "", "context": {"faults": [fault]}})
    _, n1, n2, _ = lanes(verdict, {"n1": [], "n2": [], "n3": []}, {}, 3 * 10**9)
    assert n1["spans"] == [[1e6, 2e6, "minority", "cut off from n2, n3"]]
    assert n2["spans"] == [[1e6, 2e6, "majority", "cut off from n1"]]
