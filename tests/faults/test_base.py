"""What a fault declares: its parameters, once."""

import json
from dataclasses import dataclass
from random import Random
from typing import ClassVar

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.base import Draw, Fault, Injection, parameters
from splitbrain.faults.plan import PlannedFault


@dataclass(frozen=True)
class Leaky(Fault):
    name = "leaky"
    summary = "lose some of something"
    kind: ClassVar[str] = "no parameter"
    share: float = 0.5
    of: str | None = None

    def draw(self, random, room):
        return Draw(None, {"share": random.random()})

    def begin(self, entry, view, random):
        return Injection((), (), ())


def planned(**given):
    return PlannedFault("l", "leaky", 1.0, at=1.0, parameters=given)


def test_the_fields_of_a_fault_are_its_parameters():
    assert parameters(Leaky) == {"share": 0.5, "of": None}
    assert Leaky().with_parameters(planned(of="it")) == Leaky(0.5, "it")


@pytest.mark.parametrize(
    ("given", "words"),
    [
        ({"kind": "x"}, "l: leaky has no parameter 'kind'; it takes: share, of."),
        ({"share": "half"}, "l: `share` must be a number, not a string."),
    ],
)
def test_a_parameter_that_a_fault_does_not_take_is_refused(given, words):
    with pytest.raises(UsageError) as caught:
        Leaky().with_parameters(planned(**given))
    assert str(caught.value) == words


def test_every_parameter_of_our_faults_can_be_written_in_a_plan(faults):
    for fault in faults.values():
        given = {name: value for name, value in parameters(type(fault)).items() if value is not None}
        entry = PlannedFault("f", fault.name, 1.0, at=1.0, parameters=json.loads(json.dumps(given)))
        assert fault.with_parameters(entry) == fault


def test_what_is_drawn_is_what_a_fault_takes():
    drawn = Leaky().draw(Random(1), None)
    assert 0 < Leaky().with_parameters(planned(**drawn.parameters)).share < 1


def test_actions_that_begin_together_can_not_stop_at_an_error():
    with pytest.raises(ValueError, match="add in_order=True"):
        Injection((), (), (), stops_at_error=True)
