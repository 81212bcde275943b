"""The names that the manual of a release taught keep their meaning, and give no warning."""

from importlib import import_module

import pytest

from splitbrain import systems
from splitbrain.spec.resolve import resolve_parts
from splitbrain.systems.earlier_names import attribute_of
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.raft.system import RaftSystem
from splitbrain.workloads.register import RegisterWorkload

pytestmark = pytest.mark.filterwarnings("error")


def checked(system, workload=RegisterWorkload):
    resolved = resolve_parts(system, (), workload, {})
    return [*resolved.of_history, *(prop.name for prop in resolved.promises)]


@pytest.mark.parametrize(
    ("module", "old", "new"),
    [("promise", "Promise", "Property"), ("word", "Word", "Invariant"), ("word", "Said", "Outgoing")],
)
def test_a_class_is_found_by_its_earlier_name(module, old, new):
    assert getattr(systems, old) is getattr(systems, new)
    assert getattr(import_module(f"splitbrain.systems.{module}"), old) is getattr(systems, new)


def test_the_most_derived_definition_holds_under_either_name():
    class Old(RaftSystem):
        promises = (*RaftSystem.promises, "assertions")

    class New(Old):
        checked_properties = ("sequential",)

    assert checked(Old) == ["linearizable", "raft", "assertions"]
    assert checked(New) == ["sequential"]


def test_the_earlier_name_may_come_from_a_mixin_or_a_later_assignment():
    class Weak:
        promises = ("sequential",)

    class Mixed(Weak, RaftSystem):
        pass

    class Assigned(RaftSystem):
        checked_properties = ("linearizable",)

    Assigned.promises += ("assertions",)
    assert checked(Mixed) == ["sequential"]
    assert checked(Assigned) == ["linearizable", "assertions"]


def test_a_workload_may_list_its_properties_under_the_earlier_name():
    class Asserting(RegisterWorkload):
        promises = ("assertions",)

    assert "assertions" in checked(RaftSystem, Asserting)


def test_a_node_may_list_its_invariants_under_the_earlier_name():
    class Unchecked(KvNode):
        kept_words = ()

    assert KvNode.kept_words == KvNode.checked_invariants != ()
    assert attribute_of(Unchecked, "checked_invariants") == ()
