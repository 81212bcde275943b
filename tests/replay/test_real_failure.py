"""Whether a failure of real servers is gone, and what its run keeps."""

import dataclasses
import json
import shutil
import subprocess
import sys
from datetime import UTC, datetime

import pytest
from msgspec.structs import replace

from splitbrain.agent.servers.executed import Executed
from splitbrain.agent.servers.imported import imported_files
from splitbrain.backends.events import DiskPoint
from splitbrain.errors import UsageError
from splitbrain.faults.plan import Plan, PlannedFault, Trigger
from splitbrain.main import main
from splitbrain.plugins import allowed_code, registry
from splitbrain.search.replay.moved_calls import Aims
from splitbrain.search.replay.real_failure import Rate, passes_needed, repeat_failure
from splitbrain.simulation.stored_run import keep_case
from splitbrain.spec.code_identity import CodeIdentity, identify
from splitbrain.spec.record import stored_record, write_record
from splitbrain.store.directory import RunDirectory
from splitbrain.store.findings.catalog import findings_of_store
from splitbrain.store.findings.nights import Night
from splitbrain.verdict import SanityCheck, Verdict
from tests.campaign.test_weeks import make_nights_short
from tests.campaign.tin import failing_cases, write_tin
from tests.servers.test_runs import plan, splitbrain

SERVER = """\
import os, socketserver, sys
from http.server import BaseHTTPRequestHandler

print("started as", *sys.argv[2:])
open("journal", "w").write("kept")
data, lies = {}, not os.path.exists(os.path.dirname(__file__) + "/luck")

class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        _, key, *value = self.path.split("/")
        if value and not lies:
            data[key] = value[0]
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(b"ok" if value else data.get(key, "none").encode())

socketserver.TCPServer.request_queue_size = 64
socketserver.TCPServer((sys.argv[1], 8000), Handler).serve_forever()
"""
ADAPTER = """\
nodes = 1
port = 8000
start = "PYTHON ${here}/server.py ${address} ${index} [${peers}]"
[read]
get = "http://${address}:${port}/${key}"
value = '^(\\d+)$'
absent = '^none$'
[write]
get = "http://${address}:${port}/${key}/${value}"
ok = '^ok$'
"""


def test_a_rarer_failure_needs_more_passes():
    assert [passes_needed(Rate(failed=failed, runs=runs)) for failed, runs in ((5, 6), (1, 1), (3, 10))] == [
        8,
        13,
        21,
    ]


def test_only_what_was_named_for_an_own_run_may_be_edited(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    files = named, claimed = tmp_path / "named.py", tmp_path / "claimed.py"
    with allowed_code.guard(["run", f"{named}:Mine"]):
        allowed_code.remember_own_run("own", files)

    def replay(run, file):
        file.write_text(f"# {file.name}, edited for {run}")
        with allowed_code.guard(["replay", run]):
            allowed_code.trust_own_run(run, files)
            allowed_code.admit(file, file)

    replay("own", named)
    for run, file in (("foreign", named), ("own", claimed)):
        with pytest.raises(UsageError, match="--allow"):
            replay(run, file)


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.needs("git")
@pytest.mark.timeout(600)
def test_a_failure_is_gone_only_after_an_edit_and_enough_passes(tmp_path):
    def made(*words, code):
        ended = splitbrain(*words, "--json", folder=tmp_path)
        assert ended.returncode == code, ended.stdout + ended.stderr
        document = json.loads(ended.stdout)
        return Verdict.from_json(document), RunDirectory(tmp_path / document["run"])

    def answer(repetition):
        """Let one real run stand for all repetitions."""
        found = repeat_failure(failed, lambda: repetition, print)
        now = found.repetitions
        return (
            now.result,
            found.verdict.exit_code,
            (now.failed, now.runs),
            (now.before.failed, now.before.runs),
        )

    (tmp_path / "server.py").write_text(SERVER)
    (tmp_path / "db.toml").write_text(
        ADAPTER.replace("PYTHON", shutil.which("python3", path="/usr/bin") or sys.executable)
    )
    subprocess.run("git init -q && git add .", shell=True, cwd=tmp_path, check=True)
    _, failed = made("run", "./db.toml", "--plan", plan(tmp_path, duration=1.0), code=1)
    assert (failed.nodes / "n1/node.log").read_text().startswith("started as 0 []\n")
    assert (failed.nodes / "n1/node.times").stat().st_size
    assert (failed.nodes / "n1/data/journal").read_text() == "kept"
    assert "still there: it showed in 1 of 1 runs" in made("replay", failed.path, code=1)[0].reason

    (tmp_path / "luck").touch()
    (tmp_path / "README.md").write_text("A change of the checkout is none of the code.")
    subprocess.run(["git", "add", "README.md"], cwd=tmp_path, check=True)
    lucky = made("replay", failed.path, "--once", code=0)
    assert not (lucky[1].nodes / "n1/data").exists()
    assert answer(lucky) == ("unchanged", 2, (0, 11), (2, 3))

    (tmp_path / "server.py").write_text(SERVER.replace(" and not lies", ""))
    hurried, mended = made("replay", failed.path, "--time-limit", "0.1", code=2)
    assert "It takes 11 passes" in hurried.reason
    assert answer((Verdict.from_json(mended.read("verdict.json")), mended)) == ("gone", 0, (0, 11), (2, 3))

    (tmp_path / "server.py").write_text(SERVER.replace('data.get(key, "none")', '"987654321"'))
    assert "This is another failure" in made("replay", failed.path, code=1)[0].reason


@pytest.mark.parametrize(
    "files",
    [
        {"main.py": "import os, table as t", "table.py": "from db import (\n  log,\n)", "db/log.py": ""},
        {"main.py": "import db.a", "db/__init__.py": "", "db/a.py": "from .b import c", "db/b.py": ""},
        {"main.js": "require('./lib/log')", "lib/log.js": "import x from '../db'", "db/index.js": ""},
    ],
)
def test_the_modules_that_a_script_imports_are_seen_and_no_others(tmp_path, files):
    for name, source in (files | {"unused.py": "", "os.py": ""}).items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(source)
    found = imported_files([tmp_path / next(iter(files))], [tmp_path], lambda _: True)
    assert set(found) == {tmp_path / name for name in files}


@pytest.mark.parametrize("words", [["main.py"], ["-m", "main"]])
def test_the_modules_of_a_running_script_are_part_of_its_code(tmp_path, words):
    (tmp_path / "main.py").write_text("import table\nprint(flush=True)\ninput()")
    (tmp_path / "table.py").touch()
    pipe = subprocess.PIPE
    with subprocess.Popen([sys.executable, *words], cwd=tmp_path, stdin=pipe, stdout=pipe) as script:
        script.stdout.readline()
        files = Executed(tmp_path / "node", []).files_of([script.pid], sys.executable)
        script.communicate(b"\n")
    assert str(tmp_path / "table.py") in files


def calls(*effects):
    return [DiskPoint(effect, "", seen=9, serving=9) for effect in effects]


@pytest.mark.parametrize(
    ("now", "has_fired", "aimed_at"),
    [
        (calls("write state", "write log"), True, set()),
        (calls("write state", "write log"), False, set()),
        (calls("write state", "write log", "write copy"), True, {"write copy"}),
        (calls("write next", "write log"), False, {"write next", "write log"}),
    ],
)
def test_a_replay_aims_at_the_calls_to_which_a_bug_may_have_moved(now, has_fired, aimed_at):
    kill = PlannedFault("crash", "kill", 0.1, when=Trigger("write state"))
    aims = Aims(Plan(1, 2.0, faults=(kill,)), calls("write state", "write log"))
    aims.look(now, has_fired=has_fired)
    assert {aims.plan_for(aim).faults[0].when.effect for aim in aims.passes} == aimed_at
    assert aims.are_covered is not bool(aimed_at)


@pytest.fixture
def stored(tmp_path):
    """A failed run and its verdict. A simulated one will do, since only its record is read."""
    case = next(failing_cases(write_tin(tmp_path, "forgets"), "LIN"))
    return keep_case(case, tmp_path / "store", datetime.now(UTC))


@pytest.mark.slow
@pytest.mark.parametrize(("is_renamed", "state"), [(False, "gone"), (True, "new")])
def test_only_a_replay_of_todays_code_is_recorded_with_its_finding(
    stored, tmp_path, monkeypatch, is_renamed, state
):
    make_nights_short(monkeypatch)
    monkeypatch.chdir(tmp_path)
    write_tin(tmp_path)
    if is_renamed:
        (tmp_path / "tin.py").rename("other.py")
        assert main(["findings", "replay", "--allow=."]) == 2
        assert main(["findings", "replay", "--allow=.", "--pass-unseen"]) == 2  # a refusal is no pass
    assert main(["replay", str(stored[1].path / "replay.json"), "--allow=."]) == is_renamed
    (finding,) = findings_of_store(tmp_path / "store")
    assert (finding.state, any(night.is_failing for night in finding.nights)) == (state, False)


@pytest.mark.costly
@pytest.mark.parametrize(("bugs", "is_told"), [(["forgets"], True), ([], False)])
def test_a_replay_says_before_its_runs_that_it_sees_no_change(stored, tmp_path, bugs, is_told):
    said = []

    def run_again():
        said.append("a run")
        return stored

    tested = identify([registry.find("systems", write_tin(tmp_path, "forgets")).value])
    write_record(stored[1], replace(stored_record(stored[1]), tested=tested))
    system = registry.find("systems", write_tin(tmp_path, *bugs)).value
    repeat_failure(stored[1], run_again, said.append, system=system)
    assert any("`ship`" in sentence for sentence in said[: said.index("a run")]) is is_told


@pytest.mark.costly
@pytest.mark.parametrize(("bug_is_at", "result"), [("write 9", "reproduced"), (None, "gone")])
def test_a_bug_is_not_gone_before_each_new_call_was_struck(stored, tmp_path, bug_is_at, result):
    violated, failed = stored
    kill = PlannedFault("crash", "kill", 0.1, when=Trigger("write state"))
    record = stored_record(failed)
    spec = replace(record.spec, plan=Plan(1, 2.0, faults=(kill,)))
    record = replace(record, tested=CodeIdentity(files={"db.py": "broken"}), spec=spec)
    write_record(failed, record)
    # The fix has put more calls in the place of the recorded one than it takes passes.
    fixed = RunDirectory(shutil.copytree(failed.path, tmp_path / "fixed"))
    outcome = replace(record.outcome, crash_points=tuple(calls(*(f"write {n}" for n in range(10)))))
    write_record(fixed, replace(record, tested=CodeIdentity(files={"db.py": "fixed"}), outcome=outcome))
    passed = dataclasses.replace(violated, valid=True, checks=(), gates=())
    missed = dataclasses.replace(passed, gates=[SanityCheck("triggers-fired", held=False)])

    def run_plan(aimed):
        return (violated if aimed.faults[0].when.effect == bug_is_at else passed), fixed

    answer = repeat_failure(failed, lambda: (missed, fixed), print, run_plan=run_plan)
    assert answer.repetitions.result == result


@pytest.mark.costly
def test_a_job_may_pass_a_finding_that_was_replayed_and_not_seen(stored, tmp_path, monkeypatch):
    def not_seen(_store, due, **_):
        return Night(finding=due.finding.id, started="2027-01-01", change="not seen", tries=3)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("splitbrain.campaign.retests.replay_finding", not_seen)
    assert [main(["findings", "replay", "--allow=.", *more]) for more in ([], ["--pass-unseen"])] == [2, 0]
