"""Every level, on lists and on registers, is decided as by trying every order, and proved."""

import pytest

from tests.checkers.isolation.every_level import compare
from tests.checkers.isolation.small_transactions import with_unread_writes

HISTORIES = 150


@pytest.mark.parametrize("lists", [False, True])
@pytest.mark.slow
def test_every_level_is_decided_as_by_trying_every_order(lists):
    compare(range(HISTORIES), lists=lists, least=2)


@pytest.mark.parametrize("assume", [None, "wfr-keys"])
@pytest.mark.slow
def test_so_it_is_by_the_methods_for_hard_histories(monkeypatch, assume):
    monkeypatch.setattr("splitbrain.checkers.isolation.check.QUICK_CORRECTIONS", 0)
    compare(range(HISTORIES, HISTORIES + 60), lists=False, assume=assume)


@pytest.mark.parametrize("lists", [False, True])
@pytest.mark.slow
def test_so_it_is_where_no_read_shows_the_order_of_some_writes(lists):
    compare(range(HISTORIES), lists=lists, draw=with_unread_writes)


@pytest.mark.seeds(seconds=360)
@pytest.mark.parametrize("lists", [False, True])
def test_so_it_is_on_new_histories(lists, seeds):
    compare(seeds, lists=lists)
