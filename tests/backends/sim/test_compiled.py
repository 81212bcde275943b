"""The compiled simulator does what its source does, and gives way to an edited or patched source."""

import random
from collections import OrderedDict
from enum import IntEnum

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim import compiled, json_copy, processes, trace
from splitbrain.backends.sim.network import Network
from splitbrain.histories import columns
from splitbrain.kernels import runtime as kernels
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.simulation.simulate import simulate
from splitbrain.support import random_streams
from splitbrain.systems.json_text import frozen, parse
from splitbrain.systems.outbox import ContractError

needs_compiler = pytest.mark.skipif(not kernels.is_compiled(columns.largest), reason="nothing is compiled")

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


def is_used():
    return compiled.chooser()(Network) is not Network


@pytest.fixture(params=["as written", pytest.param("compiled", marks=needs_compiler)])
def copy(request):
    return json_copy.json_copy if request.param == "as written" else compiled.chooser()(json_copy.json_copy)


@needs_compiler
def test_the_simulator_is_compiled_with_the_kernels_and_switched_off_with_them():
    assert is_used(), "its source has changed since the build: run `make test`"
    with kernels.uncompiled():
        assert not is_used()


@needs_compiler
@pytest.mark.parametrize(("system", "seed"), [("raft", 1), ("paxos", 2), ("two-phase-commit", 3), ("kv", 4)])
def test_a_run_is_the_same_compiled_and_uncompiled(system, seed):
    space = open_space(system, (), Limits())
    case = replace(draw(space, seed), patience=0.0, rate=20.0)

    def run():
        outcome = simulate(case, space.resolve(case), trace=True, record=True, census=True)
        return outcome.trace.digest(), outcome.lines, outcome.notes, outcome.recorded, outcome.census

    with kernels.uncompiled():
        expected = run()
    assert run() == expected


@needs_compiler
def test_an_edited_source_file_runs_as_it_is_written(monkeypatch, tmp_path):
    edited = tmp_path / "trace.py"
    edited.write_text("# edited")
    monkeypatch.setattr(trace, "__file__", str(edited))
    monkeypatch.setattr(compiled, "_extension", compiled._extension.__wrapped__)
    monkeypatch.setattr(compiled, "_is_patched", lambda _: False)
    assert not is_used()


@pytest.mark.parametrize(("owner", "name"), [(Network, "transmit"), (processes, "json_copy")])
def test_a_patched_method_or_function_is_called(monkeypatch, stage, owner, name):
    calls, original = [], getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *arguments: (calls.append(arguments), original(*arguments))[1])
    world = stage()
    world.tell("n1", ("send", "n2", "hello"))
    world.run(0.1)
    assert any(each[-1].get("tag") == "hello" for each in calls)


def test_a_patched_constant_is_used(monkeypatch):
    monkeypatch.setattr(trace, "BATCH", 1)
    kept = compiled.chooser()(trace.Trace)("lines")
    kept.add(5, "timer", "n1", fields="tick")
    assert kept.lines == ["5 timer n1  0 'tick'"]


@needs_compiler
def test_compiled_draws_equal_the_written_ones():
    use, chance = compiled.chooser(), random.Random(0)
    for _ in range(2000):
        key, ordinal = chance.getrandbits(64), chance.getrandbits(chance.choice([4, 70])) - 1
        bound = chance.getrandbits(chance.choice([1, 20, 32, 33, 63, 64, 90])) - 1
        assert use(random_streams.number)(key, ordinal) == random_streams.number(key, ordinal)
        assert use(random_streams.below)(key, ordinal, bound) == random_streams.below(key, ordinal, bound)


@needs_compiler
def test_the_compiled_line_of_an_entry_is_the_written_one():
    line_of, group = compiled.chooser()(trace._line_of), []
    group.append(group)
    around_the_buffers_end = [{"a": ["x" * size, -(2**63), None]} for size in range(16_280, 16_390)]
    entries = [trace.TraceEntry(7, "send", "n1", "", 3, each) for each in (*VALUES, group)]
    entries += [trace.TraceEntry(7, "send", "n1", "", 3, each) for each in around_the_buffers_end]
    entries += [trace.TraceEntry(each, "send", "n1", each) for each in (*ATOMS, "x" * 20_000)]
    for entry in entries:
        assert line_of(entry) == entry.line()


def containers(value):
    if isinstance(value, dict | list | tuple):
        yield id(value)
        for each in value.values() if isinstance(value, dict) else value:
            yield from containers(each)


def test_a_copy_is_what_json_gives_back_and_shares_nothing(copy):
    for value in VALUES:
        body = {"type": "message", "value": value}
        copied = copy(body)
        assert repr(copied) == repr(frozen(body))
        assert not set(containers(copied)) & set(containers(body))


def test_what_is_no_json_is_refused_at_any_depth(copy):
    group = []
    group += [group, group]
    for value in ({1}, b"", float("nan"), float("inf"), {(1,): 2}, group):
        for body in ({"value": value}, {"value": [{"inner": value}]}):
            with pytest.raises(ContractError, match="the field 'value' is no JSON"):
                copy(body)


def test_a_record_is_read_as_the_runtime_reads_it():
    for text in ('{"a":1e2,"b":-0,"a":0.1}', "[100000000000000000000000000000]", '"\\ud800"', '"\ud800"'):
        assert repr(json_copy.read_record(text)) == repr(parse(text))
    for text in ("NaN", "1e999", "{"):
        with pytest.raises(ValueError, match=r"not JSON|out of range|Expecting"):
            json_copy.read_record(text)
