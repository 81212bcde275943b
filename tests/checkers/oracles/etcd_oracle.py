"""etcd's key-value API, from its reference: every request and argument that the model `etcd` accepts.

The store is the list of its contents at each revision. A recorded answer may leave out any field. What a read
at an older revision found is not compared, which the verdict says.
"""

import operator
from contextlib import suppress
from itertools import count

from tests.checkers.oracles.clients import play, some_order

MODELS = ("etcd",)
OPTIONS = {"initial": {"revision": 1, "kvs": []}}
FIELDS = ("value", "create_revision", "mod_revision", "version", "lease")
RELATIONS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}


def serve(state, f, asked):
    """Return the answer and the state afterwards. Raises `LookupError` for a read of a future revision."""
    revision = state[0]
    before = dict(state[1])
    keys = dict(before)
    changed = []

    def act(f, asked):
        if f == "put":
            _, created, _, version, _ = keys.get(asked["key"], (None, revision + 1, 0, 0, 0))
            keys[asked["key"]] = asked["value"], created, revision + 1, version + 1, asked.get("lease", 0)
            changed.append(asked["key"])
            return {}
        found = [key for key in sorted(keys) if _is_meant(key, keys[key], asked)]
        if f != "range":
            changed.extend(map(keys.pop, found))
            return {"deleted": len(found)} if f == "delete" else {}
        if asked.get("revision", 0) > revision:
            raise LookupError
        if asked.get("revision", 0) not in (0, revision + bool(changed)):
            return {}
        listed = found[: asked.get("limit") or None]
        return {
            "count": len(found),
            "kvs": [{"key": key, **dict(zip(FIELDS, keys[key], strict=True))} for key in listed],
        }

    if f == "txn":
        holds = all(_holds(before, comparison) for comparison in asked.get("compare", ()))
        branch = asked.get("success" if holds else "failure", ())
        answer = {
            "succeeded": holds,
            "responses": [act(*part) for action in branch for part in action.items()],
        }
    else:
        answer = act(f, asked)
    after = revision + bool(changed)
    return {**answer, "revision": after}, (after, tuple(sorted(keys.items())))


def _is_meant(key, cell, asked):
    if "key" not in asked:
        return cell[-1] == asked["lease"]
    if "range_end" not in asked:
        return key == asked["key"]
    return asked["key"] <= key and (asked["range_end"] == "\0" or key < asked["range_end"])


def _holds(keys, comparison):
    (target,) = set(comparison) & set(FIELDS)
    if target == "value" and comparison["key"] not in keys:
        return False
    held = keys.get(comparison["key"], (0,) * len(FIELDS))[FIELDS.index(target)]
    return RELATIONS[comparison.get("result", "=")](held, comparison[target])


def _agrees(told, true):
    if isinstance(told, dict):
        return all(_agrees(part, true[name]) for name, part in told.items() if name in true)
    if isinstance(told, list):
        return len(told) == len(true) and all(map(_agrees, told, true))
    return told is None or told == true


def allows(_model, history):
    def step(state, call):
        try:
            answer, after = serve(state, call.f, call.value)
        except LookupError:
            return []
        return [after] * _agrees(call.result, answer)

    return some_order(history, (1, ()), step)


def draw(_model, random):
    state = (1, ())
    values = count(1)
    # Each history has only some features: the fast path gives up at others, and would hardly be tested.
    has = {
        name
        for name in ("leases", "spans", "limits", "pins", "targets", "repeats", "nested")
        if random.random() < 0.35
    }
    omitted = {
        name
        for name in (*FIELDS, "count", "kvs", "deleted", "responses", "succeeded", "revision")
        if random.random() < 0.12
    }

    def maybe(feature, **fields):
        return fields if feature in has and random.random() < 0.5 else {}

    def action(f):
        asked = {"key": random.choice("aab")}
        if f == "put":
            return {
                **asked,
                "value": str(random.randrange(2) if "repeats" in has else next(values)),
                **maybe("leases", lease=7),
            }
        asked |= maybe("spans", range_end=random.choice(["b", "c", "\0"]))
        if f == "range":
            asked |= maybe("limits", limit=random.randrange(2))
            asked |= maybe("pins", revision=state[0] + random.choice([0, 0, 0, 1, -1]))
        return asked

    def comparison():
        target = random.choice(FIELDS) if "targets" in has else "mod_revision"
        against = {"value": str(random.randrange(3)), "lease": 7}.get(target, random.randrange(state[0] + 1))
        relation = random.choice(["=", "!="] if target == "value" else list(RELATIONS))
        return {"key": random.choice("aab"), target: against, **maybe("targets", result=relation)}

    def branch():
        length = random.randrange(4 if "nested" in has else 2)
        return [{f: action(f)} for f in random.choices(["put", "put", "delete", "range"], k=length)]

    def request(_client):
        f = random.choice(
            ["put", "put", "put", "delete", "range", "range", "txn", "txn", *["revoke"] * ("leases" in has)]
        )
        if f == "txn":
            compared = [comparison() for _ in range(random.choice([0, 1, 1, 2]))]
            return {"f": f, "value": {"compare": compared, "success": branch(), "failure": branch()}}
        return {"f": f, "value": {"lease": 7} if f == "revoke" else action(f)}

    def recorded(told):
        if isinstance(told, dict):
            return {name: recorded(part) for name, part in told.items() if name not in omitted}
        return list(map(recorded, told)) if isinstance(told, list) else told

    def server(_process, call, _seconds):
        nonlocal state
        while lost and random.random() < 0.55:
            with suppress(LookupError):
                _, state = serve(state, *lost.pop(random.randrange(len(lost))).values())
        answer, state = serve(state, call["f"], call["value"])
        return recorded(answer)

    def lie(_call, told):
        if isinstance(told, dict):
            name = random.choice([name for name in told if name != "key"] or [None])
            return told if name is None else {**told, name: lie(None, told[name])}
        if isinstance(told, list):
            return random.choice([told[1:], [lie(None, part) for part in told]])
        if isinstance(told, int):
            return not told if isinstance(told, bool) else abs(told + random.choice([-1, 1]))
        return str(random.randrange(4))

    # Calls that never return, and take effect late: the fast path has to guess which took each revision.
    lost = [request(0) for _ in range(random.choice([0, 4, 6]))]
    lost = [call for call in lost if call["f"] != "range"]
    begun = [{"process": 100 + number, "type": "invoke", **call} for number, call in enumerate(lost)]
    timeouts = 0.1 if lost else random.choice([0.2, 0.6])
    return begun + play(
        random, request, server, operations=random.randrange(3, 9), lie=lie, timeouts=timeouts
    )
