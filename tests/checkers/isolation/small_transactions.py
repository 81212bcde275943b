"""Small histories of transactions on lists or registers, as stores with some isolation make them.

Transactions commit one after the other, and read from a snapshot that may be old, or from several. So most
histories satisfy some levels and not others, which is where a checker can be wrong. In half of the histories
some reads are then replaced, to reach the anomalies of the weakest levels.
"""

from random import Random

MOST = 5
"""Transactions in one history; the oracle tries all their orders."""
KEYS = ("x", "y", "z")


def lines_of(seed, *, lists):
    """Return the lines of the history of a seed, transactions on lists or on registers."""
    random = Random(f"{seed} {lists}")
    stale = random.choice((0.0, 0.2, 0.5))
    torn = random.choice((0.0, 0.0, 0.3))
    states = [{}]
    transactions = []
    elements = iter(range(1, 100))
    spread = random.choice((0.4, 1.5, 4.0))
    for number in range(random.randint(2, MOST)):
        asked = []
        told = []
        seen = _older(random, len(states), stale)
        state = {key: list(held) for key, held in states[seen].items()}
        own = {}
        for _ in range(random.randint(1, 4)):
            key = random.choice(KEYS[: random.choice((2, 3))])
            if random.random() < 0.5:
                if random.random() < torn:
                    state = {k: list(held) for k, held in states[_older(random, len(states), 0.5)].items()}
                asked.append(["r", key, None])
                told.append(["r", key, _found([*state.get(key, ()), *own.get(key, ())], lists)])
            else:
                action = ["append" if lists else "w", key, next(elements)]
                own.setdefault(key, []).append(action[2])
                asked.append(action)
                told.append(action)
        states.append({key: [*states[-1].get(key, ()), *own.get(key, ())] for key in KEYS})
        ends = random.choices(("ok", "info", "fail"), (16, 2, 1))[0]
        begin = number - spread * random.random()
        end = number + spread * random.random()
        transactions.append((begin, end, ends, asked, told))
    if random.random() < 0.5:
        _garble(random, transactions, lists)
    return _interleaved(transactions)


def with_unread_writes(seed, *, lists):
    """Return the lines of a store that reads from old snapshots, and lets writers of one key overlap.

    One key is never read. A proof must then try the orders of its writes, and names only some transactions.
    """
    random = Random(f"unread {seed}")
    states = [dict.fromkeys(KEYS, ())]
    transactions = []
    elements = iter(range(1, 100))
    spread = random.choice((1.0, 4.0, 9.0))
    for number in range(MOST):
        snapshot = random.choice(states[-3:])
        state = dict(states[-1])
        asked = []
        told = []
        for key in random.sample(KEYS, random.randint(2, 3)):
            if key != KEYS[0] and random.random() < 0.55:
                asked.append(["r", key, None])
                told.append(["r", key, _found(list(snapshot[key]), lists)])
            else:
                action = ["append" if lists else "w", key, next(elements)]
                state[key] += (action[2],)
                asked.append(action)
                told.append(action)
        states.append(state)
        ends = random.choices(("ok", "info"), (9, 1))[0]
        begin = number - spread * random.random()
        end = number + spread * random.random()
        transactions.append((begin, end, ends, asked, told))
    return _interleaved(transactions)


def _garble(random, transactions, lists):
    """Let one to three reads return anything written: aborted, intermediate, own and future values too."""
    actions = [action for *_, told in transactions for action in told]
    reads = [action for action in actions if action[0] == "r"]
    for read in random.sample(reads, min(len(reads), random.randint(1, 3))):
        written = [value for f, key, value in actions if f != "r" and key == read[1]]
        found = written[: random.randint(0, len(written))]
        chance = random.random()
        if chance < 0.25:
            found = [each for each in found if random.random() < 0.7]
        elif chance < 0.5:
            random.shuffle(found)
        elif chance < 0.56:
            found.insert(random.randint(0, len(found)), random.choice([*written, 999]))
        read[2] = _found(found, lists)


def with_versions(lines, seed):
    """Return lines on registers with versions for most actions: mostly true ones, since values rise."""
    random = Random(seed)

    def told(action):
        version = (action[2] or 0) if random.random() < 0.9 else random.randrange(6)
        return [*action, {"version": version}] if random.random() < 0.7 else action

    return [
        {**line, "value": [*map(told, line["value"])]} if line["type"] == "ok" else line for line in lines
    ]


def _older(random, states, chance):
    return states - 1 if random.random() >= chance else random.randrange(states)


def _found(elements, lists):
    return elements if lists else elements[-1] if elements else None


def _interleaved(transactions):
    """Give each transaction a process that is free, and return the lines in the order of time."""
    points = sorted(
        [(begin, number, "invoke") for number, (begin, *_) in enumerate(transactions)]
        + [(end, number, transactions[number][2]) for number, (_, end, *_) in enumerate(transactions)]
    )
    free = []
    processes = {}
    lines = []
    crashed = 0
    for _, number, kind in points:
        _, _, _, asked, told = transactions[number]
        if kind == "invoke":
            processes[number] = free.pop(0) if free else len(processes) + crashed
        elif kind == "info":
            crashed += 1
        else:
            free.insert(0, processes[number])
        value = told if kind == "ok" else asked
        lines.append({"process": processes[number], "type": kind, "f": "txn", "value": value})
    return lines
