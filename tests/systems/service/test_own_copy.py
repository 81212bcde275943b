"""Threads are switched in the file of a `Service`, whose top level does no harm by running again."""

import json
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.judging.remarks.out_of_reach import remarks_on_service_files
from splitbrain.runner.prepare import prepare
from splitbrain.search.diagnosis.cause.locate import trace_lines
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.coverage import measure
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.options import RunOptions
from splitbrain.spec.resolve import resolve

TABLE = """
class Table:
    def __init__(self):
        self.data = {}

    def apply(self, operation):
        old = self.data.get(operation["key"])
        if operation["type"] == "read":
            return {"value": old}
        if operation["type"] == "cas" and old != operation["from"]:
            return {"type": "error", "code": 22}
        self.data[operation["key"]] = operation.get("to", operation.get("value"))
        return {}
"""
HEAD = "import contextlib, os, socket, sys, threading, time\nfrom splitbrain.systems import Service\n"
SERVICE = """
class S(Service):
    nodes, workloads, tolerates = 1, ("register",), ("kill",)

    def main(self):
        self.table = Table()

    def handle(self, operation):
        with LOCK:
            return self.table.apply(operation)
"""
RACY = f"{HEAD}LOCK = contextlib.nullcontext()\n{SERVICE}"
LOCKED = f"{HEAD}LOCK = threading.Lock()\n{TABLE}{SERVICE}"
SUBCLASS = "\nclass S(base.S):\n    pass\n"
LAYOUTS = {
    "same-file": {"s.py": RACY + TABLE},
    "base-class": {"s.py": f"import base{SUBCLASS}", "base.py": RACY + TABLE},
    "package": {"p/s.py": f"from . import base{SUBCLASS}", "p/base.py": RACY + TABLE, "p/__init__.py": ""},
    "main-returns": {
        "s.py": RACY.replace("self.table =", "from table import Table; self.table ="),
        "table.py": TABLE,
    },
    "imported-from-elsewhere": {
        "t/s.py": "import os, sys; sys.path.insert(0, os.path.dirname(__file__) + '/../lib')\n"
        f"from far_table import Table\n{RACY}",
        "lib/far_table.py": TABLE,
    },
}


@pytest.fixture
def case_of(tmp_path, monkeypatch):
    """Return a function that writes some files, and returns a case of the class `S` in the first."""
    monkeypatch.setattr(sys, "path", list(sys.path))

    def write(files, faults=()):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text)
        system = f"{tmp_path / next(iter(files))}:S"
        case = prepare(RunOptions(system, on="sim", faults=faults, time_limit=4, rate=60, seed=1)).spec
        return replace(case, settings={**case.settings, "preemption": 0.6})

    return write


def judged(case):
    resolved = resolve(case)
    outcome = simulate(case, resolved)
    assert any(line["type"] == "ok" for line in outcome.lines)
    return assess(resolved, outcome).kinds, outcome


def held_in(outcome):
    notes = outcome.notes["n1"]
    return {note.fields["at"].partition(":")[0] for note in notes if note.kind == "preempted"}


@pytest.mark.costly
@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_race_is_found_wherever_it_stands(case_of, layout):
    case = replace(case_of(LAYOUTS[layout]), rate=300)
    assert any("LIN" in judged(replace(case, seed=seed))[0] for seed in range(12))


@pytest.mark.costly
def test_a_case_of_an_earlier_release_switches_no_threads_there(case_of):
    case = case_of({"s.py": RACY + TABLE})
    assert held_in(judged(case)[1]) == {"s.py"}
    assert held_in(judged(replace(case, shares_globals=True))[1]) == set()


@pytest.mark.costly
def test_a_run_goes_the_same_way_while_its_coverage_is_measured_or_its_story_is_told(case_of):
    case = case_of({"s.py": RACY + TABLE})
    lines = judged(case)[1].lines
    assert measure(case, resolve(case))[0].lines == lines
    assert trace_lines(case).outcome.lines == lines


HARMLESS = {
    "a-lock-at-the-top": "",
    "a-port": "LISTENER = socket.create_server(('127.0.0.1', 0)); LISTENER.close()",
    "the-command-line": "assert sys.argv[1] == 'given'",
    "a-variable": "assert os.environ['GIVEN'] == '1'",
    "a-pytest-module": "import pytest\n@pytest.fixture\ndef made(): ...\n@pytest.mark.slow\ndef test(): ...",
    "a-system": "from splitbrain.systems import *\nclass All(System):\n    roles = {'server': Role(S, 1)}",
    "a-lock-in-setup": "S.setup = lambda self: setattr(self, 'lock', threading.Lock())\n"
    "def handle(self, operation):\n    with self.lock:\n        return self.table.apply(operation)\n"
    "S.handle = handle",
}


@pytest.mark.costly
@pytest.mark.parametrize("top", HARMLESS)
def test_a_correct_service_passes_with_its_threads_switched(case_of, monkeypatch, top):
    monkeypatch.setattr(sys, "argv", ["command", "given"])
    monkeypatch.setenv("GIVEN", "1")
    kinds, outcome = judged(case_of({"s.py": f"{LOCKED}\n{HARMLESS[top]}\n"}))
    assert (kinds, held_in(outcome), remarks_on_service_files(outcome.notes)) == ((), {"s.py"}, [])


OUT_OF_REACH = {
    "raises FileNotFoundError at s.py:": "open('beside.txt').close()",
    "does something that can't be simulated": "import subprocess; subprocess.run(['true'])",
    "waits for something": "time.sleep(0.002)",
    "S is not defined at the top level": "def made(base):\n    class S(base): ...\n    return S\nS = made(S)",
    "S defines `started`": "S.started = lambda self: Service.started(self)",
}


@pytest.mark.costly
@pytest.mark.parametrize("why", OUT_OF_REACH)
def test_a_file_that_cannot_be_loaded_again_runs_as_it_is_and_gets_a_remark(
    case_of, tmp_path, monkeypatch, why
):
    monkeypatch.chdir(tmp_path)
    Path("beside.txt").touch()
    kinds, outcome = judged(case_of({"s.py": f"{LOCKED}\n{OUT_OF_REACH[why]}\n"}))
    (remark,) = remarks_on_service_files(outcome.notes)
    assert (kinds, held_in(outcome)) == ((), set())
    assert why in remark


REPORTS = f"""{HEAD}
with socket.create_server(("127.0.0.1", 0)) as probe:
    PORT = probe.getsockname()[1]
STARTS = []

class S(Service):
    nodes, workloads, tolerates = 1, ("register",), ("kill",)
    limit = 1

    def main(self):
        STARTS.append(1)
        print(PORT, self.limit, len(STARTS), self.word(), "GIVEN" in os.environ, flush=True)

    def word(self):
        return "own"

    def handle(self, operation):
        return {{"value": None}}
"""


@pytest.mark.costly
def test_data_begins_as_the_harness_has_it_and_ends_with_the_process(case_of, monkeypatch):
    monkeypatch.setenv("GIVEN", "1")
    case = case_of({"s.py": REPORTS}, faults=("kill",))
    (service,) = resolve(case).classes.values()
    monkeypatch.setattr(service, "limit", 2)
    lines = judged(case)[1].logs["n1"]
    assert len(lines) > 1
    assert all(f"{sys.modules[service.__module__].PORT} 2 1 own False" in line for line in lines)


@pytest.mark.costly
def test_a_patched_method_still_reaches_the_node(case_of, monkeypatch):
    case = case_of({"s.py": REPORTS})
    (service,) = resolve(case).classes.values()
    monkeypatch.setattr(service, "word", lambda _self: "patched")
    outcome = judged(case)[1]
    assert "patched" in outcome.logs["n1"][0]
    assert "`S.word` was replaced" in remarks_on_service_files(outcome.notes)[0]


@pytest.mark.costly
@pytest.mark.parametrize("ending", ["", "while time.monotonic(): sum([])"], ids=["returns", "never-waits"])
def test_operations_wait_for_a_long_start_but_not_for_ever(case_of, ending):
    main = textwrap.dedent(f"""
        def main(self):
            threading.Thread(target=time.sleep, args=[999]).start()
            for _ in range(100_000):
                sum([])
            self.table = Table()
            {ending}
        S.main = main
    """)
    kinds, outcome = judged(case_of({"s.py": LOCKED + main}))
    assert kinds == ()
    assert not any("AttributeError" in str(line.get("error")) for line in outcome.lines)


@pytest.mark.slow
def test_a_search_says_that_a_file_was_out_of_reach(tmp_path):
    (tmp_path / "s.py").write_text(f"{LOCKED}\ntime.sleep(0.002)\n".replace('("kill",)', '("pause",)'))
    command = [sys.executable, "-m", "splitbrain", "explore", "./s.py:S", "--runs=2", "--jobs=1", "--json"]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
    assert "Threads were not switched in the file of the Service" in json.loads(ended.stdout)["reason"]
