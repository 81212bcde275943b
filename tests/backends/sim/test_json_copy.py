"""Simulated nodes exchange what JSON would give back, and share no objects."""

import random
from collections import OrderedDict
from enum import IntEnum

import pytest

from splitbrain.backends.sim.json_copy import json_copy, read_record
from splitbrain.systems.json_text import frozen, parse
from splitbrain.systems.outbox import ContractError

Colour = IntEnum("Colour", "RED")
ATOMS = [
    *(None, True, False, 0, -1, 7, 2**63 - 1, -(2**63), 2**63, 10**30, 0.1, -0.0, 1e300, Colour.RED),
    *("", "n1", "it's", 'a "b"', "a\\b", "a\nb", "\x7f", "é", "\ud800", "x" * 700),
]


def value_of(chance, depth=3):
    kind = chance.choice([None, list, list, dict, dict, tuple, OrderedDict]) if depth else None
    if kind is None:
        return chance.choice(ATOMS)
    items = [value_of(chance, depth - 1) for _ in range(chance.randrange(4))]
    if kind in (list, tuple):
        return kind(items)
    return kind((chance.choice(["a", "b", "type", "it's", 1, None]), each) for each in items)


def nested(depth):
    return [nested(depth - 1)] if depth else 1


VALUES = [*ATOMS, nested(20), nested(40), *(value_of(random.Random(seed)) for seed in range(1500))]


def containers(value):
    if isinstance(value, dict | list | tuple):
        yield id(value)
        for each in value.values() if isinstance(value, dict) else value:
            yield from containers(each)


def test_a_copy_is_what_json_gives_back_and_shares_nothing():
    for value in VALUES:
        body = {"type": "message", "value": value}
        copied = json_copy(body)
        assert repr(copied) == repr(frozen(body))
        assert not set(containers(copied)) & set(containers(body))


def test_what_is_no_json_is_refused_at_any_depth():
    group = []
    group += [group, group]
    for value in ({1}, b"", float("nan"), float("inf"), {(1,): 2}, group):
        for body in ({"value": value}, {"value": [{"inner": value}]}):
            with pytest.raises(ContractError, match="the field 'value' is no JSON"):
                json_copy(body)


def test_two_surrogates_inside_a_value_are_joined_as_in_json():
    body = {"items": ["\ud83d\ude00"], "keys": {"\ud83d\ude00": 1}}
    assert json_copy(body) == frozen(body) != body


def test_a_record_is_read_as_the_runtime_reads_it():
    for text in ('{"a":1e2,"b":-0,"a":0.1}', "[100000000000000000000000000000]", '"\\ud800"', '"\ud800"'):
        assert repr(read_record(text)) == repr(parse(text))
    for text in ("NaN", "1e999", "{"):
        with pytest.raises(ValueError, match=r"not JSON|out of range|Expecting"):
            read_record(text)
