"""A project has a marked secret in ten places. None may be found in anything that leaves the machine."""

import base64
import gzip
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
import zlib
from contextlib import ExitStack
from pathlib import Path

import pytest

from splitbrain.main import main
from tests.backends.hosts.conftest import servers_in
from tests.backends.hosts.machines import EquippedMachines
from tests.fixtures.command import EXAMPLES, call
from tests.servers.own_servers import dead_port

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
def project(tmp_path, monkeypatch, require):
    require("git")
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
    return project


@pytest.fixture
def equipped_machine(tmp_path_factory, require):
    require("sshd", "ip", "sudo", "nft")
    with servers_in(tmp_path_factory.mktemp("equipped"), 1, EquippedMachines) as made:
        yield made


@pytest.fixture
def failed(project, monkeypatch):
    """Return a failed run of the project. The variables are gone by then, as in another shell."""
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


def test_a_dask_worker_logs_stores_and_returns_no_secret(project, tmp_path, wait_until):
    setting = 'settings = {password = "planted-secret-setting-1"}'
    test = f'system = "./secure.py:Secure"\non = "local"\nfaults = "none"\ntime-limit = 2\n{setting}'
    Path("night.toml").write_text(f"runs = 1\nseed = 1\nshrink = 0\ncanary = []\n[[tests]]\n{test}\n")
    (home := tmp_path / "worker").mkdir()
    (home / "tmp").mkdir()
    own = {"XDG_STATE_HOME": str(home / "state"), "TMPDIR": str(home / "tmp")}
    with dead_port() as port:
        address = f"tcp://127.0.0.1:{port}"
    scheduler = ("scheduler", "--host", address, "--no-dashboard", "--dashboard-address", "127.0.0.1:0")
    worker = ("worker", address, "--host", "127.0.0.1", "--no-dashboard", "--no-nanny", "--nthreads", "1")
    with ExitStack() as running:
        for words in (scheduler, worker):
            log = running.enter_context((home / f"{words[0]}.log").open("wb"))
            command = [sys.executable, "-m", "dask", *words]
            process = subprocess.Popen(command, env=os.environ | VARIABLES | own, stdout=log, stderr=log)
            running.enter_context(process)
            running.callback(process.terminate)
        night = splitbrain("campaign", "night.toml", "--cluster", address, "--allow", ".")
        assert night.code == 1, night
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("splitbrain.spec.code_identity._own_source", lambda: "another")
            assert main(["campaign", "night.toml", "--cluster", address, f"--store={tmp_path}/new"]) == 64
        wait_until(lambda: b"Compute Failed" in (home / "worker.log").read_bytes())
    assert holders(home) == []
    assert MARK.decode() not in night.out + night.err
    assert {Path(file).name for file in holders("store")} == {"secure.py", "local_settings.py"}
    assert splitbrain("replay", "store/secure/latest", "--once").code == 1
    assert splitbrain("runs", "mask").code == 0
    assert holders("store") == []


def test_a_host_gets_a_private_file_only_if_it_is_shipped(project, equipped_machine, monkeypatch):
    for name, value in VARIABLES.items():
        monkeypatch.setenv(name, value)
    words = ("--setting", "password=planted-secret-setting-1", "--faults", "none", "--time-limit", "2")
    words = ("run", "./secure.py:Secure", *words, "--rate", "50", *equipped_machine.options("root"))
    refused = splitbrain(*words)
    assert refused.code == 64
    assert "ship" in refused.err
    Path("secure.py").write_text(
        ADAPTER.replace(", *files]", ', "/dev/null", "/dev/null", "/dev/null", "-"]')
    )
    assert splitbrain(*words).code == 1
    assert holders(equipped_machine.folder / "h1/var/tmp") == []


def test_a_container_gets_no_private_file(project, tmp_path, require):
    require("buildah")
    Path("secure.py").write_text(re.sub(r"AUDIT = .*", "", ADAPTER))
    Path("splitbrain-1-py3-none-any.whl").touch()
    setting = ("--setting", "password=planted-secret-setting-1")
    job = ("ci", "container", "--install", "./splitbrain-1-py3-none-any.whl", "--output", "Containerfile")
    written = splitbrain(*job, "./secure.py:Secure", "--", *setting)
    assert written.code == 0, written
    shutil.copy("Containerfile", tmp_path / "generated")
    Path("Containerfile").write_text("FROM scratch\nCOPY . /\n")
    storage = ("--root", tmp_path / "images", "--runroot", tmp_path / "running", "--storage-driver", "vfs")
    build = ("build", "--isolation", "chroot", "--output", tmp_path / "image", "-f", "Containerfile", ".")
    subprocess.run(["buildah", *storage, *build], check=True, capture_output=True)
    shutil.copy(tmp_path / "generated", tmp_path / "image")
    assert (tmp_path / "image/secure.py").exists()
    assert holders(tmp_path / "image") == []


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


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts a server as another user")
def test_a_server_with_a_user_is_replayed_from_its_copy_in_a_private_store(monkeypatch):
    with tempfile.TemporaryDirectory() as project:
        Path(project).chmod(0o755)
        monkeypatch.chdir(project)
        splitbrain("init", "mydb.py")
        adapter = Path("mydb.py").read_text().replace('"python3"', '"/usr/bin/python3"')
        Path("mydb.py").write_text(adapter.replace("nodes = 1", 'user = "nobody"\n    nodes = 1'))
        server = Path("mydb_server.py")
        server.write_text(f"import os\nassert os.getuid()\n{server.read_text()}")
        assert splitbrain("run", "./mydb.py:Mydb", "--faults=none", "--time-limit=2").code == 0
        for file in Path().glob("mydb*.py"):
            file.unlink()
        assert Path("store").stat().st_mode & 0o077 == 0
        replayed = splitbrain("replay", "store/mydb/latest", "--once")
        assert replayed.code == 0, replayed
