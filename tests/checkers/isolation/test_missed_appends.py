"""A lost append is told by its element, with the read that lacks it."""

import pytest

import splitbrain
from splitbrain.findings.titles import title_of
from splitbrain.report.witness.view import witness_of


def in_turn(*transactions):
    """Return a history in which each transaction has one action, and begins after the last has ended."""
    return [
        {"process": number, "type": kind, "f": "txn", "value": [[f, "x", value]]}
        for number, each in enumerate(transactions)
        for f in ["r" if isinstance(each, list) else "append"]
        for kind, value in (("invoke", None if f == "r" else each), ("ok", each))
    ]


@pytest.mark.parametrize(
    ("transactions", "reader", "anomaly"),
    [
        ((1, 2, 3, 4, [1, 3, 4]), 8, "G0-realtime"),
        ((1, 2, [1]), 4, "G-single-realtime"),
        ((1, 2, [1, 2], 3, [1, 3]), 8, "incompatible-order"),
    ],
)
def test_the_first_sentence_names_the_append_and_the_read(transactions, reader, anomaly):
    verdict = splitbrain.check(in_turn(*transactions))
    assert verdict.reason.startswith(
        f"Transaction 2 appended 2 to x and was acknowledged, but transaction {reader} began later "
        f"and read x = {transactions[-1]}, which lacks 2. {anomaly} ("
    )
    witness = witness_of(verdict.violations[0].to_json())
    assert witness.blamed.position == reader
    assert 2 in [each.position for each in witness.operations]


def test_an_inferred_order_names_its_read_which_is_no_part_of_the_certificate():
    verdict = splitbrain.check(in_turn(1, 2, 3, [1, 3]))
    violation = verdict.violations[0]
    assert (
        "Transaction 4 appended 3 to x, and transaction 2 appended 2 to x, which must have come later: "
        "transaction 6 read x = [1, 3], with 3 but not 2."
    ) in violation.evidence["explanation"]
    assert verdict.certificate["transactions"] == [2, 4]
    assert title_of(violation.to_json()) == "lost append (G0-realtime)"


def test_an_append_that_was_read_and_then_replaced_is_titled_as_lost():
    violation = splitbrain.check(in_turn(1, 2, [1, 2], 3, [1, 3])).violations[0]
    assert title_of(violation.to_json()) == "lost append (incompatible-order)"


def test_a_lost_update_is_told_by_the_earlier_append():
    verdict = splitbrain.check(
        [
            {
                "process": number,
                "type": kind,
                "f": "txn",
                "value": [["r", "x", found], ["append", "x", number]],
            }
            for number in (1, 2)
            for kind, found in (("invoke", None), ("ok", []))
        ]
    )
    assert verdict.reason.startswith("Transaction 0 appended 1 to x and was acknowledged, but transaction 2")
    assert "lacks 1. lost-update" in verdict.reason


def test_appends_that_are_only_out_of_order_are_not_called_lost():
    verdict = splitbrain.check(in_turn(1, 2, [2, 1]))
    assert verdict.reason.startswith("G0-realtime (write cycle)")
    assert (
        "transaction 4 read x = [2, 1], with 2 before 1" in verdict.violations[0].evidence["explanation"][0]
    )


def test_the_read_that_is_named_is_the_first_since_which_the_append_is_missing():
    history = in_turn(1, 2, [1], [1, 2], 3, [1, 3], 4, [1, 3, 4])
    timed = [line | {"time": second * 10**9} for second, line in enumerate(history, 1)]
    kill = {"process": "nemesis", "type": "info", "f": "kill", "time": 99 * 10**9}
    verdict = splitbrain.check([*timed, kill])
    assert "but transaction 10 began later and read x = [1, 3], which lacks 2." in verdict.reason
    assert "the system answered transaction 2 at 4.000 s" in " ".join(str(verdict).split())
