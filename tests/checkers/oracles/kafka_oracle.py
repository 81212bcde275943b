"""Kafka's logs, from its documentation and from the description of Jepsen's workload.

A send is appended while its operation runs, at an offset above all before. An operation commits all its sends
at once, before it ends, or none. A poll returns committed entries, each the next after the last that its
consumer got. Consumers may lag and may begin anywhere, but together they cover a prefix of each log, and a
final rewind reads all that had committed before it.
"""

from fractions import Fraction
from itertools import count, pairwise, permutations, product

from tests.checkers.oracles.clients import end, play, subsets

MODELS = ("kafka",)
LOGS = ("k", "k", 7)


def draw(_model, random):
    logs = {"k": [], "7": []}
    positions = {}
    values = count(1)

    def request(_client):
        if random.random() < 0.1:
            return {"f": random.choice(["assign", "rewind"]), "value": random.choice([["k"], ["k", 7], [7]])}
        actions = [
            random.choice([["poll"], ["send", random.choice(LOGS), next(values)]])
            for _ in range(random.choice([1, 1, 2, 2]))
        ]
        return {"f": "txn" if len(actions) > 1 else actions[0][0], "value": actions}

    def serve(process, call, _seconds):
        own = positions.setdefault(process, {})
        if call["f"] in ("assign", "rewind"):
            kept = map(str, call["value"]) if call["f"] == "assign" else ()
            positions[process] = {name: own[name] for name in kept if name in own}
            return call["value"]
        committed = {name: log[:] for name, log in logs.items()}
        told = []
        for action in call["value"]:
            if action[0] == "send":
                log = logs[str(action[1])]
                log.append([(log[-1][0] if log else 0) + random.choice([1, 2]), action[2]])
                told.append(
                    ["send", action[1], random.choice([log[-1]] * 5 + [[None, action[2]], action[2]])]
                )
            else:
                told.append(["poll", {name: log[own.get(name, 0) :] for name, log in committed.items()}])
                own.update({name: len(log) for name, log in committed.items()})
        return told

    def lie(call, result):
        if call["f"] in ("assign", "rewind"):
            return result
        place = random.randrange(len(result))
        near = random.randrange(6)
        if result[place][0] == "send":
            told = [*result[place][:2], [near, call_value(result[place][2])]]
        else:
            name = random.choice(list(logs))
            entries = result[place][1][name]
            other = random.choice([*logs[name], [near, random.randrange(1, 8)]])
            wrong = [entries[1:], entries[:-1], entries[::-1], [*entries, other], entries[:1] + entries[2:]]
            told = ["poll", {**result[place][1], name: random.choice(wrong)}]
        return [*result[:place], told, *result[place + 1 :]]

    return play(random, request, serve, operations=random.randrange(3, 8), lie=lie)


def call_value(told):
    return told[1] if isinstance(told, list) else told


def allows(_model, history):
    """Try every choice of timed-out operations that committed, and every order of each log."""
    writers = [one for one in history if one.f in ("send", "txn") and one.status != "fail"]
    acknowledged = [one for one in writers if one.status == "ok"]
    polls = [
        (one, {name: list(map(tuple, entries)) for name, entries in action[1].items()})
        for one in history
        if one.f in ("poll", "txn") and one.status == "ok"
        for action in one.result
        if action[0] == "poll"
    ]
    for chosen in subsets([one for one in writers if one.status == "info"]):
        orders = [_logs(history, name, acknowledged + chosen, polls) for name in ("k", "7")]
        if any(
            _explains(history, dict(zip(("k", "7"), logs, strict=True)), polls) for logs in product(*orders)
        ):
            return True
    return False


def _logs(history, name, committed, polls):
    """Return the possible contents of one log, as lists of (offset, value, writer)."""
    polled = {entry for _, found in polls for entry in found.get(name, ())}
    sends = []
    for writer in committed:
        for place, action in enumerate(writer.value):
            if action[0] == "send" and str(action[1]) == name:
                told = writer.result[place][2] if writer.result else None
                reported = (
                    told[0]
                    if isinstance(told, list)
                    else history.versions.get(writer.index, [None] * 2)[place]
                )
                offsets = {offset for offset, value in polled if value == action[2]} | {reported} - {None}
                sends.append((offsets, action[2], writer, place))
    if any(len(offsets) > 1 for offsets, *_ in sends):
        return []
    logs = []
    for order in _ordered(sends):
        log = []
        last = -1
        for offsets, value, writer, _ in order:
            last = min(offsets) if offsets else last + Fraction(1, 100)
            log.append((last, value, writer))
        is_prefix = {entry[:2] for entry in log[: len(polled)]} == polled
        logs += [log] * (is_prefix and all(one[0] < two[0] for one, two in pairwise(log)))
    return logs


def _ordered(sends):
    """Yield the orders in which the sends of each operation stay in their order."""
    placed = sorted((send for send in sends if send[0]), key=lambda send: min(send[0]))
    free = [send for send in sends if not send[0]]
    for places in permutations(range(len(sends)), len(free)):
        rest = iter(placed)
        at = dict(zip(places, free, strict=True))
        order = [at.get(place) or next(rest) for place in range(len(sends))]
        if not any(
            one[2] is two[2] and one[3] > two[3] for place, one in enumerate(order) for two in order[place:]
        ):
            yield order


def _explains(history, logs, polls):
    # Each operation commits as early as it can: after what precedes its sends has begun, and what it polled.
    commit = {one.index: one.invoke for one in history}
    for log in logs.values():
        for place, (_, _, writer) in enumerate(log):
            commit[writer.index] = max(commit[writer.index], *(entry[2].invoke for entry in log[: place + 1]))
    polled = [
        (one, writer)
        for one, found in polls
        for name, log in logs.items()
        for *entry, writer in log
        if tuple(entry) in found[name]
    ]
    for _ in range(len(polled) + 1):
        before = dict(commit)
        for reader, writer in polled:
            commit[reader.index] = max(commit[reader.index], commit[writer.index] + Fraction(1, 100))
    if commit != before or any(commit[one.index] > end(one) for one in history):
        return False
    # Or as late as it can, which is what a final rewind must be held to.
    latest = {one.index: end(one) for one in history}
    for reader, writer in polled * len(polled):
        latest[writer.index] = min(latest[writer.index], latest[reader.index])
    return all(_consumes(history, name, log, polls, latest) for name, log in logs.items())


def _consumes(history, name, log, polls, latest):
    entries = [entry[:2] for entry in log]
    seen = {entry for _, found in polls for entry in found[name]}
    position = {}
    rewound = {}
    for one in history:
        if one.f in ("assign", "rewind") and one.status == "ok":
            is_kept = name in map(str, one.value)
            rewound[one.process] = one.invoke if one.f == "rewind" and is_kept else -1
            position[one.process] = position.get(one.process) if one.f == "assign" and is_kept else None
        for found in (found for poller, found in polls if poller.index == one.index):
            if any(
                latest[entry[2].index] < rewound.get(one.process, -1) and entry[:2] not in seen
                for entry in log
            ):
                return False
            for entry in found[name]:
                if position.get(one.process) not in (None, entries.index(entry)):
                    return False
                position[one.process] = entries.index(entry) + 1
        if one.status == "info" and one.f != "send":
            position[one.process] = None
    return True
