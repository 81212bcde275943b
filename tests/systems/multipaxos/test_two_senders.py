"""A server that asks for pre-votes while it is far behind is sent a snapshot by each of its peers."""

from splitbrain.systems.catching_up import TransferClock
from splitbrain.systems.contract import SECOND


def test_each_of_two_snapshots_that_arrive_side_by_side_is_noted_once_a_second():
    clock = TransferClock()
    chunks = [(snapshot, tenth) for tenth in range(25) for snapshot in (67, 69)]
    noted = [chunk for chunk in chunks if clock.is_worth_a_note(chunk[0], chunk[1] * SECOND // 10)]
    assert noted == [(67, 10), (69, 10), (67, 20), (69, 20)]


def test_quick_transfers_are_never_noted():
    clock = TransferClock()
    assert not any(clock.is_worth_a_note(tenth // 5, tenth * SECOND // 10) for tenth in range(500))
