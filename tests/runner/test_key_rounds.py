"""Which keys a run changes at its end, and how soon. `judging/test_oracle.py` runs whole rounds."""

from collections import defaultdict

import pytest

from splitbrain.generators import Completion
from splitbrain.generators.dry_run import simulate
from splitbrain.judging.remarks.not_tested import remarks_on_unchanged_keys
from splitbrain.runner.key_rounds import KeyRounds
from splitbrain.runner.read_back import Round, TimeBounds, visit_keys
from tests.judging.stories import asked, ending, facts, ns

KEYS = list(range(30))


def nodes_that_wrote(bounds, *, refuses=lambda _node, _key: False, is_divided=False):
    """Return for each key the nodes that wrote it, if three clients need a second for each write."""
    visits = Round(
        lambda key: {"f": "write", "key": key, "value": 1},
        control=0,
        patience=0,
        must_serve_kind=lambda: False,
        is_divided=is_divided,
        needs_ok=True,
        bounds=bounds,
    )
    wrote = defaultdict(set)

    def respond(invocation, _number):
        is_refused = refuses(invocation.process, invocation.key)
        wrote[invocation.key].update(() if is_refused else [invocation.process])
        return Completion(invocation, "fail" if is_refused else "ok", 1, invocation.time + ns(1))

    list(simulate(visit_keys(KEYS, visits, concurrency=3, nodes=3), respond, concurrency=3, limit=1000))
    return [wrote[key] for key in KEYS]


def test_in_time_every_key_is_changed_through_each_node():
    assert nodes_that_wrote(TimeBounds(ns(99), ns(99), ())) == [{0, 1, 2}] * 30


def test_when_it_is_late_every_key_is_changed_once_and_a_needed_one_through_each_node():
    wrote = nodes_that_wrote(TimeBounds(0, ns(99), {"7"}))
    assert all(wrote)
    assert wrote[7] == {0, 1, 2}
    assert sum(map(len, wrote)) <= 35


@pytest.mark.parametrize(("now", "end"), [(42, 46), (46, 48), (60, 61)])
def test_the_rounds_share_the_time_until_a_quarter_past_the_limit(now, end):
    rounds = KeyRounds(None, None, None, {}, lambda: facts(now=now), None, None, ns(40))
    assert rounds._bounds({"7"}, rounds=2, at_least=ns(10)) == TimeBounds(ns(end), ns(now + 10), {"7"})


def test_a_leader_changes_all_keys_if_its_standbys_refuse():
    assert nodes_that_wrote(TimeBounds(0, ns(99), ()), refuses=lambda node, _: node > 0) == [{0}] * 30


def test_a_slow_system_leaves_keys_unchanged_unless_they_are_divided():
    assert sum(map(bool, nodes_that_wrote(TimeBounds(0, ns(4), ())))) == 12
    assert all(nodes_that_wrote(TimeBounds(0, ns(4), ()), is_divided=True))


@pytest.mark.parametrize(("written", "said"), [("abc", None), ("", None), ("a", "2 of the 3 keys")])
def test_a_pass_says_how_many_keys_were_left_unchanged(written, said):
    reads = [asked("n1", 10, 11, functions="read", key=key) for key in "abc"]
    writes = [asked("n1", 11, 12, functions="write", key=key) for key in written]
    remarks = remarks_on_unchanged_keys(facts(*reads, *writes, ending=ending(read_back=10, keys=3)))
    assert [said in remark for remark in remarks] == [True] * bool(said)
