"""Users' nodes get old messages by default, and a failure under them says how to withdraw that claim."""

from pathlib import Path

import pytest

from splitbrain.judging.remarks.message_order import about_inherited_order
from splitbrain.systems.raft import RaftSystem
from tests.judging import in_order

FILE = Path(in_order.__file__)
WITHDRAWAL = 'set `tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate")`'


class OwnRaft(RaftSystem):
    pass


@pytest.mark.parametrize(
    ("system", "faults", "is_told"),
    [
        (in_order.Inherits, {"reorder"}, True),
        (in_order.Extends, {"reorder", "kill"}, True),
        (in_order.Inherits, {"kill"}, False),
        (in_order.Claims, {"reorder"}, False),
        (in_order.Withdraws, {"reorder"}, False),
        (OwnRaft, {"reorder"}, False),
    ],
)
def test_only_a_system_that_inherited_the_claim_is_told(system, faults, is_told):
    assert bool(about_inherited_order(system, faults)) == is_told


@pytest.mark.parametrize(
    "words",
    [
        pytest.param(["run", "--on=sim", "--faults=reorder", "--time-limit=3"], marks=pytest.mark.costly),
        pytest.param(["explore", "--runs=40", "--jobs=1"], marks=pytest.mark.slow),
        pytest.param(
            ["explore", "--on=local", "--faults=reorder", "--shrink=0"],
            marks=[pytest.mark.slow, pytest.mark.cluster],
        ),
    ],
)
def test_a_protocol_that_relies_on_order_is_told_how_to_withdraw_the_claim(words, splitbrain, tmp_path):
    ended = splitbrain(*words, f"{FILE}:Inherits", "--seed=1", json_output=False, cwd=tmp_path)
    assert (ended.code, WITHDRAWAL in " ".join(ended.out.split())) == (1, True), ended.out + ended.err


@pytest.mark.slow
def test_with_that_line_it_passes(splitbrain, tmp_path):
    ended = splitbrain("explore", f"{FILE}:Withdraws", "--runs=100", "--jobs=1", cwd=tmp_path)
    assert ended.code == 0, ended.verdict["reason"]
