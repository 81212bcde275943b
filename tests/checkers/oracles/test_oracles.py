"""Every model has an oracle, and the checker and the verifier of each workload agree with theirs.

An oracle of a workload is a module `*_oracle.py` in this folder, with `MODELS`, `draw(model, random)` and
`allows(model, history)`. It imports nothing of the checkers. A history that it doesn't allow must be invalid,
or unknown for one of the reasons in its `UNDECIDED`. `OPTIONS` are those of the check. Those of data types
are in `differential/`, where each fast algorithm is compared with them. etcd and the banks have a second one
here, with richer histories. Workloads without a model are judged by properties, whose oracles are in
`properties.py`.
"""

import json
import time
from collections import Counter
from importlib import import_module
from importlib.metadata import entry_points
from pathlib import Path
from random import Random
from unittest.mock import patch

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.linearizability.fast import banks
from splitbrain.checkers.models import BUILT_IN, WORKLOADS
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify, verify_notes
from splitbrain.checkers.verifier.properties.check import rules
from splitbrain.histories import build_history
from splitbrain.plugins import registry
from splitbrain.systems.properties import NodeNote, Run
from tests.checkers.differential.every_algorithm import algorithms_of
from tests.checkers.differential.sequential_types import TYPES
from tests.checkers.oracles import properties

FILES = sorted(Path(__file__).parent.glob("*_oracle.py"))
ORACLES = {
    model: oracle
    for oracle in (import_module(f"tests.checkers.oracles.{file.stem}") for file in FILES)
    for model in oracle.MODELS
}
MODELS = {model.name: model for model in (*BUILT_IN, *WORKLOADS)}
NAMED_BY_SYSTEMS = {"jobs": ("jobs",), "requests": ("exactly-once",), "timestamps": ("timestamps",)}
"""The properties of the workloads that leave it to the system to ask for them."""
LIMIT = {"timeout": 10, "clock": time.process_time}
"""Eight timed-out writes of etcd without revisions have 100,000 orders. Few histories may be that hard."""


def test_every_model_and_every_workload_has_an_oracle():
    needed = {entry.name for entry in entry_points(group="splitbrain.models")}
    needed |= {entry.load().model for entry in entry_points(group="splitbrain.workloads")} - {""}
    needed |= {model.name for model in (*BUILT_IN, *WORKLOADS)}
    assert needed - ORACLES.keys() - {data_type.model for data_type in TYPES.values()} == set()


def test_every_workload_without_a_model_has_oracles_of_its_properties():
    workloads = [entry.load() for entry in entry_points(group="splitbrain.workloads")]
    for workload in (workload for workload in workloads if not workload.model):
        needed = {
            *workload.checked_properties,
            *workload.usual_promises,
            *NAMED_BY_SYSTEMS.get(workload.name, ()),
        }
        assert needed, f"nothing judges {workload.name}"
        assert needed <= properties.ORACLES.keys(), workload.name


def test_every_fast_algorithm_is_compared_with_an_oracle():
    compared = {name for data_type in TYPES.values() for name in algorithms_of(MODELS[data_type.model]())}
    sources = Path(banks.__file__).parent.glob("*.py")
    deciding = {file.stem.replace("_", "-") for file in sources if "\ndef decide(calls" in file.read_text()}
    assert len(deciding) > 10
    # The first takes part as "zones". Queues and stacks hand their repeated values to the other two.
    assert deciding - compared == {"registers", "repeated-queues", "repeated-stacks"}


def test_no_oracle_shares_code_with_what_it_judges():
    for file in (
        *FILES,
        Path(properties.__file__),
        Path(__file__).parents[1] / "differential" / "sequential_types.py",
    ):
        assert "splitbrain.checkers" not in file.read_text(), file


@patch.object(banks, "MIN_CRASHED_TRANSFERS", 0)
def compare(model, seeds):
    """Return how often each pair of verdict and truth came up, after checking that none contradicts."""
    oracle = ORACLES[model]
    counts = Counter()
    is_exact = getattr(oracle, "EXACT", True)
    options = getattr(oracle, "OPTIONS", {}) | LIMIT
    for seed in seeds:
        lines = oracle.draw(model, Random(f"{model} {seed}"))
        history = build_history(lines, keyed="no")
        result = check_history(history, MODELS[model], **options)
        if result.valid == "unknown" and "time limit" in result.reason:
            counts["too hard"] += 1
            continue
        truth = oracle.allows(model, history)
        told = "\n".join([f"seed {seed}: {result.reason}", *map(json.dumps, lines)])
        assert result.valid in (truth, "unknown") or (result.valid and not is_exact), told
        assert "reported a violation that" not in result.reason, told
        if result.certificate is not None:
            assert verify(json.loads(json.dumps(result.certificate)), history).holds is True, told
        if MODELS[model] in WORKLOADS and result.valid is not True:
            valid = {
                "kind": "workload-valid",
                "model": model,
                "keyed": history.keyed,
                "operations": len(history),
            }
            assert verify(valid, history).holds is False, told
        if MODELS[model].fast and seed % 4 == 0:
            searched = check_history(history, MODELS[model], method="configurations", **options)
            assert searched.valid == result.valid or "time limit" in searched.reason, told
        if result.valid == "unknown" and not truth and is_exact:
            assert any(words in result.reason for words in getattr(oracle, "UNDECIDED", ())), told
        counts[result.valid, truth] += 1
    assert min(counts[True, True], counts[False, False]) > counts.total() / 100, counts
    assert counts["too hard"] <= counts.total() / 1000, counts
    return counts


@pytest.mark.slow
@pytest.mark.seeds(fixed=800, seconds=150)
@pytest.mark.parametrize("model", ORACLES)
def test_the_checker_and_the_verifier_agree_with_the_oracle(model, seeds):
    print(compare(model, seeds))  # noqa: T201 - the counts, shown with -s


def test_etcd_is_not_refuted_for_a_wrong_guess_that_only_a_later_read_exposes():
    lines = ORACLES["etcd"].draw("etcd", Random("etcd 14351"))
    result = check_history(build_history(lines, keyed="no"), MODELS["etcd"], **ORACLES["etcd"].OPTIONS)
    assert (result.valid, result.method) == (True, "revisions")


@pytest.mark.slow
@pytest.mark.seeds(fixed=800, seconds=60)
@pytest.mark.parametrize("name", properties.ORACLES)
def test_a_property_and_the_verifier_agree_with_the_oracle(name, seeds):
    (draw, allows) = properties.ORACLES[name]
    prop = registry.find("promises", name).value()
    counts = Counter()
    for seed in seeds:
        lines, noted = draw(Random(f"{name} {seed}"))
        history = build_history(lines, keyed="no")
        notes = {}
        for moment, (node, kind, fields, again) in enumerate(noted):
            own = notes.setdefault(node, [])
            own.append(NodeNote(node, len(own), moment, kind, fields, again))
        result = decide(prop, Run((), history, notes, epoch=properties.EPOCH))
        truth = allows(history, noted)
        told = "\n".join([f"seed {seed}: {result.reason}", *map(json.dumps, [*lines, *noted])])
        assert result.valid == truth or "nothing was tested" in result.reason, told
        kept = {"kind": "promise-kept", "promise": name, "notes": {node: len(notes[node]) for node in notes}}
        if result.valid != "unknown" and name in rules():
            assert verify_notes(result.certificate, notes, history, epoch=properties.EPOCH).holds is True, (
                told
            )
            assert verify_notes(kept, notes, history, epoch=properties.EPOCH).holds is truth, told
        counts[result.valid] += 1
    assert min(counts[True], counts[False]) > seeds.count / 20, counts
