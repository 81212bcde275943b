"""A JUnit report never shows only passes when its command did not pass."""

from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from splitbrain.commands import run_series
from splitbrain.errors import UndecidedError
from splitbrain.main import main

RUN = ["run", "kv", "--on", "sim", "--faults", "none", "--time-limit", "1", "--rate", "100", "--seed", "1"]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def outcomes(text=None):
    root = ET.fromstring(text or Path("out.xml").read_text())
    found = [next((child.tag for child in case), "pass") for case in root.iter("testcase")]
    assert sum(int(suite.get("errors")) for suite in root.iter("testsuite")) == found.count("error")
    return found


@pytest.mark.costly
def test_a_series_that_loses_its_hosts_has_an_error_at_every_moment_after_its_first_run(monkeypatch):
    prepare, seen = run_series.prepare, []

    def losing(options):
        if options.seed == 2:
            seen.extend(outcomes())
            raise UndecidedError("The hosts are gone.")
        return prepare(options)

    monkeypatch.setattr(run_series, "prepare", losing)
    assert main([*RUN, "--runs", "3", "--junit", "out.xml"]) == 2
    assert seen == outcomes() == ["pass", "error"]


@pytest.mark.costly
def test_a_command_that_is_refused_leaves_no_earlier_pass():
    assert main([*RUN, "--runs", "2", "--junit", "out.xml"]) == 0
    assert outcomes() == ["pass", "pass"]
    assert main(["run", "--no-such-option", "--junit=out.xml"]) == 64
    assert outcomes() == ["error"]


def test_a_file_of_somebody_else_stays():
    Path("out.xml").write_text("<mine/>")
    assert main([*RUN, "--junit", "out.xml"]) == 64
    assert Path("out.xml").read_text() == "<mine/>"


@pytest.mark.costly
def test_the_report_of_a_job_has_an_error_if_a_step_stored_no_run(capsys):
    main(RUN)
    for code, expected in (("0", ["pass"]), ("2", ["pass", "error"])):
        capsys.readouterr()
        main(["runs", "--format", "junit", "--exit-code", code])
        assert outcomes(capsys.readouterr().out) == expected
