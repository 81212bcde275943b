"""Small histories of every model and property, on which `benchmarks/mutants.py` compares verdicts.

A case is JSON: `lines`, and either a `model` with the `options` of its check, or a `property` with the nodes'
`notes`. Its `twin` has nearly the same lines, but the opposite verdict, so the case's proof must fail there.
"""

import json
from contextlib import suppress
from copy import deepcopy
from itertools import islice
from random import Random

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.linearizability.methods import METHODS
from splitbrain.checkers.models import ModelMismatch
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify, verify_notes
from splitbrain.histories import HistoryError, build_history
from splitbrain.plugins import registry
from splitbrain.systems.properties import NodeNote, Run
from tests.checkers.differential.many_histories import Histories
from tests.checkers.differential.sequential_types import TYPES
from tests.checkers.isolation.small_transactions import lines_of
from tests.checkers.oracles import properties
from tests.checkers.oracles.test_oracles import MODELS, ORACLES

CONFIGURATIONS = 5_000
"""A limit on time would give other verdicts on another day."""


def of_data_types(random, count):
    for name, data_type in TYPES.items():
        for drawn in islice(Histories(data_type).draw(random.getrandbits(32), name), count):
            options = {**data_type.options, "method": random.choice(("auto", *METHODS))}
            yield {"model": data_type.model, "options": options, "lines": list(drawn.lines)}


def of_workloads(random, count):
    for model, oracle in ORACLES.items():
        for _ in range(count):
            yield {
                "model": model,
                "options": getattr(oracle, "OPTIONS", {}),
                "lines": oracle.draw(model, random),
            }


def of_transactions(random, count):
    for level in list(LEVELS) * count:
        model = random.choice(("list-append", "rw-register", "closed-predicate"))
        if model == "closed-predicate":
            lines = ORACLES[model].draw(model, random)
        else:
            lines = lines_of(random.getrandbits(32), lists=model == "list-append")
        yield {"model": model, "options": {"consistency": level}, "lines": lines}


def of_properties(random, count):
    for name, (draw, _allows) in properties.ORACLES.items():
        for lines, notes in (draw(random) for _ in range(count)):
            yield {"property": name, "lines": lines, "notes": notes}


def draw_cases(sources, seed, count):
    """Yield `count` cases of each type, model, level or property, and as many with one wrong result."""
    random = Random(seed)
    for case in (json.loads(json.dumps(case)) for source in sources for case in source(random, count)):
        garbled = {**case, "lines": _garbled(case["lines"], random)}
        with suppress(HistoryError, ModelMismatch):  # a model may lack that level, or refuse that result
            if "model" in case and {_check(case).valid, _check(garbled).valid} == {True, False}:
                yield from ({**case, "twin": garbled["lines"]}, {**garbled, "twin": case["lines"]})
            else:
                yield from (case, garbled) if "model" in case and garbled != case else (case,)


def _garbled(lines, random):
    """Give an operation, or a step of a transaction, the result of another one of its kind."""
    lines = deepcopy(lines)
    places = []
    for line in (line for line in lines if line["type"] == "ok" and "value" in line):
        if line["f"] == "txn" and isinstance(line["value"], list):
            places += [(step[0], step, -1) for step in line["value"] if step[0] in ("r", "rp", "lock")]
        else:
            places.append((line["f"], line, "value"))
    if places:
        kind, changed, at = random.choice(places)
        changed[at] = deepcopy(random.choice([holder[at] for name, holder, _ in places if name == kind]))
    return lines


def _check(case):
    history = build_history(case["lines"], keyed="no")
    budget = Budget(configurations=CONFIGURATIONS)
    return check_history(history, MODELS[case["model"]], budget=budget, **case["options"])


def verdicts(case):
    """Return the checker's verdict, the verifier's on its proof, and the verifier's on a false proof."""
    if "property" in case:
        return _verdicts_of_property(case)
    result = _check(case)
    histories = [case[name] for name in ("lines", "twin") if name in case and result.certificate]
    proof = json.loads(json.dumps(result.certificate))
    return [result.valid, *(verify(proof, build_history(lines, keyed="no")).holds for lines in histories)]


def _verdicts_of_property(case):
    name = case["property"]
    history = build_history(case["lines"], keyed="no")
    notes = {}
    for moment, (node, kind, fields, again) in enumerate(case["notes"]):
        of_node = notes.setdefault(node, [])
        of_node.append(NodeNote(node, len(of_node), moment, kind, fields, again))
    result = decide(registry.find("promises", name).value(), Run((), history, notes, epoch=properties.EPOCH))
    kept = {"kind": "promise-kept", "promise": name, "notes": {node: len(notes[node]) for node in notes}}
    proofs = {True: [kept], False: [result.certificate, kept], "unknown": []}[result.valid]
    return [
        result.valid,
        *(verify_notes(proof, notes, history, epoch=properties.EPOCH).holds for proof in proofs),
    ]
