"""Maelstrom programs in Python run in the simulator as they are."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.maelstrom.system import WORKLOADS
from splitbrain.search.generate.cases import draw, survey
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.search.shrink.shrinker import shrink
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.repetition import record, repeat
from splitbrain.simulation.replay_file import read_replay, write_replay
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.record import read_record
from splitbrain.spec.resolve import resolve
from splitbrain.store.directory import RunDirectory
from splitbrain.support.child_process import call_pinned
from splitbrain.testing import ViolationFound, replay
from splitbrain.testing import simulate as search

IDS = Path(__file__).parents[2] / "docs" / "examples" / "ids.py"


def verdicts(path, workload, seeds, *settings):
    space = open_space(str(Path(path).absolute()), (), Limits("3", workload, settings=settings))
    for seed in seeds:
        case = draw(space, seed)
        outcome = simulate(case, space.resolve(case))
        assert any(line["type"] == "ok" for line in outcome.lines)
        yield assess(space.resolve(case), outcome).valid


@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.slow
def test_each_workload_passes_a_correct_program_and_fails_a_broken_one(program, workload):
    node = program("all_workloads.py")
    arguments = ["sum"] if "counter" in workload else []
    assert list(verdicts(node, workload, [0], f"args={json.dumps(arguments)}")) == [True]
    if workload != "echo":
        assert False in verdicts(node, workload, range(3), f"args={json.dumps([*arguments, 'alone'])}")


ECHO = """
import asyncio, concurrent.futures, fileinput, select
def handle(line):
    global me
    message = json.loads(line)
    me = message["dest"]
    reply(message, echo=message["body"].get("echo"))
async def through_a_pipe():
    reader = asyncio.StreamReader()
    protocol = asyncio.StreamReaderProtocol(reader)
    await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, sys.stdin)
    async for line in reader:
        handle(line)
async def through_a_thread():
    while True:
        handle(await asyncio.to_thread(input))
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "loop",
    [
        "for line in fileinput.input(): handle(line)",
        "for line in open(0, 'rb'): handle(line)",
        "while select.select([0], [], []): [*map(handle, os.read(0, 1 << 20).splitlines())]",
        "for line in sys.stdin: concurrent.futures.ThreadPoolExecutor().submit(handle, line)",
        "asyncio.run(through_a_pipe())",
        "asyncio.run(through_a_thread())",
    ],
)
def test_any_way_of_reading_standard_input_works(program, loop):
    assert list(verdicts(program(ECHO + loop), "echo", [0])) == [True]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("source", "sentence"),
    [
        ("print('hello', flush=True)", "on line 1 of its output 'hello', which is not JSON"),
        ("print('{}'); sys.stdin.read()", "did not answer `init`. Flush standard output"),
        ("print('usage', file=sys.stderr); sys.exit(2)", "Its output ends with:\nusage"),
        ("import no_such_package", "can't load its program"),
        ("os.system('true')", "uses a subprocess (node, line 21)"),
    ],
)
def test_a_program_that_cannot_be_simulated_gets_a_sentence(program, splitbrain, source, sentence):
    ended = splitbrain("explore", program(source), "--workload", "echo", "--runs", 1)
    assert ended.code == 64
    assert sentence in ended.reason


@pytest.mark.costly
@pytest.mark.parametrize(
    ("handler", "why"), [("reply(message, type='error', code=10)", "error 10"), ("body['key']", "KeyError")]
)
def test_a_wrong_workload_is_undecided_and_no_violation(program, splitbrain, handler, why):
    ended = splitbrain(
        "explore", program(f"for message, body in messages(): {handler}"), "--workload", "echo"
    )
    assert ended.code == 2
    assert "No operation of the workload echo succeeded" in ended.reason
    assert why in ended.reason


@pytest.mark.slow
def test_faults_are_stretched_to_a_slow_programs_timers(program):
    slow = """
    import time
    for message, body in messages():
        time.sleep(max(0, globals().setdefault("ready", time.time() + 6) - time.time()))
        reply(message, echo=body["echo"])
    """
    quick = "for message, body in messages(): reply(message, echo=body['echo'])"
    spaces = [
        survey(str(Path(program(each)).absolute()), (), Limits(workload="echo")) for each in (quick, slow)
    ]
    usual, stretched = (draw(space, 2) for space in spaces)
    assert [min(each.vocabulary.time_scales) for each in spaces] == [1, 8]
    assert stretched.plan.duration >= 1.9 * usual.plan.duration
    assert spaces[1].resolve(stretched).system.recovery > spaces[0].resolve(usual).system.recovery


@pytest.mark.slow
def test_a_race_is_found_shrunk_and_shown_in_a_test(tmp_path):
    node = tmp_path / "ids.py"
    node.write_text(IDS.read_text())
    node.chmod(0o755)
    with pytest.raises(ViolationFound, match="duplicate-id") as found:
        search(str(node), workload="unique-ids", faults=(), shrink_seconds=0, directory=tmp_path)
    write_replay(found.value.path, record(shrink(read_replay(found.value.path).case, runs=25).case))
    with pytest.raises(ViolationFound, match=r"ids.py:16, preempted"):
        replay(found.value.path)


GOSSIP = """
import threading, time
seen, lock = set(), threading.Lock()
def gossip():
    while time.sleep(1) is None:
        with lock:
            for node in nodes:
                send(node, {{"type": "gossip", "messages": {shared}}})
threading.Thread(target=gossip, daemon=True).start()
for message, body in messages():
    with lock:
        seen.update(body.get("messages", ()), [body["message"]] if "message" in body else ())
        if "msg_id" in body:
            reply(message, messages=list(seen))
"""


@pytest.mark.slow
def test_shrinking_leaves_nodes_the_time_to_converge(program):
    node = str(Path(program(GOSSIP.format(shared="[each for each in seen if each != 3]"))).absolute())
    shrunk = shrink(draw(open_space(node, (), Limits("3", "broadcast")), 0), runs=250, seconds=None).case
    assert len(shrunk.operations) <= 4
    assert shrunk.names == ("n0", "n1")
    program(GOSSIP.format(shared="list(seen)"))
    assert assess(resolve(shrunk), simulate(shrunk, resolve(shrunk))).kinds == ()


@pytest.mark.slow
def test_the_order_of_a_set_of_strings_is_the_same_in_every_process(program):
    node = program("""
    for message, body in messages():
        if "echo" in body:
            send(message["dest"], {"type": "words", "words": list(set("abcdefgh"))})
            reply(message, echo=body["echo"])
    """)

    def splitbrain(*words):
        command = [sys.executable, "-m", "splitbrain.main", *words, "--json"]
        environment = {**os.environ, "PYTHONHASHSEED": "7"}
        return json.loads(subprocess.run(command, env=environment, capture_output=True, check=False).stdout)

    words = ["run", node, "--on", "sim", "--workload", "echo", "--time-limit", "1"]
    verdict = splitbrain(*words, "--setting", "hash_seed=3")
    assert verdict["valid"] is True  # a second process had the same trace
    spec = read_record(RunDirectory(Path(verdict["run"]))).spec
    assert spec.settings["hash_seed"] == 3
    write_replay(Path("replay.json"), call_pinned("3", record, spec))
    assert splitbrain("replay", "replay.json")["trace"]["recorded"] is True
    assert "recorded with PYTHONHASHSEED=3" in " ".join(repeat(read_replay(Path("replay.json"))).remarks)
    assert record(replace(spec, settings={})).case.settings == {"hash_seed": 0}
