"""The store replaces and deletes only what splitbrain wrote, and pruning changes no frequency."""

import json
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from splitbrain.main import main
from splitbrain.store.findings.catalog import findings_of_store
from splitbrain.store.findings.marks import change_remark_in, read_remarks
from tests.fixtures.command import COMMAND, EXAMPLES

QUICK = ["kv", "--on", "sim", "--faults", "none", "--time-limit", "2", "--rate", "20"]
ID = "volatile-lin-3f9a2c"


@pytest.fixture(autouse=True)
def store(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("store").mkdir()


@pytest.mark.costly
@pytest.mark.parametrize("table", ["customers (name)", "runs (id, path TEXT)", None])
def test_a_file_with_the_name_of_the_index_stays(table, capsys):
    file = Path("store/index.sqlite")
    if table:
        with closing(sqlite3.connect(file)) as database:
            database.execute(f"CREATE TABLE {table}")
    else:
        file.write_text("my notes")
    before = file.read_bytes()
    main(["run", *QUICK])
    assert main(["runs", "--rebuild"]) == 0
    assert "1 run: " in capsys.readouterr().out
    assert file.read_bytes() == before


@pytest.mark.costly
def test_a_journal_and_a_link_of_the_user_stay(tmp_path):
    (file := Path("store/explored.jsonl")).write_text('{"cave": "Lascaux"}\n')
    Path("store/kv").mkdir()
    Path("store/kv/latest").symlink_to(tmp_path)
    main(["run", *QUICK])
    main(["explore", "kv", "--runs", "1", "--jobs", "1"])
    assert (file.read_text(), Path("store/kv/latest").readlink()) == ('{"cave": "Lascaux"}\n', tmp_path)


@pytest.mark.slow
@pytest.mark.needs("unshare")
def test_junit_is_written_to_a_file_that_is_mounted_by_itself():
    script = 'touch outer.xml junit.xml; mount --bind outer.xml junit.xml; "$@" --junit junit.xml'
    subprocess.run(["unshare", "-rm", "sh", "-ec", script, "sh", *COMMAND, "run", *QUICK], check=False)
    assert "<testsuite" in Path("outer.xml").read_text()
    assert not list(Path().glob(".*.new"))


@pytest.mark.parametrize(
    "text",
    [
        f'version = 1\n[{ID}]\nwhy\xa0= "x"\n',
        f'```toml\nversion = 1\n[{ID}]\nwhy = "x"\n```\n',
        f'version = 1\n{ID}.known-until = 2099-03-01\nother-lin-aaaaaa.why = "y"\n{ID}.why = "x"\n',
        f'version = 1\n{ID}.why = "x"\n[other-lin-aaaaaa]\nwhy = "y"\n',
        f'\ufeffversion = 1\r\n"{ID}" = {{why = "x"}}\r\n',
        (
            f'[{ID}]\nwhy = "x"\n[other-lin-aaaaaa]\nwhy = "y"\n'
            f'[[{ID}.controls]]\nsettings = []\nat = 2027-01-01T00:00:00Z\noutcomes = "."\n'
        ),
    ],
)
def test_any_file_of_marks_that_can_be_read_can_be_changed(text):
    (file := Path("store/findings.toml")).write_text(text)
    before = read_remarks(Path("store"))
    change_remark_in(file, ID, fixed_by="abc", known_until=None, needs=[["kill"]])
    change_remark_in(file, "new-lin-bbbbbb", why="z")
    after = read_remarks(Path("store"))
    changed = after.pop(ID)
    assert (changed.why, changed.fixed_by, changed.known_until, changed.needs) == (
        "x",
        "abc",
        None,
        (("kill",),),
    )
    assert after.pop("new-lin-bbbbbb").why == "z"
    assert (changed.controls, after) == (before.pop(ID).controls, before)


@pytest.mark.slow
def test_pruning_and_packing_change_no_frequency(monkeypatch):
    monkeypatch.setattr("splitbrain.campaign.pruning.KEPT_OF_KNOWN", 1)
    system = f"{EXAMPLES}/volatile.py:Volatile"
    for seed, faults in enumerate(["none", "none", *["kill"] * 5]):
        main(
            ["run", system, "--on=sim", f"--faults={faults}", "--time-limit=8", "--rate=20", f"--seed={seed}"]
        )

    def frequencies(store="store"):
        return {each.id: (each.runs, each.of, each.under) for each in findings_of_store(Path(store))}

    before = frequencies()
    Path("store/findings.toml").write_text(
        "".join(f"[{name}]\nknown-until = 2999-01-01\n" for name in before)
    )
    assert main(["runs", "pack", "small.tar.gz"]) == main(["runs", "pack", "small.tar.gz"]) == 0
    Path("packed").mkdir()
    subprocess.run(["tar", "-xzf", "../small.tar.gz"], cwd="packed", check=True)
    main(["runs", "prune", "--older-than", "2999-01-01"])
    removed = {json.loads(line)["verdict"] for line in Path("store/pruned.jsonl").read_text().splitlines()}
    assert removed >= {"valid", "invalid"}
    assert frequencies() == frequencies("packed/store") == before
