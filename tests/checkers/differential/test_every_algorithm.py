"""Every algorithm on very many histories: an order that it gives is one, and what it refutes has none."""

from itertools import islice

import pytest
from hypothesis import given, settings

from splitbrain.checkers.linearizability.fast import zones
from splitbrain.checkers.linearizability.search import crashed_calls
from splitbrain.histories import build_history
from tests.checkers.differential.campaign import BATCH, Campaign, compare, complaints
from tests.checkers.differential.every_algorithm import WHOLE, together
from tests.checkers.differential.many_histories import Histories
from tests.checkers.differential.sequential_types import TYPES
from tests.checkers.differential.small_histories import calls_of, events, linearizable

SAMPLE = 440
OF_ITS_OWN = {
    "sets": "set, unique values",
    "queues": "fifo-queue, unique values",
    "unordered-queues": "queue, unique values",
    "stacks": "stack, unique values",
    "priority-queues": "priority-queue, unique values",
    "counters": "counter, one number",
}
"""Algorithms of one data type, each with values of which it leaves hardly a history undecided."""


def mixed(name, tally):
    """Check that there were enough histories of every sort, and that algorithms decided what they should."""
    assert not tally.complaints, "\n\n".join(tally.complaints)
    few = tally.different // 20
    assert few < tally.valid < tally.different - few
    assert few < tally.crashed
    if not TYPES[name].by_process:  # a client that releases what another holds waits for good
        assert tally.crashed < tally.different - few
    for algorithm in WHOLE:
        assert sum(tally.algorithms[algorithm]) == tally.different


@pytest.mark.slow
@pytest.mark.parametrize("name", TYPES)
def test_what_each_algorithm_says_is_true(name):
    mixed(name, compare(name, SAMPLE))


@pytest.mark.parametrize("algorithm", OF_ITS_OWN)
@pytest.mark.slow
def test_the_algorithm_of_a_data_type_leaves_hardly_a_history_undecided(algorithm):
    valid, invalid, left = compare(OF_ITS_OWN[algorithm], SAMPLE).algorithms[algorithm]
    assert left < SAMPLE // 20
    assert min(valid, invalid) > SAMPLE // 20


@pytest.mark.seeds(seconds=420)
@pytest.mark.parametrize("name", TYPES)
def test_what_each_algorithm_says_of_new_histories_is_true(name, seeds):
    campaign = Campaign(name)
    for seed in seeds:
        tally = campaign.run(seed, campaign.tally.different + SAMPLE)
        assert not tally.complaints, "\n\n".join(tally.complaints)
    assert 0 < tally.valid < tally.different


@pytest.mark.slow
@pytest.mark.parametrize("name", TYPES)
def test_both_oracles_agree(name):
    histories = Histories(TYPES[name])
    for drawn in islice(histories.draw(1, name), 300):
        calls = calls_of(build_history(drawn.lines, keyed="no"))
        assert histories.linearizable(drawn) is linearizable(TYPES[name], calls)


def test_only_linearizations_explain_a_history():
    """Each order of three calls is judged as trying all orders of that very sequence judges it."""
    histories = Histories(TYPES["register"])
    write = (0, 0, 3)
    read = (1, 0, 0)
    end = (2, 0, 0)
    drawn = histories.play([write, write, read, read, end, end], reuse=False)
    first, second, third = (call.invoked for call in drawn.calls)
    assert histories.explains(drawn, (first, second, third))
    assert not histories.explains(drawn, (first, second))
    assert not histories.explains(drawn, (second, first, third))
    assert not histories.explains(drawn, (first, second, second, third))


@pytest.mark.slow
@pytest.mark.parametrize("name", TYPES)
def test_what_each_algorithm_says_of_histories_from_hypothesis_is_true(name):
    histories = Histories(TYPES[name])

    @settings(max_examples=30, deadline=None, derandomize=True, database=None)
    @given(events)
    def agree(some):
        for reuse in (False, True):
            assert not complaints(histories, some, reuse=reuse)

    agree()


def anything_goes(_blocks, _by_rank, _order):
    return zones.NO_BLOCK, zones.NO_BLOCK


def nothing_is_used(*_):
    """Let crashed calls never take effect."""
    return []


BROKEN = {
    "zones": ("register, unique values", zones, "compare_blocks", anything_goes),
    "configurations": ("cas-register", crashed_calls.Supply, "runs", nothing_is_used),
}
"""By algorithm: a data type on which it is seen to lack a rule, and what the rule is replaced by."""


@pytest.mark.parametrize("algorithm", BROKEN)
@pytest.mark.slow
def test_an_algorithm_without_one_of_its_rules_is_found_out_with_a_small_history(algorithm, monkeypatch):
    name, owner, rule, replacement = BROKEN[algorithm]
    monkeypatch.setattr(owner, rule, replacement)
    told = [each for each in Campaign(name).run(0, 2 * BATCH).complaints if f", {algorithm}: " in each]
    assert told
    assert len(told[0].splitlines()) <= 8


def test_a_history_among_many_is_normalised_as_it_is_alone():
    for name in ("kv", "set", "list-append", "fenced-lock"):
        histories = Histories(TYPES[name])
        batch = list(islice(histories.draw(2, name), 20))
        history, bases, owned = together(batch)
        for drawn, base, operations in zip(batch, bases, owned, strict=True):
            alone = build_history(drawn.lines, keyed="no")
            assert [(each.f, each.value, each.invoke) for each in alone] == [
                (each.f, each.value, each.invoke - base) for each in (history[index] for index in operations)
            ]
