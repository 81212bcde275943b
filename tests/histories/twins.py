"""Writes one known history of a key-value store, correct or broken, in many dialects.

A dialect is a layout, names for the fields, ways to tell outcomes, and further fields that mean nothing.
About one name in six is made up, so that no list has it. Each twin comes with its true reading.

`python -m tests.histories.twins 500` counts the verdicts of so many dialects.
"""

import csv
import io
import json
import re
import shlex
import sys
import tempfile
from collections import Counter
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path
from random import Random
from typing import NamedTuple

import tomlkit

import splitbrain
from splitbrain.histories.readers.names import joined

BUGS = ("stale read", "lost key", "mismatch applied")
MADE_UP = 1 / 6
FLAGS = {"applied": "mismatch", "found": "absent"}
"""By the role of a flag in `--map`, the outcome that it tells from ok."""
NAMES = {
    "client": "client client_id ClientId threadId worker process goroutine session",
    "function": "op kind type method operation cmd action opType",
    "key": "key Key k path item object name",
    "argument": "value Value val arg input new_value written",
    "expected": "expected old from prev expect old_value",
    "result": "result output observed read got ret",
    "found": "found present exists hit",
    "applied": "swapped applied matched cas_ok rows_affected",
    "error": "error err exception error_message failure",
    "status": "status outcome result_code",
    "event": "event phase stage",
    "time": "time ts timestamp",
}
INTERVALS = (
    "start,end call,return t0,t1 invoke_ts,complete_ts startTime,endTime sent_at,received_at begin,finish"
)
FUNCTIONS = (
    "get put cas delete",
    "GET PUT CAS DELETE",
    "read write cas delete",
    "Get Set CompareAndSwap Del",
    "OpGet OpPut OpCas OpDelete",
)
ERRORS = (
    "timeout",
    "context deadline exceeded",
    "java.net.SocketTimeoutException",
    "connection reset by peer",
)


class Op(NamedTuple):
    client: int
    f: str
    key: str
    value: object
    expected: object
    result: object
    outcome: str
    """ok, absent, mismatch or info."""
    start: int
    end: int


def draw_history(random, bug=None):
    """Return operations that take effect at an instant of their own. A bug adds a few at the end."""
    keys = ["a", "b", "c"][: random.randint(1, 3)]
    as_text = random.random() < 0.6
    functions = (
        ["get"] * 4 + ["put"] * 3 + ["cas"] * random.choice([0, 2]) + ["delete"] * random.choice([0, 0, 1])
    )
    functions += ["cas"] * (bug == "mismatch applied")
    timeouts = random.choice([0, 0.1])
    free = [1000] * random.randint(2, 4)
    planned = []
    for _ in range(random.choice([25, 60, 150])):
        client = free.index(min(free))
        start = free[client] + random.randint(1, 60)
        free[client] = start + random.randint(20, 300)
        planned.append((random.uniform(start, free[client]), client, start, free[client]))
    state = {}
    written = []
    operations = []

    def fresh():
        written.append(f"v{len(written)}" if as_text else 101 + len(written))
        return written[-1]

    for _, client, start, end in sorted(planned):
        f = random.choice(functions)
        key = random.choice(keys)
        is_lost = random.random() < timeouts
        f = "put" if f == "cas" and key not in state else f
        value = fresh() if f in ("put", "cas") else None
        expected = (
            (state[key] if random.random() < 0.6 else random.choice(written[:-1])) if f == "cas" else None
        )
        result = state.get(key) if f == "get" and not is_lost else None
        outcome = "absent" if f == "get" and result is None else "ok"
        outcome = "mismatch" if f == "cas" and expected != state[key] else outcome
        if f != "get" and outcome == "ok" and (not is_lost or random.random() < 0.5):
            state.update({key: value}) if value is not None else state.pop(key, None)
        operations.append(
            Op(client, f, key, value, expected, result, "info" if is_lost else outcome, start, end)
        )
    first = fresh()
    second = fresh()
    key = keys[0]
    ending = {
        None: [("put", second, None, None, "ok"), ("get", None, None, second, "ok")],
        "stale read": [("put", second, None, None, "ok"), ("get", None, None, first, "ok")],
        "lost key": [("get", None, None, first, "ok"), ("get", None, None, None, "absent")],
        "mismatch applied": [
            ("cas", second, written[0], None, "mismatch"),
            ("get", None, None, second, "ok"),
        ],
    }[bug]
    if bug == "lost key":  # a delete that timed out could explain it
        operations = [
            each for each in operations if (each.f, each.key, each.outcome) != ("delete", key, "info")
        ]
    for step, (f, *rest) in enumerate([("put", first, None, None, "ok"), *ending], 1):
        operations.append(Op(step % 2, f, key, *rest, max(free) + 300 * step, max(free) + 300 * step + 100))
    return sorted(operations, key=lambda each: each.end)


class Dialect:
    """One way to write operations, and the reading that undoes it."""

    def __init__(self, random):
        self.random = random
        self.used = set()
        self.layout = random.choice(["lines", "array", "csv", "pairs", "go", "rust", "events"])
        self.names = {role: self._name(words) for role, words in NAMES.items()}
        interval = random.choice(INTERVALS.split()).split(",")
        is_made_up = random.random() < MADE_UP
        self.names["start"], self.names["end"] = (
            (self._made_up(), self._made_up()) if is_made_up else interval
        )
        if self.layout not in ("go", "rust") and random.random() < 0.4:
            self.names["result"] = self.names["argument"]
        self.functions = dict(
            zip(("get", "put", "cas", "delete"), random.choice(FUNCTIONS).split(), strict=True)
        )
        self.clock = random.choice(["ticks", "seconds", "milliseconds", "dates"])
        self.absent = random.choice(["null", "flag", "error", "status"])
        self.mismatch = random.choice(["flag", "flag", "result", "status", "error"])
        self.timeout = random.choice(["error", "error", "status", "no end"])
        self.error = random.choice(ERRORS)
        self.is_http = random.random() < 0.4
        self.has_zeros = self.layout == "go" or random.random() < 0.2
        kinds = [
            "node",
            "flag",
            "write flag",
            "rare flag",
            "count",
            "unique",
            "constant",
            "colour",
            "latency",
        ]
        self.extras = {self._extra_name(kind): kind for kind in random.sample(kinds, random.randint(0, 4))}
        self.roles = {}
        self.outcomes = {}

    def _made_up(self):
        return "".join(self.random.choice("bdfgjklmpqvwxz") + self.random.choice("aeiou") for _ in range(3))

    def _name(self, words):
        free = [each for each in words.split() if each.lower() not in self.used]
        name = self._made_up() if self.random.random() < MADE_UP else self.random.choice(free)
        self.used.add(name.lower())
        return name

    def _extra_name(self, kind):
        usual = {"node": "ServedBy", "flag": "is_leader", "write flag": "fsync", "rare flag": "slow_path"}
        usual |= {
            "count": "hops",
            "unique": "trace",
            "constant": "suite",
            "colour": "pool",
            "latency": "micros",
        }
        return self._made_up() if self.random.random() < 0.5 else usual[kind]

    def _extra(self, kind, operation):
        random = self.random
        return {
            "node": random.choice(["n1", "n2", "n3"]),
            "flag": random.random() < 0.5,
            "write flag": None if operation.f == "get" else random.random() < 0.5,
            "rare flag": random.random() < 0.1,
            "count": random.choice([0, 0, 1, 2]),
            "unique": f"{random.getrandbits(40):x}x",
            "constant": "nightly",
            "colour": random.choice(["red", "green"]),
            "latency": operation.end - operation.start,
        }[kind]

    def _time(self, tick):
        if self.clock == "dates":
            return datetime.fromtimestamp(1_790_000_000 + tick / 1000, UTC).isoformat(timespec="milliseconds")
        return {"ticks": tick, "seconds": tick / 1000, "milliseconds": 1_790_000_000_000 + tick}[self.clock]

    def _answer(self, operation):
        """Return the fields of an answer as (role, name, value, meaning)."""
        f, outcome = operation.f, operation.outcome
        how = {"absent": self.absent, "mismatch": self.mismatch, "info": self.timeout}.get(outcome)
        fields = []
        if f == "get":
            is_zero = self.has_zeros and operation.result is None and how != "null"
            fields.append(("result", "result", "" if is_zero else operation.result, None))
        elif f == "cas" and self.mismatch == "result" and self.names["result"] != self.names["argument"]:
            fields.append(("result", "result", None if outcome == "info" else outcome == "ok", None))
        elif f == "cas" and self.mismatch in ("flag", "result") and (outcome != "info" or self.has_zeros):
            fields.append(("outcome", "applied", outcome == "ok", "ok" if outcome == "ok" else "mismatch"))
        if f == "get" and self.absent == "flag" and (outcome != "info" or self.has_zeros):
            fields.append(("outcome", "found", outcome == "ok", "ok" if outcome == "ok" else "absent"))
        if "status" in (self.absent, self.mismatch, self.timeout) and how not in ("error", "no end"):
            words = (200, 404, 412, 504) if self.is_http else ("ok", "not_found", "cas_failed", "timeout")
            meaning = outcome if how == "status" else "ok"
            word = words[("ok", "absent", "mismatch", "info").index(meaning)]
            fields.append(("outcome", "status", word, meaning))
        if how == "error":
            text = {"absent": "key not found", "mismatch": "value differs", "info": self.error}[outcome]
            fields.append(("error", "error", text, outcome))
        return fields

    def _put(self, record, prefix, role, name, value, function, meaning=None):
        """Enter a field in a record, and in the reading."""
        holder = record
        for part in filter(None, prefix.split(".")):
            holder = holder.setdefault(part, {})
        holder[name] = value
        earlier = self.roles.setdefault(prefix + name, {}).get(function, role)
        self.roles[prefix + name][function] = role if earlier == role else "value"
        if meaning:
            word = value if isinstance(value, str) else json.dumps(value)
            self.outcomes.setdefault(prefix + name, {})[word] = meaning

    def records(self, operation):
        """Return the records of an operation, each with its time."""
        f = operation.f
        names = self.names
        request = {}
        answer = {} if self.layout == "events" else request
        asked, told = {"go": ("Input.", "Output."), "rust": ("request.", "response.")}.get(
            self.layout, ("", "")
        )
        has_end = operation.outcome != "info" or self.timeout != "no end"
        for record in (request, answer):
            self._put(record, "", "client", names["client"], operation.client, "*")
            self._put(record, asked, "function", names["function"], self.functions[f], "*")
            self._put(record, asked, "key", names["key"], operation.key, "*")
        for role, value in (("argument", operation.value), ("expected", operation.expected)):
            if value is not None:
                self._put(request, asked, role, names[role], value, f)
            elif self.has_zeros and not (self.layout != "events" and names["result"] == names[role]):
                self._put(request, asked, "none", names[role], "", f)
        if has_end:
            for role, name, value, meaning in self._answer(operation):
                self._put(answer, told, role, names[name], value, f, meaning)
        for name, kind in self.extras.items():
            self._put(answer, told, "none", name, self._extra(kind, operation), "*")
        if self.layout != "events":
            self._put(request, "", "start", names["start"], self._time(operation.start), "*")
            if has_end:
                self._put(request, "", "end", names["end"], self._time(operation.end), "*")
            return [(operation.end, request)]
        return self._events(operation, request, answer, has_end=has_end)

    def _events(self, operation, request, answer, *, has_end):
        names = self.names
        last = ("end", "ok") if has_end else ("timeout", "info")
        for record, tick, (word, meaning) in (
            (request, operation.start, ("start", "invoke")),
            (answer, operation.end, last),
        ):
            self._put(record, "", "event", names["event"], word, "*", meaning)
            self._put(record, "", "time", names["time"], self._time(tick), "*")
        return [(operation.start - 0.5, request), (operation.end, answer)]

    def write(self, operations):
        timed = [each for operation in operations for each in self.records(operation)]
        records = [record for _, record in sorted(timed, key=lambda each: each[0])]
        if self.layout in ("array", "go"):
            return json.dumps(records, indent=self.random.choice([None, 1]))
        if self.layout == "pairs":
            lines = (
                " ".join(f"{name}={json.dumps(value)}" for name, value in each.items()) for each in records
            )
            return "".join(f"INFO {line}\n" for line in lines)
        if self.layout == "csv":
            text = io.StringIO()
            table = csv.DictWriter(text, list({name: None for each in records for name in each}))
            table.writeheader()
            table.writerows(records)
            return text.getvalue()
        return "".join(f"{json.dumps(each)}\n" for each in records)

    @property
    def reading(self):
        functions = {theirs: ours for ours, theirs in self.functions.items()}
        return tomlkit.dumps({"fields": self.roles, "functions": functions, "outcomes": self.outcomes})


class Twin(NamedTuple):
    log: Path
    reading: Path
    valid: bool
    has_absent_keys: bool = True
    """If not, a flag `found` is false only after a timeout, and so tells nothing."""


def write_twin(seed, folder):
    """Write a log and its true reading. Four seeds in a row share one history."""
    random = Random(seed // 4)
    bug = random.choice(BUGS) if seed // 4 % 2 else None
    dialect = Dialect(Random(f"dialect {seed}"))
    history = draw_history(random, bug)
    has_absent_keys = any(each.outcome == "absent" for each in history)
    twin = Twin(folder / f"{seed}.log", folder / f"{seed}.toml", bug is None, has_absent_keys)
    twin.log.write_text(dialect.write(history))
    twin.reading.write_text(dialect.reading)
    return twin


def questions_in(reason):
    """Return the answers to each question of an unknown verdict. An answer is a list of flags with values."""
    questions = []
    answers = []
    for lead, flags in re.findall(
        r"(If .*?|Otherwise), use (--.*?)\.(?= If | Otherwise,| As it was| The verdict is|$)", reason
    ):
        answers.append(_pairs(flags))
        if lead.lower().endswith(("if not", "otherwise")):
            questions, answers = [*questions, answers], []
    return questions


def answered(twin):
    """Return the verdict after the true answers.

    An answer about a field may lead to a question about its words, or show that another field is missing.
    """
    reasons = []
    missing = {}
    verdict = splitbrain.check(twin.log)
    while verdict.valid == "unknown" and len(reasons) < 2:
        reasons.append(verdict.reason)
        options = true_answers(twin, *reasons)
        try:
            verdict = splitbrain.check(twin.log, **options | {"map": options["map"] | missing})
        except splitbrain.HistoryError as error:
            missing = _missing_fields(twin, str(error))
            verdict = splitbrain.check(twin.log, **options | {"map": options["map"] | missing})
    return verdict


def pasted(twin, place):
    """Return how a user fares who pastes the answer at one place of each question, true or not.

    Untrue answers may give a wrong verdict. But the questions must end, no option may be offered again, and a
    pass must show the violation that the answers have removed.
    """
    first = verdict = splitbrain.check(twin.log)
    given = []
    while verdict.valid == "unknown" and (questions := questions_in(verdict.reason)):
        offered = [tuple(answer) for question in questions for answer in question]
        assert len({*offered, *given}) == len(offered) + len(given), (twin, given, verdict.reason)
        given += [tuple(question[place]) for question in questions]
        try:
            verdict = splitbrain.check(twin.log, **_options(given))
        except (splitbrain.HistoryError, splitbrain.UsageError):
            return "refused"
    is_shown = any("explains a violation away" in each for each in verdict.remarks)
    if verdict.valid is True and first.reason.startswith("The history would be INVALID"):
        assert is_shown, (twin, given)
    if verdict.valid in ("unknown", twin.valid):
        return "unknown" if verdict.valid == "unknown" else "right"
    return "wrong INVALID" if twin.valid else f"wrong VALID{', with the violation shown' * is_shown}"


def _missing_fields(twin, refusal):
    """Return the true field for each role that a refusal asks for."""
    reading = tomlkit.loads(twin.reading.read_text())
    return {
        role: field
        for role in re.findall(r"use --map (\w+)=FIELD", refusal)
        for field in reading["fields"]
        if _is_true(reading, "--map", f"{role}={field.rpartition('.')[2]}")
    }


def true_answers(twin, *reasons):
    """Return the options of the answers that are true of the twin, each whole, as a user would copy it."""
    reading = tomlkit.loads(twin.reading.read_text())
    if not twin.has_absent_keys:
        reading["outcomes"] = {
            field: {word: meaning for word, meaning in words.items() if meaning != "absent"}
            for field, words in reading["outcomes"].items()
        }
    answers = []
    for reason in reasons:
        answers += [answer for question in questions_in(reason) for answer in question]
    return _options(answer for answer in answers if all(_is_true(reading, *pair) for pair in answer))


def _pairs(flags):
    words = shlex.split(flags)
    return list(zip(words[::2], words[1::2], strict=True))


def _options(answers):
    options = {"map": {}, "rename": {}, "ignore": []}
    for flag, text in chain.from_iterable(answers):
        left, _, right = text.rpartition("=")
        if flag == "--map":  # as the command does with a role that is named twice
            right = joined([*options["map"].items(), (left, right)])[left]
        options["ignore"].append(text) if flag == "--ignore" else options[flag[2:]].update({left: right})
    return options


def _is_true(reading, flag, text):
    roles = {path.rpartition(".")[2]: each for path, each in reading["fields"].items()}
    meanings = {path.rpartition(".")[2]: each for path, each in reading["outcomes"].items()}
    meanings |= {field: {"false": "mismatch"} for field, each in roles.items() if each.get("cas") == "result"}
    left, _, right = text.rpartition("=")
    field = re.split(r"[.+]", right)[-1]  # of a key, the part that is asked about
    if flag == "--ignore":
        function, _, field = field.rpartition(":")
        own = roles[field].get(reading["functions"].get(function, function), roles[field].get("*", "none"))
        only_succeeds = set(meanings.get(field, {}).values()) == {"ok"}
        return only_succeeds or (
            own in ("none", "result") if function else set(roles[field].values()) <= {"none", "time"}
        )
    if flag == "--map":
        role = {"process": "client", "value": "argument"}.get(left, left)
        return role in roles.get(field, {}).values() or FLAGS.get(left) in meanings.get(field, {}).values()
    *where, word = left.split(":")
    named = [meanings.get(where[-1].rpartition(".")[2], {})] if where else meanings.values()
    return any(each.get(word) == right for each in named)


def judge(twin):
    """Return how a twin fares without options, and what was said."""
    try:
        verdict = splitbrain.check(twin.log)
    except (splitbrain.HistoryError, splitbrain.UsageError) as error:
        return "refused", str(error)
    word = "unknown" if verdict.valid == "unknown" else "right" if verdict.valid is twin.valid else "opposite"
    return word, verdict.reason


if __name__ == "__main__":
    counts = Counter()
    last = int(sys.argv[1])
    with tempfile.TemporaryDirectory() as scratch:
        for number in range(int(sys.argv[2]) if sys.argv[2:] else 0, last):
            drawn = write_twin(number, Path(scratch))
            fate, said = judge(drawn)
            try:
                told = splitbrain.check(drawn.log, reading=drawn.reading)
                counts["right with its reading"] += told.valid is drawn.valid
                told = "" if told.valid is drawn.valid else told.reason
            except (splitbrain.HistoryError, splitbrain.UsageError) as error:
                told = str(error)
            counts[fate] += 1
            counts["right once answered"] += fate == "unknown" and answered(drawn).valid is drawn.valid
            if fate == "unknown":
                counts.update([f"first offer: {pasted(drawn, 0)}", f"last offer: {pasted(drawn, -1)}"])
            if fate in ("opposite", "refused") or told:
                print(number, drawn.valid, fate, said[:200], told)  # noqa: T201
    print(dict(counts))  # noqa: T201
