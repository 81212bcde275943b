"""A database's folder is initialised once and copied, unless a copy could differ from the real thing."""

import pytest

from splitbrain.agent.servers.prepared import PreparedFolder


@pytest.fixture
def node(tmp_path):
    def node(run, **changes):
        folder = tmp_path / run / "data"
        home = tmp_path / run / "home"
        for path in (folder, home, tmp_path / "kept"):
            path.mkdir(parents=True, exist_ok=True)
        config = {"name": "db", "user": None, "after": {}, "sandbox": [], "files": {}}
        config |= {"folder": folder, "home": home, "prepared": tmp_path / "kept"}
        config |= {"prepare": [["initdb", str(folder)]], "environment": {"HOME": str(home)}}
        return PreparedFolder(config | changes), folder

    return node


def test_the_next_run_gets_a_copy_with_its_modes(node):
    first, folder = node("first")
    assert not first.restore()
    (folder / "PG_VERSION").write_text("15")
    folder.chmod(0o700)
    first.keep()
    second, folder = node("second")
    assert second.restore()
    assert ((folder / "PG_VERSION").read_text(), folder.stat().st_mode & 0o777) == ("15", 0o700)
    assert not node("third", prepare=[["initdb", "-k"]])[0].restore()


@pytest.mark.parametrize(
    ("changes", "file", "text"),
    [
        ({"after": {"primary": "ready"}}, "PG_VERSION", "15"),
        ({"prepare": [["createuser", "app"]]}, "PG_VERSION", "15"),
        ({}, "../home/server.key", "key"),
        ({}, "postgresql.conf", "ssl_key_file = {folder}/server.key"),
    ],
)
def test_a_set_up_with_other_effects_runs_each_time(node, changes, file, text):
    first, folder = node("first", **changes)
    (folder / file).write_text(text.format(folder=folder))
    first.keep()
    assert not node("second", **changes)[0].restore()
