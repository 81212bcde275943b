"""KV's seeded bugs: each removes one rule, and nothing else changes."""

import json

import pytest

from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.bugs import AckBeforeSync, TornTailAsData, repair
from splitbrain.systems.system import node_classes
from tests.systems.one_node import OneNode


def written(kv, *values):
    """Write values, one after the other, and sync after all but the last."""
    for msg_id, value in enumerate(values, 1):
        if msg_id > 1:
            kv.sync()
        kv.hear("c1", "write", msg_id=msg_id, key="x", value=value)
    return kv


def read(kv):
    kv.hear("reader", "read", msg_id=1, key="x").sync()
    return kv.replies[-1][2].get("value")


def test_ack_before_sync_loses_what_it_acknowledged():
    kv = written(OneNode(KvSystem, "n1", "ack-before-sync"), 5)
    assert kv.replies == [("c1", 1, {"type": "write_ok"})]
    assert read(kv.power_cut()) is None


def test_torn_tail_as_data_reads_a_value_that_nobody_wrote():
    correct, broken = (written(OneNode(KvSystem, "n1", *bugs), 5, 678) for bugs in ((), ("K2",)))
    torn = broken.log[1][: broken.log[1].index("678") + 1]
    assert read(correct.next_life(correct.log[:1], torn)) == 5
    assert read(broken.next_life(broken.log[:1], torn)) == 6


@pytest.mark.parametrize(
    ("text", "operation"),
    [
        ("", None),
        ('{"type":"operation","request":["c1",2,"wri', None),
        ('{"type":"operation","request":["c1",2,"write"],"operation":{"type":"write","k', None),
        (
            '{"type":"operation","request":["c1",2,"write"],"operation":{"type":"write","key":"x","value":12',
            {"type": "write", "key": "x", "value": 12, "from": None, "to": None},
        ),
        (
            '{"type":"operation","request":["c1",2,"write"],"operation":{"type":"write","key":"x","value":"ab',
            {"type": "write", "key": "x", "value": "ab", "from": None, "to": None},
        ),
    ],
)
def test_a_torn_record_is_repaired_as_lenient_readers_do(text, operation):
    repaired = repair(text)
    assert (None if repaired is None else repaired["operation"]) == operation


@pytest.mark.parametrize("bug", KvSystem.bugs, ids=lambda bug: bug.name)
def test_without_a_crash_it_behaves_like_the_correct_node(bug):
    correct, broken = (written(OneNode(KvSystem, "n1", *bugs), 1, 2, 3).sync() for bugs in ((), (bug.name,)))
    assert correct.replies == broken.replies
    assert read(correct) == read(broken)
    assert list(map(json.loads, correct.log)) == list(map(json.loads, broken.log))


def test_both_bugs_combine_into_one_node():
    both = node_classes(KvSystem, ("K1", "torn-tail-as-data"))["server"]
    assert issubclass(both, AckBeforeSync)
    assert issubclass(both, TornTailAsData)
