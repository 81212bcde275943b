"""The old names in stored copies of users' code keep their meaning, and none is ignored."""

from itertools import product

import pytest

from splitbrain import servers, systems
from splitbrain.spec.resolve import resolve_parts
from splitbrain.systems.earlier_names import attribute_of
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.raft.system import RaftSystem
from splitbrain.testing import Cluster
from splitbrain.workloads.register import RegisterWorkload

pytestmark = pytest.mark.filterwarnings("error")


def checked(system, workload=RegisterWorkload):
    resolved = resolve_parts(system, (), workload, {})
    return [*resolved.of_history, *(prop.name for prop in resolved.promises)]


def test_a_class_is_found_by_its_earlier_name():
    assert (systems.Promise, systems.Word) == (systems.Property, systems.Invariant)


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


@pytest.mark.parametrize(
    ("base", "names"),
    [
        (RaftSystem, ("promises", "checked_properties")),
        (RegisterWorkload, ("promises", "checked_properties")),
        (KvNode, ("kept_words", "checked_invariants")),
    ],
)
def test_nothing_is_dropped_however_the_names_mix_over_three_levels(base, names):
    # A class says nothing, or defines one name. It then replaces the list, or extends it through one name.
    ways = [(None, None), *product(names, (None, *names))]
    for mix in product(ways, repeat=3):
        derived = base
        expected = tuple(getattr(base, names[1]))
        for level, (defined, extended) in enumerate(mix):
            body = {}
            if defined:
                body[defined] = (*(getattr(derived, extended) if extended else ()), level)
                expected = (*(expected if extended else ()), level)
            derived = type("Derived", (derived,), body)
        found = [attribute_of(derived, names[1]), *(getattr(derived, name) for name in names)]
        assert found == [expected] * 3, mix


def test_a_class_that_defines_both_names_gets_both_lists():
    class Both(RaftSystem):
        promises = ("linearizable",)
        checked_properties = ("assertions",)

    assert checked(Both) == ["linearizable", "assertions"]


def test_a_property_may_ask_its_base_under_the_other_name():
    class Old(KvNode):
        kept_words = ("old",)

    class New(Old):
        @property
        def checked_invariants(self):
            return (*super().checked_invariants, "new")

    assert attribute_of(object.__new__(New), "checked_invariants") == ("old", "new")


@pytest.mark.parametrize(("name", "fields"), [("kept_words", 5), ("checked_invariants", 6)])
def test_a_message_unpacks_as_it_did_when_the_name_of_the_list_was_taught(name, fields):
    heard = []

    class Listening(systems.Word):
        about = "answer"

        def claim(self, said, node):
            heard.append((len([*said]), said.time > 0))

    class Mine(KvSystem):
        roles = {"server": systems.Role(type("Server", (KvNode,), {name: (Listening,)}))}

    with Cluster(Mine) as cluster:
        cluster.call("put", "x", "a")
    assert set(heard) == {(fields, True)}


def test_the_adapters_node_is_found_by_its_earlier_name_and_a_misspelt_one_is_not():
    assert servers.Node is servers.ServerNode
    assert not hasattr(servers, "Nod")
    assert not hasattr(systems, "Promis")
