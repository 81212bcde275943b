"""A run of servers names the error of a method that never or seldom succeeded."""

import pytest

from splitbrain.histories import build_history
from splitbrain.judging.remarks.client_errors import many_errors, seldom_succeeded


@pytest.mark.parametrize(
    ("reads", "remarks"),
    [
        (["fail", "fail"], ["No read succeeded. The most frequent error, 2 times: boom."]),
        (
            ["ok", "info", "info"],
            [
                (
                    "More read calls had an unknown outcome than succeeded. "
                    "The most frequent error, 2 times: boom."
                )
            ],
        ),
        (["ok", "info", "fail", "fail"], []),
    ],
)
def test_an_error_is_named_if_it_kept_a_method_from_testing_much(reads, remarks):
    lines = []
    for process, (f, end) in enumerate([("write", "ok"), *(("read", each) for each in reads)]):
        line = {"process": process, "f": f, "value": 1}
        lines += [{**line, "type": "invoke"}, {**line, "type": end, "error": None if end == "ok" else "boom"}]
    assert seldom_succeeded(build_history(lines)) == remarks


@pytest.mark.parametrize(("failing", "remarks"), [(19, 0), (30, 1)])
def test_many_errors_are_counted_by_kind_whatever_their_addresses(failing, remarks):
    lines = []
    for process in range(100):
        line = {"process": process, "f": "read", "value": None}
        fails = process < failing
        ending = {"type": "info", "error": f"no route to 10.0.0.{process}"} if fails else {"type": "ok"}
        lines += [{**line, "type": "invoke"}, {**line, **ending}]
    remark = "30 of 100 operations ended with an error: 30 times no route to 10.0.0.0."
    assert many_errors(build_history(lines)) == [remark] * remarks
