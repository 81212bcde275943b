"""The report of a run: what it says without a browser, and of which runs there is one."""

import json
import re
import shutil

import pytest

from splitbrain.main import main

HOSTILE = "<script>alert(1)</script>\x1b[2J"


@pytest.fixture(scope="module")
def kept(tmp_path_factory):
    store = tmp_path_factory.mktemp("store")
    run = ("run", "kv", "--on", "sim", "--faults", "kill", "--time-limit", "8", "--rate", "40", "--seed", "1")
    main([*run, "--store", str(store)])
    (directory,) = store.glob("kv/*-1")
    return directory


@pytest.fixture
def run(kept, tmp_path):
    return shutil.copytree(kept, tmp_path / "run")


@pytest.mark.slow
def test_a_report_names_the_verdict_the_gates_and_the_command_that_repeats_the_run(run, capsys):
    assert main(["report", str(run), "--json"]) == 0
    told = json.loads(capsys.readouterr().out)
    page = (run / "report.html").read_text()
    verdict = json.loads((run / "verdict.json").read_text())
    assert told == {"run": str(run), "report": str(run / "report.html"), "valid": verdict["valid"]}
    assert f"splitbrain replay {run}" in page
    assert all(sanity_check["gate"] in page for sanity_check in verdict["gates"])


@pytest.mark.costly
def test_a_report_of_the_latest_run_goes_on_naming_that_run(run):
    latest = run.with_name("latest")
    latest.symlink_to(run.name)
    assert main(["report", str(latest)]) == 0
    page = (run / "report.html").read_text()
    assert f"splitbrain replay {run}<" in page
    assert str(latest) not in page


@pytest.mark.costly
def test_a_run_whose_files_changed_is_judged_anew(run):
    history = run / "history.jsonl"
    lines = history.read_text().splitlines(keepends=True)
    history.write_text("".join(lines[: len(lines) // 2]))
    assert main(["report", str(run)]) == 0
    assert json.loads((run / "verdict.json").read_text())["valid"] == "unknown"
    assert "history.jsonl has" in (run / "report.html").read_text()


@pytest.mark.costly
def test_what_a_history_holds_is_text_in_a_report(run):
    history = run / "history.jsonl"
    lines = [json.loads(line) for line in history.read_text().splitlines()]
    for line in lines:
        if line.get("f") == "write":
            line["value"] = HOSTILE
    history.write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert main(["report", str(run)]) == 0
    page = (run / "report.html").read_text()
    assert "<script>alert" not in page
    assert "\x1b" not in page


def test_a_folder_without_a_run_is_a_sentence(tmp_path, capsys):
    assert main(["report", str(tmp_path)]) == 64
    assert "run.json" in capsys.readouterr().err


@pytest.mark.slow
def test_the_timeline_of_an_invalid_run_comes_before_its_sanity_checks(run, tmp_path):
    def timeline_is_first(directory):
        assert main(["report", str(directory)]) == 0
        page = (directory / "report.html").read_text()
        return page.index('id="history"') < page.index('id="gates-title"')

    seeded = ("run", "kv", "--on", "sim", "--bug", "ack-before-sync", "--seed", "3")
    assert main([*seeded, "--store", str(tmp_path / "store")]) == 1
    assert timeline_is_first(tmp_path / "store" / "kv" / "latest")
    assert not timeline_is_first(run)


@pytest.mark.slow
def test_a_crash_is_told_with_its_time_and_fault(tmp_path, capsys):
    seeded = ("run", "kv", "--on", "sim", "--bug", "dies-of-garbage", "--seed", "1", "--rate", "20")
    assert main([*seeded, "--time-limit", "6", "--store", str(tmp_path)]) == 1
    told = capsys.readouterr().out
    assert told.count("\n") <= 30
    assert re.search(r"n1 crashed at 0\.5\d\d s, during hostile-clients \(n1\) since 0\.500 s", told)
    assert main(["report", str(tmp_path / "kv" / "latest")]) == 0
    assert re.search(r'\[50\d{4},\d+,"down","crashed"\]', (tmp_path / "kv/latest/report.html").read_text())


@pytest.mark.costly
def test_a_valid_run_takes_ten_lines_with_what_it_left_out_and_verbose_adds_more(run, capsys):
    assert main(["check", str(run)]) == 0
    lines = capsys.readouterr().out.splitlines()
    (left_out,) = (line for line in lines if "not tested" in line)
    assert "pause, power-cut, slow-disk" in left_out
    assert len(lines) <= 10
    main(["check", str(run), "--verbose"])
    told = capsys.readouterr().out
    assert "99th percentile" in told
    kills = json.loads((run / "verdict.json").read_text())["context"]["faults"]
    assert len(re.findall(r"\d\.\d\d s to \d\.\d\d s: [\w-]+: n1", told)) == len(kills) > 1
