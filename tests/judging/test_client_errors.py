"""What a verdict remarks on the errors that clients got."""

from splitbrain.histories import build_history
from splitbrain.judging.remarks.client_errors import stopped_serving
from splitbrain.systems.contract import SECOND


def reads(*outcomes):
    """Return a history with one read each second."""
    lines = []
    for second, outcome in enumerate(outcomes):
        read = {"process": 0, "f": "read", "value": None}
        error = {} if outcome == "ok" else {"error": "refused"}
        lines.append({**read, "type": "invoke", "time": second * SECOND})
        lines.append({**read, "type": outcome, "time": second * SECOND + SECOND // 2, **error})
    return build_history(lines)


def test_it_says_when_a_system_stopped_serving_for_good():
    (remark,) = stopped_serving(reads("ok", "fail", "fail"))
    assert remark.startswith("The system stopped serving at 0.5 s. None of the 2 later operations succeeded")
    assert stopped_serving(reads("ok", "fail", "fail", "ok")) == []
