"""Three-phase commit leaves nobody in doubt who stays up."""

import pytest

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Disturbance, NodeNote, Run
from splitbrain.systems.three_phase_commit import ThreePhaseCommit
from splitbrain.systems.three_phase_commit.promises import NeverBlocks

QUIET = Disturbance(0, frozenset(), frozenset())


def run_of(*notes, silent=()):
    """A run of 20 s in which participant1 made these notes; `silent` says from when on who was gone."""
    own = [NodeNote("participant1", line, at * SECOND, *note) for line, (at, *note) in enumerate(notes)]
    disturbances = (QUIET, *(Disturbance(at * SECOND, frozenset(who), frozenset()) for at, *who in silent))
    return Run(
        ThreePhaseCommit.members(), (), {"participant1": own}, ended=20 * SECOND, disturbances=disturbances
    )


VOTED = (1, "voted", {"txn": "t", "yes": True})


def decided(at):
    return at, "decided", {"txn": "t", "outcome": "commit"}


@pytest.mark.parametrize(
    ("run", "kept"),
    [
        (run_of(VOTED, decided(2)), True),
        (run_of(VOTED), False),
        (run_of(VOTED, decided(9), silent=[(2, "coordinator")]), False),
        (run_of(VOTED, decided(9), silent=[(2, "coordinator"), (5, "coordinator", "participant2")]), True),
        (run_of(VOTED, decided(9), silent=[(2, "participant1"), (3,)]), True),
        (run_of(VOTED, decided(9), silent=[(1, "participant1"), (8,)]), True),
        (run_of(VOTED, decided(9), silent=[(1, "participant2"), (8,)]), False),
    ],
    ids=[
        "told soon",
        "never told",
        "told late, though only the coordinator is gone",
        "told soon after the last crash",
        "it crashed itself",
        "it crashed in the instant of its vote",
        "another one did",
    ],
)
def test_whoever_stays_up_is_told_soon_whoever_else_is_gone(run, kept):
    broken = list(NeverBlocks().check(run))
    assert (broken == []) is kept
    assert {each.kind for each in broken} <= {"LIVE"}


def test_the_longest_doubt_is_measured():
    assert NeverBlocks().measure(run_of(VOTED, decided(9))) == {"longest doubt (s)": 8.0}
