"""Searches and known findings learn about a fault from its attributes, so a new one needs no table."""

import pytest

from splitbrain.faults.base import faults_like
from splitbrain.faults.kinds.process import Blackout, Kill, Pause
from splitbrain.plugins import registry
from splitbrain.store.findings.scope import groups_of


class PauseAll(Pause):
    name = "pause-all"


def test_a_search_takes_a_node_out_with_a_fault_that_acts_like_a_plain_one():
    faults = {"blackout": Blackout(), "kill": Kill(), "kill@worker": Kill(), "pause-all": PauseAll()}
    assert faults_like(faults, "pause", "kill", "power-cut") == ["pause-all", "kill"]


def test_a_newly_registered_fault_is_in_the_group_of_its_base_class(monkeypatch):
    monkeypatch.setattr(registry, "registered_as", lambda _kind, _name: f"{__name__}:PauseAll")
    assert groups_of(["pause-all"]) == {"pause"}


@pytest.mark.parametrize(
    ("fault", "groups"),
    [
        ("blackout", {"power-cut", "kill"}),
        ("upgrade", {"kill"}),
        ("stop@worker", {"kill"}),
        ("lost-reply", {"partition"}),
        ("membership", {"membership"}),
        ("./absent.py:Flood", {"flood"}),
    ],
)
def test_a_fault_is_in_the_groups_that_it_names_or_else_in_its_own(fault, groups):
    assert groups_of([fault]) == groups
