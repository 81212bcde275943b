"""Each workload's anomalies are found and named, each verdict's certificate holds, and forged ones don't."""

import json

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import WORKLOADS, Log, ModelMismatch, choose
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history, read_history
from splitbrain.histories.time_order import by_time
from splitbrain.histories.writing import to_jsonl

MODELS = {model.name: model for model in WORKLOADS}


def op(process, f, value=None, result=..., end="ok", **more):
    """Return the two lines of an operation that overlaps no other."""
    who = {"process": process, "f": f, **more}
    return [
        {**who, "type": "invoke", "value": value},
        {**who, "type": end, "value": value if result is ... else result},
    ]


def read(process, result, **more):
    return op(process, "read", None, result, **more)


def final(process, result, **more):
    return op(process, "final-read", None, result, **more)


def around(outer, *inner):
    return [outer[0], *(line for each in inner for line in each), outer[1]]


def send(value, offset, process=0, log="k", end="ok"):
    told = [["send", log, [offset, value]]] if end == "ok" else ...
    return op(process, "send", [["send", log, value]], told, end)


def poll(process, *entries, end="ok"):
    return op(process, "poll", [["poll"]], [["poll", {"k": [list(each) for each in entries]}]], end)


def txn(process, value, offset, *entries):
    told = [["send", "k", [offset, value]], ["poll", {"k": [list(each) for each in entries]}]]
    return op(process, "txn", [["send", "k", value], ["poll"]], told)


def history_of(operations):
    return build_history([line for each in operations for line in each])


def judged(model, operations):
    """Return the anomalies, True or "unknown", after the verifier has agreed and refused the opposite."""
    history = history_of(operations)
    result = check_history(history, MODELS[model])
    valid = {"kind": "workload-valid", "model": model, "keyed": history.keyed, "operations": len(history)}
    assert verify(valid, history).holds is (result.valid is True), result.reason
    if result.certificate is not None:
        assert verify(json.loads(json.dumps(result.certificate)), history).holds is True, result.reason
    return {each.kind for each in result.violations} or result.valid


NEMESIS = [{"process": "nemesis", "type": "info", "f": "kill"}]
ADDS = [op(0, "add", 1), op(0, "add", 2)]
SENT = [send("a", 0), send("b", 2), send("c", 3)]
A, B, C = (0, "a"), (2, "b"), (3, "c")
QUEUED = [op(0, "enqueue", 1), op(0, "enqueue", 2), op(1, "dequeue", None, 2)]
EMPTY = op(1, "final-dequeue")
UNANSWERED = op(2, "dequeue", end="info")
CASES = {
    "echo": {
        "plain or in a message": (
            [op(0, "echo", "a"), op(0, "echo", "b", {"echo": "b", "type": "ok"})],
            True,
        ),
        "with a key": ([op(0, "echo", ["x", "a"], ["x", {"echo": "a"}])], True),
        "another value": ([op(0, "echo", 1, {"echo": True})], {"wrong-echo"}),
        "a timeout without faults": ([op(0, "echo", 1), op(0, "echo", 1, end="info")], {"missing-echo"}),
        "a timeout under faults": ([NEMESIS, op(0, "echo", 1), op(0, "echo", 1, end="info")], True),
        "no answer at all": ([NEMESIS, op(0, "echo", 1, end="info")], "unknown"),
    },
    "unique-ids": {
        "of different types": ([op(0, "generate", None, each) for each in (1, "1", True, 1.0, [1])], True),
        "twice": ([op(0, "generate", None, [1, "a"]), op(1, "generate", None, [1, "a"])], {"duplicate-id"}),
        "none": ([op(0, "generate", end="fail")], "unknown"),
    },
    "g-set": {
        "stale until the end": ([*ADDS, read(1, None), final(1, [2, 1]), final(2, [1, 2])], True),
        "applied twice": ([*ADDS, final(2, [1, 2, 2])], {"duplicate-elements"}),
        "missing at a node that is not read last": (
            [*ADDS, final(1, [2]), final(2, [1, 2])],
            {"missing-elements"},
        ),
        "marked as Jepsen does": (
            [*ADDS, read(1, [2], **{"final?": True}), read(2, [1, 2])],
            {"missing-elements"},
        ),
        "without marks the last read counts": ([*ADDS, read(1, [1, 2]), read(2, [2])], {"lost-write"}),
        "an unanswered add may be missing": ([*ADDS, op(3, "add", 3, end="info"), final(1, [1, 2])], True),
        "but not once it was read": (
            [*ADDS, op(3, "add", 3, end="info"), read(2, [3]), final(1, [1, 2])],
            {"lost-write"},
        ),
        "an add during the read": ([*ADDS, around(final(1, [1, 2]), op(0, "add", 3))], True),
        "nobody added it": ([*ADDS, final(1, [1, 2, "1"])], {"unexpected-value"}),
        "its add failed": ([*ADDS, op(0, "add", 3, end="fail"), final(1, [1, 2, 3])], {"aborted-read"}),
        "its add came later": ([read(1, [2]), *ADDS, final(1, [1, 2])], {"future-read"}),
        "the final read failed": ([*ADDS, read(1, [1, 2]), final(1, None, end="fail")], "unknown"),
        "nothing was added": ([final(1, [])], "unknown"),
        "keys are separate": (
            [op(0, "add", ["x", 1]), op(0, "add", ["y", 2])]
            + [op(1, "read", [key, None], [key, [found]]) for key, found in (("x", 1), ("y", 2))],
            True,
        ),
    },
    "pn-counter": {
        "stale until the end": ([*ADDS, op(0, "add", -5), read(1, 99), final(1, -2)], True),
        "one node is off": ([*ADDS, final(1, 2), final(2, 3)], {"wrong-sum"}),
        "with an unanswered add": ([*ADDS, op(3, "add", 5, end="info"), final(1, 8), final(2, 3)], True),
        "but not with half of it": ([*ADDS, op(3, "add", 5, end="info"), final(1, 5)], {"wrong-sum"}),
        "nor with a failed one": ([*ADDS, op(3, "add", 5, end="fail"), final(1, 8)], {"wrong-sum"}),
        "no final read": ([op(0, "add", 1), read(1, 0), op(0, "add", 1)], "unknown"),
    },
    "counter-bounds": {
        "not monotonic": ([op(0, "add", 1), op(2, "add", 4, end="info"), read(1, 5), read(1, 2)], True),
        "too low": ([*ADDS, read(1, 2)], {"out-of-bounds"}),
        "too high": ([op(0, "add", 1), read(1, 3), op(0, "add", 2)], {"out-of-bounds"}),
    },
    "total-queue": {
        "out of order and twice": ([*QUEUED, *[op(1, "dequeue", None, 1)] * 2, EMPTY], True),
        "lost": ([*QUEUED, UNANSWERED, EMPTY], {"lost-write"}),
        "lost to a drain": ([*QUEUED, op(1, "drain", None, [])], {"lost-write"}),
        "not drained": ([*QUEUED, op(1, "dequeue")], "unknown"),
        "nobody enqueued it": ([*QUEUED, op(1, "dequeue", None, 7)], {"unexpected-value"}),
    },
    "drained-queue": {
        "taken without an answer": ([*QUEUED, UNANSWERED, EMPTY], True),
        "never found empty": ([*QUEUED, UNANSWERED], "unknown"),
        "more than that is lost": ([*QUEUED, op(0, "enqueue", 3), UNANSWERED, EMPTY], {"lost-write"}),
        "cut off after an early empty answer": (
            [*QUEUED, op(0, "enqueue", 3), EMPTY, op(1, "final-dequeue", None, 3)],
            "unknown",
        ),
    },
    "kafka": {
        "with gaps and a lag": ([*SENT, poll(1, A), poll(1), poll(1, B)], True),
        "with keys around it": (
            [
                [{**line, "value": [key, line["value"]]} for line in (*send(key, 0), *poll(1, (0, key)))]
                for key in "xy"
            ],
            True,
        ),
        "no poll": (SENT, "unknown"),
        "lost before the first polled": ([*SENT, poll(1, B, C)], {"lost-write"}),
        "lost between consumers": ([*SENT, poll(1, A), poll(2, C)], {"lost-write"}),
        "lost at the end": ([*SENT, op(1, "rewind", ["k"]), poll(1, A, B), poll(1)], {"unseen"}),
        "a final poll without an answer": (
            [*SENT, poll(1, A), op(1, "rewind", ["k"]), op(1, "poll", [["poll"]])],
            True,
        ),
        "rewound as Jepsen does": (
            [*SENT, poll(1, A, B), op(1, "assign", ["k"], **{"seek-to-beginning?": True}), poll(1, A, B)],
            {"unseen"},
        ),
        "skips inside": ([*SENT, poll(1, A, C), poll(2, B)], {"int-poll-skip"}),
        "skips between": ([*SENT, poll(1, A), poll(1, C), poll(2, B)], {"poll-skip"}),
        "skips although still assigned": (
            [*SENT, poll(1, A), op(1, "assign", ["k", "l"]), poll(1, C), poll(2, B)],
            {"poll-skip"},
        ),
        "assigned anew": ([*SENT, poll(1, A), op(1, "assign", ["l"]), poll(1, A)], True),
        "missed an answer": ([*SENT, poll(1, A), poll(1, end="info"), poll(1, C), poll(2, B)], True),
        "a subscriber is moved": ([*SENT, op(1, "subscribe", ["k"]), poll(1, A, B), poll(1, A)], True),
        "goes back inside": ([*SENT, poll(1, B, A)], {"int-nonmonotonic-poll"}),
        "goes back between": ([*SENT, poll(1, A), poll(1, A, B)], {"nonmonotonic-poll"}),
        "one offset twice": ([*SENT, send("d", 3), poll(1, A)], {"inconsistent-offsets"}),
        "one value twice": ([*SENT, poll(1, A, B, C, (4, "a"))], {"duplicate"}),
        "sent twice, stored twice": ([send("a", 0), send("a", 1), poll(1, A, (1, "a"))], True),
        "an unanswered send": ([send("a", None, end="info"), poll(1, A)], True),
        "a failed send": ([send("a", None, end="fail"), poll(1, A)], {"aborted-read"}),
        "sent to another log": ([send("a", 0, log="l"), poll(1, A)], {"unexpected-value"}),
        "sent later": ([poll(1, A), send("a", 0)], {"future-read"}),
        "sends go back": ([send("b", 2), send("a", 0, 3), poll(1, A, B)], {"nonmonotonic-send"}),
        "its own send": ([txn(0, "a", 0, A)], {"precommitted-read"}),
        "each other's sends": ([around(txn(0, "a", 0, B), txn(1, "b", 2, A))], {"G1c"}),
    },
}


@pytest.mark.parametrize(("model", "case"), [(model, case) for model in CASES for case in CASES[model]])
def test_a_workload_is_judged_by_its_own_rules(model, case):
    operations, expected = CASES[model][case]
    assert judged(model, operations) == expected


@pytest.mark.parametrize(
    ("operations", "model"),
    [
        ([op(0, "broadcast", 1), read(1, [])], "broadcast"),
        ([op(0, "broadcast", 1, end="fail"), read(1, [])], "broadcast"),
        ([*ADDS, read(1, [])], "grow-set"),
        ([*ADDS, read(1, [], final=True)], "g-set"),
        ([*ADDS, read(1, 3)], "counter"),
        ([*ADDS, final(1, 3)], "g-counter"),
        ([op(0, "add", -1), read(1, 3, final=True)], "pn-counter"),
        ([op(0, "write", 1), read(1, 1, final=True)], "cas-register"),
        ([op(0, "generate", ["x", None], ["x", 1])], "unique-ids"),
        ([*QUEUED, EMPTY], "total-queue"),
        ([*QUEUED, op(1, "drain", None, [1])], "fifo-queue"),
        (SENT, "kafka"),
        ([txn(0, "a", 0)], "kafka"),
        ([op(0, "send", "a", 0)], "log"),
        ([op(0, "write", [None, 7], [1, 7])], "versioned-register"),
        ([read(0, [0, None]), op(0, "write", [None, 7], [1, 7])], "versioned-register"),
        ([op(0, "txn", ["x", [["append", 1, 7]]])], "list-append"),
        ([*ADDS, [read(1, 3)[0], read(1, 3, final=True)[1]]], "g-counter"),
        ([op(0, "cas", [None, 7]), read(0, 7)], "cas-register"),
    ],
)
def test_the_model_is_guessed(operations, model):
    assert choose(history_of(operations)) == model


def test_final_marks_give_way_where_a_sequential_model_is_needed():
    assert choose(history_of([*ADDS, read(1, [], final=True)]), sequential=True) == "grow-set"


def test_final_reads_that_lack_the_same_elements_are_one_violation():
    adds = [op(0, "broadcast", number) for number in range(3)]
    history = history_of([*adds, final(1, [0]), final(2, [0]), final(3, [0, 1])])
    violations = check_history(history, MODELS["broadcast"]).violations
    assert [each.kind for each in violations] == ["lost-write", "missing-elements"]
    assert (violations[0].evidence["lost"], violations[1].evidence["elements"]) == ([2], [1])


def test_lost_and_stale_elements_are_named():
    adds = [op(0, "broadcast", number) for number in range(20)]
    lost = check_history(history_of([*adds, final(1, list(range(10)))]), MODELS["broadcast"])
    assert lost.reason.startswith("10 of 20 elements are lost")
    assert "lacks 10, 11, 12, 13, 14, 15, 16, 17 and 2 more" in lost.reason
    assert lost.violations[0].evidence["lost"] == list(range(10, 20))
    stale = history_of([*adds[:3], read(1, [1]), final(1, [0, 1, 2])])
    assert (
        "Earlier reads, which may be stale, lacked 2 elements: 0 and 2"
        in check_history(stale, MODELS["broadcast"]).reason
    )


def test_evidence_shows_polls_as_they_are_in_the_file():
    result = check_history(history_of([*SENT, poll(1, A), poll(1, C)]), MODELS["kafka"])
    assert [each["result"] for each in result.violations[0].evidence["operations"]] == [
        [[0, "a"]],
        [[3, "c"]],
    ]


def test_a_final_mark_moves_with_its_operation():
    lines = [*read(1, [], final=True), *op(0, "add", 1)]
    history = by_time(
        build_history([{**line, "time": time} for line, time in zip(lines, (5, 6, 1, 2), strict=True)])
    )
    assert [history[index].f for index in history.final] == ["read"]


def test_the_kafka_workload_can_still_be_checked_log_by_log():
    assert check_linearizable(history_of([*SENT, poll(1, A, C)]), Log).valid is False


def test_a_shape_or_an_option_that_the_model_lacks_is_refused():
    with pytest.raises(ModelMismatch, match=r"position 0 .* not negative"):
        check_history(history_of([op(0, "add", -1)]), MODELS["g-counter"])
    with pytest.raises(ModelMismatch, match="leave out --consistency"):
        check_history(history_of(ADDS), MODELS["g-set"], consistency="linearizable")
    with pytest.raises(ModelMismatch, match="not checked for linearizability"):
        check_linearizable(history_of(ADDS), MODELS["g-set"])


def test_a_spent_budget_is_unknown():
    doubling = [op(number, "add", 3**number, end="info") for number in range(1, 40)]
    history = history_of([op(0, "add", 1), *doubling, final(0, 1)])
    assert (
        check_history(history, MODELS["g-counter"], budget=Budget(configurations=10_000)).valid == "unknown"
    )


@pytest.mark.parametrize(
    "forged",
    [{"at": 0}, {"at": True}, {"anomaly": "future-read"}, {"model": "kafka"}, {"model": []}, {"keyed": 1}],
)
def test_a_forged_anomaly_is_refused(forged):
    history = history_of([*ADDS, final(1, [2])])
    certificate = check_history(history, MODELS["g-set"]).certificate
    assert verify({**certificate, **forged}, history).holds is False


@pytest.mark.parametrize("padding", [0, 500])
def test_a_timed_out_transaction_that_was_polled_in_part_is_torn(padding, tmp_path):
    """The offsets come from the line of the timeout: also in a large file, and in a converted one."""
    asked = [["send", "l", "x"], ["send", "k", "a"]]
    told = [["send", "l", [0, "x"]], ["send", "k", [0, "a"]]]
    both = op(1, "poll", [["poll"]], [["poll", {"l": [[0, "x"]], "k": [[2, "b"]]}]])
    operations = [op(0, "txn", asked, told, "info"), send("b", 2, 2), both, *[poll(3)] * padding]
    file = tmp_path / "history.jsonl"
    file.write_text("".join(f"{json.dumps(line)}\n" for operation in operations for line in operation))
    for _ in range(2):
        history = read_history(file)
        assert check_history(history, MODELS["kafka"]).violations[0].kind == "lost-write"
        file.write_text("".join(f"{line}\n" for line in to_jsonl(history)))
