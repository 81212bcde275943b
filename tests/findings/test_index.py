"""The index of a store: it says what the run directories say, whatever happened to them or to it."""

import json
import os
import shutil
import sqlite3
import xml.etree.ElementTree as ET
from concurrent.futures import ThreadPoolExecutor
from datetime import date

import pytest

from splitbrain.main import main
from splitbrain.store.findings.catalog import findings_of_store
from splitbrain.store.findings.index import INDEX, Index, Query
from splitbrain.store.findings.marks import change_remark
from splitbrain.store.run_journals import RunResult, record_runs

LATER = 2**62
"""A time at which every folder has long been as it is."""


@pytest.fixture
def make(tmp_path):
    """Make a run directory as a run leaves it, as far as the index reads it."""

    def make(name, *, valid=True, reason="all is well", faults=(), kinds=(), **measured):
        path = tmp_path / "store" / name
        (path / "nodes").mkdir(parents=True)
        spec = {"system": name.split("/")[0], "workload": "register", "on": "local", "seed": 7}
        outcome = {"faults": [{"fault": fault, "triggered_by": by} for fault, by in faults]}
        started = f"2026-12-{name[-2:]}T00:00:00+00:00"
        (path / "run.json").write_text(json.dumps({"started": started, "spec": spec, "outcome": outcome}))
        verdict = {
            "valid": valid,
            "reason": reason,
            "operations": 10,
            "violations": [{"kind": kind} for kind in kinds],
            "measurements": measured,
        }
        (path / "verdict.json").write_text(json.dumps(verdict))
        return path

    return make


@pytest.fixture
def index(tmp_path):
    (tmp_path / "store").mkdir(exist_ok=True)
    index = Index(tmp_path / "store")
    yield index
    index.close()


def paths(index, **wanted):
    index.refresh(LATER)
    return [each["path"] for each in index.find(Query(**wanted))]


def test_runs_are_found_by_what_they_were_and_how_they_ended(make, index):
    make(
        "kv/run-01",
        valid=False,
        kinds=("LIN", "CRASH"),
        reason="k7 is stale at 100%",
        faults=[("kill", None)],
    )
    make("kv/run-02", faults=[("pause", {"node": "n1", "effect": "send vote"})])
    make("raft/run-03", valid="unknown")
    assert paths(index) == ["raft/run-03", "kv/run-02", "kv/run-01"]
    assert paths(index, system="kv", verdict="valid") == ["kv/run-02"]
    assert (
        paths(index, kind="CRASH")
        == paths(index, fault="kill")
        == paths(index, text="STALE k7")
        == ["kv/run-01"]
    )
    assert paths(index, kind="CR") == paths(index, text="1_0") == []
    assert paths(index, text="100%") == ["kv/run-01"]
    assert paths(index, moment="send vote") == ["kv/run-02"]
    assert paths(index, since="2026-12-02") == ["raft/run-03", "kv/run-02"]
    assert index.count(Query(), "system", "fault") == {("kv", "kill"): 1, ("kv", "pause"): 1}


def test_runs_that_come_and_go_are_noticed(make, index):
    first = make("kv/run-01")
    assert paths(index) == ["kv/run-01"]
    make("kv/run-02")
    assert paths(index) == ["kv/run-02", "kv/run-01"]
    shutil.rmtree(first)
    assert paths(index) == ["kv/run-02"]
    shutil.rmtree(first.parent)
    assert paths(index) == []


def test_totals_follow_runs_that_come_change_and_go(make, index):
    def totals(**how):
        index.refresh(LATER, **how)
        return index.count(Query(), "verdict") | index.count(Query(), "fault", "verdict")

    first = make("kv/run-01", faults=[("kill", None), ("kill", None), ("pause", None)])
    second = make("kv/run-02", faults=[("kill", None)])
    aside = (second / "verdict.json").rename(second / "aside")
    assert totals()["kill", "unknown"] == totals()["kill", "valid"] == 1
    aside.rename(second / "verdict.json")
    assert totals() == totals(rebuild=True) == {("valid",): 2, ("kill", "valid"): 2, ("pause", "valid"): 1}
    shutil.rmtree(first)
    assert totals() == {("valid",): 1, ("kill", "valid"): 1}


def test_a_run_without_a_verdict_is_looked_at_again(make, index):
    run = make("kv/run-01")
    verdict = (run / "verdict.json").read_text()
    (run / "verdict.json").unlink()
    assert paths(index, verdict="unknown") == ["kv/run-01"]
    (run / "verdict.json").write_text(verdict)
    assert paths(index, verdict="valid") == ["kv/run-01"]


@pytest.mark.parametrize("damage", ["", "{", "[]", '{"spec": 7}', "\0"])
def test_a_damaged_run_is_listed_as_damaged_and_hides_no_other(make, index, damage):
    (make("kv/run-01") / "run.json").write_text(damage)
    (make("kv/run-02") / "run.json").unlink()
    make("kv/run-03")
    assert set(paths(index, verdict="damaged")) == {"kv/run-01", "kv/run-02"}
    assert paths(index, verdict="valid") == ["kv/run-03"]


def test_a_damaged_index_is_made_anew(make, tmp_path):
    make("kv/run-01")
    (tmp_path / "store" / INDEX).write_bytes(b"no database " * 1000)
    index = Index(tmp_path / "store")
    assert paths(index) == ["kv/run-01"]
    index.close()


def test_a_folder_without_runs_gets_no_index(tmp_path, capsys):
    (tmp_path / "papers" / "old").mkdir(parents=True)
    assert main(["runs", "--store", str(tmp_path)]) == 0
    assert capsys.readouterr().out == "0 runs.\n"
    assert [each.name for each in tmp_path.iterdir()] == ["papers"]


def test_folders_of_other_things_are_no_runs(make, index, tmp_path):
    make("kv/run-01")
    (tmp_path / "store" / "site" / "pictures").mkdir(parents=True)
    assert paths(index) == ["kv/run-01"]


def test_pruning_keeps_what_failed_and_the_latest(make, tmp_path, capsys):
    make("kv/run-01", valid=False, kinds=("LIN",))
    for number in range(2, 6):
        make(f"kv/run-0{number}")
    (tmp_path / "store/kv/latest").symlink_to("run-03")
    options = ["--store", str(tmp_path / "store"), "--older-than", "2026-12-05"]
    assert main(["runs", "prune", *options, "--dry-run"]) == 0
    assert "2 of 5 stored runs would be removed" in capsys.readouterr().out
    assert main(["runs", "prune", *options]) == 0
    left = {each.name for each in (tmp_path / "store/kv").iterdir() if not each.is_symlink()}
    assert left == {"run-01", "run-03", "run-05"}


def test_junit_has_a_failure_for_each_run_that_is_no_pass(make, tmp_path, capsys):
    make("kv/run-01", valid=False, kinds=("LIN",), reason="<b>\x1b[2J & all")
    make("kv/run-02")
    assert main(["runs", "--store", str(tmp_path / "store"), "--format", "junit"]) == 0
    suites = ET.fromstring(capsys.readouterr().out)
    assert [(each.get("tests"), each.get("failures")) for each in suites] == [("2", "1")]
    assert "<b>" in suites.find(".//failure").get("message")


def test_what_a_reason_holds_steers_neither_terminal_nor_forge(make, tmp_path, capsys):
    make("kv/run-01", valid=False, reason="\x1b[2J\n::error::forged", kinds=("LIN",))
    for form in ("text", "github"):
        assert main(["runs", "--store", str(tmp_path / "store"), "--format", form]) == 0
        out = capsys.readouterr().out
        assert "\x1b" not in out
        assert not [line for line in out.splitlines() if line.startswith("::error::")]
    assert out.startswith("::error title=kv"), "our own annotation is live"


def test_comparing_two_runs_tells_only_what_differs(make, tmp_path, capsys):
    runs = [str(make("kv/run-01", p99=3.0)), str(make("kv/run-02", valid=False, reason="stale"))]
    assert main(["runs", "compare", *runs, "--json"]) == 0
    found = json.loads(capsys.readouterr().out)
    assert found["verdict"] == ["valid", "invalid"]
    assert "workload" not in found
    assert main(["runs", "compare", runs[0], runs[0]]) == 0
    assert capsys.readouterr().out == "Nothing differs.\n"


def test_the_faults_of_an_adversary_are_found_like_planned_ones(make, index):
    file = make("kv/run-01") / "run.json"
    record = json.loads(file.read_text())
    record["spec"]["environment"] = {"network": {"adversary": {"rules": [{"action": "copy"}]}}}
    file.write_text(json.dumps(record))
    assert paths(index, fault="reorder") == paths(index, fault="duplicate") == ["kv/run-01"]
    assert paths(index, fault="lossy") == []


def test_a_store_that_may_only_be_read_is_listed_with_its_newest_runs(make, tmp_path, monkeypatch):
    make("kv/1")
    Index(tmp_path / "store").close()
    connect = sqlite3.connect

    def read_only(path, **options):  # as on a read-only mount, which takes root
        return connect(path) if path == ":memory:" else connect(f"file:{path}?mode=ro", uri=True, **options)

    monkeypatch.setattr(sqlite3, "connect", read_only)
    index = Index(tmp_path / "store")
    index.refresh(0)
    assert len(index.find(Query())) == 1
    index.close()


@pytest.mark.costly
def test_an_index_is_made_anew_whichever_of_its_pages_is_damaged(make, tmp_path):
    store = make("raft/run-01", valid=False, kinds=["LIN"]).parents[1]
    expected = findings_of_store(store)
    whole = (store / INDEX).read_bytes()
    for start in range(0, len(whole), 4096):
        (store / INDEX).write_bytes(whole[:start] + bytes(4096) + whole[start + 4096 :])
        assert findings_of_store(store) == expected


def test_a_seed_of_more_than_64_bits_is_indexed(make, index):
    record = make("raft/run-01") / "run.json"
    record.write_text(record.read_text().replace('"seed": 7', f'"seed": {2**63}'))
    assert paths(index) == ["raft/run-01"]


@pytest.mark.costly
def test_readers_that_share_an_index_count_each_line_of_a_journal_once(make, tmp_path):
    store = make("raft/run-01", valid=False, kinds=["LIN"]).parents[1]
    findings_of_store(store)
    os.utime(store / "raft", (0, 0))  # so that no reader has a folder to list, which would take the lock
    findings_of_store(store)
    record_runs(store, [RunResult(system="raft", started="", verdict="valid")] * 20_000)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(findings_of_store, [store] * 4))
    assert findings_of_store(store)[0].of == 20_001


@pytest.mark.parametrize(("is_known", "left"), [(True, 20), (False, 28)])
def test_pruning_leaves_the_first_and_the_last_runs_of_a_known_finding(make, is_known, left):
    for day in range(1, 29):
        store = make(f"raft/run-{day:02}", valid=False, kinds=["LIN"]).parents[1]
    if is_known:
        change_remark(store, findings_of_store(store)[0].id, known_until=date.max)
    assert main(["runs", "prune", "--older-than", "2099-01-01", "--store", str(store)]) == 0
    assert len(list(store.glob("raft/run-*"))) == left
