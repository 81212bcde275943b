"""Which program a server's command runs, and its version."""

import glob
import shutil

import pytest

from splitbrain.agent.servers.builds import search_path


@pytest.mark.parametrize(
    ("patterns", "found"),
    [(["$PATH", "lib/*"], "own"), (["lib/*"], "lib/15"), (["none", "$PATH"], "own"), ([], "own")],
)
def test_folders_are_searched_in_order_and_the_newest_match_is_first(tmp_path, monkeypatch, patterns, found):
    for folder in ("own", "lib/9.6", "lib/15"):
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "db").touch(0o755)
    monkeypatch.chdir(tmp_path)
    assert shutil.which("db", path=search_path(patterns, "own", glob.glob)) == f"{found}/db"
