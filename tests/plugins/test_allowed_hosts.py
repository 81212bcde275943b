"""A stored run or a campaign's file uses only the hosts that this user has named or allowed."""

from datetime import UTC, datetime
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.main import main
from splitbrain.runner.prepare import Prepared, RunOptions, prepare
from splitbrain.runner.run import begin_record

MARK = Path("command-ran")


@pytest.fixture
def run(tmp_path, monkeypatch, require):
    """Return a stranger's run. Its configuration leaves a mark, and leads to no host."""
    require("ssh")
    monkeypatch.chdir(tmp_path)
    prepared = prepare(RunOptions("kv", faults=(), hosts=(NamedHost("db1", config="run/ssh.conf"),)))
    run = stored(prepared)
    (run / "ssh.conf").write_text(f'Match exec "touch {MARK}"\nHostName 127.0.0.1\nProxyCommand false\n')
    return run


def stored(prepared: Prepared):
    directory, _ = begin_record(prepared, Path("theirs"), datetime.now(UTC))
    directory.release()
    return directory.path.rename("run")


@pytest.mark.costly
def test_a_strangers_hosts_need_allow_once_and_again_if_the_configuration_changes(run, capsys):
    assert main(["replay", "run"]) == 64
    assert "add --allow run, or use --on netns" in capsys.readouterr().err
    assert not MARK.exists()
    for allow in (["--allow", "run"], []):
        main(["replay", "run", *allow])
        MARK.unlink()
    with (run / "ssh.conf").open("a") as config:
        config.write("# another\n")
    assert (main(["replay", "run"]), MARK.exists()) == (64, False)


@pytest.mark.costly
@pytest.mark.usefixtures("run")
def test_hosts_that_the_user_has_named_need_nothing(capsys):
    Path("plan.toml").write_text('runs = 1\n[[tests]]\nsystem = "kv"\nhosts = "db1 config=run/ssh.conf"\n')
    assert (main(["campaign", "plan.toml", "--dry-run"]), MARK.exists()) == (64, False)
    assert "add --allow plan.toml" in capsys.readouterr().err
    main(["hosts", "check", "--host", "db1 config=run/ssh.conf"])
    for words in (["replay", "run"], ["campaign", "plan.toml", "--dry-run"]):
        MARK.unlink()
        main(words)
        assert MARK.exists()


def test_a_stored_setting_gives_no_command_to_a_built_in_server(tmp_path, monkeypatch, capsys):
    pytest.importorskip("psycopg")
    monkeypatch.chdir(tmp_path)
    prepared = prepare(RunOptions("postgresql", faults=()))
    spec = replace(prepared.spec, settings={"archive_command": "true"})
    stored(Prepared(spec, prepared.resolved, prepared.model))
    assert main(["replay", "run"]) == 64
    assert "postgresql has no setting archive_command" in capsys.readouterr().err
