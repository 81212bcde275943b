"""Run directories: which of them there are, and which is the latest."""

from datetime import UTC, datetime

import pytest

from splitbrain.main import main
from splitbrain.store.directory import create_run, without_latest

NOWHERE = ("run", "kv", "--host", "no-such-host.invalid", "--time-limit", "8", "--faults", "none")


@pytest.mark.costly
@pytest.mark.needs("ssh")
def test_of_a_run_that_a_host_refused_nothing_is_kept(tmp_path, capsys):
    earlier = create_run(tmp_path, "kv", 1, datetime(2026, 1, 1, tzinfo=UTC))
    earlier.write("run.json", {})
    earlier.release()
    assert main([*NOWHERE, "--store", str(tmp_path)]) == 64
    assert "nothing was run" in capsys.readouterr().err
    assert (tmp_path / "kv" / "latest").resolve() == earlier.path
    assert {each.name for each in (tmp_path / "kv").iterdir()} == {earlier.path.name, "latest"}


@pytest.mark.costly
def test_where_no_run_is_left_none_is_the_latest(tmp_path):
    assert main([*NOWHERE, "--store", str(tmp_path)]) == 64
    assert not list((tmp_path / "kv").iterdir())


def test_a_run_that_is_released_twice_closes_no_other_file(tmp_path):
    directory = create_run(tmp_path, "kv", 1, datetime(2026, 1, 1, tzinfo=UTC))
    assert directory.is_going_on()
    directory.release()
    assert not directory.is_going_on()
    with (tmp_path / "other").open("wb", buffering=0) as other:  # the lowest free descriptor: the lock's
        directory.release()
        assert other.write(b"open") == 4


def test_a_path_through_latest_is_told_by_the_name_of_its_run(tmp_path):
    (tmp_path / "run-1").mkdir()
    (tmp_path / "latest").symlink_to("run-1")
    assert without_latest(tmp_path / "latest" / "replay.json") == tmp_path / "run-1" / "replay.json"
    assert without_latest(tmp_path / "latest") == tmp_path / "run-1"


@pytest.mark.parametrize(("other", "is_ignored"), [(None, True), ("main.py", False), ("src/main.py", False)])
def test_a_store_ignores_itself_in_git_unless_it_shares_its_folder(tmp_path, other, is_ignored):
    if other:
        (tmp_path / other).parent.mkdir(exist_ok=True)
        (tmp_path / other).touch()
    create_run(tmp_path, "kv", 1, datetime.now(UTC)).release()
    assert (tmp_path / ".gitignore").exists() is is_ignored
