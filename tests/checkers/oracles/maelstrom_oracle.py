"""The simple workloads, from their descriptions in Maelstrom and Jepsen."""

from collections import Counter
from itertools import count

from tests.checkers.oracles.clients import end, play, subsets

SETS, SUMS = ("g-set", "broadcast"), ("g-counter", "pn-counter")
QUEUES = ("total-queue", "drained-queue")
MODELS = ("echo", "unique-ids", *SETS, *SUMS, "counter-bounds", *QUEUES)


def draw(model, random):
    held = []
    numbers = count()
    total = random.randrange(3, 9)
    add = {"broadcast": "broadcast"}.get(model, "enqueue" if model in QUEUES else "add")
    read = "dequeue" if model in QUEUES else "read"

    def request(_client):
        number = next(numbers)
        if model in ("echo", "unique-ids"):
            return (
                {"f": "echo", "value": random.choice([1, "a", {"echo": 1}])}
                if model == "echo"
                else {"f": "generate"}
            )
        if number < total / 2 or random.random() < 0.1:
            return {"f": add, "value": random.choice([1, 2, 4, -3 if model == "pn-counter" else 0])}
        return random.choice([{"f": read}, {"f": f"final-{read}"}, {"f": read, "final": True}])

    def serve(_process, call, _seconds):
        if call["f"] in ("echo", "generate"):
            return (
                next(numbers)
                if model == "unique-ids"
                else random.choice([call["value"], {"echo": call["value"]}])
            )
        if call["f"] == add:
            held.append(call["value"])
            return call["value"]
        if model in QUEUES:
            return held.pop(random.randrange(len(held))) if held else None
        return held[:] or None if model in SETS else sum(held)

    def lie(call, result):
        if call["f"] == add:
            return result
        if model in SETS:
            return random.choice([(result or [])[1:], [*(result or []), random.randrange(5)]])
        return random.choice([random.randrange(6), *[None] * 2 * (model in QUEUES)])

    lines = play(random, request, serve, operations=total, lie=lie)
    faults = [{"process": "nemesis", "type": "info", "f": "kill"}] * random.randrange(2)
    return faults + [{"value": None, **line} for line in lines]


def allows(model, history):
    done = [one for one in history if one.status == "ok"]
    if model == "echo":
        answered = len(done) == len(history) or bool(history.nemesis)
        return answered and all(one.result in (one.value, {"echo": one.value}) for one in done)
    if model == "unique-ids":
        return len({one.result for one in done}) == len(done)
    adds = [one for one in history if one.f in ("add", "broadcast", "enqueue") and one.status != "fail"]
    reads = [one for one in done if one not in adds]
    marked = [one for one in history if one.index in history.final or one.f.startswith("final-")]
    if model in QUEUES:
        return _delivers(history, adds, reads, marked, at_most_once=model == "drained-queue")
    if model == "counter-bounds":
        return all(min(sums := _sums(adds, read)) <= read.result <= max(sums) for read in reads)
    finals = [read for read in reads if read in marked] if marked else reads[-1:]
    if model in SUMS:
        # Without a mark, the last read is final only if no add was acknowledged after it began.
        finals = [
            read
            for read in finals
            if marked or all(add.status != "ok" or end(add) < read.invoke for add in adds)
        ]
        return all(read.result in _sums(adds, read) for read in finals)
    possible = all(
        {*(read.result or ())} <= {add.value for add in adds if add.invoke < end(read)} for read in reads
    )
    if model == "g-set":
        added = Counter(add.value for add in adds)
        possible = possible and all(Counter(read.result or ()) <= added for read in reads)
    again = [one for one in marked if one.f.endswith("read")]
    last = [
        read
        for read in finals
        if not any(one.process == read.process and one.invoke > read.invoke for one in again)
    ]

    def found(read):
        """A client that reads again may leave it to later reads, and to the last ones of others."""
        others = [] if read in last else [one for one in reads if one.invoke > read.invoke or one in last]
        return {element for one in (read, *others) for element in one.result or ()}

    return possible and all(_known(adds, reads, read.invoke) <= found(read) for read in finals)


def _sums(adds, read):
    """Return what a counter may hold at some moment of a read."""
    sure = [add.value for add in adds if end(add) < read.invoke]
    maybe = [add.value for add in adds if add.invoke < end(read) and end(add) > read.invoke]
    return {sum(sure + some) for some in subsets(maybe)}


def _known(adds, reads, position):
    seen = {element for read in reads if end(read) < position for element in read.result or ()}
    return seen | {add.value for add in adds if end(add) < position}


def _delivers(history, enqueues, dequeues, marked, *, at_most_once):
    """What was acknowledged before a final dequeue found nothing came out, perhaps in a lost answer."""
    taken = [one for one in dequeues if one.result is not None]
    if not all(any(put.value == one.result and put.invoke < end(one) for put in enqueues) for one in taken):
        return False
    lost_answers = sum(one.status == "info" and one.f != "enqueue" for one in history) * at_most_once
    for empty in (one for one in dequeues if one.result is None and one in marked):
        is_last = not at_most_once or all(one.invoke < end(empty) for one in taken)
        required = Counter(put.value for put in enqueues if end(put) < empty.invoke)
        if is_last and (required - Counter(one.result for one in taken)).total() > lost_answers:
            return False
    return True
