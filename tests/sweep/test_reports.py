"""What a sweep's grid and a bug report say about a step, a trial's log and the libraries."""

import json
from importlib import metadata

import pytest

from splitbrain.faults.trials import Trial, TrialCall
from splitbrain.plugins.libraries import library_versions
from splitbrain.store.stored_verdict import Context
from splitbrain.support.documents import typed
from splitbrain.support.node_logs import NodeLog
from splitbrain.sweep.report.race import brief, race_of, render_race, shorten_step
from splitbrain.sweep.report.summary import render_sweep
from splitbrain.sweep.report.trial_logs import lines_of_trial
from splitbrain.sweep.results import SweepVerdict
from splitbrain.sweep.trials.log import TrialRecord
from tests.fixtures.results import OF_MANY_RUNS

COLUMNS = ", ".join(f'"shop_order"."{name}"' for name in ("id", "state", "total", "created", "customer"))


@pytest.mark.parametrize("longest", [40, 53, 90])
def test_a_shortened_step_keeps_its_table(longest):
    step = f'app > db: SELECT {COLUMNS} FROM "shop_order" WHERE ({COLUMNS}) = ? LIMIT ?'
    short = shorten_step(step, longest)
    assert (short.startswith("app > db: SEL"), 'FROM "shop_order"' in short) == (True, True)
    assert len(short) <= longest


@pytest.mark.parametrize(
    ("step", "shown"),
    [
        (
            f'app > db: SELECT {COLUMNS} FROM "shop_order" WHERE id = ? FOR UPDATE #2',
            "app > db: SELECT … FROM shop_order … FOR UPDATE #2",
        ),
        ('UPDATE "a" SET "n" = ? WHERE "a"."id" = ?', "UPDATE a"),
        (
            f"WITH next AS (SELECT {COLUMNS} FROM jobs FOR UPDATE) UPDATE boss.job SET n = ?",
            "UPDATE boss.job",
        ),
        (
            "app > db: SELECT used FROM coupons WHERE code = ?",
            "app > db: SELECT used FROM coupons WHERE code = ?",
        ),
        ("clients > app: POST /" + "from/" * 20, "clients > app: POST /" + "from/" * 20),
    ],
)
def test_a_generated_statement_is_shown_as_its_verb_and_table(step, shown):
    assert brief(step) == shown


def test_a_long_race_is_cut_to_the_messages_that_use_the_held_data():
    link = {"asker": "app", "asked": "db"}
    write = 'UPDATE "stock" SET "n" = ? WHERE "stock"."id" = ?'
    labels = [(f'SELECT {COLUMNS} FROM "{table}"', table) for table in ("stock", *["users"] * 10)]
    messages = [
        {**link, "node": node, "label": label, "touches": [table], "side": side}
        for node, side in (("app1", "operation"), ("app2", "rival"))
        for label, table in (*labels, (write, "stock"))
    ]
    messages = [{**message, "sent": sent} for sent, message in enumerate(messages)]
    messages[len(labels)] |= {"fault": "hold-request", "released": 99}
    fault = {"fault": "hold-request", "at": {**link, "label": write}}
    planned = {"operation": {"f": "buy"}, "rival": {"f": "buy"}, "faults": [fault]}
    race = race_of(
        Context(trial={"planned": planned, "recorded": {"began": 0, "struck": 1, "messages": messages}})
    )
    assert [line.strip(" |") for line in render_race(race.abridged(14), 90)[2:]] == [
        "app1 > db: SELECT … FROM stock",
        "app1 > db: UPDATE stock [HELD]",
        "app2 > db: SELECT … FROM stock",
        "app2 > db: UPDATE stock",
        "app1 > db: UPDATE stock [LET GO]",
    ]


def test_rows_that_are_all_ok_are_only_counted():
    def row(group, step, result):
        return {
            "group": group,
            "step": step,
            "cells": {"kill": {"result": result, "kinds": [], "rivals": [], "run": None}},
        }

    grid = [row("pay", "GET a", "ok"), row("pay", "SET a", "not reached"), row("ship", "SET b", "ok")]
    verdict = {
        **OF_MANY_RUNS,
        "valid": "unknown",
        "reason": "So.",
        "seconds": 1,
        "page": "sweep.html",
        "grid": grid,
    }
    verdict |= {
        "faults": {"kill": ""},
        "system": "shop",
        "workload": "orders",
        "trials": {},
        **dict.fromkeys(("remarks", "violations", "messages", "learned_from", "tiers"), ()),
    }
    assert "pay\n  SET a  missed\n  and 1 step all ok\nship: 1 step all ok\n" in render_sweep(
        typed(SweepVerdict, verdict)
    )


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
    trials = [Trial(operation=TrialCall("order", f"order-70000{number}")) for number in (1, 2)]
    record = TrialRecord(began=5 * 10**9, ended=6 * 10**9)
    assert lines_of_trial(NodeLog("n1", tmp_path / "node.log", 0.0), trials[1], record, trials) == lines[2:5]


@pytest.mark.costly
def test_libraries_are_those_that_the_files_import_and_what_they_require(tmp_path):
    (tmp_path / "adapter.py").write_text("import json, jinja2, yaml, helper")
    (tmp_path / "helper.py").write_text("")
    (tmp_path / "site.mjs").write_text('import pg from "pg"; import http from "node:http";')
    (tmp_path / "node_modules/pg").mkdir(parents=True)
    (tmp_path / "node_modules/pg/package.json").write_text(json.dumps({"version": "8.1.0"}))
    found = library_versions([tmp_path / name for name in ("adapter.py", "helper.py", "site.mjs")])
    expected = [f"{name} {metadata.version(name)}" for name in ("jinja2", "pyyaml", "markupsafe")]
    assert [each.lower() for each in found] == ["pg 8.1.0 (npm)", *expected]
