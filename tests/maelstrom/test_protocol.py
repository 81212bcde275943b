"""Everything that Maelstrom's network allows reaches its destination."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.agent.disk.mounts import device_problem

pytestmark = pytest.mark.cluster

# The first node has the data. The others pass each request on in the next of five ways, after a handshake.
RELAY = """
    data, turn = {}, 0
    def serve(body):
        key, done = body["key"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        if body["type"] == "cas" and data.get(key) != body["from"]:
            return {**done, "type": "error", "code": 22}
        if body["type"] != "read":
            data[key] = body.get("to", body.get("value"))
        return {**done, "value": data.get(key)}

    for message, body in messages(answer_init=False):
        assert type(message["id"]) is int
        if body.get("type") == "init":
            init = message
            reply(init) if me == nodes[0] else send(nodes[0], {"knock": 1})
        elif "knock" in body:
            send(message["src"], {"type": "come-in"})
        elif body.get("type") == "come-in":
            reply(init)
        elif "request" in body and body.get("type") == "direct":
            send(body["client"], serve(body["request"]))
        elif "request" in body:
            done = serve(body.pop("request"))
            send(message["src"], {**body, "done": done})
        elif "done" in body:
            send(body["client"], body["done"])
        elif me == nodes[0]:
            send(message["src"], serve(body))
        elif (turn := turn + 1) % 5 == 0:
            send(nodes[0], body, src=message["src"])
        else:
            forms = [None, {"type": "ask"}, {"type": "direct"}, {}, {"msg_id": None, "in_reply_to": None}]
            send(nodes[0], {**forms[turn % 5], "request": body, "client": message["src"]})
"""

FLOOD = """
    seen = []
    for message, body in messages():
        if body["type"] == "topology":
            neighbours = body["topology"][me]
        elif "message" in body and body["message"] not in seen:
            seen.append(body["message"])
            for peer in set(neighbours) - {message["src"]}:
                send(peer, {"type": "gossip", "message": body["message"]})
        if "msg_id" in body:
            reply(message, messages=seen)
"""


def as_class(path):
    command = (str(Path(path).absolute()),)
    source = f"from splitbrain.systems import Program\nclass Store(Program):\n    command = {command}\n"
    Path("store.py").write_text(source)
    return "./store.py:Store"


@pytest.mark.costly
@pytest.mark.parametrize("named", [str, as_class])
def test_every_legal_way_to_relay_a_request_is_answered(run, program, named):
    ended = run(named(program(RELAY)), "lin-kv", "--nodes", 3, "--faults", "none")
    assert (ended.code, ended.measured.get("availability")) == (0, 1), ended.reason


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs network namespaces")
def test_the_same_relays_are_answered_across_hosts(program):
    # Without a rate all clients begin at once. With one, a fast machine may see no two operations overlap.
    words = [as_class(program(RELAY)), "--on=netns", "--faults=none", "--time-limit=1", "--rate=0"]
    command = [sys.executable, "-m", "splitbrain", "run", *words, "--operation-timeout", "20", "--json"]
    verdict = json.loads(subprocess.run(command, capture_output=True, text=True, check=False).stdout)
    assert (verdict["valid"], verdict["measurements"].get("availability")) == (True, 1), verdict["reason"]


@pytest.mark.slow
def test_maelstroms_command_line_measures_messages_and_stable_latency(splitbrain, program):
    program(FLOOD)
    flags = (
        "-w broadcast --bin node --node-count 3 --concurrency 2n --time-limit 1.5 --rate 200 --latency 150"
    )
    more = "--topology line --log-stderr --availability total --setting settle=2 --setting init_timeout=50"
    ended = splitbrain("maelstrom", "test", *flags.split(), *more.split(), "--require", "stable-max<=50ms")
    assert (ended.code, ended.verdict["valid"]) == (3, True), ended.reason
    assert [each["held"] for each in ended.verdict["requirements"]] == [True, False]
    broadcasts = ended.measured["functions"]["broadcast"]["ok"]
    assert ended.measured["messages_per_operation"] == round(2 * broadcasts / ended.measured["operations"], 2)
    assert sorted(each.name for each in (ended.run / "nodes").iterdir()) == ["n0", "n1", "n2"]


def plan(*faults):
    entries = [{"id": f"f{number}", "at": 0.3, "for": 0.7, **each} for number, each in enumerate(faults)]
    Path("plan.json").write_text(
        json.dumps({"version": 2, "seed": 1, "duration": 1.2, "recovery": 0.3, "faults": entries})
    )
    return "--plan", "plan.json"


@pytest.mark.slow
def test_a_broadcast_that_never_retries_loses_messages_in_a_partition(run, splitbrain, program):
    ended = run(program(FLOOD), "broadcast", *plan({"fault": "partition"}))
    assert ended.code == 1, ended.reason
    assert not {"faults-took-effect", "faults-ended"} & ended.failed_sanity_checks
    splitbrain("shrink", ended.run, "--runs", 2, "--output", "smaller.json")
    assert [each["fault"] for each in json.loads(Path("smaller.json").read_text())["faults"]] == ["partition"]


ON_DISK = """
    log = open("set", "a+")
    log.seek(0)
    seen = [int(line) for line in log if line.endswith("\\n")]
    for message, body in messages():
        if body["type"] == "topology":
            told = True
        elif body["type"] == "broadcast":
            seen.append(body["message"])
            print(str(body["message"]).rjust(2000), file=log, flush=True)  # over many pages
            if "sync" in sys.argv:
                os.fsync(log.fileno())
                os.fsync(os.open(".", os.O_RDONLY))
        reply(message, messages=seen, told=told)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "how", "code"),
    [("pause", "write", 0), ("kill", "write", 0), ("power-cut", "write", 1), ("power-cut", "sync", 0)],
)
def test_a_program_keeps_its_files_over_a_restart_and_only_synced_ones_over_a_power_cut(
    run, program, fault, how, code
):

    if fault == "power-cut" and device_problem():
        pytest.skip(device_problem())
    ended = run(program(ON_DISK), "broadcast", "--nodes", 1, *plan({"fault": fault}), "--", how)
    assert ended.code == code, ended.reason
    assert not {"faults-took-effect", "faults-ended"} & ended.failed_sanity_checks


@pytest.mark.slow
def test_a_fault_can_wait_for_a_message_of_a_program(run, program):
    kill = {
        "fault": "kill",
        "at": None,
        "for": 0.2,
        "when": {"effect": "send gossip", "node": "n0", "skip": 3},
        "target": "triggered",
    }
    ended = run(program(FLOOD), "broadcast", *plan(kill))
    assert ended.code == 1, ended.reason  # it keeps nothing on disk
    assert not {"triggers-fired", "faults-took-effect"} & ended.failed_sanity_checks


@pytest.mark.slow
def test_the_quiet_period_after_the_last_fault_is_not_taken_for_an_outage(run, program):
    faults = plan({"fault": "pause", "for": 0.9})
    Path("plan.json").write_text(json.dumps({**json.loads(Path("plan.json").read_text()), "recovery": 0}))
    ended = run(program(ON_DISK), "broadcast", "--nodes", 1, "--rate", 20, *faults, "--setting", "settle=5.5")
    [sanity_check] = [each for each in ended.verdict["gates"] if each["gate"] == "served-after-faults"]
    assert sanity_check["observed"] == {"asked": 0}
