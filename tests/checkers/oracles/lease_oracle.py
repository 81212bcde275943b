"""Leases, from etcd's API: a key exists from its grant until it is revoked, or expires after its ttl.

A renewal starts the ttl again. Expiry may come late, and a tenth of the ttl early, for the drift of clocks.
A grant is two requests, so its ttl may start before its key exists. Each key is judged by itself.
"""

from itertools import count

from tests.checkers.oracles.clients import SECOND, play, some_order

MODELS = ("lease",)
UNDECIDED = ("granted twice",)
TTL = 4


def draw(_model, random):
    deadlines = {}
    numbers = count()
    keys = []

    def request(_client):
        if not keys or random.random() < 0.1:
            keys.append(keys[-1] if keys and random.random() < 0.2 else f"k{next(numbers)}")
            return {"f": "grant", "key": keys[-1], "value": random.choice([TTL, float(TTL)])}
        f = random.choice(["renew"] * 4 + ["leased-keys"] * 7 + ["revoke"])
        return (
            {"f": f, "value": None}
            if f == "leased-keys"
            else {"f": f, "key": random.choice(keys), "value": "id"}
        )

    def serve(_process, call, seconds):
        for key in [
            key for key, deadline in deadlines.items() if deadline < seconds and random.random() < 0.8
        ]:
            del deadlines[key]
        f = call["f"]
        key = call.get("key")
        if f == "leased-keys":
            return sorted(deadlines) or random.choice([[], None])
        if f == "revoke":
            deadlines.pop(key, None)
        elif f == "grant" or key in deadlines:
            deadlines[key] = seconds + TTL
        return key in deadlines if f == "renew" else "id"

    def lie(call, result):
        if call["f"] == "leased-keys":
            return sorted({*(result or ())} ^ {random.choice([*keys * 9, "other"])})
        return not result if call["f"] == "renew" else result

    operations = random.randrange(6, 16)
    pace = random.choice([0.3, 0.7])
    lines = play(random, request, serve, operations=operations, clients=2, lie=lie, pace=pace)
    last = {
        "process": 99,
        "f": "leased-keys",
        "value": [],
        "time": lines[-1]["time"] + random.randrange(9 * SECOND),
    }
    return [*lines, {**last, "type": "invoke"}, {**last, "type": "ok"}]


def allows(_model, history):
    keys = {one.key for one in history} | {
        key for one in history if one.f == "leased-keys" for key in one.result or ()
    }
    return all(_allows(key, [one for one in history if one.key in (key, None)]) for key in keys - {None})


def _allows(key, operations):
    """Try every order. Each call takes effect as early as it can, which leaves the most time for expiry."""

    def step(state, call):
        now, expires = state
        now = max(now, call.time)
        moments = [(now, expires)] + ([] if expires is None else [(max(now, expires), None)])
        for at, alive in moments:
            if call.status == "ok" and at > call.end_time:
                continue
            renewed = at + 0.9 * TTL * SECOND
            says = key in (call.result or ()) if call.f == "leased-keys" else call.result
            if call.f in ("grant", "revoke"):
                yield at, call.time + 0.9 * TTL * SECOND if call.f == "grant" else None
            elif call.status == "info" or says is (alive is not None):
                yield at, renewed if alive is not None and call.f == "renew" else alive

    return some_order(operations, (0, None), step)
