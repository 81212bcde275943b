"""A short night is killed, or finds its disk full, at each of its writes. Then each of its files is damaged.

Whatever happens, no mark is lost, no traceback is printed, the night is not green, and the next one runs.
Each command runs in a fork, in which an audit hook sees every change that Python makes to the project's
folder. SQLite writes past that hook, so its index is only damaged here. `tests/findings/test_index.py` has
more on it.
"""

import errno
import os
import shutil
import signal
import sys
from contextlib import nullcontext
from itertools import count
from pathlib import Path
from tempfile import TemporaryFile
from types import SimpleNamespace

import pytest

from splitbrain.campaign import this_machine
from splitbrain.main import main
from splitbrain.store.findings.marks import read_remarks
from tests.campaign.test_weeks import make_nights_short
from tests.campaign.tin import write_tin

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]
NIGHT = """
runs = 1
seed = {seed}
shrink = 0
tests = [{{system = "./tin.py:Tin", faults = "kill"}}]
canary = [{{system = "./tin.py:Tin", bug = "broken"}}]
"""
CAMPAIGN = ["campaign", "night.toml", "--jobs=1", "--allow=."]
EARLIER_MARK, NEW_MARK = "db-lin-000001", "db-lin-000002"
MARKING = ["findings", "known", NEW_MARK, "--until=2999-01-01", "--in-repo"]
PARTS = 12
KILLED = -signal.SIGKILL


class Trouble:
    """Kills the process at one of its writes, or refuses that write and all later ones."""

    def __init__(self, kind, at):
        self._kind = kind
        self._left = at
        self._top = str(Path.cwd())
        self._write = os.write

    def __call__(self):
        sys.addaudithook(self._audit)
        os.write = self._write_line

    def _is_ours(self, path):
        whole = "" if isinstance(path, int) else str(Path(os.fsdecode(path)).absolute())
        return whole.startswith(self._top) and "__pycache__" not in whole

    def _audit(self, event, arguments):
        if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR) and self._is_ours(arguments[0]):
            path, _, flags = arguments
            if not Path(path).exists() or flags & os.O_TRUNC:
                self._step(lambda: flags & os.O_TRUNC and Path(path).exists() and os.truncate(path, 0))
            else:
                self._step(lambda: None)
        elif event == "os.mkdir" and self._is_ours(arguments[0]) and not Path(arguments[0]).exists():
            self._step(lambda: None)
        elif event in ("os.rename", "os.remove", "os.rmdir") and self._kind == "kill":
            self._step(lambda: None)  # a full disk allows these

    def _write_line(self, descriptor, data):
        if self._is_ours(Path(f"/proc/self/fd/{descriptor}").readlink()) and data.startswith(b"{"):
            self._step(lambda: self._write(descriptor, data[: len(data) // 2]))
        return self._write(descriptor, data)

    def _step(self, do_half):
        self._left -= 1
        if self._left >= 0:
            return
        self._write(2, b"[trouble]\n")
        if self._left == -1:
            do_half()
        if self._kind == "kill":
            os.kill(os.getpid(), signal.SIGKILL)
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


def in_a_fork(*commands, trouble=lambda: None):
    """Return the exit code of the last of some commands, and all that they printed."""
    with TemporaryFile("w+") as output:
        if not (child := os.fork()):
            code = 70
            try:
                for descriptor in (1, 2):
                    os.dup2(output.fileno(), descriptor)
                sys.stdout = sys.stderr = output
                trouble()
                for words in commands:
                    code = main(words)
                output.flush()
            finally:
                os._exit(code)
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        output.seek(0)
        return code, output.read()


def one_process(job, _jobs, lost):
    def results(numbers, _while_waiting):
        return ((number, job.carry_out(number)) for number in numbers)

    return nullcontext(SimpleNamespace(results=results))


@pytest.fixture
def fresh(tmp_path, monkeypatch):
    """Return a function that leaves a project after its first night, with an open finding and two marks."""
    project = tmp_path / "project"
    project.mkdir()
    monkeypatch.chdir(project)
    make_nights_short(monkeypatch)
    monkeypatch.setattr(this_machine, "Pool", one_process)
    write_tin(project, "forgets")
    for seed in range(20):
        Path("night.toml").write_text(NIGHT.format(seed=seed))
        if main(CAMPAIGN) == 1:
            break
    assert main([*MARKING[:2], EARLIER_MARK, *MARKING[3:]]) == 0
    Path("store/findings.toml").write_text('[db-es-000003]\nfixed-by = "4fe1c22"\n')
    first = shutil.copytree(project, tmp_path / "first", symlinks=True)

    def fresh():
        shutil.rmtree("store")
        shutil.copytree(first / "store", "store", symlinks=True)
        shutil.copy(first / "splitbrain-findings.toml", ".")

    return fresh


def check_next_night(before):
    code, printed = in_a_fork(CAMPAIGN)
    assert (code, "Traceback" in printed, "tin-lin-" in printed) == (1, False, True), before + printed
    assert {EARLIER_MARK, "db-es-000003"} <= read_remarks(Path("store")).keys()


@pytest.mark.sampled(2)
@pytest.mark.parametrize("part", range(PARTS))
@pytest.mark.parametrize("kind", ["kill", "full disk"])
def test_trouble_at_any_write_loses_no_mark_and_stops_no_later_night(fresh, kind, part, record_property):
    for write in count(part, PARTS):
        fresh()
        code, printed = in_a_fork(MARKING, CAMPAIGN, trouble=Trouble(kind, write))
        if "[trouble]" not in printed:
            break
        told = f"After write {write}:\n{printed}"
        assert (code in ((KILLED,) if kind == "kill" else (1, 2)), "Traceback" in printed) == (True, False), (
            told
        )
        assert code == 1 or "still failing" not in printed or kind == "kill", told
        check_next_night(told)
    assert write > 2 * PARTS
    record_property("writes", write)


def kinds_of_file():
    """Return one file of each name in each folder of the store, except for the user's marks."""
    files = sorted(
        path for path in Path("store").rglob("*") if path.is_file() and path.name != "findings.toml"
    )
    return list({(path.parts[1], path.name): path for path in files}.values())


DAMAGES = {
    "emptied": lambda _: b"",
    "halved": lambda content: content[: len(content) // 2],
    "zeroed in part": lambda content: (
        content[: len(content) // 3].ljust(2 * len(content) // 3, b"\0") + content[2 * len(content) // 3 :]
    ),
    "not UTF-8": lambda content: content.replace(b"n", b"\xff"),
    "an empty object": lambda _: b"{}\n",
    "a list": lambda _: b"[1]\n",
    "removed": None,
}
READERS = (
    ["findings"],
    ["runs"],
    ["serve", "--html=../pages", "--allow=."],
    ["runs", "prune", "--older-than=1m"],
)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("damage", DAMAGES)
def test_no_damaged_file_stops_a_reader_or_the_next_night(fresh, damage):
    for file in kinds_of_file():
        fresh()
        if DAMAGES[damage] is None:
            file.unlink()
        else:
            file.write_bytes(DAMAGES[damage](file.read_bytes()))
        _, printed = in_a_fork(*READERS)
        told = f"With {file} {damage}:\n{printed}"
        assert ("Traceback" in printed, "splitbrain: " in printed) == (False, False), told
        check_next_night(told)
