"""The log of a broken store is read like that of a healthy one, or we ask.

Both logs of a pair have the same requests in the same shape, with a field that misleads a reader who goes by
agreement: what the test expected, an echo of what was stored, the server's name, or a numbered function.
"""

import csv
import json
from collections import Counter
from random import Random

import pytest

import splitbrain
from tests.histories.test_stated_fields import whole

FAILURE_RATES = {"once": 0, "often": 0.4, "always": 1}
RESULTS = ("result", "got", "actual", "observed", "output", "read_value", "fetched", "zubo")
PREDICTIONS = ("expected", "want", "value", "model_value", "expected_result", "last_written", "kefa")
SERVERS = ("db", "db_url", "database", "db_path", "table_owner", "base_url", "site", "node")


class Shape:
    """How one recorder writes its operations."""

    def __init__(self, random):
        self.trap = random.choice(["none", "prediction", "prediction", "server", "echo", "codes"])
        self.layout = random.choice(["lines", "without nulls", "csv", "events"])
        self.key = random.choice(["key", "key", "path", None])
        self.argument = random.choice(["lomi", "seq"] if self.trap == "echo" else ["value", "value", "lomi"])
        self.result = random.choice(RESULTS if self.trap == "prediction" else (*RESULTS, self.argument))
        self.misleading = random.choice(
            {"prediction": PREDICTIONS, "server": SERVERS}.get(self.trap, ("kept", "kefa"))
        )
        self.bug = random.choice(["loses", "loses", "garbles"])
        self.as_text = self.trap == "codes" or random.random() < 0.5
        self.rounds = random.choice([3, 8, 20])

    def operations(self, fails):
        """Yield requests with their answers. Each round writes a key twice, and then reads it."""
        stored = {}
        meant = {}
        for number in range(2 * self.rounds):
            key = "ab"[number // 2 % 2] if self.key else None
            is_second = number % 2
            value, garbage = (f"v{number};", f"g{number}") if self.as_text else (1001 + number, 7001 + number)
            meant[key] = meant.get(key, "") + value if self.trap == "codes" else value
            if not fails(number // 2):
                stored[key] = meant[key]
            elif self.trap == "codes" or (self.trap == "server" and not is_second):
                stored[key] = value
            elif self.trap != "server":
                stored[key] = garbage if self.bug == "garbles" or self.trap == "echo" else None
            echo = {self.misleading: stored[key]} if self.trap == "echo" else {}
            yield self._request("put", key, is_second) | {self.argument: value} | echo, {}
            predicted = {self.misleading: meant[key]} if self.trap == "prediction" else {}
            for _ in range(2 * is_second):
                yield self._request("get", key, 0), predicted | {self.result: stored[key]}

    def _request(self, function, key, server):
        request = {"op": {"get": 0, "put": 2}[function] if self.trap == "codes" else function}
        request |= {self.key: key} if self.key else {}
        return request | ({self.misleading: ("east", "west")[server]} if self.trap == "server" else {})

    def write(self, file, fails):
        records = []
        for number, (request, answer) in enumerate(self.operations(fails)):
            common = {"client": number % 3} | request
            start = 10 * number + 1
            if self.layout == "events":
                records.append(common | {"event": "start", "time": start})
                records.append(common | answer | {"event": "end", "time": start + 5})
            else:
                records.append(common | answer | {"start": start, "end": start + 5})
        if self.layout == "without nulls":
            records = [{name: cell for name, cell in row.items() if cell is not None} for row in records]
        with file.open("w") as out:
            if self.layout == "csv":
                table = csv.DictWriter(out, list({name: None for row in records for name in row}))
                table.writeheader()
                table.writerows(records)
            else:
                out.writelines(f"{json.dumps(row)}\n" for row in records)
        return file


def decided(file):
    """Return the verdict with the fields that it rests on, or None after a question."""
    try:
        valid = splitbrain.check(file).valid
    except (splitbrain.HistoryError, splitbrain.UsageError):
        return None
    if valid == "unknown":
        return None
    reading = splitbrain.load_history(file).log.reading
    roles = (("key", "get"), ("argument", "put"), ("result", "get"))
    return valid, (reading.functions, [reading.fields(*role) for role in roles])


def fate_of_pair(seed, folder):
    random = Random(seed)
    shape = Shape(random)
    how_often = random.choice(list(FAILURE_RATES))
    failing = {number for number in range(shape.rounds) if random.random() < FAILURE_RATES[how_often]}
    failing.add(random.randrange(shape.rounds))
    if shape.layout == "without nulls" and len(failing) == shape.rounds:
        failing.remove(0)  # or the field of results would be nowhere in the log
    healthy = decided(shape.write(folder / "healthy.log", lambda _round: False))
    broken = decided(shape.write(folder / "broken.log", failing.__contains__))
    if (healthy and not healthy[0]) or (broken and broken[0]):
        return "wrong"
    if healthy and broken:
        return "decided" if healthy[1] == broken[1] else "two readings"
    return "asked"


def check_pairs(seeds, folder):
    fates = {seed: fate_of_pair(seed, folder) for seed in seeds}
    assert not {seed: fate for seed, fate in fates.items() if fate not in ("decided", "asked")}
    assert Counter(fates.values())["decided"] > len(fates) / 20


@pytest.mark.costly
def test_no_pair_is_decided_under_two_readings(tmp_path):
    every_read_is_null = (326, 521)
    check_pairs([*range(80), *every_read_is_null], tmp_path)


@pytest.mark.slow
@pytest.mark.seeds(seconds=40, least=300)
def test_nor_is_a_new_pair(seeds, tmp_path):
    check_pairs(seeds, tmp_path)


def with_unnamed_key(number, found):
    """A broken store returns the value of the other key."""
    read = 100 + number - (found != 100 + number)
    return {"zubo": "pq"[number % 2]}, {"zubo": "pq"[number % 2], "value": read}


@pytest.mark.parametrize(
    ("fields", "offer"),
    [
        (with_unnamed_key, "--map key=key+zubo"),
        (lambda number, found: ({"zubo": found - 1}, {"value": 100 + number}), "--map previous=zubo"),
        (lambda number, found: ({}, {"result": 100 + number, "zubo": found - 1}), "--map result=zubo"),
        (lambda _number, found: ({}, {"result": {"zubo": found, "kefa": 7}}), "--map result=result.zubo"),
    ],
    ids=["key", "previous", "result", "wrapped"],
)
def test_a_broken_log_gets_the_offers_of_a_healthy_one(fields, offer):
    def offers(error):
        operations = []
        for number in range(8):
            of_put, of_get = fields(number, 100 + number + error)
            operations += [{"op": "put", "value": 100 + number, **of_put}, {"op": "get", **of_get}]
        questions = splitbrain.load_history(whole(*operations)).log.questions
        return {answer.choice.flags for question in questions for answer in question.alternatives}

    assert offer in offers(error=0)
    assert offers(error=500) == offers(error=0)
