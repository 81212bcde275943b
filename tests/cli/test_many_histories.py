"""A folder, a pattern or many files: a line for each, a total, and the worst verdict decides."""

import itertools
import json
import os
import signal
from xml.etree import ElementTree as ET

import pytest

import splitbrain
from splitbrain.analysis import batch
from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.support import resources
from splitbrain.verdict import Verdict


def written(value, read):
    """Return a write and a read that follow each other."""
    lines = [(0, "write", value, value), (1, "read", None, read)]
    return "".join(
        json.dumps({"process": process, "type": kind, "f": f, "value": told}) + "\n"
        for process, f, asked, found in lines
        for kind, told in (("invoke", asked), ("ok", found))
    )


@pytest.fixture
def folder(tmp_path):
    """Return a folder of histories, in folders of their own, beside other files."""
    for name, text in {
        "good/a.jsonl": written(1, 1),
        "good/b.jsonl": written(2, 2),
        "bad/c.jsonl": written(3, None),
        "test/history.edn": "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read}",
        "test/results.edn": "{:valid? true}",
        "settings.json": '{"clients": 5}',
        "notes.md": "nothing",
    }.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path


def test_a_folder_has_a_line_for_each_history_a_table_and_a_total(folder, capsys):
    assert main(["check", str(folder)]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert [line.split(":")[0].replace(f"{folder}/", "") for line in lines[:4]] == [
        "INVALID  bad/c.jsonl",
        "VALID    good/a.jsonl",
        "VALID    good/b.jsonl",
        "VALID    test",
    ]
    assert "folder" in lines[5]
    assert "4 files: 3 valid, 1 invalid." in lines
    assert lines[-1] == f"Skipped 1 file without a history: {folder}/settings.json."


def test_a_history_of_the_usual_name_does_not_hide_those_beside_it(folder, capsys):
    (folder / "bad" / "history.jsonl").write_text(written(1, 1))
    assert main(["check", str(folder / "bad")]) == 1
    assert "2 files: 1 valid, 1 invalid." in capsys.readouterr().out


def test_the_worst_verdict_decides(folder):
    assert main(["check", str(folder / "good")]) == 0
    (folder / "good" / "d.jsonl").write_text("")
    assert main(["check", str(folder / "good")]) == 2
    (folder / "good" / "e.jsonl").write_text('{"process": 0, "type": "ok", "f": "read"}\n')
    assert main(["check", str(folder / "good")]) == 64


def test_a_pattern_is_understood_where_no_shell_did_it(folder, capsys):
    assert main(["check", "--json", f"{folder}/*/*.jsonl"]) == 1
    assert len(capsys.readouterr().out.splitlines()) == 3


def test_a_test_report_has_a_case_for_each_history(folder, tmp_path):
    report = tmp_path / "report.xml"
    assert main(["check", str(folder), "--junit", str(report)]) == 1
    suite = ET.parse(report).getroot()
    assert (suite.get("tests"), suite.get("failures"), suite.get("errors")) == ("4", "1", "0")
    (failed,) = [case for case in suite if len(case)]
    assert failed.get("name") == "c.jsonl"
    assert "read null" in failed[0].get("message")


@pytest.mark.parametrize("missing", ["empty", "*.none"])
def test_nothing_to_check_is_a_mistake(missing, tmp_path):
    (tmp_path / "empty").mkdir()
    with pytest.raises(UsageError, match=r"holds no history|No file matches"):
        splitbrain.check_all(tmp_path / missing)


def test_check_all_yields_the_verdicts_with_their_certificates(folder):
    verdicts = list(splitbrain.check_all(folder))
    assert [each.exit_code for each in verdicts] == [1, 0, 0, 0]
    assert all(splitbrain.verify(each.certificate, each.file).holds for each in verdicts)


def test_a_worker_that_is_ended_costs_the_verdict_of_one_file(tmp_path, monkeypatch):
    """Files are shared among processes, and come in their order."""

    def check(path, options, watch):
        if path.name == "7":
            os.kill(os.getpid(), signal.SIGKILL)
        return Verdict(valid=True, reason=str(os.getpid()), file=str(path))

    monkeypatch.setattr(batch, "check_source", check)
    monkeypatch.setattr(batch, "PARALLEL_MIN_BYTES", 0)
    monkeypatch.setattr(resources, "cores", lambda: 2)
    paths = [str(tmp_path / str(number)) for number in range(30)]
    verdicts = list(splitbrain.check_all(paths))
    assert [each.file for each in verdicts] == paths
    assert [each.exit_code for each in verdicts] == [0] * 7 + [2] + [0] * 22
    assert "--max-memory" in verdicts[7].reason
    assert str(os.getpid()) not in {each.reason for each in verdicts}


def test_small_files_are_shared_once_they_have_taken_long(tmp_path, monkeypatch):
    monkeypatch.setattr(
        batch, "check_source", lambda path, *_: Verdict(valid=True, reason=str(os.getpid()), file=str(path))
    )
    monkeypatch.setattr(batch, "monotonic", itertools.count(step=0.4 * batch.SERIAL_SECONDS).__next__)
    monkeypatch.setattr(resources, "cores", lambda: 2)
    paths = [str(tmp_path / str(number)) for number in range(8)]
    verdicts = list(splitbrain.check_all(paths))
    assert [each.file for each in verdicts] == paths
    assert [each.reason == str(os.getpid()) for each in verdicts] == [True] * 3 + [False] * 5


def test_a_bug_of_ours_costs_the_verdict_of_one_file(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(
        batch, "check_source", lambda path, *_: Verdict(valid=1 / int(path.name) < 0, reason="")
    )
    verdicts = splitbrain.check_all([tmp_path / "1", tmp_path / "0", tmp_path / "1"])
    assert [each.exit_code for each in verdicts] == [1, 70, 1]
    assert "ZeroDivisionError" in capsys.readouterr().err
