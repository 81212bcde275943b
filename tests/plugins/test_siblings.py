"""A user's file imports the modules beside it, with no PYTHONPATH."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.plugins.source_files import load_file, roots_of
from splitbrain.spec.record import stored_record, write_record
from splitbrain.store.directory import RunDirectory

EXAMPLES = Path(__file__).parents[2] / "docs" / "examples"


def write(folder, **files):
    for name, text in files.items():
        path = folder / f"{name.replace('_in_', '/')}.py"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return folder


def test_modules_packages_and_late_imports_are_found_and_nothing_else(tmp_path):
    write(
        tmp_path,
        mine="import sib_a, json, click\ndef late():\n    from sib_lib import deep\n    return deep.X",
        sib_a="import importlib\nB = importlib.import_module('sib_b').B",
        sib_b="B = 2",
        sib_lib_in_deep="X = 3",
        sib_unused="",
        json="raise SystemExit",
        click="raise SystemExit",
    )
    module = load_file(tmp_path / "mine.py")
    assert (module.sib_a.B, module.late()) == (2, 3)
    assert {each.name for each in roots_of(tmp_path / "mine.py")} == {
        "mine.py",
        "sib_a.py",
        "sib_b.py",
        "sib_lib",
    }
    with pytest.raises(ModuleNotFoundError):
        __import__("sib_" + "unused")


def test_two_folders_keep_their_own_sibling_of_one_name_and_a_change_is_seen(tmp_path):
    text = "from sib_same import N\ndef late():\n    import sib_same\n    return sib_same.N"
    one, two = (write(tmp_path / str(n), mine=text, sib_same=f"N = {n}") / "mine.py" for n in (1, 2))
    assert [(each.N, each.late()) for each in map(load_file, (one, two, one))] == [(1, 1), (2, 2), (1, 1)]
    write(one.parent, sib_same="N = 100")
    assert load_file(one).N == 100


@pytest.mark.cluster
@pytest.mark.slow
def test_a_sibling_is_sent_to_nodes_kept_with_the_run_and_asked_about_when_changed(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    source = write(tmp_path / "source", parts_in_sums="def plus(a, b):\n    return a + b\n")
    for file in EXAMPLES.glob("counter*.py"):
        shutil.copy(file, source)
    text = (
        (source / "counter.py")
        .read_text()
        .replace("self.totals.get(key, 0) + value", "plus(self.totals.get(key, 0), value)")
    )
    write(source, counter=f"from parts.sums import plus\n{text}")

    def splitbrain(*words):
        command = [sys.executable, "-m", "splitbrain", *map(str, words)]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    ran = splitbrain("run", "source/counter.py:Counters", "--faults", "none", "--time-limit", 0.5, "--json")
    assert [each["valid"] for each in json.loads(ran.stdout)["checks"]] == [True, True]
    write(source, parts_in_sums="raise SystemExit(9)")
    foreign = RunDirectory(tmp_path / "store/counters/latest")
    write_record(foreign, replace(stored_record(foreign), started="2020-01-01T00:00:00+00:00"))
    refused = splitbrain("replay", "store/counters/latest")
    assert (refused.returncode, f"--allow {source}/parts" in refused.stderr) == (64, True)
    shutil.rmtree(source)
    assert splitbrain("check", "store/counters/latest").returncode == ran.returncode
