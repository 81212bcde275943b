"""Each seeded bug has a replay file that convicts it, and convicts nothing else.

A file here is the smallest story that was found of its bug: `splitbrain run raft --bug NAME --on sim`, then
`splitbrain shrink RUN`. `make replays` records all files anew after a change to a protocol or to the
simulator. What must not happen is that the unmutated system breaks a promise in one.

A bug that changes nothing is the faithful protocol under a fault that it doesn't claim to survive. Its file
accuses the system as it is.
"""

from __future__ import annotations

import pytest

from splitbrain.plugins import registry
from splitbrain.simulation.repetition import repeat
from splitbrain.simulation.replay_file import read_replay
from tests.replay.record import FILES, accepted_kinds

SYSTEMS = registry.names("systems")


def bugs_of(system):
    return {bug.name: bug for bug in registry.find("systems", system).value.bugs}


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_replay_detects_the_bug_that_it_was_made_for(file):
    replayed = read_replay(file)
    repeated = repeat(replayed)
    assert set(repeated.assessment.kinds) & accepted_kinds(replayed.case), repeated.remarks


def is_faithful(file):
    case = read_replay(file).case
    return not any(bugs_of(case.system)[name].changes for name in case.bugs)


FAITHFUL = [file for file in FILES if is_faithful(file)]


@pytest.mark.parametrize("file", [file for file in FILES if file not in FAITHFUL], ids=lambda file: file.stem)
def test_the_unmutated_system_breaks_no_promise_in_a_replay(file):
    assert repeat(read_replay(file), bugs=()).assessment.violations == []


@pytest.mark.parametrize("file", FAITHFUL, ids=lambda file: file.stem)
def test_a_system_that_is_accused_as_it_is_suffers_what_it_does_not_claim_to_survive(file):
    case = read_replay(file).case
    suffered = {fault.fault for fault in case.plan.faults}
    assert suffered - set(registry.find("systems", case.system).value.tolerates)


@pytest.mark.parametrize("system", SYSTEMS)
def test_every_seeded_bug_has_a_replay(system):
    cases = [read_replay(file).case for file in FILES]
    assert {name for case in cases if case.system == system for name in case.bugs} == set(bugs_of(system))


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_replay_is_short_enough_to_be_read(file):
    case = read_replay(file).case
    assert case.operations is not None
    # Shares, the length of a log and a transfer under load are judged by many requests, which are all alike.
    most = {
        ("forgotten-weight",): 100,
        ("compaction-waits-forever",): 185,
        ("compaction-ends-transfer",): 155,
    }
    assert len(case.operations) <= most.get(case.bugs, 10)
    assert len(case.plan.faults) + len(case.crash_points) <= 6
    assert len(case.overrides) <= 10
