"""A process that outlives an edit loads the new code or refuses, and a command tests one version."""

import datetime as dt
import importlib
import sys

import pytest

from splitbrain.campaign.execute import keep_record, open_campaign
from splitbrain.campaign.runs import Runs
from splitbrain.errors import HarnessError, UsageError
from splitbrain.plugins import registry
from splitbrain.plugins.loaded_code import one_version
from splitbrain.search.generate.cases import survey, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.spec.code_identity import identify
from splitbrain.testing import simulate

PACKAGE = """
from splitbrain.systems import KeyValueMachine, Node, Role, System

from .switch import LOGS


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        if LOGS:
            self.persist("change", request=request, operation=operation)
        else:
            self.wrote_change(request, operation)

    def wrote_change(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Pot(System):
    name, summary, recovery, logs = "pot", "a store of one node", 1.0, LOGS
    roles = {"store": Role(Store)}
"""


def write_pot(folder, logs):
    """Write the package, and return the reference of its system. Its two versions have one size."""
    (folder / "pot").mkdir(exist_ok=True)
    (folder / "pot/__init__.py").write_text(PACKAGE)
    (folder / "pot/switch.py").write_text(f"LOGS = {logs}\n")
    return f"{folder}/pot/__init__.py:Pot"


@pytest.fixture
def imported(tmp_path, monkeypatch):
    """The package, as a notebook has imported it."""
    write_pot(tmp_path, 1)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    yield importlib.import_module("pot")
    del sys.modules["pot"], sys.modules["pot.switch"]


def test_a_package_that_is_named_by_its_path_is_loaded_anew_only_after_an_edit(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    first, again, edited = (registry.find("systems", write_pot(tmp_path, logs)).value for logs in (1, 1, 0))
    assert (first.logs, again is first, edited.logs) == (1, True, 0)


def test_a_command_keeps_the_version_that_it_began_with_and_its_digest(tmp_path):
    with one_version():
        plugin = registry.find("systems", write_pot(tmp_path, 1))
        identity = identify([plugin.value])
        assert registry.find("systems", write_pot(tmp_path, 0)).value is plugin.value
        assert identify([plugin.value]) == identity


@pytest.mark.parametrize("was_tested", [True, False])
def test_an_imported_class_is_refused_after_an_edit_until_it_is_reloaded(imported, tmp_path, was_tested):
    if was_tested:
        registry.find("systems", "pot:Pot")
    (tmp_path / "pot/switch.py").write_text("LOGS = False\n")
    for tested in (imported.Pot, "pot:Pot"):
        with pytest.raises(UsageError, match=r"switch\.py was edited after this process had imported it"):
            simulate(tested, seeds=1)
    importlib.reload(imported.switch)
    importlib.reload(imported)
    assert registry.find("systems", "pot:Pot").value.logs is False


@pytest.mark.usefixtures("imported")
def test_a_file_that_was_saved_unchanged_is_no_edit(tmp_path):
    assert write_pot(tmp_path, 1)
    assert registry.find("systems", "pot:Pot").value.logs == 1


@pytest.mark.costly
@pytest.mark.parametrize(("logs", "goes_on"), [(1, True), (0, False)])
def test_a_campaign_is_resumed_only_with_the_code_that_it_began_with(tmp_path, logs, goes_on):
    plan = tmp_path / "night.toml"
    plan.write_text(f'runs = 9\n[[tests]]\nsystem = "{write_pot(tmp_path, 1)}"\n')
    now = dt.datetime.now(dt.UTC)
    keep_record(open_campaign(plan, tmp_path / "store", now))
    write_pot(tmp_path, logs)
    assert open_campaign(plan, tmp_path / "store", now).goes_on is goes_on


def test_a_worker_that_loads_other_code_than_its_campaign_refuses(tmp_path):
    plan = tmp_path / "night.toml"
    plan.write_text(f'runs = 9\n[[tests]]\nsystem = "{write_pot(tmp_path, 1)}"\n')
    opened = open_campaign(plan, tmp_path / "store", dt.datetime.now(dt.UTC))
    runs = Runs(opened.tests, 0, opened.record.revisions, tmp_path, code=opened.record.tested)
    write_pot(tmp_path, 0)
    with one_version(), pytest.raises(HarnessError, match="edited during the campaign"):
        runs.prepare()


@pytest.mark.costly
def test_the_tests_of_a_system_share_its_pilot_runs_until_it_is_loaded_anew(tmp_path):
    system = write_pot(tmp_path, 1)
    limits = Limits(faults=("kill",))
    first = surveyed(system, (), limits).vocabulary
    assert first is surveyed(system, (), Limits()).vocabulary
    assert first == survey(system, (), limits).vocabulary
    registry.find("systems", write_pot(tmp_path, 0))
    assert surveyed(system, (), limits).vocabulary != first
