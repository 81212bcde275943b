"""A project has a marked secret in ten places. None may be found in anything that leaves the machine."""

import base64
import gzip
import io
import json
import os
import re
import shutil
import subprocess
import zipfile
import zlib
from pathlib import Path

import pytest

from tests.fixtures.command import EXAMPLES, call

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

MARK = b"planted-secret"
ADAPTER = """
import os
from pathlib import Path

import local_settings
from mydb import Mydb

HERE = Path(__file__).parent
AUDIT = "postgresql://audit:planted-secret-in-code-1@localhost/audit"


class Secure(Mydb):
    settings = {"password": ""}

    def start(self, node):
        assert self.settings["password"].endswith("-setting-1"), "the wrong password"
        files = [HERE / ".env", HERE / "certs/server.key", HERE / "license.txt", HERE / "generated.conf"]
        return [*super().start(node), "--password", self.settings["password"], *files]

    def environment(self, node):
        return {name: os.environ.get(name, "") for name in ("DATABASE_URL", "API_TOKEN")}

    def write(self, db, key, value):
        if value % 7 == 0:
            raise RuntimeError(f"refused for {os.environ.get('API_TOKEN')}")
        return super().write(db, key, value)
"""
CHATTER = """
import os, sys
print(*sys.argv, os.environ["DATABASE_URL"], os.environ["API_TOKEN"])
print(*(open(name).read() for name in sys.argv[-4:-1]), flush=True)
open("remembered", "w").write(os.environ["API_TOKEN"])
"""
PRIVATE = {
    ".env": "STRIPE_KEY=planted-secret-in-dotenv-1\n",
    "certs/server.key": "planted-secret-in-key-1\n",
    "license.txt": "planted-secret-unreadable-1\n",
    "generated.conf": "planted-secret ignored\n",
    "local_settings.py": "# planted-secret imported\n",
}
VARIABLES = {
    "DATABASE_URL": "postgresql://app:planted-secret-in-url-1@db/app",
    "API_TOKEN": "planted-secret-var-1",
}


def holds_mark(content):
    if content.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            return any(holds_mark(archive.read(name)) for name in archive.namelist())
    if content.startswith(b"\x1f\x8b"):
        return holds_mark(gzip.decompress(content))
    packed = re.findall(rb'"(eJ[A-Za-z0-9+/]+=*)"', content)
    return MARK in content or any(MARK in zlib.decompress(base64.b64decode(each)) for each in packed)


def holders(folder):
    files = [file for file in Path(folder).rglob("*") if file.is_file()]
    assert files
    return [str(file) for file in files if holds_mark(file.read_bytes())]


def splitbrain(*words, cwd=None):
    return call(words, json_output=False, cwd=cwd)


@pytest.fixture
def failed(tmp_path, monkeypatch):
    """Make the project, and return its failed run. The variables are gone by then, as in another shell."""
    (project := tmp_path / "shop").mkdir()
    monkeypatch.chdir(project)
    subprocess.run(["git", "init", "-q"], check=True)
    splitbrain("init", "mydb.py")
    server = Path("mydb_server.py")
    losing = '            elif int(new) % 5 == 0:\n                return self.answer(200, "")\n'
    text = server.read_text().replace("\n            else:\n", f"\n{losing}            else:\n")
    server.write_text(text.replace("\nlock = Lock()", f"{CHATTER}lock = Lock()"))
    Path("secure.py").write_text(ADAPTER)
    Path("certs").mkdir()
    for name, content in PRIVATE.items():
        Path(name).write_text(content)
    Path("license.txt").chmod(0o600)
    Path(".gitignore").write_text("generated.conf\nlocal_settings.py\n")
    with monkeypatch.context() as shell:
        for name, value in VARIABLES.items():
            shell.setenv(name, value)
        quick = ("--on", "local", "--faults", "none", "--time-limit", "2", "--rate", "50", "--seed", "1")
        setting = ("--setting", "password=planted-secret-setting-1")
        ended = splitbrain("run", "./secure.py:Secure", *setting, *quick, "--junit", "junit.xml")
    assert ended.code == 1, ended
    assert MARK.decode() not in ended.out + ended.err + Path("junit.xml").read_text()
    return Path("store/secure/latest").resolve()


def test_no_secret_is_in_an_issue_the_pages_or_a_masked_store(failed, tmp_path):
    assert failed.parents[1].stat().st_mode & 0o077 == 0
    said = splitbrain("report", failed, "--issue", "issue").err
    assert holders("issue") == []
    assert all(f"code/{name}" in said for name in PRIVATE)
    assert "API_TOKEN" in said
    assert "## Withheld" in Path("issue/issue.md").read_text()
    for own in (tmp_path, Path.home() / "."):
        assert subprocess.run(["grep", "-rlF", f"{own}/", "issue"], check=False).returncode == 1
    assert splitbrain("serve", "--html", "pages").code == 0
    assert list(Path("pages").glob("*.zip"))
    assert holders("pages") == []
    assert holders("store")
    assert "data/remembered" in " ".join(splitbrain("runs", "mask").out.split())
    assert holders("store") == []


def test_a_replay_has_its_secrets_here_and_asks_for_them_elsewhere(failed, tmp_path, monkeypatch):
    assert splitbrain("replay", failed, "--once").code == 1
    splitbrain("report", failed, "--issue", tmp_path / "issue")
    shutil.rmtree(Path.cwd())
    monkeypatch.chdir(tmp_path / "issue")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "another user"))
    replay = ("replay", ".", "--once", "--allow", "code")
    asked = splitbrain(*replay)
    assert asked.code == 64
    assert set(re.findall(r"code/([\w./]*\w)", asked.err)) == {*PRIVATE, "secure.py"}
    for name in PRIVATE:
        Path("code", name).parent.mkdir(exist_ok=True)
        Path("code", name).touch()
    adapter = Path("code/secure.py")
    adapter.write_text(re.sub(r"\[secret .*?\]", "theirs", adapter.read_text()))
    assert "set SPLITBRAIN_SECRET_PASSWORD to" in splitbrain(*replay).err
    monkeypatch.setitem(os.environ, "SPLITBRAIN_SECRET_PASSWORD", "their-setting-1")
    assert splitbrain(*replay).code == 1


def test_a_secret_among_the_values_of_a_history_is_masked_and_the_run_still_checks(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = call(
        ["run", "quorum-kv", "--on", "sim", "--bug", "small-quorum", "--rate", "60", "--seed", "1"]
    ).run
    events = map(json.loads, (run / "history.jsonl").read_text().splitlines())
    word = next(event["f"] for event in events if event.get("process") == "nemesis")
    key = max(re.findall(r'"key": ?"([^"]+)"', (run / "history.jsonl").read_text()), key=len)
    monkeypatch.setenv("A_TOKEN", key)
    monkeypatch.setenv("A_PASSWORD", word)
    before = call(["check", run])
    splitbrain("report", run, "--issue", "issue")
    assert key not in Path("issue/history.jsonl").read_text()
    after = call(["check", "issue"])
    assert (after.code, after.kinds) == (before.code, before.kinds) == (1, {"LIN"})
    assert splitbrain("verify", "issue").code == splitbrain("verify", run).code


def test_the_replay_file_of_an_issue_names_only_its_own_copy_of_the_code(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    system = f"{EXAMPLES}/volatile.py:Volatile"
    run = call(["run", system, "--on", "sim", "--faults", "kill", "--time-limit", "10", "--seed", "1"]).run
    splitbrain("report", run, "--issue", "issue")
    assert (
        json.loads(Path("issue/replay.json").read_text())["case"]["system"] == "./code/volatile.py:Volatile"
    )
    assert splitbrain("replay", "replay.json", "--allow", "code", cwd="issue").code == 1
