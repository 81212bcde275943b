"""Every subcommand, flag, registered name and Python name of a release is still there."""

import pytest

import splitbrain
from splitbrain.compat.flags import current_words
from splitbrain.compat.moved import MEMBERS, MODULES, MOVED, NAMES
from splitbrain.plugins import registry
from tests.releases import interface
from tests.releases.records import RELEASES, recorded

pytestmark = pytest.mark.filterwarnings("ignore::splitbrain.compat.forwarding.OldFormWarning")

KINDS = {"checkers": "promises", "servers": "systems"}


@pytest.mark.parametrize("release", RELEASES)
def test_the_version_is_above_that_of_each_release(release):
    def numbers(version):
        return [int(part) for part in version.split(".")]

    assert numbers(splitbrain.__version__) > numbers(recorded(release, "interface")["version"])


@pytest.mark.parametrize("release", RELEASES)
def test_each_subcommand_takes_the_flags_and_values_that_it_took(release):
    today = interface.commands()
    lost = []
    for command, flags in recorded(release, "interface")["commands"].items():
        for flag, values in flags.items():
            for value in values or [""]:
                words = [*command.split()[1:], flag, value]
                *_, flag_now, value_now = current_words(words)
                taken = today[command].get(flag_now)
                if taken is None or (taken and value and value_now not in taken):
                    lost.append(f"{command} {flag} {value}")
    assert lost == []


@pytest.mark.parametrize("release", RELEASES)
def test_each_registered_class_is_found_by_its_name_and_by_its_place(release):
    for kind, names in recorded(release, "interface")["registered"].items():
        for name, place in names.items():
            assert registry.find(KINDS.get(kind, kind), name).value is interface.find(place), name


@pytest.mark.parametrize("release", RELEASES)
def test_each_python_name_is_there_and_takes_the_arguments_that_it_took(release):
    lost = []
    for name, members in recorded(release, "interface")["python"].items():
        value = interface.find(name)
        today = interface.describe(value)
        for member, then in members.items():
            if (release, member) == ("d326804", "") and hasattr(value, "_old_form"):
                today[""] = interface.parameters(value._old_form)
            if member == "" and then:
                for old, new in MEMBERS.get(value.__module__, {}).get(value.__name__, {}).items():
                    then = then.replace(old, new)  # noqa: PLW2901 - the old argument is tested below
            if member not in today or not interface.accepts(today[member], then):
                lost.append(f"{name} {member}({then}), now {today.get(member, 'gone')}")
    assert lost == []


def test_a_renamed_field_is_taken_and_read_by_its_old_name():
    from splitbrain.backends.base import NodeExited
    from splitbrain.servers import Node

    node = Node("n1", "node", 1, "127.0.0.1", 1, "data", "home", first_life=False)
    assert (node.first_life, node.first_incarnation) == (False, False)
    assert NodeExited("n1", "exit status 1", "", trouble="no space").error == "no space"


def test_a_method_overridden_by_its_old_name_is_called_by_its_new_one():
    from splitbrain.faults.kinds.process import PowerCut

    class Old(PowerCut):
        def abilities(self):
            return {*super().abilities(), "more"}

    assert Old().capabilities() == {*PowerCut().capabilities(), "more"}


def test_the_modules_of_a_moved_package_are_found_at_their_old_place():
    from splitbrain.checking.pipeline import check
    from splitbrain.explore.explore import Campaign
    from splitbrain.explore.replay.file import read_replay

    assert check is splitbrain.check
    assert Campaign is interface.find("splitbrain.search.tally:SearchResult")
    assert read_replay is interface.find("splitbrain.replay.file:read_replay")
    with pytest.raises(ImportError):
        __import__("splitbrain.checking.never_existed")


def test_the_groups_of_models_are_classes_at_their_old_place():
    from splitbrain.checkers.models import CasRegister, guess, jepsen_tests, workloads

    assert {CasRegister} < set(guess.GUESSED) < set(guess.BUILT_IN)
    assert workloads.Echo in workloads.WORKLOADS
    assert jepsen_tests.G2 in jepsen_tests.JEPSEN_TESTS
    assert {*workloads.WORKLOADS, *jepsen_tests.JEPSEN_TESTS} < set(guess.WORKLOADS)


def test_each_row_of_the_table_of_moves_leads_somewhere():
    for homes in MODULES.values():
        assert all(__import__(home) for home in homes)
    for module, names in NAMES.items():
        for name, place in names.items():
            assert interface.find(f"{module}:{name}") is interface.find(place)


@pytest.mark.parametrize(
    ("now", "fits"),
    [
        ("a, b=, *, c=", True),
        ("a, b=, d=, *, c=, e=", True),
        ("a, b=, c=", True),
        ("*args, **kwargs", True),
        ("a, d=, b=, *, c=", False),
        ("a, b, *, c=", False),
        ("a, *, b=, c=", False),
        ("x, b=, *, c=", False),
        ("a, b=", False),
        ("a, b=, *, c=, d", False),
    ],
)
def test_a_signature_fits_if_it_takes_every_call_of_the_old_one(now, fits):
    assert interface.accepts(now, "a, b=, *, c=") is fits


def test_the_table_of_moves_is_sorted():
    assert list(MOVED) == sorted(MOVED)
