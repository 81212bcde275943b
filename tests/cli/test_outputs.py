"""No command overwrites an input or a stranger's file, and no option before a subcommand is ignored."""

import json
import os
import shutil
from pathlib import Path

import click
import pytest

from splitbrain.cli import command
from splitbrain.cli.outputs import INPUTS, OUTPUTS
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.main import main
from splitbrain.search.real.runs import write_plan
from splitbrain.support.outputs import PLAN

REPLAY = min((Path(__file__).parents[1] / "replays").rglob("*clock-runs-back*.json"))
STALE = [("invoke", "write", 1), ("ok", "write", 1), ("invoke", "read", None), ("ok", "read", None)]
SIMULATED = "kv --on sim --faults none --time-limit 1 --rate 20"
COMMANDS = {
    "bisect": "replay.json --good HEAD",
    "bugs": "clock --matrix",
    "campaign": "plan.toml",
    "check": "a.jsonl",
    "ci": "github kv --install git+https://example.org/splitbrain",
    "convert": "a.jsonl",
    "explain": "a.jsonl",
    "explore": "kv --runs 1 --jobs 1",
    "hosts create": "",
    "init": "",
    "replay": "replay.json",
    "report": "store/clock/latest",
    "run": SIMULATED,
    "runs pack": "",
    "serve": "",
    "shrink": "replay.json --runs 1",
    "sql": "sqlite:",
}
WRITTEN = [(name, flag) for name, flags in OUTPUTS.items() for flag in flags]


def commands_below(group, path=()):
    context = click.Context(group)
    for name in group.list_commands(context):
        found = group.get_command(context, name)
        yield " ".join((*path, name)), found
        if isinstance(found, click.Group):
            yield from commands_below(found, (*path, name))


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lines = (json.dumps({"process": 0, "type": kind, "f": f, "value": value}) for kind, f, value in STALE)
    Path("a.jsonl").write_text("\n".join(lines) + "\n")
    Path("plan.toml").write_text('runs = 1\n[[tests]]\nsystem = "kv"\n')
    shutil.copy(REPLAY, "replay.json")


def fail_once():
    assert main(["run", "clock", "--on", "sim", "--bug", "clock-runs-back", "--seed", "1"]) == 1


def test_every_path_that_a_command_takes_is_in_a_table():
    paths = {
        (name, option.opts[0])
        for name, found in commands_below(command)
        for option in found.params
        if isinstance(option.type, click.Path | click.File) or option.metavar in ("FILE", "DIR", "PATH")
    }
    assert {(name, flag) for name, flag in paths if flag not in INPUTS} <= set(WRITTEN) <= paths


@pytest.mark.costly
@pytest.mark.parametrize("target", ["a.jsonl", "replay.json", "notes.toml", "notes.jsonl"])
@pytest.mark.parametrize(("name", "flag"), WRITTEN)
def test_an_input_or_a_strangers_file_is_refused_and_unchanged(name, flag, target, capsys, monkeypatch):
    if target == "replay.json" and target not in COMMANDS[name] and flag == "--output":
        target = "plan.toml"
    monkeypatch.setattr("splitbrain.backends.hosts.made.lasting._check_machine", lambda: None)
    if name in ("report", "runs pack", "serve"):
        fail_once()
    for file in ("notes.toml", "notes.jsonl"):
        Path(file).write_text('{"version": 1, "my": "notes"}\n')
    before = Path(target).read_bytes()
    capsys.readouterr()
    assert main([*name.split(), *COMMANDS[name].split(), *[flag] * flag.startswith("-"), target]) == 64
    said = capsys.readouterr().err
    assert Path(target).read_bytes() == before
    assert Path(target).stem in said


def test_a_pattern_after_junit_loses_no_history(capsys):
    shutil.copy("a.jsonl", "b.jsonl")
    assert main(["check", "--junit", "a.jsonl", "b.jsonl"]) == 64
    assert "remove it, or choose another name" in capsys.readouterr().err
    assert Path("a.jsonl").read_bytes() == Path("b.jsonl").read_bytes()


@pytest.mark.costly
@pytest.mark.parametrize(
    "words",
    [
        "check a.jsonl --certificate out --html out.html --dot out.dot --junit out.xml",
        "check a.jsonl --dot out.graphml",
        "check a.jsonl a.jsonl --junit out",
        "report a.jsonl",
        "replay replay.json --output out.json --svg out.svg",
        "shrink replay.json --runs 1",
        "serve --html pages",
    ],
)
def test_our_own_output_is_replaced(words):
    if words.startswith("serve"):
        fail_once()
    assert main(words.split()) == main(words.split()) != 64


def test_our_plan_is_told_from_one_that_was_typed():
    write_plan(ours := Path("ours.json"), Plan(1, 5.0, faults=(PlannedFault("kill-1", "kill", 1.0, 2.0),)))
    Path("typed.json").write_text('{\n  "seed": 1,\n  "duration": 5,\n  "faults": []\n}\n')
    assert (PLAN.is_in(ours), PLAN.is_in(Path("typed.json"))) == (True, False)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("words", "file"),
    [
        ("serve --html docs", "docs/index.html"),
        ("shrink replay.json --output docs/stale.json", "docs/stale.txt"),
        ("shrink replay.json --output docs/stale.json", "docs/stale.svg"),
        ("shrink replay.json", "replay.shrunk.txt"),
        ("report a.jsonl", "a.jsonl.report.html"),
    ],
)
def test_a_file_whose_name_follows_from_an_option_is_spared_too(words, file, capsys):
    Path("docs").mkdir()
    Path("store").mkdir()
    Path(file).write_text("My notes")
    assert main(words.split()) == 64
    assert f"{file}, which is no" in capsys.readouterr().err
    assert Path(file).read_text() == "My notes"


def test_an_output_is_written_through_a_link():
    Path("link.xml").symlink_to("real.xml")
    main(["check", "a.jsonl", "--junit", "link.xml"])
    assert Path("link.xml").is_symlink()
    assert "<testsuite" in Path("real.xml").read_text()


def test_each_option_before_each_subcommand_is_passed_on_or_refused(capsys, monkeypatch):
    tried = 0
    for name, group in commands_below(command):
        options = (
            [each for each in group.params if each.expose_value] if isinstance(group, click.Group) else ()
        )
        for option in options:
            value = {"--since": "2027-01-01", "--limit": "5", "--exit-code": "2"}.get(option.opts[0], "other")
            value = getattr(option.type, "choices", [value])[-1]
            for inner in group.commands.values():
                got = {}
                monkeypatch.setattr(inner, "callback", got.update)
                monkeypatch.setattr(inner, "params", [each for each in inner.params if not each.required])
                code = main([name, option.opts[0], *[value] * (not option.is_flag), inner.name])
                is_refused = code == 64 and f"{option.opts[0]} is not for" in capsys.readouterr().err
                assert is_refused or str(got[option.name]) in (value, "True"), (name, option, inner)
                tried += 1
    assert tried > 50


@pytest.mark.costly
def test_prune_deletes_only_from_the_store_that_stands_before_it():
    for store in ("store", "scratch"):
        main(["run", *SIMULATED.split(), "--runs", "2", "--store", store])
    assert main(["runs", "--store", "scratch", "prune", "--older-than", "2100-01-01"]) == 0
    assert [len(list(Path(store).glob("kv/2*"))) for store in ("store", "scratch")] == [2, 1]
    assert main(["runs", "--store", "scratch", "prune", "--store", "store", "--older-than", "1m"]) == 64


@pytest.mark.costly
@pytest.mark.parametrize(
    "words",
    [f"run {SIMULATED}", "explore kv --runs 1 --jobs 1", "campaign plan.toml", "sql sqlite: --runs 1"],
)
def test_a_new_store_is_private_to_the_owner_of_the_project(words):
    if os.geteuid() == 0:
        os.chown(".", 4242, 4242)
    main(words.split())
    assert (Path("store").stat().st_mode & 0o077, Path("store").stat().st_uid) == (0, Path().stat().st_uid)
