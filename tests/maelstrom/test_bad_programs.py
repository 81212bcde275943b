"""A program that can't be tested gets one sentence that says why, and never a verdict on its consistency."""

from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.plugins.allowed_code import admit_program, guard

pytestmark = pytest.mark.cluster

ECHO = "for message, body in messages(): reply(message, echo=body['echo'])"


def after_five(action):
    return f"""
        for number, (message, body) in enumerate(messages()):
            if number == 5 and me == "n1":
                {action}
            reply(message, echo=body["echo"])
    """


@pytest.mark.parametrize(
    ("source", "code", "words"),
    [
        (
            "print('Starting up', flush=True); input(); input()",
            64,
            ["line 1", "'Starting up', which is not JSON", "standard error"],
        ),
        (
            "print('no config', file=sys.stderr); sys.exit(7)",
            64,
            ["exit status 7 before it answered `init`", "no config"],
        ),
        (
            after_five("print(json.dumps({'dest': 'n0'}), flush=True)"),
            2,
            ["n1 printed on line 7", "no object as `body`"],
        ),
        (
            "for message, _ in messages(): sys.exit('no handler')",
            2,
            ["exit status 1 when it got `echo`", "no handler"],
        ),
        (
            "for message, _ in messages(): reply(message, type='error', code=10)",
            2,
            ["`echo` with error 10", "not seem to support"],
        ),
    ],
    ids=["chatter", "ends at once", "no message", "ends at a request", "refuses"],
)
@pytest.mark.slow
def test_a_program_that_breaks_the_protocol_or_refuses_the_workload_is_undecided(
    run, program, source, code, words
):
    ended = run(program(source), "echo", "--time-limit", 100)
    assert (ended.code, ended.verdict["valid"]) == (code, "unknown"), ended.reason
    assert all(each in ended.reason for each in words), ended.reason


@pytest.mark.costly
def test_a_program_that_ends_at_the_topology_does_not_support_broadcast(run, program):
    ended = run(program(ECHO), "broadcast")
    assert ended.code == 2
    assert all(each in ended.reason for each in ("`topology`", "not seem to support", "KeyError")), (
        ended.reason
    )


@pytest.mark.costly
def test_a_program_that_does_not_flush_is_told_to(run, program):
    ended = run(program("print('{}'); sys.stdin.read()"), "echo", "--setting", "init_timeout=0.3")
    assert ended.code == 64
    assert "Flush standard output" in ended.reason


@pytest.mark.costly
def test_a_program_that_ends_in_mid_work_has_crashed(run, program):
    ended = run(program(after_five("sys.exit('out of luck')")), "echo")
    [crash] = [each for each in ended.verdict["violations"] if each["kind"] == "CRASH"]
    assert (crash["evidence"]["status"], crash["evidence"]["log"]) == ("exit status 1", "out of luck")


@pytest.mark.slow
def test_a_malformed_reply_and_an_unknown_destination_are_named(run, program):
    ended = run(
        program("for message, _ in messages(): send('n7', {'type': 'hi'}); reply(message, uid=1)"),
        "unique-ids",
    )
    assert ended.code == 2
    remarks = " ".join(ended.verdict["remarks"])
    assert "expected a field `id`" in remarks
    assert "there is no node or service 'n7'" in remarks


@pytest.mark.parametrize(
    ("content", "mode", "words"),
    [
        (None, 0, "does not exist"),
        (b"#!/bin/sh\n", 0o644, "chmod +x"),
        (b"print(1)\n", 0o755, "must begin with a line such as #!"),
        (b"#!/bin/sh\r\ncat\r\n", 0o755, "Windows line endings"),
        (b"#!/no/such/ruby\n", 0o755, "'/no/such/ruby' on line 1"),
    ],
)
def test_a_file_that_cannot_be_run_is_refused_before_anything_starts(run, content, mode, words):
    if content is not None:
        Path("node").write_bytes(content)
        Path("node").chmod(mode)
    ended = run("./node", "echo")
    assert (ended.code, words in ended.reason) == (64, True), ended.reason
    assert not Path("store").exists()


@pytest.mark.parametrize(
    ("flags", "words"),
    [
        ("--faults clock-skew --time-limit 9", "can't have the fault clock-skew"),
        ("--setting topology=tree5", "did you mean tree"),
        ("--setting latency=-1", "latency must be from 0"),
        ("--setting args=[1]", "a list of strings"),
        ("--concurrency 1", "at least 2"),
    ],
)
def test_what_a_program_cannot_have_is_refused(run, program, flags, words):
    ended = run(program(ECHO), "broadcast", *flags.split())
    assert (ended.code, words in ended.reason) == (64, True), ended.reason


@pytest.mark.slow
def test_a_run_is_checked_without_its_program_and_repeated_only_with_an_allowed_one(
    run, splitbrain, program, monkeypatch, tmp_path
):
    kept = run(program(ECHO), "echo").run
    assert splitbrain("replay", kept).code == 0

    with Path("node").open("a") as file:
        file.write("\n# changed\n")
    assert splitbrain("replay", kept).code == 0, "its maker may try an edit"
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "another user"))
    refused = splitbrain("replay", kept)
    assert (refused.code, "--allow" in refused.reason) == (64, True), refused.reason
    assert splitbrain("replay", kept, "--allow", "node").code == 0

    Path("node").unlink()
    assert splitbrain("check", kept).code == 0
    assert splitbrain("replay", kept, "--allow", f"{kept}/code").code == 0, (
        "the run has a copy of its program"
    )


@pytest.mark.slow
def test_a_campaign_takes_an_executable_beside_its_plan(splitbrain, program):
    program("all_workloads.py")
    Path("plans").mkdir()
    Path("plans/night.toml").write_text("""
        runs = 2
        [[tests]]
        system = "../node"
        on = "local"
        workload = ["echo", "lin-kv"]
        nodes = 2
        time-limit = 1
        bounds = ["messages-per-operation<=50"]
    """)
    assert splitbrain("campaign", "plans/night.toml").code == 64
    ended = splitbrain("campaign", "plans/night.toml", "--allow", "node")
    assert ended.code == 0, ended.verdict


def test_a_program_is_allowed_with_the_arguments_that_it_was_run_with(program):
    node = Path(program(ECHO))
    with guard(["run", str(node)]):
        admit_program(node, ["one"])
    with guard(["replay", "somewhere"]):
        admit_program(node, ["one"])
        with pytest.raises(UsageError, match="--allow"):
            admit_program(node, ["another"])


ONE_WRONG_ANSWER = """
    logs, broken, answer = {}, sys.argv[1], json.loads(sys.argv[2])
    for number, (message, body) in enumerate(messages()):
        fields = {"offsets": {}, "id": number, "txn": body.get("txn")}
        if body["type"] == broken or str(number) == broken:
            fields = answer or {"txn": [[f, k, 7 if f == "r" else v] for f, k, v in body["txn"]]}
        elif body["type"] == "send":
            logs.setdefault(body["key"], []).append(body["msg"])
            fields = {"offset": len(logs[body["key"]]) - 1}
        elif body["type"] == "poll":
            fields = {"msgs": {k: [*enumerate(logs.get(k, []))][at:] for k, at in body["offsets"].items()}}
        reply(message, **fields)
"""
UNAVAILABLE = '{"type": "error", "code": 11}'


@pytest.mark.parametrize(
    ("workload", "broken", "answer", "words"),
    [
        ("kafka", "nothing", "null", None),
        ("kafka", "commit_offsets", UNAVAILABLE, "'never succeeded': ['commit_offsets']"),
        ("kafka", "list_committed_offsets", UNAVAILABLE, "'never succeeded': ['list_committed_offsets']"),
        ("kafka", "list_committed_offsets", '{"offsets": "garbage"}', "expected integers by key"),
        ("unique-ids", "3", '{"uid": 3}', "A reply was malformed"),
        ("txn-list-append", "txn", "null", "expected lists or null"),
    ],
)
@pytest.mark.slow
def test_no_run_passes_with_a_malformed_reply_or_a_request_that_never_succeeds(
    run, program, workload, broken, answer, words
):
    ended = run(program(ONE_WRONG_ANSWER), workload, "--nodes", 1, "--", broken, answer)
    [sanity_check] = [each for each in ended.verdict["gates"] if each["gate"] == "requests-answered"]
    assert ended.code == (2 if words else 0), ended.reason
    assert (words or "'types': 4") in f"{sanity_check['observed']} {ended.reason}"
