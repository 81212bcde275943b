"""The guarded files: who comes with an old sequencer changes nothing (Burrows 2006, section 2.4)."""

import pytest

from splitbrain.systems.lock_service import LockService
from tests.systems.one_node import OneNode


@pytest.fixture
def resource():
    return OneNode(LockService, "resource")


def test_a_file_is_what_was_stored_last(resource):
    resource.hear("worker1", "store", file="x", token=1, content={"a": 1})
    resource.hear("worker2", "fetch", file="x", token=2).sync()
    assert resource.sent[-1] == (
        "worker2",
        {"type": "fetched", "file": "x", "token": 2, "content": {"a": 1}},
    )


@pytest.mark.parametrize("incarnation", [lambda node: node, lambda node: node.power_cut()])
def test_whoever_has_fetched_a_file_is_safe_from_its_former_holders(resource, incarnation):
    """Else it would work on a file that changes behind its back."""
    resource.hear("worker1", "fetch", file="x", token=1)
    resource.hear("worker2", "fetch", file="x", token=2).sync()
    resource = (
        incarnation(resource).hear("worker1", "store", file="x", token=1, content={"late": True}).sync()
    )
    assert resource.node.files["x"] == (2, {})
    assert ("refused", {"lock": "x", "token": 1}) in resource.notes


def test_tokens_of_other_files_dont_matter(resource):
    resource.hear("worker1", "store", file="y", token=9, content={})
    resource.hear("worker1", "store", file="x", token=1, content={"a": 1}).sync()
    assert resource.node.files["x"] == (1, {"a": 1})


def test_nobody_hears_of_a_write_that_a_power_cut_could_take_back(resource):
    resource.hear("worker1", "store", file="x", token=1, content={"a": 1})
    assert resource.sent == []
    resource.sync()
    assert resource.sent == [("worker1", {"type": "stored", "token": 1})]
