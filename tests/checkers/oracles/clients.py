"""What the oracles of workloads share: clients of a small server, and the search through all orders."""

import math

SECOND = 10**9
FAILURES = 0.05


def play(random, request, serve, *, operations, clients=3, lie=None, pace=1.0, timeouts=0.2):
    """Return the lines of a history of clients that call a correct server, except for at most two lies.

    `request(client)` returns the fields of an invocation. `serve(process, fields, seconds)` returns the
    result, or raises `LookupError` to refuse. `lie(fields, result)` returns another result. A call that timed
    out may take effect at any later time, or never.
    """
    lines = []
    running = {}
    late = []
    now = 0
    process = list(range(clients))
    lies = random.choice([0, 1, 1, 2])
    while operations or running:
        now += round(random.random() * pace * SECOND) + 1
        client = random.randrange(clients)
        if late and random.random() < 0.3:
            _served(serve, late.pop(random.randrange(len(late))), now)
        elif client not in running and operations:
            operations -= 1
            running[client] = {"process": process[client], **request(client)}
            lines.append({**running[client], "type": "invoke", "time": now})
        elif client in running and "type" not in running[client] and random.random() > timeouts / 2:
            running[client] = _served(serve, running[client], now, refuses=random.random() < FAILURES)
        elif client in running:
            done = running.pop(client)
            if "type" not in done or random.random() < timeouts / 2:
                late += [done] if "type" not in done and random.random() < 0.5 else []
                done = {**done, "type": "info"}
                process[client] += clients * (random.random() < 0.5)
            elif lies and random.random() < 0.35:
                lies -= 1
                done = _distorted(random, done, lie)
            lines.append({**done, "time": now})
    return lines


def _served(serve, call, now, *, refuses=False):
    try:
        return (
            {**call, "type": "fail"}
            if refuses
            else {**call, "type": "ok", "value": serve(call["process"], call, now / SECOND)}
        )
    except LookupError:
        return {**call, "type": "fail"}


def _distorted(random, done, lie):
    if done["type"] == "ok" and random.random() < 0.9:
        return {**done, "value": lie(done, done["value"])}
    return {**done, "type": "fail"}


def end(operation):
    """Return the position by which an operation has taken effect, if it ever does."""
    return operation.complete if operation.status == "ok" else math.inf


def some_order(operations, start, step):
    """Return whether the operations can take effect one by one, in an order that respects real time.

    `step(state, operation)` yields the states afterwards. Those that timed out may be left out.
    """
    operations = frozenset(_Numbered(operation) for operation in operations if operation.status != "fail")
    waiting = [(operations, start)]
    seen = set(waiting)
    while waiting:
        left, state = waiting.pop()
        deadline = min((end(one.operation) for one in left), default=math.inf)
        if deadline == math.inf:
            return True
        for one in left:
            if one.operation.invoke < deadline:
                following = {(left - {one}, after) for after in step(state, one.operation)} - seen
                seen |= following
                waiting += following
    return False


class _Numbered:
    """An operation that can be hashed, whatever its values are."""

    def __init__(self, operation):
        self.operation = operation


def subsets(things):
    """Return all sublists."""
    chosen = [[]]
    for thing in things:
        chosen += [[*some, thing] for some in chosen]
    return chosen
