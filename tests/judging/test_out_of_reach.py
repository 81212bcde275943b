"""The remark on a request handler that no workload can call."""

import pytest

import splitbrain
from splitbrain.judging.remarks.out_of_reach import remarks_on_handlers
from splitbrain.systems import Node, Requests, Role, System, Transactions
from splitbrain.systems.raft.system import RaftSystem
from splitbrain.workloads.sets import SetWorkload


class Lists(Node):
    administration = ("add-member",)

    def serve_add(self, request, key, value):
        self.answer(request)

    def serve_finalread(self, request, key, value): ...

    def serve_add_member(self, request): ...


class Misspelt(System):
    name = "misspelt"
    summary = "a set"
    roles = {"store": Role(Lists)}
    client = Requests()
    workloads = ("set",)


class Gets(Node):
    def serve_get(self, request, key): ...

    def serve_write(self, request, key, value): ...


@pytest.mark.costly
def test_a_run_names_the_handler_and_the_nearest_name(tmp_path):
    verdict = splitbrain.run(f"{__file__}:Misspelt", on="sim", faults=[], time_limit=1, store=tmp_path)
    remark = "No workload of misspelt calls Lists.serve_finalread; the nearest name is serve_final_read."
    assert [each for each in verdict.to_json()["remarks"] if "No workload" in each] == [remark]


def test_the_usual_client_sends_a_get_as_a_read():
    system = type("Kv", (System,), {"name": "kv", "roles": {"store": Role(Gets)}, "workloads": ("kv",)})
    (remark,) = remarks_on_handlers(system, [])
    assert "Gets.serve_get;" in remark


@pytest.mark.parametrize("system", [RaftSystem, type("Own", (Misspelt,), {"client": Transactions()})])
def test_nothing_is_said_of_built_in_handlers_or_with_a_client_that_renames_requests(system):
    assert list(remarks_on_handlers(system, [SetWorkload])) == []
