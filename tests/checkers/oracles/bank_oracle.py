"""Banks with many timeouts: each transfer and each read of all balances happens at one moment."""

from itertools import product

from tests.checkers.oracles.clients import play, some_order

MODELS = ("bank", "overdraft-bank")
ACCOUNTS, OPENING = ("a", "b", 3), 3
OPTIONS = {"initial": dict.fromkeys(map(str, ACCOUNTS), OPENING)}


def _after(model, balances, transfer):
    moved = dict(zip(ACCOUNTS, balances, strict=True))
    moved[transfer["from"]] -= transfer["amount"]
    if model == "bank" and moved[transfer["from"]] < 0:
        raise LookupError
    moved[transfer["to"]] += transfer["amount"]
    return tuple(moved.values())


def draw(model, random):
    balances = (OPENING,) * len(ACCOUNTS)

    def request(_client):
        source, target = random.choice(list(product(ACCOUNTS, repeat=2)))
        transfer = {"from": source, "to": target, "amount": random.randrange(4)}
        return {"f": "read", "value": None} if random.random() < 0.4 else {"f": "transfer", "value": transfer}

    def serve(_process, call, _seconds):
        nonlocal balances
        if call["f"] == "read":
            return dict(zip(map(str, ACCOUNTS), balances, strict=True))
        balances = _after(model, balances, call["value"])
        return call["value"]

    def lie(call, told):
        if call["f"] != "read":
            return told
        amount = random.randrange(1, 3)
        (source, target) = random.sample(list(told), 2)
        return {
            **told,
            source: told[source] - amount,
            target: told[target] + amount * (random.random() < 0.9),
        }

    return play(
        random,
        request,
        serve,
        operations=random.randrange(4, 13),
        lie=lie,
        timeouts=random.choice([0.2, 0.6]),
    )


def allows(model, history):
    def step(balances, call):
        if call.f == "read":
            return [balances] * (call.result is None or tuple(call.result.values()) == balances)
        try:
            return [_after(model, balances, call.value)]
        except LookupError:
            return []

    return some_order(history, (OPENING,) * len(ACCOUNTS), step)
