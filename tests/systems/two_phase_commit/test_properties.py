"""Two-phase commit blocks while its coordinator is gone, and at no other time."""

import pytest

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Disturbance, NodeNote, Run
from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from splitbrain.systems.two_phase_commit.promises import BlocksOnlyWithoutCoordinator

QUIET = Disturbance(0, frozenset(), frozenset())


def run_of(*notes, ended=10, disturbances=(QUIET,)):
    """A run in which participant1 made these notes: (seconds, kind, fields)."""
    own = [
        NodeNote("participant1", line, int(at * SECOND), kind, fields)
        for line, (at, kind, fields) in enumerate(notes)
    ]
    return Run(
        TwoPhaseCommit.members(), (), {"participant1": own}, ended=ended * SECOND, disturbances=disturbances
    )


def voted(at):
    return at, "voted", {"txn": "t", "yes": True}


def decided(at):
    return at, "decided", {"txn": "t", "outcome": "commit"}


def away(start, end, who="coordinator"):
    """A time in which a member doesn't run."""
    return (
        QUIET,
        Disturbance(start * SECOND, frozenset({who}), frozenset()),
        Disturbance(end * SECOND, frozenset(), frozenset()),
    )


CUT = (
    QUIET,
    Disturbance(SECOND, frozenset(), frozenset({("coordinator", "participant1")})),
    Disturbance(9 * SECOND, frozenset(), frozenset()),
)


@pytest.mark.parametrize(
    ("run", "kept"),
    [
        (run_of(voted(1), decided(1.1)), True),
        (run_of(voted(1)), False),
        (run_of(voted(1), decided(9)), False),
        (run_of(voted(8)), True),
        (run_of(voted(1), decided(9), disturbances=away(1, 8)), True),
        (run_of(voted(1), decided(9), disturbances=away(1, 8, "participant1")), True),
        (run_of(voted(1), decided(9), disturbances=away(1, 8, "participant2")), False),
        (run_of(voted(1), disturbances=CUT), True),
    ],
    ids=[
        "told soon",
        "never told",
        "told late",
        "the run ended first",
        "the coordinator was away",
        "it was away itself",
        "somebody else was away",
        "the link was cut",
    ],
)
def test_whoever_is_in_doubt_is_told_soon_unless_nobody_can(run, kept):
    broken = list(BlocksOnlyWithoutCoordinator().check(run))
    assert (broken == []) is kept
    assert {each.kind for each in broken} <= {"LIVE"}


def test_the_longest_doubt_is_measured_whatever_caused_it():
    run = run_of(voted(1), decided(9), disturbances=away(1, 8))
    assert BlocksOnlyWithoutCoordinator().measure(run) == {"longest doubt (s)": 8.0}
