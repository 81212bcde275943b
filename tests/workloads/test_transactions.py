from random import Random

import pytest

from splitbrain.errors import UsageError
from splitbrain.generators import Invocation, limit
from splitbrain.generators.dry_run import simulate
from splitbrain.workloads.transactions import Bank, ListAppends, LongForks, RwRegisters


def invoked(workload, *, seed=1, operations=2000, **options):
    generator = workload.generator(workload.settle(options), Random(seed))
    events = simulate(limit(operations, generator), concurrency=5, limit=operations)
    return [event for event in events if isinstance(event, Invocation)]


def test_no_two_transfers_move_the_same_amount_and_none_goes_from_an_account_to_itself():
    moved = [each.value for each in invoked(Bank()) if each.f == "transfer"]
    assert len({each["amount"] for each in moved}) == len(moved) > 1000
    assert all(each["amount"] > 0 and each["from"] != each["to"] for each in moved)


@pytest.mark.parametrize("options", [{}, {"lists": 20, "longest": 20}])
def test_no_element_is_appended_twice_and_no_transaction_touches_a_list_twice(options):
    transactions = [each.value for each in invoked(ListAppends(), **options)]
    added = [element for each in transactions for kind, _, element in each if kind == "append"]
    assert len(set(added)) == len(added) > 1000
    assert all(len({name for _, name, _ in each}) == len(each) > 0 for each in transactions)


def test_a_register_is_read_before_it_is_written_and_no_value_is_written_twice():
    transactions = [each.value for each in invoked(RwRegisters())]
    written = [value for each in transactions for f, _, value in each if f == "w"]
    assert len(set(written)) == len(written) > 1000
    for each in transactions:
        names = [name for f, name, _ in each if f == "r"]
        assert [f for f, _, _ in each] == sorted(f for f, _, _ in each)
        assert {name for f, name, _ in each if f == "w"} <= set(names)


def test_a_long_fork_can_be_seen_as_writes_are_alone_and_reads_see_all():
    transactions = [each.value for each in invoked(LongForks())]
    assert {tuple(sorted({f for f, _, _ in each})) for each in transactions} == {("r",), ("w",)}
    assert {len(each) for each in transactions if each[0][0] == "r"} == {4}
    assert {len(each) for each in transactions if each[0][0] == "w"} == {1}


@pytest.mark.parametrize("workload", [Bank(), ListAppends(), RwRegisters(), LongForks()])
def test_groups_give_way_to_others_so_that_none_has_a_long_history(workload):
    keys = [each.key for each in invoked(workload, groups=3, lifetime=10)]
    assert len(set(keys)) > 150
    assert max(map(keys.count, set(keys))) <= 30
    assert set(keys[:30]).isdisjoint(keys[30:])


@pytest.mark.parametrize("workload", [Bank(), ListAppends(), RwRegisters(), LongForks()])
@pytest.mark.slow
def test_a_seed_repeats_the_transactions_and_another_one_does_not(workload):
    assert invoked(workload) == invoked(workload) != invoked(workload, seed=2)


@pytest.mark.parametrize(
    ("workload", "options"),
    [(Bank(), {"accounts": 1}), (ListAppends(), {"lists": 0}), (Bank(), {"lifetime": 0})],
)
def test_a_number_that_leaves_nothing_to_do_is_refused_by_name(workload, options):
    (name,) = options
    with pytest.raises(UsageError, match=f"'{name}' of a workload must be at least"):
        invoked(workload, **options)
