"""The log, its digests, its records and the settings."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.systems.outbox import ContractError
from splitbrain.systems.raft.log import EMPTY_DIGEST, Log, chain
from splitbrain.systems.raft.settings import read_settings
from splitbrain.systems.raft.storage import Durability

increasing_terms = st.lists(st.integers(1, 5), max_size=12).map(sorted)


def log_of(terms):
    log = Log()
    for term in terms:
        log.append(term, f"command of {term}")
    return log


def test_a_digest_covers_the_whole_log_before_it_its_term_and_its_command():
    base = chain(EMPTY_DIGEST, 1, {"a": 1, "b": 2})
    assert base == chain(EMPTY_DIGEST, 1, {"b": 2, "a": 1})
    assert (
        len(
            {
                base,
                chain(EMPTY_DIGEST, 2, {"a": 1, "b": 2}),
                chain(EMPTY_DIGEST, 1, None),
                chain(base, 1, None),
            }
        )
        == 4
    )


@pytest.mark.costly
@given(increasing_terms, increasing_terms)
def test_two_logs_with_one_digest_are_one_log(left, right):
    first = log_of(left)
    second = log_of(right)
    for index in range(min(len(left), len(right)) + 1):
        assert (first.digest_at(index) == second.digest_at(index)) == (left[:index] == right[:index])


@pytest.mark.costly
@given(increasing_terms, st.integers(1, 12), increasing_terms)
def test_a_log_that_was_cut_and_went_on_is_as_if_it_had_never_held_the_rest(terms, first, more):
    log = log_of(terms)
    kept = terms[: first - 1]
    log.truncate(min(first, len(terms) + 1))
    more = [term for term in more if not kept or term >= kept[-1]]
    for term in more:
        log.append(term, f"command of {term}")
    same = log_of(kept + more)
    assert log.digests(0, log.last_index) == same.digests(0, same.last_index)
    for term in range(1, 6):
        found = [index for index, each in enumerate(kept + more, 1) if each == term]
        assert log.last_of_term(term) == (found[-1] if found else None)
        if found:
            assert log.first_of_term_at(found[-1]) == found[0]


def test_the_empty_log_holds_index_0_of_term_0_alone():
    log = Log()
    assert (log.last_index, log.last_term, log.digest_at(0)) == (0, 0, EMPTY_DIGEST)
    assert log.holds(0, 0)
    assert not log.holds(1, 0)


def test_records_rebuild_what_was_written(solo):
    server = solo(1, 1)
    server.append("n2", 2, (1, 1), [2])
    again = type(server)(type(server.node), records=server.records).node
    assert (again.term, again.vote) == (2, None)
    assert again.log.digests(0, 2) == server.node.log.digests(0, 2)


def test_records_that_leave_a_gap_in_the_log_are_refused(solo):
    server = solo(1)
    gap = {"type": "entries", "first": 3, "entries": [[1, None]]}
    with pytest.raises(ValueError, match=r"at index 3, but the log before it ends at 1; .* damaged"):
        type(server)(type(server.node), records=[*server.records, gap])


def test_a_record_that_no_raft_node_writes_is_refused(solo):
    server = solo(1)
    with pytest.raises(ContractError, match="'what' of n1 has no handler"):
        type(server)(type(server.node), records=[*server.records, {"type": "what"}])


def test_the_log_is_durable_up_to_the_last_synced_entries_that_were_not_cut():
    durability = Durability(2)
    durability.wrote_entries(0, 5)
    assert (durability.covering(2), durability.covering(3), durability.covering(5)) == (None, 0, 0)
    durability.cut(4)
    durability.wrote_entries(2, 6)
    durability.done(0)
    assert (durability.index, durability.covering(3), durability.covering(4)) == (3, None, 2)
    durability.done(2)
    assert (durability.index, durability.covering(6)) == (6, None)


def test_entries_wait_for_the_term_as_well():
    durability = Durability()
    durability.wrote_entries(0, 1)
    durability.term = 1
    assert durability.covering(1) == 1
    assert durability.covering(0) == 1
    durability.done(0)
    assert durability.covering(1) == 1
    durability.done(1)
    assert durability.covering(1) is None


@pytest.mark.parametrize(
    "settings",
    [
        *({"heartbeat": 0.5}, {"election": [0.3, 0.3]}, {"heartbeat": 0}, {"batch": 0}),
        *({"snapshot_after": 0}, {"snapshot_chunk": 0}, {"reads": "any"}, {"clock_bound": 1}),
    ],
)
def test_settings_that_cannot_work_are_refused(settings):
    with pytest.raises(ValueError, match="Raft"):
        read_settings(settings)


def test_what_was_durable_and_is_cut_and_replaced_is_not_durable_until_the_new_is():
    durability = Durability(5)
    durability.cut(4)
    durability.wrote_entries(1, 5)
    assert (durability.index, durability.covering(3), durability.covering(4)) == (3, None, 1)
