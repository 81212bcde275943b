"""Every algorithm on many small histories at once, each as a key of one history.

So a history is read, normalised and decided by the oracle once, and then each algorithm has its say. Nothing
of theirs is believed: an order must be a linearization for the oracle, and what is refuted must have none.
Certificates are made and verified by `test_algorithms_agree`, and for a share of the histories by `campaign`.
"""

from heapq import merge
from typing import Any, NamedTuple
from unittest.mock import patch

from splitbrain.checkers.budget import Budget, Watch
from splitbrain.checkers.linearizability import dispatch
from splitbrain.checkers.linearizability.fast import registers, transactions_by_key
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.outcome import Linearization, Refutation, Undecided
from splitbrain.checkers.linearizability.search import configuration_graph
from splitbrain.checkers.linearizability.search.compiled import run
from splitbrain.checkers.linearizability.search.lagrangian import pricing, relaxed_graph
from splitbrain.checkers.models import BUILT_IN
from splitbrain.histories.builder import HistoryBuilder
from tests.checkers.differential.small_histories import CLIENTS, MOST

MODELS = {model.name: model for model in BUILT_IN}
CHOSEN = "auto"
"""What the dispatcher chooses."""
WHOLE = (CHOSEN, "configurations")
"""They decide everything."""
TRANSITIONS = 400
"""The compiled search leaves a history where the model reaches more states than so many transitions find."""
STATES = 24
"""Priced supply leaves one where crashed calls lead to so many states: of most types, there is no end."""
TRAIL = 1 << 9
"""The room that the compiled search has at first for its trails; its own would cost more than all the
rest."""
RARE = 5
"""The compiled search isn't asked where it leaves so many times the histories that it decides."""
TOGETHER = 16
"""So many histories are normalised together."""


def _necessary(calls, kinds, _model, _initial):
    if not all(map(kinds.flat.__getitem__, calls.kinds)):
        return Undecided("not an access")
    return registers.refute(calls, kinds, Watch(Budget())) or Undecided("no condition is broken")


def _single_key(calls, kinds, model, initial):
    with patch.object(transactions_by_key, "SPLIT_MIN_CALLS", 0):
        seen = transactions_by_key.refuted(calls, kinds, model, initial, Budget())
    return Undecided("no key refutes it") if seen is None else seen.outcome


def _kernel(calls, kinds, model, initial):
    prepared = run.prepare(calls, kinds, model, initial, Budget(configurations=TRANSITIONS))
    return prepared if isinstance(prepared, Undecided) else prepared.decide(Budget())


def algorithms_of(model):
    """Return the algorithms that decide one key, by name, each from its calls, kinds, model and initial
    state."""
    algorithms = {
        "necessary-conditions": _necessary,
        "zones": lambda calls, kinds, _model, _initial: registers.decide(calls, kinds, Watch(Budget())),
        "configurations": lambda *key: configuration_graph.decide(*key, Budget()),
        "kernel": _kernel,
        "priced": lambda *key: pricing.decide(*key, Budget()),
    }
    fast = dispatch.fast_algorithm(model.fast)
    if fast is not None:
        algorithms[fast.name] = lambda calls, kinds, _model, _initial: fast.decide(
            calls, kinds, Watch(Budget())
        )
    if model.name in ("list-append", "rw-register", "multi-register"):
        algorithms["single-key"] = _single_key
    return algorithms


class Disagreement(NamedTuple):
    """An algorithm, and what is wrong with what it said of a history."""

    algorithm: str
    complaint: str
    drawn: Any


class Judge:
    """Lets algorithms decide histories of one data type, or `only` one of them, and counts how each
    decides."""

    def __init__(self, histories, only=None):
        data_type = histories.data_type
        self._histories = histories
        model = MODELS[data_type.model]()
        self.model, self.initial = model.starting(data_type.options.get("initial", model.initial))
        self.algorithms = algorithms_of(self.model)
        if only is not None:
            self.algorithms = {
                algorithm: decide for algorithm, decide in self.algorithms.items() if algorithm == only
            }
        self.counts = {}
        """By algorithm: how many histories it found linearizable, how many it refuted, how many it left."""

    def judge(self, batch):
        """Yield the disagreements over histories, each given with whether it is linearizable."""
        with patch.object(run, "_STEPS", TRAIL), patch.object(relaxed_graph, "MAX_STATES", STATES):
            yield from self._judge_all(batch)

    def _judge_all(self, batch):
        history, bases, owned = together([drawn for drawn, _ in batch])
        for first in range(0, len(batch), TOGETHER):
            numbers = range(first, min(first + TOGETHER, len(batch)))
            among = [index for number in numbers for index in owned[number]]
            columns = normalise(history, self.model, self.initial, keyed=True, among=among)
            parts = {number: [] for number in numbers}
            for calls in columns.keys:
                parts[calls.key].append(calls)
            for number in numbers:
                yield from self._judge(*batch[number], parts[number], columns.kinds, bases[number])

    def _judge(self, drawn, truth, parts, kinds, base):
        """Let each algorithm decide one history."""
        right = {}
        for algorithm, outcomes in self._said(parts, kinds).items():
            if any(isinstance(outcome, Refutation) for outcome in outcomes):
                self._count(algorithm, 1)
                if truth:
                    yield Disagreement(algorithm, "it refutes what is linearizable", drawn)
            elif all(isinstance(outcome, Linearization) for outcome in outcomes):
                self._count(algorithm, 0)
                order = _merged(parts, outcomes, base)
                if order not in right:
                    right[order] = self._histories.explains(drawn, order)
                if not right[order]:
                    yield Disagreement(algorithm, f"its order is wrong: {order}", drawn)
            else:
                self._count(algorithm, 2)
                if algorithm in WHOLE:
                    yield Disagreement(algorithm, "it is undecided", drawn)

    def _said(self, parts, kinds):
        """Return what each algorithm says of the parts of one history."""
        question = (kinds, self.model, self.initial)
        decided = [dispatch.decide(calls, *question, Budget()) for calls in parts]
        said = {CHOSEN: [each.outcome for each in decided]}
        if len({each.algorithm for each in decided}) == 1 and decided[0].algorithm in self.algorithms:
            said[decided[0].algorithm] = said[CHOSEN]  # it was asked this very question
        for algorithm, decide in self.algorithms.items():
            if algorithm not in said:
                said[algorithm] = [decide(calls, *question) for calls in parts]
        return said

    def _count(self, algorithm, verdict, amount=1):
        self.counts.setdefault(algorithm, [0, 0, 0])[verdict] += amount

    def drop_silent(self, *, last):
        """Ask no more the compiled search where it decides little, and at the `last` look who decides
        nothing."""
        silent = {
            algorithm
            for algorithm, (valid, invalid, left) in self.counts.items()
            if (last and not valid + invalid) or (algorithm == "kernel" and (valid + invalid) * RARE < left)
        }
        self.algorithms = {
            algorithm: decide for algorithm, decide in self.algorithms.items() if algorithm not in silent
        }


def together(batch):
    """Return one history of which each given one is a key, and where each begins, and its operations."""
    builder = HistoryBuilder("<memory>")
    lines = []
    bases = []
    owned = []
    begun = 0
    for number, drawn in enumerate(batch):
        bases.append(len(lines))
        processes = number * CLIENTS * (MOST + 1)
        first = begun
        for line in drawn.lines:
            lines.append({**line, "process": line["process"] + processes, "key": number})
            begun += line["type"] == "invoke"
        owned.append(range(first, begun))
    builder.add_all(1, lines)
    return builder.finish("yes"), bases, owned


def _merged(parts, outcomes, base):
    """Return the order of all parts by position, each time the call that was invoked first."""
    orders = [
        [calls.invokes[call] - base for call in outcome.order]
        for calls, outcome in zip(parts, outcomes, strict=True)
    ]
    return tuple(orders[0] if len(orders) == 1 else merge(*orders))
