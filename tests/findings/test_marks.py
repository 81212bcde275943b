"""Known findings in the repository, and the jobs that they don't fail."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from splitbrain.judging.conclusion.stored import record_conclusion
from splitbrain.judging.conclusion.summary import ManyRuns
from splitbrain.main import main
from splitbrain.store.findings.catalog import findings_of_store
from splitbrain.store.findings.marks import change_remark_in, read_remarks

VOLATILE = f"{Path(__file__).parents[2]}/docs/examples/volatile.py:Volatile"
STORE = Path("store")


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    store = tmp_path_factory.mktemp("store")
    words = ["--on=sim", "--faults=kill", "--time-limit=8", "--rate=20", "--seed=1", f"--store={store}"]
    assert main(["run", VOLATILE, *words]) == 1
    return store


@pytest.fixture
def finding(stored, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copytree(stored, STORE, symlinks=True)
    return findings_of_store(STORE)[0].id


def excuse(code, since="1h"):
    return main(["findings", "excuse", str(code), "--since", since, "--allow", VOLATILE.partition(":")[0]])


@pytest.mark.slow
def test_a_desk_without_the_store_marks_a_finding_for_all_of_its_checkout(finding, monkeypatch, tmp_path):
    Path(".git").mkdir()
    Path("src").mkdir()
    monkeypatch.chdir("src")
    assert main(["findings", "known", finding, "--until=2999-01-01", "--in-repo"]) == 0
    assert (tmp_path / "splitbrain-findings.toml").is_file()
    assert findings_of_store(tmp_path / STORE)[0].state == "known"
    assert main(["findings", "fixed", finding, "--by=4fe1c22", "--in-repo"]) == 0
    assert main(["findings", "known", finding, "--until=2999-01-01", "--store=../store"]) == 0
    assert findings_of_store(tmp_path / STORE)[0].state == "fixed"


@pytest.mark.costly
def test_only_a_test_that_failed_for_known_findings_is_excused(finding):
    assert excuse(1) == 1
    main(["findings", "known", finding, "--until=2999-01-01", "--in-repo"])
    assert [excuse(1), excuse(2), excuse(70), excuse(1, since="2999-01-01")] == [0, 2, 70, 1]
    main(["findings", "known", finding, "--until=2000-01-01", "--in-repo"])
    assert excuse(1) == 1


@pytest.mark.costly
@pytest.mark.parametrize(("doubts", "valid_runs", "code"), [([], 5, 0), (["An outage."], 5, 2), ([], 0, 2)])
def test_a_known_finding_covers_no_doubt_of_its_search(finding, doubts, valid_runs, code):
    main(["findings", "known", finding, "--until=2999-01-01"])
    counts = {"runs": valid_runs + 1, "valid_runs": valid_runs, "invalid_runs": 1}
    search = ManyRuns(valid=False, reason="", doubts=tuple(doubts), causes=(), interrupted=False, **counts)
    record_conclusion(STORE, search)
    assert excuse(1) == code


@pytest.mark.slow
def test_a_series_goes_on_past_a_known_finding_and_is_no_pass_if_every_run_has_it(finding, capfd):
    main(["findings", "known", finding, "--until=2999-01-01"])
    assert (
        main(
            [
                "run",
                VOLATILE,
                "--on=sim",
                "--faults=kill",
                "--time-limit=8",
                "--rate=20",
                "--seed=1",
                "--runs=2",
            ]
        )
        == 1
    )
    assert "INVALID  2 of 2 runs had a violation." in capfd.readouterr().out
    assert excuse(1) == 2


def _mark(file, number):
    change_remark_in(file, f"db-lin-{number:06}", why="at once")


@pytest.mark.costly
def test_commands_that_mark_at_once_keep_each_others_marks(tmp_path):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(partial(_mark, tmp_path / "findings.toml"), range(24)))
    assert len(read_remarks(tmp_path)) == 24


def test_marks_are_written_through_a_link(tmp_path):
    (tmp_path / "findings.toml").symlink_to("shared.toml")
    _mark(tmp_path / "findings.toml", 1)
    assert "at once" in (tmp_path / "shared.toml").read_text()
