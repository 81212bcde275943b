"""`splitbrain init`: starters that run as they are, and nothing overwritten."""

import shlex
import subprocess

import pytest

from splitbrain.plugins import registry


def init(splitbrain, folder, *arguments):
    return splitbrain("init", *arguments, json_output=False, cwd=folder)


def suggested(ended):
    """Return the arguments of the command that `init` printed."""
    assert ended.code == 0, ended.err
    return shlex.split(ended.out.splitlines()[-1])[1:]


@pytest.mark.cluster
@pytest.mark.parametrize("name", ["node.py", "a folder/my-store.toml"])
@pytest.mark.slow
def test_a_starter_runs_as_it_is(splitbrain, judged, tmp_path, name):
    command = suggested(init(splitbrain, tmp_path, name))
    options = ["--on", "local", "--faults", "none", "--time-limit", 1, "--operation-timeout", 10]
    ended = judged(*command, *options, "--concurrency", 4, "--rate", 0, cwd=tmp_path)
    assert ended.code == 0, ended.out + ended.err
    assert all(each["ok"] for each in ended.verdict["measurements"]["functions"].values())
    (tmp_path / name).unlink()
    assert splitbrain("check", ended.run).code == 0, "the run keeps a copy of the file"


@pytest.mark.cluster
@pytest.mark.nightly
def test_the_starters_server_loses_writes_in_a_power_cut_once_it_stops_syncing(splitbrain, tmp_path):
    if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode:
        pytest.skip("this needs root and network namespaces")
    command = [*suggested(init(splitbrain, tmp_path, "mydb.toml")), "--faults", "power-cut", "--seed", 1]
    assert splitbrain(*command, cwd=tmp_path).code == 0
    file = tmp_path / "mydb.toml"
    file.write_text(file.read_text().replace('${port}"\n', '${port} --no-sync"\n'))
    assert "LIN" in splitbrain(*command, cwd=tmp_path).kinds


@pytest.mark.slow
def test_both_kinds_share_the_server_and_nothing_is_overwritten(splitbrain, tmp_path):
    assert suggested(init(splitbrain, tmp_path)) == ["run", "./mydb.py:Mydb"]
    assert suggested(init(splitbrain, tmp_path, "mydb.toml")) == ["run", "./mydb.toml"]
    (tmp_path / "other_server.py").write_text("mine")
    before = {each: each.read_text() for each in tmp_path.iterdir()}
    for name, words in [
        ("mydb.py", "exists"),
        ("other.py", "exists"),
        ("x.yaml", ".toml"),
        ("1 x.py", "letters"),
    ]:
        ended = init(splitbrain, tmp_path, name)
        assert (ended.code, words in ended.err) == (64, True), ended.err
    assert {each: each.read_text() for each in tmp_path.iterdir()} == before


def copied(splitbrain, folder, system):
    """Copy a reference system; return the arguments of the two commands that `init` printed."""
    ended = init(splitbrain, folder, "mine", "--copy", system)
    assert ended.code == 0, ended.err
    return [shlex.split(line)[1:] for line in ended.out.splitlines()[-2:]]


@pytest.mark.slow
def test_a_copy_of_a_reference_system_runs_its_own_code(splitbrain, tmp_path):
    run, _ = copied(splitbrain, tmp_path, "kv")
    options = ["--time-limit", 4, "--rate", 40, "--seed", 1, "--faults", "kill"]
    ended = splitbrain(*run, *options, cwd=tmp_path)
    assert (ended.code, ended.run.parent.name) == (0, "mine")
    with (tmp_path / "mine/node.py").open("a") as file:
        file.write("\nKvNode.surviving = lambda self, started: []\n")
    assert splitbrain(*run, *options, cwd=tmp_path).kinds >= {"LIN"}


@pytest.mark.parametrize(
    "system",
    [
        pytest.param(
            name, marks=pytest.mark.slow if name in ("kv", "raft") else pytest.mark.nightly(in_turn=True)
        )
        for name in registry.names("systems")
    ],
)
def test_a_copy_is_searched_like_its_original(splitbrain, tmp_path, system):
    _, explore = copied(splitbrain, tmp_path, system)
    options = ["--runs", 3, "--seed", 0, "--jobs", 1]
    copy, original = (splitbrain(*each, *options, cwd=tmp_path) for each in (explore, ["explore", system]))
    assert (copy.code, copy.verdict["reason"]) == (
        original.code,
        original.verdict["reason"].replace(system, "mine"),
    )
    assert copy.verdict["node_steps"] == original.verdict["node_steps"] > 0


@pytest.mark.costly
@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["--copy", "rat"], "did you mean raft"),
        (["--copy", "etcd"], "no reference system 'etcd'"),
        (["my-raft", "--copy", "raft"], "is a Python package"),
        (["myraft"], "add --copy raft"),
        (["mydb.txt"], "write: mydb.py to"),
    ],
)
def test_a_copy_that_can_not_work_is_refused(splitbrain, tmp_path, arguments, said):
    ended = init(splitbrain, tmp_path, *arguments)
    assert (ended.code, said in ended.err, list(tmp_path.iterdir())) == (64, True, []), ended.err
