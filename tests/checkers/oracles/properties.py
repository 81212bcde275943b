"""Oracles of the properties that judge a workload without a model, from their descriptions in the manual.

`ORACLES` has for each property `draw(random)`, which returns the lines of a history and the notes, and
`allows(history, notes)`. A note is (node, kind, fields, whether a restart repeated it).
"""

import json
from collections import Counter
from itertools import count, permutations, product

from tests.checkers.oracles.clients import SECOND, end, play, some_order

EPOCH = 1000 * SECOND


def _outputs(f, lines):
    """Return, as JSON, every output that a correct job may have."""
    if f == "sort":
        return {json.dumps(order) for order in permutations(lines) if all(map(str.__le__, order, order[1:]))}
    rows = [line.split(" ", 2) for line in lines if line.count(" ") > 1]
    pairs = [
        [a[1], a[2], b[2]] for a, b in product(rows, rows) if (a[0], b[0], a[1]) == ("left", "right", b[1])
    ]
    records = pairs if f == "join" else Counter(" ".join(lines).split()).items()
    return set(map(json.dumps, permutations(records)))


def draw_jobs(random):
    def request(_client):
        f = random.choice(["word-count", "sort", "join"])
        rows = ["left k x", "left k y z", "right k x", "right j x", "right k", ""]
        return {"f": f, "value": random.choices(rows if f == "join" else ["a", "b a", "", "B"], k=4)}

    def serve(_process, call, _seconds):
        return json.loads(random.choice(sorted(_outputs(call["f"], call["value"]))))

    def lie(_call, told):
        strange = random.choice([["a", 1], ["a", True], ["a", 0], ["k", "x", "x"], "a"])
        return random.choice([told[1:], told[::-1], told + told[:1], [strange, *told[1:]], None])

    return play(random, request, serve, operations=3, lie=lie), []


def allows_jobs(history, _notes):
    return all(json.dumps(job.result) in _outputs(job.f, job.value) for job in history if job.status == "ok")


def draw_timestamps(random):
    given = [[0, 0]]
    ids = count()

    def request(_client):
        return random.choice([{"f": "stamp", "value": random.choice([None, *given])}] * 3 + [{"f": "id"}])

    def serve(_process, call, seconds):
        if call["f"] == "id":
            return str(next(ids))
        given.append([EPOCH + round(seconds * SECOND), 0])
        return {"node": random.choice("aab"), "time": given[-1], "error": random.choice([0, 9]) * SECOND}

    def lie(call, told):
        if call["f"] == "id":
            return "0"
        time, _ = random.choice(given)
        return {**told, "time": [time + random.choice([0, 0, SECOND]), random.randrange(2)]}

    return [{"value": None, **line} for line in play(random, request, serve, operations=6, lie=lie)], []


def allows_timestamps(history, _notes):
    """Each clock serves its requests one by one. Only requests that overlap may get the same time."""

    def step(served, call):
        if call.f == "id":
            return [served | {("id", call.result, 0)}] * (("id", call.result, 0) not in served)
        node = call.result["node"]
        time = tuple(call.result["time"])
        nearest_true_time = min(max(time[0], EPOCH + call.time), EPOCH + call.end_time)
        is_legal = (
            abs(time[0] - nearest_true_time) <= call.result["error"]
            and time > tuple(call.value or ())
            and all(
                (time, ended > call.invoke) > (before, False) for by, before, ended in served if by == node
            )
        )
        return [served | {(node, time, end(call))}] * is_legal

    return some_order([call for call in history if call.status == "ok"], frozenset(), step)


def draw_requests(random):
    keys = count()
    notes = []

    def serve(_process, call, _seconds):
        key = call["key"]
        server = random.choice("ab")
        changes = random.choices(["ejected", "readmitted", "started"], k=random.randrange(2))
        notes.extend(("balancer", kind, {"server": server}, False) for kind in changes)
        notes.append(("balancer", "routed", {"key": key, "to": server}, False))
        (told,) = random.choices([[False], [False, True], [True], [], [True, False]], [20, 4, 2, 1, 1])
        notes.extend((random.choice(server * 19 + "c"), "executed", {"key": key}, again) for again in told)

    def request(_client):
        return {"f": "request", "key": f"r{next(keys)}", "value": None}

    return play(random, request, serve, operations=4, lie=lambda _call, told: told), notes


def allows_requests(history, notes):
    """One server executes a request once, or none does. It may repeat its note, or lose the first one."""

    def is_out(server, before):
        told = [kind for _, kind, fields, _ in before if kind == "started" or fields.get("server") == server]
        return told[-1:] == ["ejected"]

    for request in history:
        about = [(place, note) for place, note in enumerate(notes) if note[2].get("key") == request.key]
        done = [(node, again) for _, (node, kind, _, again) in about if kind == "executed"]
        once = [
            [(node, first), *[(node, True)] * (len(done) - 1)] for node in "abc" for first in (False, True)
        ]
        if done not in once + [[]] * (request.status != "ok"):
            return False
        routes = [(fields["to"], notes[:place]) for place, (_, kind, fields, _) in about if kind == "routed"]
        if request.status == "info" and any(is_out(*route) for route in routes):
            return False
    return True


def draw_locks(random):
    turns = Counter()
    locks = [random.choice("aab") for _ in range(3)]

    def request(client):
        turns[client] += 1
        f = ["release", "acquire", "read", "write"][turns[client] % 4]
        return {"f": f, "key": locks[client], "value": None}

    def serve(_process, call, _seconds):
        return random.random() < 0.9 if call["f"] == "acquire" else None

    lines = play(random, request, serve, operations=14, lie=lambda _call, told: told, timeouts=0.05)
    return lines, []


def allows_locks(history, _notes):
    """The reads and writes of critical sections take effect one by one, and no write falls into another."""
    sections = []
    for process in set(history.process):
        own = [call for call in history if call.process == process]
        sections += [
            step
            for acquire, read, write in zip(own, own[1:], own[2:], strict=False)
            if [(call.f, call.status) for call in (acquire, read, write)]
            == [(f, "ok") for f in ("acquire", "read", "write")]
            and acquire.result is not False
            for step in (read, write)
        ]

    def step(inside, call):
        if call.f == "read":
            return [inside | {(call.key, call.process)}]
        others = inside - {(call.key, call.process)}
        return [others] * all(key != call.key for key, _ in others)

    return some_order(sections, frozenset(), step) and not any(
        _spoils(*one, *other) for one, other in permutations(_writes_of_holders(history), 2)
    )


def _writes_of_holders(history):
    """Yield each acknowledged write of a lock's holder, with its acquire and with its read, if it has one."""
    for process in set(history.process):
        acquire = read = None
        for call in (call for call in history if call.process == process):
            if call.f in ("acquire", "release"):
                has_lock = call.f == "acquire" and call.status == "ok" and call.result is not False
                acquire = call if has_lock else None
                read = None
            elif acquire and call.status == "ok" and call.f == "read":
                read = read or call
            elif acquire and call.status == "ok":
                yield acquire, read, call
                read = None


def _spoils(acquire, read, write, other_acquire, _other_read, other_write):
    """Another's write comes between a holder's read and write, or a later holder's before a blind write."""
    began_later = other_write.invoke > read.complete if read else other_acquire.invoke > acquire.complete
    return write.key == other_write.key and began_later and other_write.complete < write.invoke


def draw_queue(random):
    jobs = count()
    notes = []

    def serve(_process, call, _seconds):
        job = random.choices([call["value"], "job-9"], [15, 1])[0]
        (life,) = random.choices(["start end", "start start end", "start", ""], [15, 2, 1, 1])
        notes.extend((random.choice("ab"), f"job-{kind}", {"job": job}, False) for kind in life.split())

    def request(_client):
        return {"f": "submit", "value": f"job-{next(jobs)}"}

    lines = play(random, request, serve, operations=4, lie=lambda _call, told: told)
    last = [
        {"process": 99, "f": "submit", "value": "last", "type": kind, "time": EPOCH}
        for kind in ("invoke", "ok")
    ]
    return lines + last, notes


def _jobs_noted(notes, *kinds):
    return [fields["job"] for _, kind, fields, _ in notes if kind in kinds]


def _possible_queues(history):
    """Return each set of jobs that the queue may have taken in: those that timed out, or not."""
    choices = [{"ok": [job.value], "info": [job.value, None], "fail": [None]}[job.status] for job in history]
    return [set(chosen) - {None, "last"} for chosen in product(*choices)]


def allows_submitted(history, notes):
    return any(queue >= {*_jobs_noted(notes, "job-start", "job-end")} for queue in _possible_queues(history))


def allows_ends(history, notes):
    return any(queue <= {*_jobs_noted(notes, "job-end")} for queue in _possible_queues(history))


def allows_one_start(_history, notes):
    return max(Counter(_jobs_noted(notes, "job-start")).values(), default=0) <= 1


def draw_commands(random):
    def request(_client):
        return {"f": random.choice(["run", "run", "finally"]), "key": random.choice("xy"), "value": "a"}

    return play(random, request, lambda *_: "a", operations=5, lie=lambda _call, told: told), []


def draw_load(random):
    def request(_client):
        return {"f": random.choice(["load", "check"]), "value": "a"}

    return play(random, request, lambda *_: "a", operations=6, lie=lambda _call, told: told), []


def allows_load(history, _notes):
    """The load may fail during faults. Whether it passes again is for the judge to say."""
    return all(run.status != "fail" for run in history if run.f == "check")


def draw_health(random):
    recovers = {node: random.choice([0, 10, 999]) for node in "ab"}

    def serve(_process, call, seconds):
        if seconds < recovers[call["value"]]:
            raise LookupError
        return call["value"]

    def request(_client):
        return {"f": "final-health", "value": random.choice("ab")}

    return play(random, request, serve, operations=8, lie=lambda _call, told: told, pace=3), []


def allows_health(history, _notes):
    return {check.value for check in history} == {check.value for check in history if check.status == "ok"}


ORACLES = {
    "jobs": (draw_jobs, allows_jobs),
    "timestamps": (draw_timestamps, allows_timestamps),
    "exactly-once": (draw_requests, allows_requests),
    "one-holder": (draw_locks, allows_locks),
    "jobs-were-submitted": (draw_queue, allows_submitted),
    "jobs-end": (draw_queue, allows_ends),
    "jobs-run-once": (draw_queue, allows_one_start),
    "commands-succeed": (draw_commands, lambda history, _notes: all(run.status != "fail" for run in history)),
    "load-passes": (draw_load, allows_load),
    "healthy-again": (draw_health, allows_health),
}
