"""`splitbrain replay` and `replay` in a test take the same paths."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

import splitbrain
from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.spec.record import stored_record, write_record
from splitbrain.store.directory import RunDirectory
from splitbrain.testing import ViolationFound, replay


def test_a_plan_alone_is_refused_with_the_way_to_run_it(tmp_path, capsys):
    plan = tmp_path / "shrunk-LIN.plan.json"
    plan.write_text(json.dumps({"seed": 1, "duration": 2, "faults": []}))
    with pytest.raises(UsageError, match="is a plan of faults") as raised:
        replay(plan)
    assert main(["replay", str(plan)]) == 64
    assert str(raised.value) in capsys.readouterr().err


@pytest.mark.costly
def test_the_folder_of_a_simulated_run_gives_the_verdict_of_that_run(tmp_path):
    options = {"on": "sim", "seed": 1, "store": tmp_path, "rate": 60, "time_limit": 10}
    failed = Path(splitbrain.run("quorum-kv", bugs=["small-quorum"], **options).run)
    with pytest.raises(ViolationFound) as raised:
        replay(failed / "verdict.json")
    assert raised.value.kinds == ("LIN",)
    with pytest.raises(UsageError, match="can't be repeated on 'netns'"):
        replay(failed, on="netns")
    assert replay(splitbrain.run("quorum-kv", **options).run).same is None


@pytest.mark.costly
def test_a_run_of_a_running_system_is_not_replayed_unless_the_test_names_that_system(tmp_path):
    run = RunDirectory(Path(splitbrain.run("kv", on="sim", faults=[], time_limit=1, store=tmp_path).run))
    record = stored_record(run)
    running = replace(record.spec, on="local", settings={"server.at": "redis://127.0.0.1:1"})
    write_record(run, replace(record, spec=running))
    for allow in ((), "redis://127.0.0.1:2"):
        with pytest.raises(UsageError, match="would write to a running system"):
            replay(run.path, allow=allow)
