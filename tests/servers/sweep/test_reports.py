"""What a sweep's grid and a bug report say about a step, a trial's log and the libraries."""

import json
from importlib import metadata

import pytest

from splitbrain.faults.trials import Call, Trial
from splitbrain.plugins.libraries import library_versions
from splitbrain.report.issue.trial_logs import lines_of_trial
from splitbrain.report.race import shorten_step
from splitbrain.spec.trial_log import TrialRecord

COLUMNS = ", ".join(f'"shop_order"."{name}"' for name in ("id", "state", "total", "created", "customer"))


@pytest.mark.parametrize("longest", [40, 53, 90])
def test_a_shortened_step_keeps_its_table(longest):
    step = f'app > db: SELECT {COLUMNS} FROM "shop_order" WHERE ({COLUMNS}) = ? LIMIT ?'
    short = shorten_step(step, longest)
    assert (short.startswith("app > db: SEL"), 'FROM "shop_order"' in short) == (True, True)
    assert len(short) <= longest


def test_the_lines_of_a_trial_name_its_key_or_have_its_time(tmp_path):
    lines = [
        "00:00:01.0 starting",
        "00:00:05.1 order-700001 is late",
        "00:00:05.2 deadlock",
        "  in the second statement",
        "00:00:09.0 order-700002 ships",
        "00:00:09.5 stopping",
    ]
    (tmp_path / "node.log").write_text("\n".join(lines))
    trials = [Trial(operation=Call("order", f"order-70000{number}")) for number in (1, 2)]
    record = TrialRecord(began=5 * 10**9, ended=6 * 10**9)
    assert lines_of_trial(tmp_path / "node.log", 0.0, trials[1], record, trials) == lines[2:5]


def test_libraries_are_those_that_the_files_import_and_what_they_require(tmp_path):
    (tmp_path / "adapter.py").write_text("import json, jinja2, yaml, helper")
    (tmp_path / "helper.py").write_text("")
    (tmp_path / "site.mjs").write_text('import pg from "pg"; import http from "node:http";')
    (tmp_path / "node_modules/pg").mkdir(parents=True)
    (tmp_path / "node_modules/pg/package.json").write_text(json.dumps({"version": "8.1.0"}))
    found = library_versions([tmp_path / name for name in ("adapter.py", "helper.py", "site.mjs")])
    expected = [f"{name} {metadata.version(name)}" for name in ("jinja2", "pyyaml", "markupsafe")]
    assert [each.lower() for each in found] == ["pg 8.1.0 (npm)", *expected]
