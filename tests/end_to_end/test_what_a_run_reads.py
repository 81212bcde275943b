"""What a run reads from the shell or from a private file is not passed on, whatever it ran on."""

from pathlib import Path

import pytest

from splitbrain.judging.rules.exits import REASON_CHARACTERS
from splitbrain.store.findings.crashes import MAX_MESSAGE_CHARACTERS
from splitbrain.support.log_lines import MAX_LINE_CHARACTERS
from tests.end_to_end.test_harmless_values import splitbrain, unpacked
from tests.servers.own_servers import Redis, servers

pytestmark = pytest.mark.slow

VALUE = "".join(f"Zq{number}x" for number in range(100, 160))
SIMULATED = """
import os

from splitbrain.systems import KeyValueMachine, Node, Role, System


class Store(Node):
    def setup(self):
        print("reporting to", os.environ["NAMED"])
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        raise RuntimeError("can't reach " + os.environ["unnamed".upper()])


class Simulated(System):
    name, summary = "simulated", "a store"
    roles = {"store": Role(Store)}
"""
CLIENT = """
import configparser, os

from mydb import Mydb


class Reads(Mydb):
    def write(self, db, key, value):
        if value % 2:
            found = configparser.ConfigParser()
            found.read(os.path.expanduser("~/." + type(self).__name__.lower()))
            raise RuntimeError("refused " + found["main"]["badge"])
        super().write(db, key, value)
"""


@pytest.fixture
def passed_on(tmp_path, monkeypatch):
    """Return a function that runs a test in a shell of its own, and names the shared files with a secret."""
    (project := tmp_path / "project").mkdir()
    monkeypatch.chdir(project)
    monkeypatch.setenv("HOME", str(tmp_path))

    def leaks(secrets):
        parts = {secret[at : at + 12].encode() for secret in secrets for at in range(len(secret) - 11)}
        files = {file: unpacked(file.read_bytes()) for file in Path("out").rglob("*") if file.is_file()}
        return sorted(str(file) for file, content in files.items() if any(part in content for part in parts))

    def run(words, variables, *more):
        Path("out").mkdir()
        with monkeypatch.context() as shell:
            for name, value in (variables | {"GITHUB_STEP_SUMMARY": "out/summary.md"}).items():
                shell.setenv(name, value)
            splitbrain("run", *words, "--seed=1", "--store=out/store", "--junit=out/junit.xml")
        secrets = [*variables.values(), *more]
        assert all(leaks([secret]) for secret in secrets)
        splitbrain("report", *map(str, Path("out/store").glob("*/latest")), "--issue", "out/issue")
        assert splitbrain("serve", "--store=out/store", "--html=out/pages").code == 0
        splitbrain("runs", "mask", "--store=out/store")
        return leaks(secrets)

    return run


def test_the_variables_of_a_simulated_node_stay_here(passed_on):
    Path("simulated.py").write_text(SIMULATED)
    words = ["./simulated.py:Simulated", "--on=sim", "--faults=none", "--time-limit=1"]
    assert passed_on(words, {"NAMED": "velvet-walrus-hums", "UNNAMED": VALUE}) == []


@pytest.mark.parametrize("limit", [REASON_CHARACTERS, MAX_MESSAGE_CHARACTERS, MAX_LINE_CHARACTERS])
def test_the_few_characters_that_a_shortened_text_has_of_a_secret_stay_here(passed_on, limit):
    filling = "." * (limit - len("RuntimeError: can't reach ") - 5)
    Path("simulated.py").write_text(SIMULATED.replace("reach ", f"reach {filling}"))
    words = ["./simulated.py:Simulated", "--on=sim", "--faults=none", "--time-limit=1"]
    assert passed_on(words, {"NAMED": "velvet-walrus-hums", "UNNAMED": VALUE}) == []
    files = (file for file in Path("out").rglob("*") if file.is_file())
    assert [file for file in files if b"..Z" in unpacked(file.read_bytes())] == []


@pytest.mark.cluster
def test_a_private_file_that_only_a_client_reads_stays_here(passed_on, tmp_path):
    splitbrain("init", "mydb.py")
    Path("reads.py").write_text(CLIENT)
    (tmp_path / ".reads").write_text(f"[main]\nbadge = {VALUE}\n")
    words = ["./reads.py:Reads", "--on=local", "--faults=none", "--time-limit=2"]
    assert passed_on(words, {}, VALUE) == []


@pytest.mark.cluster
@pytest.mark.needs("redis-server")
def test_what_the_command_of_a_fault_reads_stays_here(passed_on, tmp_path):
    (tmp_path / ".panel").write_text(VALUE)
    begin = 'echo "POST $PANEL_HOOK $(cat ~/.panel): 502"; exit 22'
    Path("faults.toml").write_text(f"[faults.failover]\nbegin = '{begin}'\nend = 'true'\n")
    with servers(None) as own:
        words = ["redis", f"--at={Redis(own).url}", "--commands=faults.toml", "--time-limit=6"]
        assert passed_on(words, {"PANEL_HOOK": "velvet-walrus-hums"}, VALUE) == []
