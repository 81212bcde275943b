from copy import copy
from functools import cache
from types import SimpleNamespace

import pytest

from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.sweep import messages
from splitbrain.sweep.calls import calls_of
from splitbrain.sweep.trials.log import TrialLog
from tests.fixtures.results import stored
from tests.sweep.wire import ADAPTER, Wire


@cache
def shop(system, workload, nodes):
    """Return a prepared run and its calls. Sampling those takes longer than most tests."""
    options = {"workload": f"{ADAPTER}:{workload}", "faults": (), "on": "local", "nodes": f"app={nodes}"}
    usual = prepare(RunOptions(f"{ADAPTER}:{system}", **options))
    return usual, calls_of(usual)


@pytest.fixture
def learn(monkeypatch):
    """Return a function that gives a program's steps, each with its mark, and the doubts.

    Its `attempt` runs experiments, on that program or another, and gives their observations and records.
    """
    monkeypatch.setattr(messages, "read_trials", lambda run: run.log)

    def learned(program, tick=None, workload="Orders", faults=("lose-reply",), nodes=1, system="Shop"):
        usual, calls = shop(system, workload, nodes)
        monkeypatch.setattr(messages, "calls_of", lambda _: copy(calls))
        steps = messages.MessageSteps(usual, faults, None)
        runs = 0
        while (plan := steps.next_baseline()) is not None:
            runs += 1
            log = Wire(program, tick).run(plan.trials)
            experiments = steps.learn(SimpleNamespace(path="run", log=log), stored({}))

        def attempt(chosen, program=program, tick=tick):
            log = Wire(program, tick).run(steps.plan(chosen).trials)
            return steps.observe(chosen, SimpleNamespace(log=log)), [one for one in log.trials if one.struck]

        def observe(chosen, *records):
            warm_up = SimpleNamespace(messages=[])
            return steps.observe(chosen, SimpleNamespace(log=TrialLog(trials=[warm_up, *records])))

        return SimpleNamespace(
            steps={(each.group, each.step, each.how.faults[0].at.only) for each in experiments},
            doubts=" ".join(steps.doubts),
            surveys=runs // 2,
            sweep=steps,
            experiments=experiments,
            at=lambda label: [each for each in experiments if each.step.endswith(label)],
            groups_of=lambda step: {each.group for each in experiments if each.step == step},
            listed=lambda status: [one.label for one in steps.messages(experiments) if one.status == status],
            attempt=attempt,
            observe=observe,
        )

    return learned
