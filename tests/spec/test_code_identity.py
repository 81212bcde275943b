"""The identity of the code under test follows each change of that code, and nothing else."""

import datetime as dt
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.events import ServerProgram
from splitbrain.campaign import code
from splitbrain.campaign.code import ProgramsOfRuns, from_worker
from splitbrain.campaign.execute import keep_record, open_campaign
from splitbrain.campaign.journal import CampaignJournal
from splitbrain.plugins import registry
from splitbrain.spec.code_identity import CodeIdentity, add_checkout, add_programs, difference, identify
from splitbrain.store.run_journals import RunResult
from splitbrain.support.program_digests import ProgramDigest
from splitbrain.support.typed_json import from_json

pytestmark = pytest.mark.needs("git")
NOW = dt.datetime(2027, 1, 1, tzinfo=dt.UTC)
ADAPTER = """
from splitbrain.systems.kv.system import KvSystem


class Mine(KvSystem):
    name = "mine"

    def unused(self):
        import outer_library
"""
FILES = {
    "project/tests/adapter.py": ADAPTER,
    "project/night.toml": 'runs = 9\n[[tests]]\nsystem = "./tests/adapter.py:Mine"\non = "local"\n',
    "project/server/main.c": "int main;",
    "project/.gitignore": "build/\n",
    "site-packages/outer_library.py": "import inner",
    "site-packages/inner/__init__.py": "",
    "site-packages/inner-1.dist-info/METADATA": "Name: inner\nVersion: 1\nRequires-Dist: base\n",
    "site-packages/base-1.dist-info/METADATA": "Name: base\nVersion: 1\n",
    "installed/bin/db": "the first build",
}


def identity_of(system):
    return add_checkout(identify([system]), [system])


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def git(*words):
    subprocess.run(
        ["git", "-c", "user.name=n", "-c", "user.email=e", *words], check=True, capture_output=True
    )


@pytest.fixture
def system(tmp_path, monkeypatch):
    write(tmp_path, FILES)
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    monkeypatch.setattr(sys, "path", ["", *sys.path])
    git("init")
    git("add", ".")
    git("commit", "--message", "first")
    return registry.find("systems", "./tests/adapter.py:Mine").value


@pytest.mark.costly
@pytest.mark.parametrize(
    ("file", "part"),
    [
        ("project/server/main.c", "the project's server/"),
        ("project/new.go", "the project's new.go"),
        ("site-packages/outer_library.py", "the library outer_library"),
        ("site-packages/inner/more.py", "the library inner"),
        ("site-packages/base-1.dist-info/RECORD", "the library base"),
        ("site-packages/inner/fast.cpython-311-x86_64-linux-gnu.so", ""),
        ("project/build/generated.c", ""),
        ("project/night.log", ""),
        ("project/output", ""),
        ("project/splitbrain.xml", ""),
        ("project/splitbrain-findings.toml", ""),
        ("project/old store/mine/1/code/adapter.py", ""),
        ("project/tests/__pycache__/adapter.cpython-311-pytest-9.2.0.pyc", ""),
    ],
)
def test_a_change_is_named_by_its_part_and_an_output_is_no_change(system, tmp_path, file, part):
    write(tmp_path, {"project/old store/mine/1/run.json": "{}"})
    before = identity_of(system)
    write(tmp_path, {file: 'import inner; """\nbase.py,sha256=other"""'})
    assert difference(before, identity_of(system)) == part


OWN = {"site-packages/base-1.dist-info/direct_url.json": "{}"}
RECORD = {"site-packages/base-1.dist-info/RECORD": "fast.so,,"}


def requiring_base(marker):
    metadata = f"Name: inner\nVersion: 1\nRequires-Dist: base; {marker}\n"
    return {"site-packages/inner-1.dist-info/METADATA": metadata}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("installed", "file", "part"),
    [
        (
            {"site-packages/inner-1.dist-info/direct_url.json": "{}"},
            "inner/fast.so",
            "the library inner (fast.so",
        ),
        ({}, "inner/fast.so", ""),
        (OWN | RECORD, "fast.so", "the library base (fast.so"),
        (RECORD, "fast.so", ""),
        (requiring_base("sys_platform == 'linux'"), "base-1.dist-info/RECORD", "the library base"),
        (requiring_base("extra == 'tools'"), "base-1.dist-info/RECORD", ""),
        (requiring_base("extra == 'tools'") | OWN, "base-1.dist-info/RECORD", "the library base"),
    ],
)
def test_an_old_copy_of_a_compiled_or_optional_library_is_noticed(system, tmp_path, installed, file, part):
    write(tmp_path, {**installed, f"site-packages/{file}": "base.py,sha256=old"})
    before = identity_of(system)
    write(tmp_path, {f"site-packages/{file}": "base.py,sha256=new"})
    assert difference(before, identity_of(system)).partition(" for ")[0] == part


@pytest.mark.costly
def test_a_platform_may_lack_a_library_that_only_others_need(system, tmp_path):
    write(tmp_path, requiring_base("sys_platform == 'darwin'"))
    before = identity_of(system)
    shutil.rmtree(tmp_path / "site-packages/base-1.dist-info")
    assert difference(before, identity_of(system)) == ""


@pytest.mark.costly
def test_committing_an_edit_changes_nothing_and_deleting_a_file_does(system):
    write(Path(), {"server/main.c": "edited", "server/new.c": ""})
    edited = identity_of(system)
    git("add", ".")
    git("commit", "--message", "second")
    assert identity_of(system) == edited
    Path("server/new.c").unlink()
    assert difference(edited, identity_of(system)) == "the project's server/"


@pytest.mark.costly
def test_a_worker_needs_the_code_that_it_loads_and_not_the_rest_of_the_checkout(system):
    tests = open_campaign(Path("night.toml"), Path("store"), NOW).tests
    here = code.identity_of(tests)
    write(Path(), {"README.md": "edited", "start_night.sh": "", "server/main.c": "edited"})
    git("add", ".")
    assert difference(here, code.identity_of(tests)) == ""
    write(Path(".."), {"site-packages/outer_library.py": "import inner  # edited"})
    assert difference(here, code.identity_of(tests)) == "the library outer_library"


def test_an_identity_that_named_its_parts_by_phrases_is_compared_as_before():
    programs = {"./db": "1", "/bin/db on n1 old": "2", "the server of n2": "3", "the files in `ship`": "4"}
    project = {"folder src": "5", "file main.c": "6"}
    stored = from_json(CodeIdentity, {"programs": programs | {"mine/fast.so": "7"}, "project": project}, "")
    assert stored.checkout == {"src/": "5", "main.c": "6"}
    assert {program.place for program in stored.executed} == {
        ("local", "./db", ""),
        ("remote", "/bin/db", "n1 old"),
        ("server", "", "n2"),
        ("shipped", "", ""),
        ("extension", "mine/fast.so", ""),
    }
    today = CodeIdentity(executed=(ProgramDigest("server", "other", node="n2"),))
    assert difference(stored, today) == "the server of n2"


def run_of(system, program, *, on_hosts=False):
    """Return the line of a campaign's run whose node executed a program."""
    digest = subprocess.run(["sha256sum", program], check=True, capture_output=True, text=True).stdout[:64]
    ran = ServerProgram("n1", str(program), executed={str(program.resolve()): digest})
    programs = add_programs(CodeIdentity(), system, [ran], {}, on_hosts=on_hosts).executed
    return RunResult(number=0, system="mine", started="", executed=programs)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "why"),
    [
        ("true", ""),
        ("echo second > bin/db", "the program {}/bin/db"),
        ("echo second > bin/db2; ln -sf db2 bin/python3", "the program {}/bin/python3"),
        ("mkdir lib/python3.11/site-packages/db-2.dist-info; cd lib/*/*/db*; touch RECORD", "site-packages"),
    ],
)
def test_a_campaign_is_resumed_only_with_the_programs_that_its_nodes_ran(system, tmp_path, change, why):
    installed = tmp_path / "installed"
    (installed / "lib/python3.11/site-packages").mkdir(parents=True)
    write(installed, {"bin/python3.11": "an interpreter"})
    (installed / "bin/python3").symlink_to("python3.11")
    first = open_campaign(Path("night.toml"), Path("store"), NOW)
    keep_record(first)
    with CampaignJournal(first.folder) as journal:
        journal.append(run_of(system, installed / "bin/db"))
        journal.append(run_of(system, installed / "bin/python3"))
    subprocess.run(change, shell=True, check=True, cwd=installed)
    again = open_campaign(Path("night.toml"), Path("store"), NOW)
    assert (again.goes_on, why.format(installed) in again.remark) == (not why, True), again.remark


@pytest.mark.costly
def test_a_campaign_of_an_earlier_release_is_not_resumed(system):
    first = open_campaign(Path("night.toml"), Path("store"), NOW)
    keep_record(first._replace(record=replace(first.record, tested=None)))
    assert "an earlier release began it" in open_campaign(Path("night.toml"), Path("store"), NOW).remark


@pytest.mark.costly
def test_another_build_on_a_host_shows_in_the_first_run_after_it(system, tmp_path):
    tests = open_campaign(Path("night.toml"), Path("store"), NOW).tests
    program = tmp_path / "installed/bin/db"
    first = run_of(system, program, on_hosts=True)
    program.write_text("the second build")
    second = run_of(system, program, on_hosts=True)
    earlier = ProgramsOfRuns(tests, [first])
    assert (earlier.changed_here(), earlier.changed_in(first)) == ("", "")
    assert earlier.changed_in(second) == f"the program {program} on n1"
    assert ProgramsOfRuns(tests, [first, second]).changed_here()


@pytest.mark.costly
@pytest.mark.parametrize(("name", "is_stale"), [("db", False), ("db.py", True)])
def test_a_worker_may_have_compiled_its_own_server_but_not_have_other_source(
    system, tmp_path, name, is_stale
):
    test, *_ = open_campaign(Path("night.toml"), Path("store"), NOW).tests
    (tmp_path / name).write_text("the worker's")
    there = run_of(system, tmp_path / name)
    (tmp_path / name).write_text("ours")
    run, stale = from_worker(there, test)
    assert (run.executed, bool(stale)) == ((), is_stale)
