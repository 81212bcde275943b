"""Small histories of transactions, each of which the checker gets wrong if one of its rules is broken.

A line of `hard_cases.jsonl` says which rules it needs (`catches`). Its events are (process, type, f, value).
"""

import json
from pathlib import Path

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history

MODELS = {model.name: model for model in (ListAppend, RwRegister)}
CASES = [json.loads(line) for line in Path(__file__).with_name("hard_cases.jsonl").read_text().splitlines()]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["catches"][0])
def test_the_verdict_is_right_and_its_proof_holds(case):
    lines = [dict(zip(("process", "type", "f", "value"), each, strict=True)) for each in case["events"]]
    history = build_history(lines, keyed="no")
    result = check_isolation(history, MODELS[case["model"]], consistency=case["level"])
    assert result.valid is case["valid"]
    if result.certificate is not None or case["model"] == "list-append":
        assert verify(json.loads(json.dumps(result.certificate)), history).holds is True
