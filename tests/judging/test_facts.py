"""What the runner makes of a stored history before it is judged."""

from splitbrain.histories import build_history
from splitbrain.judging.gather import history_of_workload
from splitbrain.spec.resolve import Resolved
from splitbrain.systems.kv import KvSystem
from splitbrain.workloads.base import Workload


class Cart(Workload):
    name = "cart"
    model = ""
    functions = ("put",)

    def generator(self, options, random):
        return []


def test_a_put_of_a_workload_without_a_model_keeps_its_result():
    put = {"process": 0, "f": "put"}
    read = build_history([{**put, "type": "invoke", "value": "pear"}, {**put, "type": "ok", "value": True}])
    assert read.notes, "the reader takes it for an acknowledgement"
    history = history_of_workload(read, Resolved(KvSystem, {}, Cart, None, {}, ()))
    assert history[0].result is True
    assert not history.notes
