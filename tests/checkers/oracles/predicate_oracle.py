"""Transactions with predicates on four rows: databases with one defect each, and brute force.

A statement runs on a *view*, a plain dictionary of rows. Brute force tries every order of the commits, and
for each statement every view that a behaviour offers. The name of an anomaly is that of the first behaviour
which explains a history.
"""

from itertools import count, permutations, product
from typing import NamedTuple

MODELS = ("closed-predicate",)
UNDECIDED = ()
ROWS, INITIAL = "1234", {"1": 10, "3": 30}
PREDICATES = [
    True,
    ["=", 10],
    ["mod", 2, 0],
    *(["keys", keys] for keys in ([1], [2], [3], [1, 2], [2, 3, 4])),
    *(["between", low, high] for low, high in ((10, 19), (20, 29), (20, 39))),
]
WRITES = ("w", "insert", "delete", "update", "delete-where")
DATABASES = {
    "serial": set(),
    "snapshot": {"G2", "G2-item", "read-only"},
    "last writer wins": {"lost-update", "write-past-snapshot", "key-reinserted"},
    "statement snapshots": {"phantom", "G-single", "non-repeatable-read"},
    "any version": {"OTV", "G-nonadjacent"},
    "forgetful": {"internal"},
    "dirty": {"G1a", "G1b", "G1c"},
    "unordered commits": {"G0"},
    "lossy": {"lost-write"},
    "lying": {"garbage-read", "key-twice"},
}
"""The anomalies that each database adds to those of the ones before it."""


def selects(action, row, value):
    """Return whether the WHERE of an action holds for a row."""
    where = ["keys", [action[1]]] if action[0] in ("r", "w", "insert", "delete") else action[1]
    if value is None or where is True:
        return value is not None
    if where[0] == "keys":
        return int(row) in where[1]
    if where[0] == "between":
        return where[1] <= value <= where[2]
    return value == where[1] if where[0] == "=" else value % where[1] == where[2]


def scope(action):
    if action[0] in ("r", "w", "insert", "delete"):
        return [str(action[1])]
    return list(map(str, action[1][1])) if action[1] is not True and action[1][0] == "keys" else list(ROWS)


def run(action, view):
    """Return an action with its result (None if it fails), its writes, and the rows that are its items."""
    kind = action[0]
    hits = [row for row in scope(action) if selects(action, row, view.get(row))]
    if kind in ("w", "insert"):
        return None if hits and kind == "insert" else action, [(str(action[1]), action[2])], scope(action)
    if kind == "r":
        return ["r", action[1], view.get(str(action[1]))], [], scope(action)
    if kind in ("rp", "lock"):
        return [kind, action[1], [[int(row), view[row]] for row in hits]], [], hits
    if kind == "count":
        return [kind, action[1], len(hits)], [], []
    writes = [(row, action[2] if kind == "update" else None) for row in hits]
    return action if kind == "delete" else [*action[:-1], len(hits)], writes, hits


def random_program(random, digits):
    def action():
        key = random.choice([1, 1, 1, 3, 3, 2, 2, 4])
        where = random.choice(PREDICATES)
        kind = random.choices(["r", "rp", "lock", "count", *WRITES], [5, 5, 1, 2, 5, 1, 1, 3, 1])[0]
        value = 10 * random.randint(1, 3) + next(digits) if kind in ("w", "insert", "update") else None
        made = {"r": ["r", key, None], "delete": ["delete", key], "update": ["update", where, value, None]}
        plain = made.get(kind) or ([kind, key, value] if value else [kind, where, None])
        return ["undone", plain] if kind in WRITES and random.random() < 0.05 else plain

    return [action() for _ in range(random.randint(1, 3))]


def draw(_model, random, database=None):
    """Return a history of two to four transactions, between an `init` and a final read."""
    database = database or random.choice(list(DATABASES))
    digits = (n % 9 + 1 for n in count())
    programs = [random_program(random, digits) for _ in range(random.choice([2, 2, 3, 3, 4]))]
    turns = [number for number, each in enumerate(programs) for _ in range(len(each) + 1)]
    lines = [{"process": 9, "type": kind, "f": "init", "value": INITIAL} for kind in ("invoke", "ok")]
    states = [INITIAL]
    open_ = {}
    ended = set()
    idle = []
    if database != "serial" and random.random() < 0.9:
        random.shuffle(turns)
    for number in (each for each in turns if each not in ended):
        if number not in open_:
            process = idle.pop() if idle and random.random() < 0.5 else number
            lines.append({"process": process, "type": "invoke", "f": "txn", "value": programs[number]})
            stale = database == "any version" and random.random() < 0.5
            open_[number] = (
                process,
                random.randrange(len(states)) if stale else len(states) - 1,
                [],
                [],
                stale,
            )
        process, snapshot, results, writes, stale = open_[number]
        if len(results) < len(programs[number]):
            action = programs[number][len(results)]
            view = dict(states[snapshot if stale or database in ("snapshot", "last writer wins") else -1])
            if database == "any version" and not stale:
                view = {row: random.choice(states).get(row) for row in ROWS}
            if database == "dirty":
                for other in open_.values():
                    view.update(other[3])
            view.update(() if database == "forgetful" and random.random() < 0.5 else writes)
            result, written, _ = (action, [], []) if action[0] == "undone" else run(action, view)
            if database == "lying" and action[0] == "rp" and random.random() < 0.5:
                result[2] = [*result[2], random.choice([[1, 10], [2, 99]])]
            results.append(result)
            writes += written
            if result:
                continue
        conflict = any(dict(state.written).keys() & dict(writes).keys() for state in states[snapshot + 1 :])
        commits = all(results) and random.random() > 0.15 and not (database == "snapshot" and conflict)
        if commits and writes:
            kept = [
                each
                for each in dict(writes).items()
                if database not in ("lossy", "unordered commits") or random.random() < 0.6
            ]
            missed = {row: states[-1].get(row) for row, _ in writes if database == "unordered commits"}
            earlier = {row: value for state in states[1:] for row, value in state.written if row in missed}
            states.append(_State({**states[-1], **dict(writes if missed else kept)}, writes))
            states[-1].update({row: missed[row] for row in earlier if row not in dict(kept)})
        status = "info" if random.random() < 0.08 else "ok" if commits else "fail"
        lines.append(
            {"process": process, "type": status, "f": "txn", "value": results if status == "ok" else None}
        )
        idle += [process] * (status != "info")
        ended.add(number)
        del open_[number]
    final = ["rp", True, None]
    lines.append({"process": 9, "type": "invoke", "f": "final-read", "value": [final]})
    return [*lines, {**lines[-1], "type": "ok", "value": [run(final, states[-1])[0]]}]


class _State(dict):
    """The rows after a commit, and its writes."""

    def __init__(self, rows, written):
        super().__init__(rows)
        self.written = written


def _deleted(row, states):
    """Return {None} if one of some commits deleted a row, even if it then inserted that key again."""
    return {None for state in states if (row, None) in state.written}


class Behaviour(NamedTuple):
    """What a database may do. `sees` is latest, snapshot, snapshots or any."""

    sees: str = "latest"
    conflicts: str = ""
    extras: frozenset = frozenset()

    def plus(self, *extras):
        return self._replace(extras=self.extras | set(extras))


SERIAL = Behaviour()
SNAPSHOT = Behaviour("snapshot", "all")
COMMITTED = Behaviour("any").plus("forgets")
UNCOMMITTED = COMMITTED.plus("intermediate", "aborted", "uncommitted")
_BASES = {"read-uncommitted": UNCOMMITTED, "read-committed": COMMITTED, "snapshot-isolation": SNAPSHOT}
LEVELS = {
    **_BASES,
    "repeatable-read": SERIAL.plus("phantoms"),
    "serializable": SERIAL,
    "strong-session-serializable": SERIAL.plus("session"),
    "strict-serializable": SERIAL.plus("time"),
    **{f"strong-session-{name}": each.plus("session") for name, each in _BASES.items()},
    **{f"strong-{name}": each.plus("time") for name, each in _BASES.items()},
}
_CURRENT = Behaviour("snapshot").plus("current")
NAMES = {
    "key-reinserted": SNAPSHOT.plus("reinserts"),
    "write-past-snapshot": _CURRENT._replace(conflicts="read"),
    "lost-update": _CURRENT,
    "phantom": _CURRENT.plus("phantoms"),
    "G-single": _CURRENT._replace(sees="snapshots"),
    "OTV": Behaviour("any"),
    "internal": COMMITTED,
    "G1b": COMMITTED.plus("intermediate"),
    "G1a": COMMITTED.plus("intermediate", "aborted"),
    "G1c": UNCOMMITTED,
    "G0": UNCOMMITTED.plus("any last writer"),
    "lost-write": UNCOMMITTED.plus("any end"),
}


def allows(_model, history):
    return explains(LEVELS["strict-serializable"], history)


def name(history):  # noqa: PLR0911  one for each kind of name
    """Return the anomaly of a history, or None."""
    committed = [each for each in history if each.status == "ok" and each.f != "init"]
    returned = [_returned(action) for each in committed for action in each.result]
    readers = [each for each in committed if each.f == "txn" and not any(map(_may_write, each.result))]
    if explains(SERIAL, history):
        return None
    if any(len(dict(rows)) < len(rows) for rows in returned):
        return "key-twice"
    if explains(SNAPSHOT, history):
        if explains(SERIAL, history, without=readers):
            return "read-only"
        return "G2" if explains(LEVELS["repeatable-read"], history) else "G2-item"
    if readers and all(
        explains(SERIAL, history, [one for one in readers if one != each]) for each in readers
    ):
        return "G-nonadjacent"
    found = next((name for name, behaviour in NAMES.items() if explains(behaviour, history)), "garbage-read")
    if found == "G-single":
        for each in committed:
            own = {
                action[2]
                for action in each.result
                if action[0] in ("w", "insert", "update") and _may_write(action)
            }
            others = {
                pair for action in each.result for pair in _returned(action) if pair[1] not in {None, *own}
            }
            if len(dict(others)) < len(others):
                return "non-repeatable-read"
    return found


def _returned(action):
    if action[0] == "r":
        return [(str(action[1]), action[2])]
    return [(str(key), value) for key, value in action[2]] if action[0] in ("rp", "lock") else []


def _may_write(action):
    return action[0] in WRITES and not (action[0] in ("update", "delete-where") and action[-1] == 0)


def explains(behaviour, history, without=()):
    operations = [each for each in history if each.f != "init" and each not in without]
    sure = [each for each in operations if each.status == "ok" and each.f == "txn"]
    unsure = [each for each in operations if each.status == "info"]
    for chosen in product([False, True], repeat=len(unsure)):
        for order in permutations([*sure, *(each for each, yes in zip(unsure, chosen, strict=True) if yes)]):
            if _Run(behaviour, history, [*order, operations[-1]]).goes_on([_State(INITIAL, [])]):
                return True
    return False


class _Run:
    """One order of commits. `states` has the rows before the first of them, and after each."""

    def __init__(self, behaviour, history, order):
        self.behaviour = behaviour
        self.extras = behaviour.extras
        self.history = history
        self.order = order

    def precedes(self, first, second):
        is_bound = "time" in self.extras or ("session" in self.extras and first.process == second.process)
        return is_bound and first.status == "ok" and first.complete < second.invoke

    def goes_on(self, states):
        place = len(states) - 1
        if place == len(self.order):
            return True
        own = self.order[place]
        if any(self.precedes(later, own) for later in self.order[place + 1 :]):
            return False
        oldest = max(
            (n + 1 for n, each in enumerate(self.order[:place]) if self.precedes(each, own)), default=0
        )
        has_choice = self.behaviour.sees.startswith("snapshot") and own.f == "txn"
        actions = [each for each in own.result or own.value if each[0] != "undone"]
        actions = [each for each in actions if own.status == "ok" or each[0] in WRITES]
        ways = {(at, (), frozenset(), ()) for at in (range(oldest, place + 1) if has_choice else [place])}
        for action in actions:
            ways = {after for way in ways for after in self.steps(own, action, states, *way)}
        every = {writes for _, writes, _, _ in ways}
        return any(self.goes_on([*states, _State({**states[-1], **dict(each)}, each)]) for each in every)

    def steps(self, own, action, states, snapshot, writes, read, ghosts):
        rows = scope(action)
        mine = dict(writes)
        for at in range(snapshot, len(states)) if self.behaviour.sees == "snapshots" else [snapshot]:
            changed = {row for state in states[at + 1 :] for row, _ in state.written} - mine.keys()
            is_free = rows[0] in changed and states[-1].get(rows[0]) is None
            if "reinserts" in self.extras and action[0] in ("w", "insert") and is_free:
                old = states[at].get(rows[0])
                yield (
                    at,
                    (*writes, (rows[0], action[2])),
                    read,
                    (*ghosts, *[(rows[0], old)] * (old is not None)),
                )
            items = {row: self.values(own, action, states, at, writes, row) for row in rows}
            stale = "phantoms" in self.extras and own.f == "txn"
            past = {
                row: {each.get(row) for each in states} | _deleted(row, states)
                if stale and row not in mine
                else set()
                for row in rows
            }
            for values in product(*(items[row] | past[row] for row in rows)):
                view = dict(zip(rows, values, strict=True))
                result, written, taken = run(action, view)
                guarded = {"all": changed, "read": changed & read}.get(self.behaviour.conflicts, set())
                if (
                    self.fits(own, action, result, [each for each in ghosts if each[0] in rows])
                    and all(view[row] in items[row] for row in taken)
                    and guarded.isdisjoint(dict(written))
                ):
                    seen = set(taken) if action[0] in ("r", "rp", "lock") else set()
                    now = read - seen if action[0] == "lock" else read | (seen - mine.keys())
                    yield at, (*writes, *written), frozenset(now), ghosts

    def fits(self, own, action, result, ghosts):
        """Return whether a result is the recorded one. The old rows of keys inserted again may be added."""
        if result is None or own.status != "ok" or result == action:
            return result is not None
        ghosts = [each for each in ghosts if selects(action, *each)]
        if action[0] == "count":
            return result[2] <= action[2] <= result[2] + len(ghosts)
        is_read = action[0] in ("r", "rp", "lock")
        return is_read and sorted(_returned(result), key=str) == sorted(
            (each for each in _returned(action) if each not in ghosts), key=str
        )

    def values(self, own, action, states, at, writes, row):
        """Return the values in which a statement may take a row as an item."""
        extras = self.extras
        mine = [value for written, value in writes if written == row]
        if mine and "forgets" not in extras:
            return {mine[-1]}
        if own.f == "final-read":
            lasts = {state.get(row) for state in states if row in dict(state.written)}
            found = lasts if "any last writer" in extras and lasts else {states[-1].get(row)}
            found |= {state.get(row) for state in states if "any end" in extras}
            found |= _deleted(row, states if extras & {"any end", "any last writer"} else [])
        else:
            is_current = "current" in extras and action[0] not in ("r", "rp", "count")
            visible = states if self.behaviour.sees == "any" else states[at:] if is_current else [states[at]]
            found = {state.get(row) for state in visible} | _deleted(row, visible[1:])
            if "intermediate" in extras:
                found |= {value for state in states for written, value in state.written if written == row}
        if "aborted" in extras:
            for other in self.history:
                if other.f == "txn":
                    for each in other.result or other.value:
                        write = each[1] if each[0] == "undone" else each
                        is_aborted = each[0] == "undone" or other.status == "fail"
                        is_open = "uncommitted" in extras and other != own and own.f == "txn"
                        if _may_write(write) and row in scope(write) and (is_aborted or is_open):
                            found.add(write[2] if write[0] in ("w", "insert", "update") else None)
        return found | set(mine)
