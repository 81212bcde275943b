"""A lost append is told by its element, with the read that lacks it."""

from random import Random

import pytest

import splitbrain
from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.isolation.evidence import members_of
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history
from splitbrain.main import main
from splitbrain.report.witness.view import witness_of
from splitbrain.store.findings.titles import title_of
from tests.checkers.isolation.small_transactions import lines_of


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
    assert title_of(violation) == "lost append (G0-realtime)"


def test_an_append_that_was_read_and_then_replaced_is_titled_as_lost():
    violation = splitbrain.check(in_turn(1, 2, [1, 2], 3, [1, 3])).violations[0]
    assert title_of(violation) == "lost append (incompatible-order)"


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


def test_the_append_is_dated_beside_the_read_that_lacks_it():
    timed = [line | {"time": second * 10**9} for second, line in enumerate(in_turn(1, 2, [1]), 1)]
    kill = {"process": "nemesis", "type": "info", "f": "kill", "time": 99 * 10**9}
    verdict = splitbrain.check([*timed, kill])
    assert "the system answered transaction 2 at 4.000 s" in " ".join(str(verdict).split())


def test_a_stale_read_that_the_level_allows_is_not_blamed_for_a_later_torn_one():
    transactions = [
        [["append", "x", 1], ["append", "y", 1]],
        [["r", "x", []], ["r", "y", []]],
        [["r", "x", []], ["r", "y", [1]]],
        [["r", "x", [1]], ["r", "y", [1]]],
    ]
    lines = [
        {"process": process, "type": kind, "f": "txn", "value": actions}
        for process, done in enumerate(transactions)
        for asked in [[[f, key, None if f == "r" else value] for f, key, value in done]]
        for kind, actions in (("invoke", asked), ("ok", done))
    ]
    witness = witness_of(splitbrain.check(lines, consistency="snapshot-isolation").violations[0].to_json())
    assert witness.blamed.position == 4
    assert [operation.position for operation in witness.operations] == [0, 4]


def with_stale_readers(seed, *, lists):
    """Return transactions in turn. Many read an old snapshot, and a few read each key from another."""
    assert lists
    random = Random(seed)
    lines = []
    written = []
    for process in range(12):
        if random.random() < 0.3:
            written.append(process)
            asked = done = [["append", key, process] for key in "xy"]
        else:
            snapshots = [written[: random.randint(0, len(written))] for _ in "xy"]
            is_torn = random.random() < 0.3
            asked = [["r", key, None] for key in "xy"]
            done = [["r", "x", snapshots[0]], ["r", "y", snapshots[is_torn]]]
        lines.append({"process": process, "type": "invoke", "f": "txn", "value": asked})
        lines.append({"process": process, "type": "ok", "f": "txn", "value": done})
    return lines


@pytest.mark.costly
@pytest.mark.parametrize(("draw", "lists"), [(lines_of, True), (lines_of, False), (with_stale_readers, True)])
@pytest.mark.parametrize("seeds", [range(40), pytest.param(range(40, 300), marks=pytest.mark.slow)])
def test_at_every_level_the_blamed_transaction_is_one_on_which_the_proof_rests(seeds, draw, lists):
    blamed = 0
    for seed in seeds:
        history = build_history(draw(seed, lists=lists))
        for level in LEVELS:
            result = check_isolation(history, ListAppend if lists else RwRegister, consistency=level)
            for violation in result.violations:
                witness = witness_of(violation.to_json())
                if witness.blamed is None:
                    continue
                blamed += 1
                position = witness.blamed.position
                # A read outside a cycle is a part of its proof if it shows the order of two appends.
                orders = [edge.text for edge in witness.cycle if edge.why == "ww"]
                shows_an_order = any(f"later: transaction {position} read" in text for text in orders)
                assert position in members_of(violation) or shows_an_order, (seed, level)
    assert blamed >= len(seeds)


def test_a_file_without_a_clock_is_not_told_or_drawn_in_an_order(tmp_path, capsys):
    values = ["[:append :x 1]", "[:append :y 1]", "[:r :x [1]] [:r :y nil]", "[:r :x nil] [:r :y [1]]"]
    lines = (f"{{:process {n}, :type :ok, :f :txn, :value [{value}]}}\n" for n, value in enumerate(values))
    (file := tmp_path / "sessions.edn").write_text("".join(lines))
    assert main(["check", str(file)]) == 1
    printed = capsys.readouterr().out
    assert "G-nonadjacent" in printed.partition("\n")[0]
    assert "|-" not in printed


def test_a_read_that_lacks_many_appends_counts_them_and_lists_eight():
    verdict = splitbrain.check(in_turn(*range(1, 13), [1, 12]))
    assert "it lacks 10 acknowledged elements: 2, 3, 4, 5, 6, 7, 8, 9 and 2 more." in verdict.reason


def test_long_reads_are_shown_where_they_part():
    whole = list(range(101, 131))
    swapped = [*whole[:14], 116, 115, *whole[16:]]
    reason = splitbrain.check(in_turn(*whole, whole, swapped), consistency="serializable").reason
    assert "x = [101, ..., 114, 115, 116, ..., 130]" in reason
    assert "x = [101, ..., 114, 116, 115, ..., 130]" in reason
    assert "At index 14, the first has 116 and the second has 115." in reason


def test_a_long_read_is_shown_where_it_lacks_an_append():
    whole = list(range(101, 131))
    reason = splitbrain.check(in_turn(*whole, whole, [*whole[:14], *whole[15:]])).reason
    assert "read x = [101, ..., 114, 116, 117, ..., 130], which lacks 115." in reason
