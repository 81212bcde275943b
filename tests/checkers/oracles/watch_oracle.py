"""Watches, from the guarantees of etcd's API: ordered, unique, reliable and resumable.

A correct server applies the writes one by one, each at a revision above all before. Other keys may take the
revisions in between, and one revision may change several keys. A watch delivers, late if it likes, the
changes of its keys from its start on. A delete of a missing key returns nothing, or leaves a tombstone.
"""

from itertools import count

from tests.checkers.oracles.clients import end, play, some_order

MODELS = ("watch",)
UNDECIDED = ("belongs to no watch", "share revision", "unless a delete")
KEYS = ("w/a", "w/a", "w/b", "x")


def draw(_model, random):
    log = []
    watches = {}
    values = count(1)
    opened = set()
    revision = 1

    def request(client):
        if client == 0 or (client == 1 and random.random() < 0.7):
            put = {"f": "put", "value": next(values) if random.random() < 0.8 else 1}
            return {"key": random.choice(KEYS), **random.choice([put, put, {"f": "delete", "value": None}])}
        if (client not in opened and random.random() < 0.95) or random.random() < 0.1:
            opened.add(client)
            start = random.choice([None, 0, 0, 1, 2, 3, revision + 1])
            return {"f": "watch", "value": start, "key": random.choice([None, None, None, "w/a", "w/"])}
        return {"f": "poll", "value": None}

    def serve(process, call, _seconds):
        nonlocal revision
        key = call.get("key")
        value = call["value"]
        if call["f"] == "watch":
            watches[process] = key, value or revision + 1
            return value
        if call["f"] == "poll":
            key, start = watches.setdefault(process, (None, 1))
            if start < revision and random.random() < 0.1:
                del watches[process]
                return {"compacted": random.choice([None, revision])}
            events = [event for event in log if event[0] >= start and _follows(key, event[1])]
            events = events[: random.choice([1, 9, 9])]
            watches[process] = key, events[-1][0] + 1 if events else start
            return events
        if value is None and _held(log, key) is None:
            return None
        revision += random.choice([1, 1, 1, 2])
        log.append([revision, key, value])
        return revision

    def lie(call, result):
        near = random.randrange(2, revision + 3)
        if call["f"] != "poll":
            return (
                result if call["f"] == "watch" else random.choice([near, *[None] * (call["f"] == "delete")])
            )
        events = result if isinstance(result, list) else []
        other = random.choice([*log, [near, random.choice(KEYS), random.choice([None, 1, 2])]])
        moved = [[near, *event[1:]] for event in events[-1:]]
        return random.choice(
            [
                events[1:],
                events[:-1],
                events[::-1],
                [*events, other],
                [other, *events],
                events[:-1] + moved,
                {"compacted": near},
            ]
        )

    lines = play(random, request, serve, operations=random.randrange(5, 12), lie=lie)
    # Without any watch, the reader takes the revisions of puts for mere acknowledgements.
    ends_with_watch = random.random() < 0.7 or all(line["f"] != "watch" for line in lines)
    for f, asked, told in [("watch", revision, revision), ("poll", None, log[-1:])] * ends_with_watch:
        lines += [
            {"process": 99, "f": f, "type": "invoke", "value": asked},
            {"process": 99, "f": f, "type": "ok", "value": told},
        ]
    return lines


def _follows(asked, key):
    return asked in (None, key) or (asked.endswith("/") and key.startswith(asked))


def _held(log, key):
    return next((value for _, changed, value in reversed(log) if changed == key), None)


def allows(_model, history):
    """Try every order, and for each timed-out write every revision.

    The state is the log so far, the least revision that the store has reached, and each process's watch: its
    key, the first revision that it may still deliver, the first that it must, and what it has delivered. Last
    comes the position until which another write may join the latest revision.
    """
    polled = [
        event for one in history if one.f == "poll" and isinstance(one.result, list) for event in one.result
    ]
    told = [one.result for one in history if one.f in ("put", "delete") and one.result]
    ended = [one.result["compacted"] or 0 for one in history if isinstance(one.result, dict)]
    top = max([1, *told, *ended, *(event[0] for event in polled)]) + 2
    # A call that timed out takes effect on the server whenever it likes, but its client gives up at once.
    calls = [one if one.f in ("put", "delete") else _Given(one) for one in history if one.status != "fail"]

    def step(state, call):
        log, reached, watches, shared_until = state
        if call.f in ("put", "delete"):
            value = call.value if call.f == "put" else None
            if call.status == "ok" and call.result is None:
                yield from [(log, reached, watches, 0)] * (_held(log, call.key) is None)
                return
            for revision in [call.result] if call.status == "ok" else range(2, top):
                is_new = (revision, call.key) not in [event[:2] for event in log]
                if revision > reached:
                    yield (*log, (revision, call.key, value)), revision, watches, end(call)
                elif revision == reached and is_new and call.invoke < shared_until:
                    yield (*log, (revision, call.key, value)), revision, watches, min(end(call), shared_until)
            return
        others = tuple(watch for watch in watches if watch[0] != call.process)
        own = next((watch[1:] for watch in watches if watch[0] == call.process), ("?", 0, None, ()))
        for least, watch in _watched(log, reached, own, call):
            yield log, least, tuple(sorted(others + (((call.process, *watch),) if watch else ()), key=str)), 0

    return some_order(calls, ((), 1, (), 0), step)


class _Given:
    """A watch or poll as its client saw it end. `lost` means that it timed out."""

    def __init__(self, operation):
        self.f = operation.f
        self.key = operation.key
        self.value = operation.value
        self.result = operation.result
        self.process = operation.process
        self.invoke = operation.invoke
        self.complete = operation.complete
        self.status = "ok"
        self.lost = operation.status == "info"


def _watched(log, reached, watch, call):
    """Yield the revision that the store has reached, and the process's watch, after a watch or a poll."""
    key, may, must, seen = watch
    if call.f == "watch":
        now = (log[-1][0] if log else 0) + 1
        must = now if call.value == 0 else call.value
        yield reached, None if call.lost else (call.key, call.value or 0, must, ())
    elif call.lost:
        yield reached, (key, may, None, seen)
    elif isinstance(call.result, dict):
        oldest = call.result["compacted"]
        needed = seen[-1][0] + 1 if seen else may
        if oldest is None or oldest > needed:
            yield max(reached, (oldest or 0) - 1), None
    else:
        followed = [event for event in log if key == "?" or _follows(key, event[1])]
        for event in map(tuple, call.result):
            required = [
                one for one in followed if must is not None and must <= one[0] < event[0] and one not in seen
            ]
            if event not in followed or event in seen or event[0] < may or (required and key != "?"):
                return
            may = must = event[0]
            seen = (*seen, event)
        yield reached, (key, may, must, seen)
