"""What is done for long histories changes nothing: kinds by patterns, and witnesses from few calls."""

import itertools
import json
import random

import pytest

from splitbrain.checkers.linearizability import kinds as described
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.models import BUILT_IN, ILLEGAL, CasRegister, ModelMismatch, Register
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from splitbrain.kernels import runtime as kernels

MODELS = {model.name: model for model in BUILT_IN}
CAS = ("read", "read", "write", "cas")
PROFILES = (
    ("register", {"functions": ("read", "write"), "corrupt": 6}),
    ("register", {"functions": ("read", "read", "write"), "crash": 0.4, "corrupt": 6}),
    ("cas-register", {"functions": CAS, "crash": 0.3}),
    ("cas-register", {"functions": ("read", "cas"), "corrupt": 3}),
    ("cas-register", {"functions": ("cas", "cas", "read", "write"), "crash": 0.5, "corrupt": 1}),
    ("cas-register", {"functions": ("cas", "cas", "read"), "corrupt": 0.5}),
    ("cas-register", {"functions": CAS, "values": (1, 2, 3), "crash": 0.3}),
    ("kv", {"functions": ("get", "get", "put", "cas", "delete"), "corrupt": 3}),
    ("kv", {"functions": ("get", "put", "delete"), "crash": 0.4, "corrupt": 6}),
    ("kv", {"functions": ("get", "get", "put", "put", "append"), "values": ("a", "b", "ab")}),
    ("cas-register", None),
)
ODD = (1, True, 1.0, "1", [1], [True], [[1]], {"1": 1}, False, 0, "", [], 2**63, 2**70, -5, 1e300, 0.0, "k")
"""Values of which Python holds many to be equal, or can't hash them, or finds them too long for 64 bits."""

LOOKALIKES = {"1": True, "true": 1, "1.0": 1, "[1]": [True], "[true]": [1], "false": 0, "0": False, "2": 2.0}
"""By their JSON: what a careless store, or a careless checker, takes for the same."""


def unique(rng):
    """Return a source of values that never come twice: near integers, distant ones, texts, or odd ones."""
    numbers = itertools.count(1)
    kind = rng.randrange(4)
    if kind == 3:
        rest = iter(rng.sample(ODD, len(ODD)))
        return lambda: next(rest, None) or next(numbers) + 100
    shown = (lambda n: n, lambda n: n * 10**15, str)[kind]
    return lambda: shown(next(numbers))


def from_nowhere(rng):
    """Return lines of one key in which each value has one writer, and what calls found comes from nowhere."""
    values = list(range(1, rng.randrange(2, 6)))
    found = [None, *values]
    calls = [
        ("cas", [rng.choice(found), value]) if rng.random() < 0.7 else ("write", value) for value in values
    ]
    calls += [("read", rng.choice(found)) for _ in range(rng.randrange(1, 4))]
    rng.shuffle(calls)
    lines = []
    running = []
    while calls or running:
        if calls and (not running or rng.random() < 0.6):
            f, value = calls.pop()
            line = {"process": len(calls), "f": f, "value": value}
            running.append(line)
            lines.append({**line, "type": "invoke", "value": None if f == "read" else value})
        else:
            line = running.pop(rng.randrange(len(running)))
            lines.append({**line, "type": "info" if rng.random() < 0.1 else "ok"})
    return lines


def draw(small, seed):
    """Return (model name, lines with one to three keys) of a random history."""
    rng = random.Random(seed)
    name, profile = PROFILES[seed % len(PROFILES)]
    if profile is None:
        return name, [{**line, "key": 0} for line in from_nowhere(rng)]
    keys = rng.choice((1, 1, 2, 3))
    shared = unique(rng)
    queues = []
    for key in range(keys):
        values = profile.get("values") or (shared if rng.random() < 0.5 else unique(rng))
        processes = rng.choice((2, 3, 4))
        operations = rng.randrange(1, 8 if semantics(seed, name)["keyed"] else 7 // keys)
        options = {**profile, "values": values, "processes": processes, "operations": operations}
        lines = small.random_lines(rng, **options)
        queues.append([{**line, "process": line["process"] * keys + key, "key": key} for line in lines])
    merged = []
    while any(queues):
        merged.append(rng.choice([queue for queue in queues if queue]).pop(0))
    for line in merged:
        if (
            line["type"] == "ok"
            and line["f"] == "cas"
            and line.get("applied") is False
            and rng.random() < 0.3
        ):
            line["type"] = "fail"
            del line["applied"]
        elif line["type"] == "ok" and line["f"] in ("write", "put", "cas") and rng.random() < 0.2:
            line["value"] = None
        elif line["type"] == "ok" and line["f"] in ("read", "get") and rng.random() < 0.05:
            line["value"] = LOOKALIKES.get(json.dumps(line["value"]), line["value"])
    return name, merged


def semantics(seed, model):
    """Draw how a history is understood; a store as a whole is not one register but left to its keys."""
    return {
        "keyed": seed % 7 != 0 or model == "kv",
        "nil_reads": "any" if seed % 5 == 0 else "exact",
        "failed_cas": "observed" if seed % 3 == 0 else "ignored",
    }


def calls_by_key(small, history, asked):
    """Return the calls of each key, as the oracle takes them."""
    keys = {}
    for operation, key in zip(history, history.key, strict=True):
        observed = operation.f == "cas" and asked["failed_cas"] == "observed"
        known = operation.status == "ok" or (operation.status == "fail" and observed)
        if operation.status == "fail" and not known:
            continue
        result = operation.result
        if asked["nil_reads"] == "any" and result is None and operation.f in ("read", "get"):
            result = small.wild
        keys.setdefault(key if asked["keyed"] else 0, []).append(
            {
                "f": operation.f,
                "value": operation.value,
                "result": result,
                "known": known,
                "applied": operation.applied and operation.status == "ok",
                "inv": operation.invoke,
                "ret": operation.complete if known else None,
            }
        )
    return keys


@pytest.fixture(autouse=True)
def by_patterns(monkeypatch):
    monkeypatch.setattr(described, "MANY_KINDS", 0)


def in_columns(history, model, asked):
    """Return all that `normalise` says, as a text in which 1, 1.0 and true differ."""
    try:
        columns = normalise(history, model, model.initial, **asked)
    except ModelMismatch as error:
        return str(error)
    keys = [(calls.key, *map(list, calls[1:])) for calls in columns.keys]
    return repr((columns.kinds._replace(calls=list(columns.kinds.calls)), keys, columns.completed))


@pytest.mark.parametrize("model", [model for model in BUILT_IN if vars(model).get("symmetric")])
@pytest.mark.slow
def test_kinds_by_patterns_are_those_that_the_model_describes_one_by_one(model, monkeypatch):
    refused = 0
    for seed in range(300):
        rng = random.Random(seed)
        numbers = [1, 2, 1.0, 2.5, 2**70, -0.0, 0.0, 7, 8, 9, True, float("inf"), float("nan")]
        values = [None, *rng.sample(numbers if "insert" in model.functions else ODD, 3)]
        lines = []
        for _ in range(12):
            f = rng.choice(model.functions)
            value = rng.choice(values[f in ("enqueue", "push", "insert") :]) if f != "append" else "text"
            value = [value, rng.choice(values)] if f == "cas" and rng.random() < 0.98 else value
            observes = f in ("read", "get", "dequeue", "pop", "poll", "peek")
            result = rng.choice(values if observes or rng.random() < 0.05 else [value, None])
            line = {"process": 0, "f": f, "key": rng.randrange(2)}
            ended = {"type": rng.choice(("ok", "ok", "ok", "info", "fail")), "value": result}
            ended["applied"] = rng.random() < (0.7 if f == "cas" else 0.99)
            lines += [{**line, "type": "invoke", "value": value}, {**line, **ended}]
        history = build_history(lines)
        asked = semantics(seed, model.name)
        monkeypatch.setattr(described, "MANY_KINDS", 0)
        by_patterns = in_columns(history, model(), asked)
        monkeypatch.setattr(described, "MANY_KINDS", 10**9)
        assert by_patterns == in_columns(history, model(), asked), seed
        refused += by_patterns.startswith("The operation")
    assert 10 < refused < 200


@pytest.mark.costly
def test_compiled_and_uncompiled_the_verdict_and_its_proof_are_the_same(small):
    for seed in range(200):
        name, lines = draw(small, seed)
        history = build_history(lines)
        asked = semantics(seed, name)
        one = check_linearizable(history, MODELS[name], **asked, large=0)
        with kernels.uncompiled():
            other = check_linearizable(history, MODELS[name], **asked, large=0)
        assert (one.valid, one.reason, one.certificate) == (other.valid, other.reason, other.certificate), (
            seed
        )


@pytest.mark.slow
def test_every_verdict_on_a_large_history_has_a_certificate_that_the_verifier_accepts(small):
    for seed in range(50000, 53000):
        name, lines = draw(small, seed)
        history = build_history(lines)
        asked = semantics(seed, name)
        result = check_linearizable(history, MODELS[name], **asked, large=0)
        plain = check_linearizable(history, MODELS[name], **asked, large=10**9)
        assert result.valid == plain.valid, (seed, lines)
        if result.valid == "unknown":
            assert result.reason == plain.reason
            continue
        keys = calls_by_key(small, history, asked).values()
        assert result.valid is all(map(small.brute_force, keys)), (seed, lines)
        verification = verify(result.certificate, history)
        assert verification.holds is True, (seed, lines, verification.reason)
        if result.valid is False:
            assert len(result.violations[0].evidence["operations"]) <= 8


@pytest.mark.parametrize(
    ("f", "asked", "answered"),
    [
        ("write", 1, 1.5),
        ("write", True, 1),
        ("write", [1, [2]], [1, [2.0]]),
        ("write", [1], [True]),
        ("cas", [None, 1], [None, 2]),
        ("cas", [None, 1], [None, 1.0]),
    ],
)
def test_a_mutator_that_completed_with_another_value_is_refused(small, f, asked, answered):
    lines = small.sequence((f, asked))
    assert check_linearizable(build_history(lines), CasRegister, large=0).valid is True
    lines[-1]["value"] = answered
    with pytest.raises(ModelMismatch, match=r"was invoked with .* and completed with"):
        check_linearizable(build_history(lines), CasRegister, large=0)


@pytest.mark.parametrize("value", [5, [1], [1, 2, 3, 4]])
def test_a_cas_without_a_pair_is_refused(small, value):
    history = build_history(small.sequence(("cas", value)))
    with pytest.raises(ModelMismatch, match=r"needs \[old, new\]"):
        check_linearizable(history, CasRegister, large=0)


def test_a_function_that_the_model_lacks_is_refused(small):
    with pytest.raises(ModelMismatch, match="cas is not one of read, write"):
        check_linearizable(build_history(small.sequence(("cas", [None, 1]))), Register, large=0)


def test_a_model_of_ones_own_is_never_taken_for_the_one_that_it_changes(small):
    class Forgetful(Register):
        def access(self, call):
            return None

        def step(self, state, call):
            return call.value if call.f == "write" else state if call.result == state else ILLEGAL

    history = build_history(small.sequence(("write", 1), ("read", 1)))
    assert check_linearizable(history, Register, large=0).method == "zones"
    assert check_linearizable(history, Forgetful, large=0).method == "configurations"


def test_the_columns_look_at_the_budget(small):
    history = build_history(small.sequence(("write", 1), ("read", 1)))
    ticks = itertools.count()
    result = check_linearizable(history, Register, large=0, timeout=1, clock=lambda: next(ticks))
    assert result.valid == "unknown"
    assert "the time limit of 1 s was reached" in result.reason


def test_a_long_chain_of_cas_is_refuted_with_few_of_its_calls(small):
    """The values follow from one another, and a read comes much later than its value."""
    calls = [("cas", [value or None, value + 1]) for value in range(400)]
    result = check_linearizable(build_history(small.sequence(*calls, ("read", 200))), CasRegister, large=0)
    assert result.valid is False
    assert len(result.certificate["operations"]) <= 3
    assert verify(result.certificate, build_history(small.sequence(*calls, ("read", 200)))).holds is True


@pytest.mark.parametrize("method", ["auto", "configurations"])
@pytest.mark.parametrize("seed", range(6))
def test_calls_in_arrays_get_the_verdict_of_calls_in_lists(seed, method, monkeypatch):
    from splitbrain.checkers.linearizability import normalising
    from splitbrain.checkers.models import CasRegister

    lines = []
    state = [None, None]
    for number in range(300):
        key = number % (1 + seed % 2)
        value = number % (1000 if seed < 4 else 130)
        stale = seed in (2, 3, 5) and number == 200
        for f, asked, told in (("write", value, value), ("read", None, state[key] if stale else value)):
            lines.append({"process": 0, "type": "invoke", "f": f, "key": key, "value": asked})
            lines.append({"process": 0, "type": "ok", "f": f, "key": key, "value": told})
        state[key] = value
    history = build_history(lines)
    in_lists = check_linearizable(history, CasRegister(), method=method)
    monkeypatch.setattr(normalising, "COLUMNS_MIN_CALLS", 0)
    in_arrays = check_linearizable(history, CasRegister(), method=method)
    assert in_arrays.valid is (seed not in (2, 3, 5))
    assert (in_arrays.reason, in_arrays.certificate) == (in_lists.reason, in_lists.certificate)
