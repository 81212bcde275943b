"""The search from read to read finds only true orders, and finds them in long histories with little work."""

from random import Random

import pytest

from benchmarks.made_up_stores import history_of
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.fast import banks, counters, read_by_read
from splitbrain.checkers.models import Bank, Counter
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history
from tests.checkers.differential import sequential_types
from tests.checkers.differential.small_histories import drawn, lines_of
from tests.checkers.differential.whole_checker import complaint

TYPES = {name: sequential_types.TYPES[name] for name in ("bank", "bank, unknown opening", "overdraft-bank")}
TYPES["rising counter"] = sequential_types.Counter(1, 2, 3, 0)
TYPES["falling counter"] = sequential_types.Counter(-1, -2)


@pytest.mark.costly
@pytest.mark.seeds(fixed=100, seconds=30, least=300)
@pytest.mark.parametrize("name", TYPES)
def test_small_histories_get_the_oracles_verdict_and_a_proof(name, seeds, monkeypatch):
    monkeypatch.setattr(banks, "MIN_CALLS", 0)
    monkeypatch.setattr(counters, "UNEQUAL_MIN_CALLS", 0)
    orders = []
    run = read_by_read.ReadByRead.run
    monkeypatch.setattr(
        read_by_read.ReadByRead, "run", lambda *given: orders.append(run(*given)) or orders[-1]
    )
    for seed in seeds:
        lines = lines_of(TYPES[name], drawn(f"{name} {seed}"), reuse=seed % 2)
        assert complaint(TYPES[name], lines, "auto") in (True, False, "unknown"), seed
    assert sum(map(bool, orders)) > seeds.count / 10


def unequal_additions(count, clients):
    """Yield the lines of a correct counter. A tenth of the additions time out, and half of those are lost."""
    random = Random(1)
    total = 0
    running = {}
    while count or running:
        client = random.randrange(clients)
        if client not in running and count:
            count -= 1
            amount = random.choice([None, random.randint(1, 5)])
            running[client] = {"process": client, "f": "add" if amount else "read", "value": amount}
            yield running[client] | {"type": "invoke"}
        elif client in running and "type" not in running[client]:
            line = running[client]
            line["type"] = "info" if line["value"] and random.random() < 0.1 else "ok"
            total += (line["value"] or 0) * (line["type"] == "ok" or random.random() < 0.5)
            line["value"] = line["value"] or total
        elif client in running:
            yield running.pop(client)


LONG = {
    "unequal amounts": (Counter, lambda: unequal_additions(3_000, 15)),
    "small amounts needed late": (Counter, lambda: history_of("counter", 2_000, 0.02, seed=5)),
    "change runs out": (Counter, lambda: history_of("counter", 2_500, 0.02, seed=122)),
    "many clients": (Bank, lambda: history_of("bank", 600, 0, clients=50)),
    "many timeouts": (Bank, lambda: history_of("bank", 2_000, 0.05)),
}


@pytest.mark.costly
@pytest.mark.parametrize(("model", "lines"), LONG.values(), ids=LONG)
def test_a_long_correct_history_needs_no_general_search(model, lines):
    history = build_history(lines())
    budget = Budget(configurations=2_000_000)
    result = check_linearizable(history, model, budget=budget, method="fast")
    assert result.valid is True
    assert verify(result.certificate, history).holds is True
    assert budget.spent < 30_000
