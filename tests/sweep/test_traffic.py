"""Which message a point means, among polls and the messages of other trials; and plans that can't work."""

import base64
import json
import uuid
from itertools import count
from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.trials import MessageFault, MessagePoint, Trial, TrialCall
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.sweep.declared import read_declared
from splitbrain.sweep.trials.idle import Polling
from splitbrain.sweep.trials.log import TrialLog, TrialRecord
from splitbrain.sweep.trials.traffic import Traffic

TOY = f"{Path(__file__).parents[1]}/servers/toy.py:Toy"
NIL = b"*-1\r\n"


def resp(*words):
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


class Wire:
    def __init__(self):
        self.answers = 0
        self.traffic = Traffic(
            TrialLog(), {"w1": "worker", "redis": "redis"}, count(1).__next__, self._answer
        )

    def _answer(self, *_connection, is_reply, passes):
        self.answers += 1

    def trial(self, number, *faults):
        record = TrialRecord(began=0)
        self.traffic.prepare(number, Trial(operation=TrialCall("submit", value=f"job-70000{number}")))
        self.traffic.begin(record, faults)
        return record

    def passes(self, data, *, is_reply=False):
        before = self.answers
        where = {"node": "redis", "peer": "w1", "connection": 1}
        self.traffic.heard({**where, "is_reply": is_reply, "data": base64.b64encode(data)})
        return self.answers > before

    def exchange(self, request, reply=NIL):
        return self.passes(request) and self.passes(reply, is_reply=True)


def at(label, **more):
    return MessagePoint("worker", "redis", label, **more)


@pytest.mark.parametrize(("fault", "request_passes"), [("lose-request", False), ("lose-reply", True)])
def test_a_fault_strikes_its_occurrence_in_its_direction(fault, request_passes):
    wire = Wire()
    wire.trial(1, MessageFault(fault, at("GET a", occurrence=2)))
    assert wire.exchange(resp("GET", "a"))
    assert wire.exchange(resp("GET", "b"))
    assert wire.passes(resp("GET", "a")) == request_passes
    assert wire.passes(NIL, is_reply=True) != request_passes


def test_a_poll_is_a_step_only_when_it_fetches_the_job_of_this_trial_by_whatever_id():
    wire = Wire()
    old = str(uuid.uuid4())
    new = str(uuid.uuid4())
    pop = resp("RPOP", "jobs")
    first = wire.trial(1)
    wire.exchange(pop)
    polling = Polling(first.messages)
    wire.exchange(resp("SET", old, "job-700001"))
    fetch = at("RPOP jobs", only="reply-names-key")
    second = wire.trial(2, MessageFault("kill", fetch))
    wire.exchange(resp("SET", new, "job-700002"))
    assert wire.exchange(pop)
    assert wire.exchange(pop, resp(old))
    assert not wire.exchange(pop, resp(new))
    assert [polling.is_usual(message) for message in second.messages] == [False, True, False, False]


def test_a_blocking_pop_belongs_to_the_time_at_which_it_is_answered():
    wire = Wire()
    first = wire.trial(1)
    wire.passes(resp("BRPOP", "jobs", "0"))
    wire.traffic.end()
    wire.passes(resp("jobs", "last"), is_reply=True)
    assert first.messages == []


def test_a_point_of_an_older_plan_matches_although_its_label_has_no_digits():
    wire = Wire()
    wire.trial(1, MessageFault("lose-request", at("GET oauth?_state")))
    assert not wire.passes(resp("GET", "oauth2_state"))


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        ({"fault": "stall"}, "a stall needs `seconds`"),
        ({"fault": "kill"}, "the clients can't be killed"),
        ({}, "there is no role 'db'"),
    ],
)
def test_a_trial_that_can_not_work_is_refused_before_the_run(tmp_path, change, sentence):
    fault = {"fault": "lose-reply", "at": {"asker": "clients", "asked": "db", "label": "COMMIT"}, **change}
    plan = {"seed": 0, "duration": 0, "trials": [{"operation": {"f": "read", "key": "k"}, "faults": [fault]}]}
    (tmp_path / "plan.json").write_text(json.dumps(plan))
    with pytest.raises(UsageError, match=sentence):
        prepare(RunOptions(TOY, on="netns", plan=str(tmp_path / "plan.json")))


@pytest.mark.parametrize(
    ("sweeps", "sentence"),
    [
        (["order"], "must look like"),
        ({"order": "order"}, "must look like"),
        ({"order": ("ordre", [])}, "'ordre'"),
    ],
)
def test_a_mistake_in_sweeps_is_named(sweeps, sentence):
    with pytest.raises(UsageError, match=sentence):
        read_declared(type("Shop", (), {"sweeps": sweeps}), ["order"], [])
