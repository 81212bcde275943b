from copy import copy
from functools import cache
from types import SimpleNamespace

import pytest

from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.sweep import messages
from splitbrain.search.sweep.balance import imbalances
from splitbrain.search.sweep.calls import calls_of

from .wire import ADAPTER, Wire


@cache
def shop(workload, nodes):
    """Return a prepared run and its calls. Sampling those takes longer than most tests."""
    usual = prepare(
        RunOptions(
            f"{ADAPTER}:Shop", workload=f"{ADAPTER}:{workload}", faults=(), on="local", nodes=f"app={nodes}"
        )
    )
    return usual, calls_of(usual)


@pytest.fixture
def learn(monkeypatch):
    """Return a function that gives a program's steps, each with its mark, and the doubts."""

    def learned(program, tick=lambda wire: None, workload="Orders", faults=("lose-reply",), nodes=1):
        usual, calls = shop(workload, nodes)
        monkeypatch.setattr(messages, "calls_of", lambda _: copy(calls))
        steps, lessons = messages.MessageSteps(usual, faults, None), 0
        while (plan := steps.next_lesson()) is not None:
            lessons += steps.teaches_steps
            log = Wire(program, tick).run(plan.trials)
            monkeypatch.setattr(messages, "read_trials", lambda run, log=log: log)
            experiments = steps.learn(SimpleNamespace(path="run"), {"violations": []})
        grid = [{"step": experiment.step} for experiment in experiments]
        assert list(imbalances(steps.books(), grid)) == []
        return SimpleNamespace(
            steps={(each.group, each.step, each.how.faults[0].at.only) for each in experiments},
            doubts=" ".join(steps.doubts),
            books=steps.books(),
            grid=grid,
            lessons=lessons,
            sweep=steps,
            experiments=experiments,
        )

    return learned
