"""Whatever options are drawn, `check` says of a file what trying all orders says, and `verify` agrees.

A correct or lying store of two keys is drawn first. Each option then changes the file, the truth, or both.
"""

import json
from collections import Counter
from copy import copy
from itertools import permutations
from random import Random

import pytest

import splitbrain
from splitbrain.analysis.options import KEYWORDS
from tests.checkers.differential.sequential_types import TYPES, text
from tests.checkers.differential.small_histories import NEVER, Call, drawn, linearizable, lines_of

DRAWN = {"initial", "initials", "keyed", "order", "numbers", "null", "nil_reads", "failed_cas"}
DRAWN |= {"consistency", "method", "map", "rename", "ignore"}
ELSEWHERE = {
    "assume": "tests/checkers/isolation",
    "reading": "tests/histories/test_twins.py",
    "max_staleness": "tests/checkers/staleness/test_against_brute_force.py",
    "missing": "tests/analysis/test_missing.py",
    "properties": "tests/judging/test_other_claims.py",
    "format": "tests/analysis/test_injected_bugs.py",
    "encoding": "tests/support/test_decoding.py",
    "unclear_lines": "tests/histories/test_lines_that_are_no_records.py",
    "unclear_words": "tests/histories/test_plain_lines.py",
}
BEAR_ON_NO_VERDICT = {"timeout", "max_memory", "sensitivity", "verbose"}
REGISTERS = ("register", "cas-register")
STATES = {
    **{name: [(value, text(value)) for value in (None, 1, 2)] for name in REGISTERS},
    "kv, strings": [(value, text(value)) for value in (None, "a")],
    "counter": [(0, 0), (2, 2)],
    "fifo-queue": [([], ()), ([2, 1], ("2", "1"))],
    "stack": [([], ()), ([2], ("2",))],
    "grow-set": [([], ()), ([2], ("2",))],
    "multi-register": [({}, ()), ({"x": 2}, (("x", "2"),))],
}
"""By data type: initial values as an option states them, each with the oracle's state."""
PROCESSES_PER_KEY = 100


class Drawn:
    """The lines of a file, the options that say what they mean, and the calls that the oracle gets."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.name = random.choice([*STATES, *REGISTERS * 3])
        self.options = {"order": "lines", "method": random.choice(["auto", "configurations"])}
        self.types = {}
        streams = []
        keys = random.choice([[None], ["a", "b"], [1, 2], [1, "b"]])
        if self.name == "multi-register":  # its cells are what `initials` would name
            keys = [None]
        self.options["initial"], common = random.choice(STATES[self.name])
        for number, key in enumerate(keys):
            self.types[key] = data_type = copy(TYPES[self.name])
            data_type.initial = common
            if key is not None and random.random() < 0.5:
                self.options.setdefault("initials", {})[key], data_type.initial = random.choice(
                    STATES[self.name]
                )
            lines = lines_of(data_type, drawn(f"{seed} {key}"), reuse=False)
            for line in lines:
                line["process"] += PROCESSES_PER_KEY * number
                line.update({} if key is None else {"key": key})
            streams.append(lines)
        self.lines = []
        while any(streams):
            self.lines.append(random.choice([each for each in streams if each]).pop(0))
        if keys == [None]:
            self.options["keyed"] = "no"
        if self.name in REGISTERS:
            self._draw_meanings()
        self.calls = {key: list(self._calls(key)) for key in keys}
        self._draw_spellings()
        self._draw_layout()

    def _draws(self, option, value, chance=0.25):
        if is_drawn := self.random.random() < chance:
            self.options[option] = value
        return is_drawn

    def _draw_meanings(self):
        self._draws("nil_reads", "any")
        if self._draws("failed_cas", "observed") or self.random.random() < 0.3:
            for line in self.lines:
                if line.pop("applied", True) is False:
                    line["type"] = "fail"
        has_levels = len(self.types) == 1 and self.name == "register" and "nil_reads" not in self.options
        if has_levels and self._draws("consistency", "sequential", 0.5):
            del self.options["method"]

    def _calls(self, key):
        """Yield the calls of a key as the options say that they are meant."""
        lines = [(at, line) for at, line in enumerate(self.lines) if line.get("key") == key]
        for invoked, asked in ((at, line) for at, line in lines if line["type"] == "invoke"):
            later = ((at, line) for at, line in lines if at > invoked and line["process"] == asked["process"])
            returned, told = next(later, (NEVER, {"type": "info", "value": None}))
            known = told["type"] == "ok"
            applied = told.get("applied", True)
            if told["type"] == "fail" and (asked["f"], self.options.get("failed_cas")) == ("cas", "observed"):
                known = True
                applied = False
            elif told["type"] == "fail" or (
                "nil_reads" in self.options and asked["value"] is told["value"] is None
            ):
                continue
            times = (invoked, returned if known else NEVER)
            yield Call(asked["f"], asked["value"], told["value"], known, applied, asked["process"], *times)

    def _draw_spellings(self):
        """Write the same results in another way."""
        reads = [line for line in self.lines if (line["f"], line["type"]) == ("read", "ok")]
        if self.name in REGISTERS and self._draws("numbers", "text"):
            for line in reads:
                line["value"] = line["value"] and str(line["value"])
        if self.name in REGISTERS and self._draws("null", "nothing"):
            for line in reads:
                line["value"] = line["value"] or "nothing"

    def _draw_layout(self):
        if self._draws("order", "time"):
            for at, line in enumerate(self.lines):
                line["time"] = 10 * at
            self.lines.sort(key=lambda line: line["process"])
        if self._draws("rename", {"begin": "invoke"}):
            for line in self.lines:
                line["type"] = line["type"].replace("invoke", "begin")
        if self._draws("map", {"process": "who"}):
            for line in self.lines:
                line["who"] = line.pop("process")
        if self._draws("ignore", ["status"]):
            for line in self.lines:
                line["status"] = self.random.choice(["ok", "fail"])

    def truth(self):
        if "consistency" in self.options:
            return _is_sequential(self.types[None], self.calls[None])
        return all(linearizable(self.types[key], calls) for key, calls in self.calls.items())


def _is_sequential(data_type, calls):
    """Try every order of the writes and reads that keeps each client's own order."""
    needed = [call for call in calls if call.known]
    optional = [call for call in calls if not call.known and call.f == "write"]
    for chosen in range(1 << len(optional)):
        some = needed + [call for bit, call in enumerate(optional) if chosen >> bit & 1]
        for order in permutations(some):
            state = data_type.initial
            latest = {}
            for call in order:
                if call.invoked < latest.get(call.process, -1) or (
                    call.f == "read" and text(call.result) != state
                ):
                    break
                state = text(call.value) if call.f == "write" else state
                latest[call.process] = call.invoked
            else:
                return True
    return False


def test_each_option_is_drawn_or_bears_on_no_verdict():
    assert DRAWN | ELSEWHERE.keys() | BEAR_ON_NO_VERDICT == set(KEYWORDS)


@pytest.mark.costly
@pytest.mark.seeds(fixed=200, seconds=30, least=1_000)
def test_the_verdict_under_any_options_is_that_of_the_oracle(seeds, tmp_path):
    met = Counter()
    path = tmp_path / "history.jsonl"
    for seed in seeds:
        case = Drawn(seed)
        path.write_text("".join(f"{json.dumps(line)}\n" for line in case.lines))
        verdict = splitbrain.check(path, TYPES[case.name].model, **case.options)
        said = (seed, case.options, verdict.reason)
        if verdict.valid == "unknown":
            assert case.truth() or "use --" in verdict.reason, said
            continue
        assert verdict.valid is case.truth(), said
        if verdict.certificate is not None:
            assert splitbrain.verify(verdict.certificate, path).holds is True, said
        met.update((option, verdict.valid) for option in case.options)
    missed = {(option, valid) for option in DRAWN for valid in (True, False)} - met.keys()
    # The fixed seeds have a history that is not even sequentially consistent. Other seeds may have none.
    assert missed <= (set() if seeds.first == 0 else {("consistency", False)})
