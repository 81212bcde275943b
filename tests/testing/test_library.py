"""splitbrain as a Python library: interrupts, exceptions in other processes, printing, and graphs."""

import io
import os
import pickle
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import networkx as nx
import pytest

import splitbrain
from splitbrain.histories import HistoryError
from splitbrain.support.installing import install_command
from splitbrain.support.state import cache_folder, state_folder
from splitbrain.support.typed_json import MisfitError
from splitbrain.testing import NotConsistent, assert_consistent, deploy, replay, simulate
from splitbrain.testing.keywords import ReplayKeywords, SimulateKeywords

RECORDED = Path(__file__).parents[2] / "histories" / "recorded"
STALE_READ = RECORDED / "register-stale-read.jsonl"


@pytest.mark.costly
@pytest.mark.cluster
def test_ctrl_c_cleans_up_and_then_reaches_the_caller(tmp_path):
    is_over = threading.Event()

    def interrupt_the_run():
        while not is_over.wait(0.1):
            if any(history.stat().st_size for history in tmp_path.glob("*/*/history.jsonl")):
                os.kill(os.getpid(), signal.SIGINT)
                return

    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    interrupter = threading.Thread(target=interrupt_the_run)
    interrupter.start()
    try:
        with pytest.raises(KeyboardInterrupt):
            deploy("kv", faults=[], seconds=60, directory=tmp_path)
    finally:
        is_over.set()
        interrupter.join()
        signal.signal(signal.SIGINT, before)
    assert list(tmp_path.glob("*/*/verdict.json"))


@pytest.mark.slow
def test_a_run_works_in_any_thread(tmp_path):
    options = {"on": "sim", "faults": [], "time_limit": 2, "rate": 40, "seed": 1, "store": tmp_path}
    with ThreadPoolExecutor(1) as pool:
        verdict = pool.submit(splitbrain.run, "kv", **options).result()
    assert str(verdict).startswith("VALID")


def test_exceptions_survive_pickling():
    with pytest.raises(NotConsistent) as raised:
        assert_consistent(STALE_READ)
    for error in (raised.value, HistoryError("h.jsonl", 3, "is torn"), MisfitError("The plan", "bad")):
        copy = pickle.loads(pickle.dumps(error))
        assert (type(copy), str(copy), vars(copy).keys()) == (type(error), str(error), vars(error).keys())


def test_a_verdict_prints_as_on_the_terminal():
    text = str(splitbrain.check(STALE_READ))
    assert text.startswith("INVALID  Stale read or lost write.\n  The history is not linearizable")
    assert "|== read 1 ==|" in text


@pytest.mark.parametrize("path", sorted(RECORDED.glob("*.jsonl")), ids=lambda path: path.stem)
def test_networkx_writes_and_reads_the_graph_of_a_verdict(path):
    graph = splitbrain.witness_graph(splitbrain.check(path))
    formats = [
        (nx.write_graphml, nx.read_graphml),
        (nx.write_gexf, nx.read_gexf),
        (nx.write_gml, nx.read_gml),
    ]
    for write, read in formats:
        file = io.BytesIO()
        write(graph, file)
        file.seek(0)
        assert read(file).number_of_edges() == graph.number_of_edges()


def test_relative_folders_of_xdg_are_ignored(monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "~/.state")
    monkeypatch.setenv("XDG_CACHE_HOME", "cache")
    assert state_folder() == Path.home() / ".local/state/splitbrain"
    assert cache_folder() == Path.home() / ".cache/splitbrain"


def test_advice_to_install_names_our_python_unless_pip_is_its_own(monkeypatch, tmp_path):
    monkeypatch.setattr("sys.executable", str(tmp_path / "python"))
    assert install_command("redis") == f"{tmp_path}/python -m pip install redis"
    (tmp_path / "pip").touch(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert install_command("redis") == "pip install redis"


@pytest.mark.slow
def test_a_build_with_microsofts_compiler_goes_on_without_kernels(tmp_path):
    folders = [f"--build-temp={tmp_path}", f"--build-lib={tmp_path}"]
    command = [sys.executable, "setup.py", "build_ext", "--compiler=msvc", *folders]
    built = subprocess.run(command, cwd=RECORDED.parents[1], capture_output=True, text=True, check=True)
    assert "they stay uncompiled" in built.stderr


def test_the_typed_options_are_those_of_their_functions():
    for keywords, function in ((SimulateKeywords, simulate), (ReplayKeywords, replay)):
        assert list(keywords.__annotations__) == list(function.__kwdefaults__)
