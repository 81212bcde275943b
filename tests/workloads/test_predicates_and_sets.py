from random import Random

from splitbrain.checkers.models import Call
from splitbrain.checkers.models.predicates import ClosedPredicate
from splitbrain.generators import Invocation, delay, limit
from splitbrain.generators.dry_run import simulate
from splitbrain.servers import Servers
from splitbrain.workloads.predicates import Predicates
from splitbrain.workloads.sets import SetFull


def invoked(workload):
    generator = delay(0.01, workload.generator(workload.settle({}), Random(1)))
    return [each for each in simulate(limit(500, generator), limit=500) if isinstance(each, Invocation)]


def test_transactions_with_predicates_fit_their_model_and_insert_no_key_twice():
    transactions = [each.value for each in invoked(Predicates())]
    assert not any(ClosedPredicate().complaint(Call("txn", each, known=False)) for each in transactions)
    steps = [step for each in transactions for step in each]
    assert {step[0] for step in steps} == {"rp", "count", "w", "insert", "update", "delete-where"}
    inserted = [step[1] for step in steps if step[0] == "insert"]
    assert len(set(inserted) - {step[1] for step in steps if step[0] == "w"}) == len(inserted)


def test_a_set_is_read_now_and_then_while_it_grows():
    functions = [each.f for each in invoked(SetFull())]
    assert 20 < functions.count("read") < 100
    assert functions.count("add") > 400


def test_an_adapter_reads_the_set_with_its_final_read_and_not_as_a_register():
    class Both(Servers):
        read = set_add = final_read = None

    assert [Both.method_for("set-full", f) for f in ("add", "read")] == ["set_add", "final_read"]
