"""No promise passes a run that has nothing for it to judge."""

import pytest

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.plugins import registry
from splitbrain.systems.properties import NodeNote, Property, Run

NOTES = {"n1": [NodeNote("n1", 0, 0, "started", {})]}
HISTORY = build_history(
    [{"process": 0, "type": kind, "f": "ping", "time": time} for time, kind in enumerate(("invoke", "ok"))]
)


def promises():
    """Return those that anybody may ask for, and those that only a system of ours has."""
    found = [registry.find("promises", name) for name in registry.names("promises")]
    for system in (registry.find("systems", name).value for name in registry.names("systems")):
        found += [
            registry.find("promises", name, beside=system)
            for name in system.checked_properties
            if ":" in name
        ]
    return [each.make() for each in found]


@pytest.mark.parametrize("prop", promises(), ids=lambda prop: prop.name)
def test_a_run_of_another_kind_of_system_decides_nothing(prop):
    assert decide(prop, Run(members=(), operations=HISTORY, notes=NOTES)).valid == "unknown"


@pytest.mark.parametrize("name", ["jobs", "timestamps"])
def test_the_verifier_takes_no_certificate_that_says_otherwise(name):
    verification = verify_notes({"kind": "promise-kept", "promise": name, "notes": {"n1": 1}}, NOTES, HISTORY)
    assert verification.holds is False
    assert "nothing was tested" in verification.reason


@pytest.mark.parametrize(("looks_at", "valid"), [("operations", True), ("notes", "unknown")])
def test_a_property_needs_notes_only_if_it_looks_at_them(looks_at, valid):
    class Mine(Property):
        name = summary = "mine"

        def check(self, run):
            list(run.noted("paid") if looks_at == "notes" else run.operations)
            return ()

    assert decide(Mine(), Run(members=(), operations=HISTORY, notes={"n1": []})).valid == valid
