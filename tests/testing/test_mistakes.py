"""A scenario runs what its test says, or tells the test at once what to change."""

import json
import shutil
import warnings
from ast import literal_eval

import pytest

from splitbrain.errors import UsageError
from splitbrain.plugins import registry
from splitbrain.testing import Cluster, IdleStep, NeverHappened
from splitbrain.testing.arguments import check_operation
from tests.testing import counting, redis_adapters
from tests.testing.redis_adapters import (
    CutOffReplica,
    Hesitant,
    Locking,
    Misspelt,
    OfTexts,
    One,
    Pair,
    PromptReplica,
    Routed,
)

pytestmark = pytest.mark.filterwarnings("error::splitbrain.testing.IdleStep")


def on_redis(test):
    return pytest.mark.slow(pytest.mark.cluster(pytest.mark.needs("redis-server", "ip")(test)))


@pytest.mark.parametrize(
    ("system", "workload", "operation", "said"),
    [
        ("redis", "register", ("write", "foo", "bar"), "writes whole numbers"),
        ("redis", "register", ("write", "foo", True), "writes whole numbers"),
        ("redis", "register", ("cas", "foo", [1, "2"]), "writes whole numbers"),
        ("redis", "kv", ("put", "foo", [1]), "writes texts"),
        ("redis", "register", ("put", "foo", 1), "no operation 'put'"),
        ("etcd", "watch", ("put", "foo", 1), 'begin with "watch/"'),
        (One, "set", ("add", None, 1), "has no key"),
        (One, "register", ("write", "x"), "no value"),
        (One, "register", ("read", "x", 1), r"does not fit One.read\(db, key\)"),
        ("raft", "register", ("cas", "x", 1), "pair"),
        ("raft", "list-append", ("txn", "k", ["r", "a", None]), "list of steps"),
        ("raft", "bank", ("transfer", "k", {"from": "a", "to": "b"}), '"amount"'),
    ],
)
def test_a_wrong_operation_is_refused_with_a_right_example(system, workload, operation, said):
    cluster = Cluster(system, workload=workload)
    with pytest.raises(UsageError, match=said) as refusal:
        cluster.invoke(*operation)
    example = literal_eval(str(refusal.value).partition("For example: call")[2].replace(").", ",)"))
    with pytest.raises(UsageError, match="has not started"):
        cluster.invoke(*example)


@pytest.mark.costly
@pytest.mark.parametrize("system", sorted(set(registry.names("servers")) - {"running", "s3"}))
def test_each_workload_of_a_built_in_adapter_has_samples_that_are_not_refused(system):
    for workload in Cluster(system).system.workloads:
        cluster = Cluster(system, workload=workload)
        samples = cluster.sample_operations()
        assert {sample["f"] for sample in samples} >= set(cluster._resolved.workload.functions[:1])
        assert not any(check_operation(cluster._case, cluster._resolved, **sample) for sample in samples)


def test_a_built_in_adapter_that_keeps_json_may_be_sent_a_text():
    cluster = Cluster("mongodb", workload="register")
    with pytest.raises(UsageError, match="has not started"):
        cluster.invoke("write", "foo", "bar")


def test_nodes_keep_values_of_any_kind():
    with Cluster("kv", workload="register") as cluster:
        cluster.call("write", "foo", "bar")
        assert cluster.call("read", "foo") == "bar"


def test_a_cas_tells_whether_it_swapped():
    with Cluster("kv", workload="register") as cluster:
        cluster.call("write", "x", 1)
        assert cluster.call("cas", "x", [7, 8]) is False
        assert cluster.call("cas", "x", [1, 2]) == [1, 2]


def test_hosts_can_be_the_name_of_a_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "hosts.txt").write_text("h1\nh2\nh3\n")
    assert [host.name for host in Cluster("etcd", hosts="hosts.txt")._case.hosts] == ["h1", "h2", "h3"]
    assert [host.name for host in Cluster("etcd", hosts="a,b,c")._case.hosts] == ["a", "b", "c"]
    with pytest.raises(UsageError, match=r"missing\.txt"):
        Cluster("etcd", hosts="./missing.txt")


@on_redis
def test_the_program_of_a_cluster_is_the_one_that_runs(tmp_path):
    program = tmp_path / "redis-server"
    program.write_text(f'#!/bin/sh\ntouch {tmp_path}/ran\nexec {shutil.which("redis-server")} "$@"\n')
    program.chmod(0o755)
    with Cluster(One, program=program, recovers=False) as cluster:
        cluster.call("write", "x", 1)
    assert (tmp_path / "ran").exists()


@on_redis
@pytest.mark.parametrize("reads", [True, False])
@pytest.mark.parametrize(("workload", "write", "read"), [("register", "write", "read"), ("kv", "put", "get")])
def test_a_value_that_an_adapter_can_not_give_back_is_blamed_with_its_line(workload, write, read, reads):
    def scenario():
        with Cluster(One, workload=workload) as cluster:
            cluster.call(write, "foo", "bar" if write == "write" else 1)
            if reads:
                cluster.call(read, "foo")

    with pytest.raises(UsageError, match=rf"For example.*line {scenario.__code__.co_firstlineno + 2}\)"):
        scenario()


@on_redis
def test_an_adapter_that_keeps_texts_may_be_sent_them():
    with Cluster(OfTexts) as cluster:
        cluster.call("write", "foo", "bar")
        assert cluster.call("read", "foo") == "bar"


@on_redis
def test_an_error_of_the_adapter_is_no_outage():
    cluster = Cluster(Misspelt).start()
    cluster.call("write", "x", 1)
    with pytest.raises(UsageError, match=r"Misspelt.read .* KeyError"):
        cluster.call("read", "x")
    with pytest.raises(UsageError, match=r"(?s)Misspelt.read .* KeyError.*last step"):
        cluster.check()


@on_redis
def test_an_outcome_that_comes_from_an_error_of_the_adapter_is_warned_of():
    cluster = Cluster(Misspelt, recovers=False).start()
    cluster.call("write", "x", 1)
    assert cluster.wait(cluster.invoke("read", "x")).outcome != "ok"
    with warnings.catch_warnings(record=True, action="always") as caught:
        cluster.check()
    assert any(one.category is IdleStep and "nothing about the server" in str(one.message) for one in caught)


@on_redis
@pytest.mark.parametrize(
    ("patch", "name"),
    [
        (lambda patch: patch.setattr(One, "log", "no"), "One.log"),
        (lambda patch: patch.setattr(One, "write", lambda self, db, key, value: None), "One.write"),
        (lambda patch: patch.setitem(One.settings, "sync", "no"), "One.settings"),
        (lambda patch: patch.setattr(redis_adapters, "LOG_FILE", "other"), "LOG_FILE in redis_adapters.py"),
    ],
)
def test_a_patched_adapter_is_refused(patch, name, monkeypatch):
    patch(monkeypatch)
    with pytest.raises(UsageError, match=f"has changed {name}.*subclass"):
        Cluster(One).start()


@on_redis
def test_an_environment_variable_is_no_patch(monkeypatch):
    monkeypatch.setenv("MODE_OF_TEST_REDIS", "other")
    with Cluster(One, recovers=False) as cluster:
        cluster.call("write", "x", 1)


@on_redis
def test_an_answer_of_a_dead_node_is_refused():
    cluster = Cluster(Routed).start()
    cluster.kill("n2")
    with pytest.raises(UsageError, match="connect_directly"):
        cluster.call("add", "set", 1, at="n2")
    cluster.close()


@on_redis
def test_at_reaches_its_node_although_the_client_finds_the_leader(tmp_path):
    with Cluster("redis-sentinel", operation_timeout=1, directory=tmp_path) as cluster:
        cluster.call("add", "set", 1, at=cluster.leader())
        assert "replica" in cluster.wait(cluster.invoke("add", "set", 2, at="redis2")).error
        cluster.kill("redis3")
        assert cluster.wait(cluster.invoke("add", "set", 3, at="redis3")).outcome == "fail"
    (history,) = tmp_path.glob("*/2*/history.jsonl")
    lines = map(json.loads, history.read_text().splitlines())
    assert {line["node"] for line in lines if line["type"] == "ok"} == {"redis1", ""}


@on_redis
def test_a_lock_that_was_taken_is_true():
    cluster = Cluster(Locking).start()
    assert cluster.call("acquire", "l") is True
    cluster.close()


@on_redis
def test_a_read_that_ends_with_an_error_is_sent_again():
    with Cluster(Hesitant, recovers=False) as cluster:
        cluster.call("write", "x", 1)
        assert cluster.call("read", "x") == 1
    assert [line["type"] for line in cluster.history[2:]] == ["invoke", "info", "invoke", "ok"]


@on_redis
def test_a_wait_for_a_leader_tells_what_each_node_answered_and_never_says_valid(tmp_path):
    with pytest.raises(NeverHappened) as raised, Cluster(Pair, directory=tmp_path) as cluster:
        wait_for_another_leader(cluster)
    text = "\n".join([str(raised.value), *raised.value.__notes__])
    assert "n1: returned True\n  n2: returned None\n" in text
    assert ("`ready`" in text, "violated no property" in text, "VALID" in text) == (True, True, False)


def wait_for_another_leader(cluster):
    cluster.call("add", "set", 1)
    cluster.leader(other_than=cluster.leader(), within=1)


@on_redis
def test_a_final_read_in_the_middle_of_a_scenario_may_be_stale():
    with Cluster(CutOffReplica) as cluster:
        # Until the replica follows, the primary may send it nothing that a partition could stop.
        cluster.call("add", "set", 1, at="n1")
        cluster.run_until(lambda: cluster.call("final-read", "set", at="n2") == [1])
        cluster.isolate("n2")
        cluster.call("add", "set", 2, at="n1")
        cluster.run(0.3)  # so that the partition has certainly stopped a packet
        assert cluster.call("final-read", "set", at="n2") == [1]


@on_redis
def test_but_not_if_the_system_claims_to_be_linearizable():
    cluster = Cluster(PromptReplica).start()
    cluster.isolate("n2")
    cluster.call("add", "set", 1, at="n1")
    cluster.call("final-read", "set", at="n2")
    assert cluster.violations()


@on_redis
def test_a_store_of_texts_gets_a_number_as_its_text():
    with Cluster("redis", workload="kv") as cluster:
        cluster.call("put", "x", 1)
        assert cluster.call("get", "x") == "1"


@pytest.mark.slow
@pytest.mark.cluster
def test_a_global_that_a_simulation_has_changed_is_no_patch_but_another_still_is(monkeypatch):
    for on in ("sim", "local"):
        with Cluster(counting.Counting, on=on) as cluster:
            cluster.call("put", "x", "a")
    assert counting.STARTS
    monkeypatch.setattr(counting, "STEP", 2)
    with pytest.raises(UsageError, match="has changed STEP"):
        Cluster(counting.Counting, on="local").start()
