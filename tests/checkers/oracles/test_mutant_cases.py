"""Cases on which a mutant that passed all other tests changed a verdict. `mutants.py --store` adds them."""

import json
from pathlib import Path

import pytest

from tests.checkers.oracles.drawn_cases import verdicts

CASES = [json.loads(line) for line in Path(__file__).with_name("mutant_cases.jsonl").read_text().splitlines()]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["catches"])
def test_the_verdict_stays_its_proof_holds_and_a_false_proof_does_not(case):
    assert verdicts(case) == case["verdicts"]
