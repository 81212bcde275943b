"""What a simulated node prints is its log, and stays off the terminal."""

# ruff: noqa: T201

import pytest

from splitbrain.simulation.prints import kept_prints
from splitbrain.systems.contract import BaseNode, Member
from tests.fixtures.command import EXAMPLES, call


class Talker(BaseNode):
    def step(self, event, now):
        print("at", now, end="")
        print(f" {event}\nmore")
        return []


def test_each_node_gets_its_own_lines_and_other_output_passes(capsys):
    members = [Member(name, "n", "", {}) for name in ("n1", "n2")]
    with kept_prints() as prints:
        for member in members:
            Talker(member, members).step(member.name, 1)
        print("the test")
    assert prints.logs == {"n1": ["at 1 n1", "more"], "n2": ["at 1 n2", "more"]}
    assert capsys.readouterr().out == "the test\n"


@pytest.mark.costly
def test_a_simulated_run_stores_them(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    loud = """

class LoudNode(Store):
    def step(self, event, now):
        print("stepping")
        return super().step(event, now)


class Loud(Volatile):
    roles = {"store": Role(LoudNode)}
"""
    (tmp_path / "loud.py").write_text((EXAMPLES / "volatile.py").read_text() + loud)
    ended = call(
        ["run", "./loud.py:Loud", "--on", "sim", "--faults", "none", "--time-limit", 1], json_output=False
    )
    assert (ended.code, "stepping" in ended.out + ended.err) == (0, False), ended.err
    (log,) = tmp_path.glob("store/*/2*/nodes/*/node.log")
    assert log.read_text().startswith("stepping\nstepping\n")
