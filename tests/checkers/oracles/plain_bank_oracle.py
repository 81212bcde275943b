"""A bank whose accounts are read one by one, by trying every choice of transfers.

A read shows the opening balance with any debits and credits of the transfers that had begun. The last reads
show all acknowledged transfers, and any that timed out. If two rounds agree, they have the opening total.
"""

from tests.checkers.oracles.clients import end, play, subsets

MODELS = ("plain-bank",)
UNDECIDED = ("late transfer",)
ACCOUNTS = ("a", "b", "c")
OPENING = 10


def draw(_model, random):
    balances = dict.fromkeys(ACCOUNTS, OPENING)

    def request(_client):
        if random.random() < 0.4:
            return {"f": "read", "value": [random.choice(ACCOUNTS)]}
        move = {"from": random.choice(ACCOUNTS), "to": random.choice(ACCOUNTS)}
        return {"f": "transfer", "value": {**move, "amount": random.randint(1, 9)}}

    def serve(_process, call, _seconds):
        if call["f"] == "read":
            return {name: balances[name] for name in call["value"]}
        move = call["value"]
        if balances[move["from"]] < move["amount"]:
            raise LookupError
        balances[move["from"]] -= move["amount"] * (random.random() > 0.03)
        balances[move["to"]] += move["amount"] * (random.random() > 0.03)
        return move

    def lie(call, result):
        return {name: result[name] + 1 for name in result} if call["f"] == "read" else result

    def alone(f, value, result):
        call = {"process": 99, "f": f}
        return [{**call, "type": "invoke", "value": value}, {**call, "type": "ok", "value": result}]

    lines = []
    for name in ACCOUNTS:
        opened = alone("open-account", [name, OPENING], [name, OPENING])
        lines += random.choice([opened, alone("read", [name], {name: OPENING})])
    lines += play(random, request, serve, operations=random.randrange(3, 10), lie=lie)
    for name in ACCOUNTS * random.choice([1, 2, 2]):
        lines += alone("final-read", [name], {name: balances[name]})
    return [{**line, "time": time} for time, line in enumerate(lines)]


def allows(_model, history):
    transfers = [one for one in history if one.f == "transfer" and one.status != "fail"]
    reads = [one for one in history if one.f.endswith("read") and one.status == "ok"]

    def balance(name, done):
        moves = [transfer.value for transfer in done]
        gained = sum(move["amount"] for move in moves if move["to"] == name)
        return OPENING + gained - sum(move["amount"] for move in moves if move["from"] == name)

    final = {}
    for read in reads:
        ((name, found),) = read.result.items()
        begun = [one.value for one in history if one.f == "transfer" and one.invoke < end(read)]
        parts = [move["amount"] for move in begun if move["to"] == name]
        parts += [-move["amount"] for move in begun if move["from"] == name]
        if all(OPENING + sum(seen) != found for seen in subsets(parts)):
            return False
        if read.f == "final-read":
            final[name] = found
            acknowledged = sum(transfer.status == "ok" for transfer in transfers)
            choices = subsets([transfer for transfer in transfers if transfer.invoke < end(read)])
            choices = [done for done in choices if sum(one.status == "ok" for one in done) == acknowledged]
            if all(balance(name, done) != found for done in choices):
                return False
    return sum(final.values()) == OPENING * len(ACCOUNTS)
