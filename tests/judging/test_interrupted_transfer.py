"""A fault may make the transfer of a snapshot start over, and that is no stall."""

import pytest

from splitbrain.judging.catching_up import check_catching_up
from splitbrain.systems.contract import SECOND
from splitbrain.systems.multipaxos import MultiPaxos
from splitbrain.systems.properties import FaultSpan, NodeNote, Run


@pytest.mark.parametrize(("sizes_after_fault", "is_valid"), [(range(1, 30), True), ([1, 2] * 15, False)])
def test_a_transfer_counts_from_zero_after_a_fault_in_which_no_chunk_arrived(sizes_after_fault, is_valid):
    arrivals = [*enumerate(range(1, 30), 1), *enumerate(sizes_after_fault, 32)]
    notes = {
        "n1": [NodeNote("n1", 0, 0, "applied", {"slot": 9})],
        "n3": [
            NodeNote("n3", line, second * SECOND, "snapshot-arriving", {"snapshot": 9, "received": size})
            for line, (second, size) in enumerate(arrivals)
        ],
    }
    crash = FaultSpan("crash", "kill", ("n3",), 30 * SECOND, 31 * SECOND)
    run = Run(MultiPaxos.members(), (), notes, faults=[crash], ended=61 * SECOND)
    [result] = check_catching_up(MultiPaxos, run, (), certain=True)
    assert result.valid is is_valid
