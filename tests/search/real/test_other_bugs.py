"""A shrink keeps a run that shows another bug."""

from pathlib import Path

import pytest

from tests.fixtures.command import call


@pytest.mark.cluster
@pytest.mark.slow
def test_a_run_that_crashes_while_a_lost_write_is_shrunk_becomes_a_finding(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    call(["init", "mydb.toml"], json_output=False)
    server = Path("mydb_server.py")
    bugs = (
        f"            elif __import__('os').path.exists('{tmp_path}/unlucky'):\n"
        "                __import__('os')._exit(9)\n"
        "            elif int(new) % 5 == 0:\n"
        "                return self.answer(200, '')\n"
    )
    server.write_text(server.read_text().replace("\n            else:\n", f"\n{bugs}            else:\n"))
    failed = call(
        ["run", "./mydb.toml", "--on", "local", "--faults", "none", "--time-limit", "2", "--seed", "1"]
    )
    assert failed.kinds == {"LIN"}
    Path("unlucky").touch()
    (kept,) = call(["shrink", failed.run, "--runs", "2"]).verdict["other_runs"]
    assert "CRASH" in call(["check", kept]).kinds
    assert any("crash" in finding["id"] for finding in call(["findings"]).verdict["findings"])
