"""Servers in TOML files: what is sent, what an answer means, and what a mistake in the file gets."""

import json
import socket
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import parse_qs, unquote

import pytest

from splitbrain.errors import UsageError
from splitbrain.plugins import allowed_code, registry
from splitbrain.servers import Failed
from splitbrain.servers.described.calls import DescribedSession, Reply, UnclearAnswerError, interpret
from splitbrain.servers.described.form import Answer, CallTable
from splitbrain.systems.system import claims_service_with

DOCS = Path(__file__).parents[2] / "docs"
HOSTILE = """a b'"; touch hit $(touch hit) `touch hit` ${key} &/?#%+\\\n\u00e9"""
FILE = """\
port = 1
start = "server ${address}"
[read]
run = "cli get ${key}"
value = '(\\d+)'
absent = '^$'
[write]
put = "http://${address}/${key}"
ok = "OK"
"""


def loaded(tmp_path, text, encoding="utf-8"):
    (tmp_path / "db.toml").write_bytes(text.encode(encoding))
    return registry.find("systems", str(tmp_path / "db.toml"))


def test_a_key_is_one_argument_whatever_it_contains(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    call = CallTable(run="""sh -c 'printf %s "$#:$1"' sh key=${key}""", value="(?s)(.*)")
    assert DescribedSession({}, 30).perform(call, key=HOSTILE) == f"1:key={HOSTILE}"
    assert not list(tmp_path.iterdir())


@pytest.fixture
def echo():
    """Yield the port of a server that answers with the path and the body of a request."""

    class Echo(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"])).decode()
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write(json.dumps([self.path, body]).encode())

    with HTTPServer(("127.0.0.1", 0), Echo) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server.server_port
        server.shutdown()


@pytest.mark.parametrize(
    ("body", "headers", "decode"),
    [
        ('{"v": "${value}"}', {}, lambda body: json.loads(body)["v"]),
        ("[${value|json}]", {}, lambda body: json.loads(body)[0]),
        ("v=${value}", {"content-type": "application/x-www-form-urlencoded"}, lambda b: parse_qs(b)["v"][0]),
        ("${value}", {}, str),
    ],
)
def test_keys_and_values_are_encoded_for_their_place_in_a_request(echo, body, headers, decode):
    call = CallTable(post="http://${address}:${port}/kv/${key}", body=body, headers=headers, value="(.*)")
    session = DescribedSession({"address": "127.0.0.1", "port": echo}, 30)
    path, sent = session.perform(call, key=HOSTILE, value=HOSTILE)
    session.close()
    assert [unquote(each) for each in path.split("/")] == ["", "kv", HOSTILE]
    assert decode(sent) == HOSTILE


def test_what_was_never_sent_has_failed_and_what_timed_out_is_unknown():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(Failed, match="no connection"):
            DescribedSession({}, 30).perform(
                CallTable(get=f"http://127.0.0.1:{closed.getsockname()[1]}/", ok="")
            )
    with pytest.raises(Failed, match="can't be run"):
        DescribedSession({}, 30).perform(CallTable(run="/nowhere/cli", ok=""))
    with pytest.raises(TimeoutError):
        DescribedSession({}, 0.05).perform(
            CallTable(run=[sys.executable, "-c", "import time; time.sleep(60)"], ok="")
        )


READ = CallTable(value=r"v=(\w+)", absent=Answer(status=404), failed=Answer("no leader", 503))
CAS = CallTable(ok="yes", refused="no")


@pytest.mark.parametrize(
    ("call", "status", "text", "result"),
    [
        (READ, 200, "v=7", 7),
        (READ, 200, "v=seven", "seven"),
        (READ, 404, "v=7", None),
        (READ, 503, "no leader", Failed),
        (READ, 503, "v=7", UnclearAnswerError),
        (READ, 200, "", UnclearAnswerError),
        (CAS, 200, "yes", True),
        (CAS, 200, "no", False),
        (CAS, 200, "yes and no", UnclearAnswerError),
        (CallTable(value="(.+)", decode="base64"), 200, "MTI=", 12),
        (CallTable(ok=r"^\[.*\]$", values=r"(\d+)"), 200, "[1, 2]", [1, 2]),
        (CallTable(ok=r"^\[.*\]$", values=r"(\d+)"), 200, "[]", []),
        (CallTable(ok=r"^\[.*\]$", values=r"(\d+)"), 200, "error 42", UnclearAnswerError),
    ],
)
def test_an_answer_means_what_exactly_one_pattern_says(call, status, text, result):
    reply = Reply(status, status == 200, text)
    if isinstance(result, type):
        with pytest.raises(result):
            interpret(call, reply)
    else:
        assert repr(interpret(call, reply)) == repr(result)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("port = 1\n", "", "needs `port`"),
        ("port = 1", "prot = 1", "did you mean port"),
        ("port = 1", "port = ", "db.toml:1:"),
        ("${address}", "${adress}", "`start` uses the unknown variable ${adress} (did you mean address?)"),
        ("server ", "server '", "`start` can't be split"),
        ("get ${key}", "get ${value}", "`run` of [read] uses the unknown variable ${value}"),
        ("get ${key}", "get ${key", "without its `}`"),
        ("get ${key}", "get ${key|hex}", "unknown filter 'hex'"),
        ("cli get ${key}", "bash -ec 'cli get ${key}'", "into a shell script"),
        ("cli get ${key}", "env /bin/bash -o pipefail -c 'cli get ${key}'", "into a shell script"),
        ('cli get ${key}"', 'sh"\nstdin = "cli get ${key}"', "into a shell script"),
        ("absent = '^$'\n", "", "[read] needs `absent`"),
        ("'(\\d+)'", "'\\d+'", "needs a capture group"),
        ("'(\\d+)'", "'(\\d+'", "`value` of [read] is not a regular expression"),
        ('ok = "OK"', 'ok = "OK"\nrefused = "NO"', "[write] can't have `refused`"),
        ('ok = "OK"', 'ok = "OK"\nrun = "cli"', "exactly one of"),
        ('ok = "OK"', 'ok = "OK"\nnodes = 3', "Move it above the first [table]"),
        ("http://${address}/", "http://example.invalid/", "must begin with http://${address}"),
        ("[write]", "[add]", "does not define all operations of any workload"),
    ],
)
def test_a_mistake_gets_one_sentence_that_names_its_place(tmp_path, old, new, words):
    assert old in FILE
    with pytest.raises(UsageError) as raised:
        loaded(tmp_path, FILE.replace(old, new, 1))
    assert words in str(raised.value)
    assert "db.toml" in str(raised.value)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_is_a_system_as_editors_save_it_and_its_reference_finds_it_again(tmp_path, encoding):
    found = loaded(tmp_path, FILE.replace("\n", "\r\n"), encoding)
    assert (found.value.name, found.value.workloads) == ("db", ("read-write",))
    assert registry.find("systems", found.reference).value.port == 1


def test_a_file_names_commands_so_it_is_loaded_only_if_the_user_named_it(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    with allowed_code.guard(["replay", "a-run"]), pytest.raises(UsageError, match="--allow"):
        loaded(tmp_path, FILE)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "db.toml").rename("DB.TOML")
    with allowed_code.guard(["run", "DB.TOML"]):
        assert registry.find("systems", "DB.TOML").name == "DB"


def test_the_example_of_the_manual_has_the_workloads_of_its_operations():
    example = DOCS / "examples" / "etcd.toml"
    assert registry.find("systems", str(example)).value.workloads == ("register", "read-write")


def test_a_failure_under_another_status_is_told_what_it_lacks():
    call = CallTable(get="http://x", ok="OK", failed="no leader")
    with pytest.raises(UnclearAnswerError, match="needs `status = 503`"):
        interpret(call, Reply(503, success=False, text="no leader"))


def test_a_file_says_how_many_nodes_of_each_role_its_system_needs(tmp_path):
    file = tmp_path / "shards.toml"
    file.write_text(
        '[roles.gateway]\nstart = "gateway"\nport = 7000\nnodes = 3\nserves = "any"\n'
        '[roles.shard]\nstart = "shard"\nnodes = 3\n'
        '[read]\nrun = "get"\nvalue = "(.+)"\nabsent = { status = 1 }\n'
        '[write]\nrun = "put"\nok = { status = 0 }\n'
    )
    system = registry.find("systems", str(file)).value
    members = system.members()
    assert claims_service_with(system, members, {"gateway2", "shard1", "shard2", "shard3"})
    assert not claims_service_with(system, members, {"gateway1", "gateway2", "gateway3", "shard1", "shard2"})
