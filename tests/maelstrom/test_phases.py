"""A simulated run has the phases of a real one, and blames no program for what the simulator did."""

import dataclasses
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import Environment, Network
from splitbrain.runner.prepare import prepare
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.edits import spelled_out
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.options import RunOptions
from splitbrain.spec.resolve import resolve

LOSES_THE_LAST = """
logs = {}
for message, body in messages():
    if body["type"] == "send":
        log = logs.setdefault(body["key"], [])
        log.append([len(log), body["msg"]])
        reply(message, offset=len(log) - 1)
    else:
        wanted = body.get("offsets", {}).items()
        reply(message, offsets={}, msgs={key: logs.get(key, [])[at:-1] for key, at in wanted})
"""
ECHO = """
for number, (message, body) in enumerate(messages()):
    if number != {dropped}:
        reply(message, echo=body["echo"])
"""


def case_of(path, workload, **changes):
    options = RunOptions(str(Path(path).absolute()), on="sim", nodes="1", workload=workload, seed=1)
    return replace(prepare(dataclasses.replace(options, time_limit=0.5)).spec, **changes)


def kinds(case):
    return assess(resolve(case), simulate(case, resolve(case))).kinds


@pytest.mark.slow
def test_the_final_polls_find_a_message_that_kafka_has_lost_also_when_the_operations_are_listed(program):
    case = case_of(program(LOSES_THE_LAST), "kafka")
    assert kinds(case) == ("unseen",)
    assert kinds(spelled_out(case, simulate(case, resolve(case)))) == ("unseen",)


@pytest.mark.costly
def test_an_echo_is_missed_only_if_the_network_and_the_timeout_let_it_arrive(program):
    case = case_of(program(ECHO.format(dropped=3)), "echo")
    assert kinds(case) == ("missing-echo",)
    assert kinds(replace(case, environment=Environment(Network(loss=0.1)))) == ()
    assert kinds(replace(case, operation_timeout=0.25)) == ()


@pytest.mark.slow
@pytest.mark.parametrize(("dropped", "found"), [(None, set()), (3, {"missing-echo"})])
def test_a_search_convicts_an_echo_program_only_for_its_own_silence(program, dropped, found):
    space = open_space(
        str(Path(program(ECHO.format(dropped=dropped))).absolute()), (), Limits("1", "echo", ())
    )
    assert {kind for seed in range(30) for kind in kinds(draw(space, seed))} == found
