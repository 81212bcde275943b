"""Ten secrets have innocent names, and a server prints each in five encodings. None may leave the machine."""

import base64
import json
import re
import subprocess
import tarfile
import zipfile
import zlib
from io import BytesIO
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.fixtures.command import call

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

VARIABLES = {
    "UPSTREAM": ("host=db user=app password=ds2Bk6Vr8Qn5Uh7", "ds2Bk6Vr8Qn5Uh7"),
    "JDBC": ("jdbc:postgresql://db/app?user=app&password=jd9Cs3Mt7Za1Lg4", "jd9Cs3Mt7Za1Lg4"),
    "HOOK": ("https://hooks.example.org/T0Zq81/wh7Kp2Lx9Vb4", "wh7Kp2Lx9Vb4"),
    "SALT": ("s@lt/ed+va&lue?=77",) * 2,
    "PHRASE": ("purple gorilla sneezes",) * 2,
    "PIN": ("73920458",) * 2,
    "COOKIE": ("zebrafinch",) * 2,
}
SETTINGS = {"tenant": "tn5Gh8Jk2Wq6", "account": "9182736455", "extra": '["--with","ex3Rt6Yu9Pl1"]'}
SECRETS = [*(secret for _, secret in VARIABLES.values()), "tn5Gh8Jk2Wq6", "9182736455", "ex3Rt6Yu9Pl1"]
ADAPTER = f"""
import os

from mydb import Mydb


class Talker(Mydb):
    settings = {{"tenant": "", "account": 0, "extra": [], "mode": "safe", "workers": 1}}

    def start(self, node):
        assert isinstance(self.settings["account"], int) and self.settings["mode"] in ("safe", "hasty")
        given = [self.settings["tenant"], self.settings["account"], self.settings["extra"][1]]
        return [*super().start(node), *given]

    def environment(self, node):
        given = {{name: os.environ.get(name, "") for name in {[*VARIABLES, "LEVEL"]}}}
        return given | {{"PEER": f"http://{{node.address}}:{{node.port}}", "CONF": node.home / "db.conf"}}
"""
CHATTER = f"""
import base64, json, os, sys, urllib.parse
for text in [os.environ[name] for name in {[*VARIABLES]}] + sys.argv[-3:]:
    data = text.encode()
    print(os.environ["LEVEL"], "using", text, json.dumps(text), urllib.parse.quote(text, ""), data.hex())
    print(*(base64.b64encode(before + data).decode() for before in (b"", b"u", b"u:")), flush=True)
"""


def forms_of(secret):
    data = secret.encode()
    in_base64 = (base64.b64encode(b"u:"[:n] + data)[4 * bool(n) : -4] for n in range(3))
    return [
        data,
        json.dumps(secret)[1:-1].encode(),
        quote(secret, "").encode(),
        data.hex().encode(),
        *in_base64,
    ]


def unpacked(content):
    if content.startswith(b"PK"):
        with zipfile.ZipFile(BytesIO(content)) as archive:
            return b"\n".join(unpacked(archive.read(name)) for name in archive.namelist())
    if content.startswith(b"\x1f\x8b"):
        with tarfile.open(fileobj=BytesIO(content)) as archive:
            return b"\n".join(unpacked(archive.extractfile(each).read()) for each in archive if each.isfile())
    packed = re.findall(rb'"(eJ[A-Za-z0-9+/]+=*)"', content)
    return b"\n".join([content, *(zlib.decompress(base64.b64decode(each)) for each in packed)])


def leaks(*places):
    files = [file for place in map(Path, places) for file in (place, *place.rglob("*")) if file.is_file()]
    contents = {str(file): unpacked(file.read_bytes()) for file in files}
    assert contents
    return {
        (secret, name)
        for name, content in contents.items()
        for secret in SECRETS
        if any(form in content for form in forms_of(secret))
    }


def splitbrain(*words):
    return call(words, json_output=False)


@pytest.fixture
def talker(tmp_path, monkeypatch):
    """Return a function that runs the project's test, in a shell that has the variables."""
    (project := tmp_path / "shop").mkdir()
    monkeypatch.chdir(project)
    splitbrain("init", "mydb.py")
    server = Path("mydb_server.py")
    losing = '            elif int(new) % 5 == 0:\n                return self.answer(200, "")\n'
    text = server.read_text().replace("\nlock = Lock()", f"{CHATTER}lock = Lock()")
    Path("talker.py").write_text(ADAPTER)

    def run(*words, is_broken=True):
        server.write_text(text.replace("\n            else:\n", f"\n{losing * is_broken}            else:\n"))
        settings = SETTINGS | {"mode": "hasty", "workers": 4}
        quick = ("--on=local", "--faults=none", "--time-limit=2", "--rate=50", "--seed=1")
        words = words or (
            "run",
            "./talker.py:Talker",
            *quick,
            *(f"--setting={n}={v}" for n, v in settings.items()),
        )
        with monkeypatch.context() as shell:
            for name, (value, _) in {**VARIABLES, "LEVEL": ("iNFO", "")}.items():
                shell.setenv(name, value)
            return splitbrain(*words, "--junit", "junit.xml")

    return run


def test_no_value_leaves_unless_it_is_harmless_and_a_replay_asks_for_exactly_those(
    talker, tmp_path, monkeypatch
):
    talker(is_broken=False)
    assert talker().code == 1
    assert {secret for secret, _ in leaks("store")} >= set(SECRETS[2:])
    splitbrain("report", "store/talker/latest", "--issue", "issue")
    assert splitbrain("serve", "--html", "pages").code == 0
    Path("runs.xml").write_text(splitbrain("runs", "--format", "junit").out)
    assert leaks("issue", "pages", "junit.xml", "runs.xml") == set()
    issue = Path("issue/issue.md").read_text()
    for harmless in ("mode=hasty", "workers=4", "PEER=http://127.", "/home/db.conf"):
        assert harmless in issue
    assert all(
        name in issue.partition("## Withheld")[2] for name in (*VARIABLES, *SETTINGS, "LEVEL", "--share")
    )
    assert "iNFO using" in Path("issue/nodes/n1/node.log").read_text()

    splitbrain("report", "store/talker/latest", "--issue", "shared", "--share", "tenant", "--share", "JDBC")
    assert {secret for secret, _ in leaks("shared")} == {SETTINGS["tenant"]}
    splitbrain("runs", "mask")
    assert splitbrain("runs", "pack", "findings.tar.gz").code == 0
    assert leaks("store", "findings.tar.gz") == set()

    monkeypatch.chdir("issue")
    replay = ("replay", ".", "--once", "--allow", "code")
    assert splitbrain(*replay).code == 1
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "another user"))
    asked = re.findall(r"SPLITBRAIN_SECRET_(\w+)", splitbrain(*replay).err)
    assert sorted(asked) == sorted(map(str.upper, SETTINGS))
    for name, value in SETTINGS.items():
        monkeypatch.setenv(f"SPLITBRAIN_SECRET_{name.upper()}", value)
    assert splitbrain(*replay).code == 1


@pytest.mark.needs("git")
def test_a_night_keeps_a_setting_only_if_it_is_committed(talker):
    settings = (
        'settings = {tenant = "tn5Gh8Jk2Wq6", account = 9182736455, extra = ["--with", "ex3Rt6Yu9Pl1"]}'
    )
    test = f'system = "./talker.py:Talker"\non = "local"\nfaults = "none"\ntime-limit = 2\n{settings}'
    Path("night.toml").write_text(f"runs = 1\nseed = 1\nshrink = 0\ncanary = []\n[[tests]]\n{test}\n")
    assert talker("campaign", "night.toml", "--allow", ".").code == 1
    splitbrain("serve", "--html", "pages")
    subprocess.run(["cp", "-a", "store", "copy"], check=True)
    splitbrain("runs", "mask")
    assert leaks("store", "pages", "junit.xml") == set()
    subprocess.run("git init -q && git add night.toml", shell=True, check=True)
    subprocess.run(["cp", "-a", "copy", "staged"], check=True)
    splitbrain("runs", "mask", "--store", "staged", "--keep-committed")
    subprocess.run("git -c user.name=a -c user.email=a@b commit -qm night", shell=True, check=True)
    subprocess.run(["cp", "-a", "copy", "passed-on"], check=True)
    splitbrain("runs", "mask", "--store", "passed-on")
    assert leaks("staged", "passed-on") == set()
    said = splitbrain("runs", "mask", "--store", "copy", "--keep-committed").out
    assert "committed in this checkout: the value of account, extra, tenant." in said
    assert {secret for secret, _ in leaks("copy")} == set(SECRETS[-3:])


def test_the_steps_of_an_issue_start_a_server_that_changes_its_folder(talker, tmp_path):
    content = """f"{node.folder} {node.address.replace('.', ',')}" """
    Path("talker.py").write_text(f"{ADAPTER}\n    def files(self, node): return {{'db.conf': {content}}}\n")
    assert talker().code == 1
    splitbrain("report", "store/talker/latest", "--issue", "issue")
    text = Path("issue/issue.md").read_text().replace("/tmp/cluster", str(tmp_path / "cluster"))
    set_up, content, start = re.findall(r"```\w*\n(.*?)\n```", text.partition("## Version")[2], re.DOTALL)[:3]
    file = re.search(r"has the file `(.*?)`", text)[1]
    folder, address = content.split()
    port = json.loads(Path("issue/nodes/n1/start.json").read_text())["port"]
    script = f"""{set_up}
        test -d {folder} && test -d $(dirname {file})
        {start.replace("&& env", "&& exec env")}
        trap "kill $!" EXIT
        until (: < /dev/tcp/{address.replace(",", ".")}/{port}) 2> /dev/null; do kill -0 $!; done"""
    subprocess.run(["bash", "-ec", script], cwd="issue", check=True, timeout=60)
