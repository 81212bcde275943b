"""Large histories are decided by the same code as small ones, compiled: it has to say the same."""

import json

import pytest
from small_transactions import lines_of

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history, read_history
from splitbrain.histories.readers import transactions

pytestmark = pytest.mark.timeout(600)  # it compiles, which takes a busy machine minutes
HISTORIES = 60


@pytest.mark.slow
@pytest.mark.parametrize(("model", "lists"), [(ListAppend, True), (RwRegister, False)])
def test_compiled_code_says_of_every_level_what_plain_code_says(tmp_path, monkeypatch, model, lists):
    monkeypatch.setattr(transactions, "LARGE", 0)
    file, compared = tmp_path / "history.jsonl", 0
    for seed in range(HISTORIES):
        lines = lines_of(seed, lists=lists)
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        small, large = build_history(lines, keyed="no"), read_history(file)
        if large.actions is None:  # it holds neither a list nor a register, and is left to another reader
            continue
        compared += 1
        for level in LEVELS:
            one, other = (check_isolation(each, model, consistency=level) for each in (small, large))
            assert (one.valid, one.reason) == (other.valid, other.reason), (seed, level)
            assert json.dumps(one.certificate) == json.dumps(other.certificate), (seed, level)
    assert compared > HISTORIES // 2
