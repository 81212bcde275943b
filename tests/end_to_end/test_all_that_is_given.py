"""Secrets reach a server by every route, and it prints them. None may leave the machine."""

import json
import subprocess
from pathlib import Path

import pytest

from splitbrain.store.ignoring import ignore_in_git
from tests.end_to_end.test_harmless_values import splitbrain, unpacked

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SHELL = {
    "IN_PREPARE": "marmalade",
    "AT_RESTART": "Rj7-oin-4Tk9",
    "BLOB": "QmxvYjFsaW5lT25lQUJD\nWm9vMmxpbmVUd29ERUY3",
    "PHRASE": "velvet walrus hums",
    "ENCODED": "Bz5encodedFirst",
    "IN_SCRIPT": "Sc9#ipt!x2",
    "IN_XML": "Xm1&ttr<Qz77",
    "IN_LIST": "Li5t,Zu8w,Pq3v",
    "PIN": "58203947",
    "BY_CLIENT": "Cl1ent-only-83kd",
}
TRANSFORMED = ("ENCODED", "IN_XML", "BY_CLIENT")
"""These stand in no command or file as they are."""
IGNORED = "Ig7nored-in-a-file"
SECRETS = [*(part for value in SHELL.values() for part in value.splitlines()), IGNORED]
SECRETS += ["walrus", "Zu8w", "Qz77"]
ADAPTER = """
import base64, html, json, os, shlex
from pathlib import Path

from mydb import Mydb


def shell(name):  # so that only the commands and files tell what was read
    return os.environ[f"MY_{name}"]


class Given(Mydb):
    settings = {"broken": False}

    def prepare(self, node):
        return [["sh", "-c", 'echo "$0" > made', shell("IN_PREPARE")]]

    def files(self, node):
        encoded = base64.b64encode(b"admin:" + os.environ["ENCODED"].encode()).decode()
        return {
            "blob": shell("BLOB"),
            "db.yaml": f"unlock: '{shell('PHRASE')}'\\nworkers: {node.number + 3}\\n",
            "header": f"Basic {encoded}",
            "db.xml": f'<db zone="{html.escape(os.environ["IN_XML"])}"/>',
            "db.json": json.dumps({"door": int(shell("PIN")), "peer": f"{node.address}:{node.port + 1}"}),
        }

    def start(self, node):
        more = [node.home, Path(__file__).with_name("local.conf"), f"--zones={shell('IN_LIST')}"]
        more += [] if node.first_incarnation else ["--rejoin", shell("AT_RESTART")]
        script = f'export MARK={shlex.quote(shell("IN_SCRIPT"))}; exec "$@"'
        more += ["--broken"] * self.settings["broken"]
        return ["sh", "-c", script, "sh", *super().start(node), *more]

    def write(self, db, key, value):
        if value % 7 == 0:
            raise RuntimeError(f"refused {os.environ['BY_CLIENT']}")
        super().write(db, key, value)
"""
CHATTER = """
import base64, html, os, sys
from pathlib import Path
home, named = (Path(word) for word in sys.argv if word.endswith(("/home", "local.conf")))
print(sys.argv, os.environ["MARK"], Path("made").read_text(), named.read_text())
for name in ("blob", "db.yaml", "header", "db.xml", "db.json"):
    print((home / name).read_text())
print(html.unescape((home / "db.xml").read_text()))
print(base64.b64decode((home / "header").read_text().split()[1]), flush=True)
if "--broken" in sys.argv:
    sys.exit(f"can't start with {sys.argv}")
"""


def leaks(*places):
    files = [file for place in map(Path, places) for file in (place, *place.rglob("*")) if file.is_file()]
    assert files
    contents = {str(file): unpacked(file.read_bytes()) for file in files}
    return {
        (secret, name) for name, text in contents.items() for secret in SECRETS if secret.encode() in text
    }


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that runs the project's test. Only that command's shell has the secrets."""
    (project := tmp_path / "shop").mkdir()
    monkeypatch.chdir(project)
    splitbrain("init", "mydb.py")
    server = Path("mydb_server.py")
    losing = '            elif int(new) % 5 == 0:\n                return self.answer(200, "")\n'
    text = server.read_text().replace("\nlock = Lock()", f"{CHATTER}lock = Lock()")
    Path("given.py").write_text(ADAPTER)
    Path("local.conf").write_text(f"region {IGNORED}\n")
    Path(".gitignore").write_text("local.conf\n")
    subprocess.run(["git", "init", "-q"], check=True)

    def run(*more, loses=True):
        server.write_text(text.replace("\n            else:\n", f"\n{losing * loses}            else:\n"))
        quick = ("--on=local", "--time-limit=3", "--rate=50", "--seed=1", "--junit=junit.xml")
        with monkeypatch.context() as shell:
            for name, value in SHELL.items():
                shell.setenv(name if name in TRANSFORMED else f"MY_{name}", value)
            return splitbrain("run", "./given.py:Given", *quick, *more)

    return run


@pytest.mark.needs("git")
def test_nothing_that_a_node_is_given_leaves_unless_it_is_harmless(run):
    assert run("--faults=kill").code == 1
    assert {secret for secret, _ in leaks("store")} == set(SECRETS)
    splitbrain("report", "store/given/latest", "--issue", "issue")
    splitbrain("report", "store/given/latest", "--issue", "shared", "--share", "zones", "--share", "blob")
    assert splitbrain("serve", "--html", "pages").code == 0
    Path("runs.xml").write_text(splitbrain("runs", "--format", "junit").out)
    splitbrain("runs", "mask")
    assert leaks("issue", "pages", "junit.xml", "runs.xml", "store") == set()
    issue = Path("issue/issue.md").read_text()
    for harmless in ("workers: 4", '"peer": "127.', "--rejoin '[secret rejoin]'", "mydb_server.py"):
        assert harmless in issue
    assert {secret for secret, _ in leaks("shared")} >= {SHELL["IN_LIST"], *SHELL["BLOB"].splitlines()}
    assert splitbrain("check", "store/given/latest", "--allow", ".").code == 1


@pytest.mark.needs("git")
def test_a_run_that_passed_is_masked_too(run):
    assert run("--faults=none", loses=False).code != 1
    assert leaks("store")
    splitbrain("runs", "mask")
    assert leaks("store") == set()


@pytest.mark.needs("git")
def test_a_failed_start_is_masked_like_a_run(run):
    for _ in range(2):
        assert run("--faults=none", "--setting=broken=true").code == 64
    assert [folder.name for folder in Path("store/given").iterdir()] == ["failed-start"]
    log = Path("store/given/failed-start/n1/node.log")
    assert SHELL["IN_LIST"] in log.read_text()
    assert "zones" in splitbrain("runs", "mask").out
    assert leaks("store", "junit.xml") == set()
    assert "can't start with" in log.read_text()
    assert "workers: 4" in json.dumps(json.loads(log.with_name("start.json").read_text()))


def test_a_failed_start_of_an_earlier_release_is_left_out(tmp_path):
    ignore_in_git(tmp_path / "store")
    (log := tmp_path / "store/given/failed-start/n1/node.log").parent.mkdir(parents=True)
    log.write_text(f"using {IGNORED}\n")
    assert "an earlier release" in splitbrain("runs", "mask", "--store", str(tmp_path / "store")).out
    assert not log.exists()
