"""Each of Maelstrom's workloads passes a correct program and detects a wrong one."""

import os

import pytest

pytestmark = pytest.mark.cluster

WORKLOADS = ("unique-ids", "broadcast", "g-set", "g-counter", "pn-counter", "lin-kv")
WORKLOADS += ("txn-list-append", "txn-rw-register", "kafka")


def arguments(workload, *more):
    return "--", "sum" if "counter" in workload else "set", *more


@pytest.mark.parametrize("workload", ["echo", *WORKLOADS])
@pytest.mark.slow
def test_a_correct_program_is_valid(run, program, workload):
    ended = run(program("all_workloads.py"), workload, *arguments(workload))
    assert ended.code == 0, ended.reason
    assert ended.measured["availability"] == 1


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
@pytest.mark.parametrize(("workload", "faults"), [("lin-kv", "none"), ("g-set", "partition,duplicate")])
def test_programs_on_several_hosts_reach_each_other_and_the_services(run, program, workload, faults):
    where = ("--on", "netns", "--nodes", 3, "--faults", faults, "--time-limit", 1 if faults == "none" else 8)
    ended = run(program("all_workloads.py"), workload, *where, *arguments(workload))
    assert ended.code == 0, ended.reason


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
def test_nodes_that_share_nothing_are_detected_with_a_proof(run, splitbrain, program, workload):
    ended = run(program("all_workloads.py"), workload, "--time-limit", 1.5, *arguments(workload, "alone"))
    assert ended.code == 1, ended.reason
    assert splitbrain("verify", ended.run / ended.verdict["checks"][0]["certificate"], ended.run).code == 0


@pytest.mark.slow
def test_registers_may_begin_as_zero(run, program):
    ended = run(program("all_workloads.py"), "txn-rw-register", "--", "zero")
    assert ended.code == 0, ended.reason


@pytest.mark.costly
def test_a_wrong_echo_is_detected(run, program):
    ended = run(program("for message, body in messages(): reply(message, echo=body['echo'].lower())"), "echo")
    assert ended.code == 1, ended.reason


@pytest.mark.slow
def test_weaker_isolation_levels_can_be_asked_for_by_elles_names(run, program):
    level = ("--setting", "consistency=PL-2, read-uncommitted")
    ended = run(program("all_workloads.py"), "txn-rw-register", *level, "--", "alone")
    assert ended.code == 0, ended.reason
    assert [each["checker"] for each in ended.verdict["checks"]][:2] == ["read-committed", "read-uncommitted"]
    refused = run("./node", "txn-rw-register", "--setting", "consistency=prefix")
    assert (refused.code, "the nearest is read-atomic" in refused.reason) == (64, True)


@pytest.mark.slow
def test_a_cas_need_not_create_a_key_in_the_workload_kv(run, program):
    store = """
        values = {}
        for message, body in messages():
            kind, key = body["type"], body["key"]
            if kind in ("read", "cas") and key not in values:
                reply(message, type="error", code=20)
            elif kind == "cas" and values[key] != body["from"]:
                reply(message, type="error", code=22)
            else:
                if kind == "delete":
                    values.pop(key, None)
                elif kind == "append":
                    values[key] = values.get(key, "") + body["value"]
                elif kind != "read":
                    values[key] = body.get("to", body.get("value"))
                reply(message, value=values.get(key))
    """
    ended = run(program(store), "kv", "--nodes", 1, "--rate", 0)
    assert ended.code == 0, ended.reason
    assert ended.measured["functions"]["cas"]["fail"] > 0


@pytest.mark.slow
def test_a_node_that_answers_no_final_read_leaves_the_run_undecided(run, program):
    tired = """
        import time
        last = time.monotonic()
        for message, body in messages():
            if me == "n1" and (last < 0 or time.monotonic() - last > 1.4):
                last = -1
                reply(message, type="error", code=11)
            else:
                last = time.monotonic()
                reply(message, value=0)
    """
    ended = run(program(tired), "g-counter", "--setting", "settle=1.5")
    assert "final-reads-answered" in ended.failed_sanity_checks
    assert ended.code != 0


@pytest.mark.slow
def test_a_log_that_hides_the_last_message_of_a_key_is_detected(run, program):
    log = """
        logs = {}
        for message, body in messages():
            if body["type"] == "send":
                logs.setdefault(body["key"], []).append(body["msg"])
                reply(message, offset=len(logs[body["key"]]) - 1)
            else:
                offsets = body["offsets"] if body["type"] == "poll" else {}
                shown = {key: logs.get(key, [])[: -1 if key == "0" else None] for key in offsets}
                reply(message, msgs={key: list(enumerate(shown[key]))[at:] for key, at in offsets.items()})
    """
    ended = run(program(log), "kafka", "--nodes", 1)
    assert ended.code == 1, ended.reason
