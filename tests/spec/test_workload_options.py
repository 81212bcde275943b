"""Workload options from the command line, a campaign and Python; the mix and the values that a run gets."""

import json

import pytest
from msgspec.structs import replace

import splitbrain
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.plugins import registry
from splitbrain.runner.prepare import prepare
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.spec.options import RunOptions, run_words
from splitbrain.spec.workload_options import declared_by, options_to_repeat
from splitbrain.systems import Node, Role, System
from splitbrain.systems.kv import KvSystem
from splitbrain.workloads.kv import KvWorkload
from splitbrain.workloads.mix import VARIED, Mix
from splitbrain.workloads.values import KINDS


def spec_of(*options, workload="kv"):
    return prepare(RunOptions("kv", on="sim", workload=workload, workload_options=options, seed=1)).spec


def test_a_new_run_names_its_mix_and_the_values_that_its_system_takes():
    assert spec_of().mix == Mix(VARIED, tuple(KINDS))
    assert spec_of("takes=unicode,int64").mix == Mix(VARIED, ("int64", "unicode"))
    assert spec_of("takes=none").mix == Mix(VARIED)
    assert (spec_of("mix=1", "keys=2").mix, spec_of("mix=1", "keys=2").workload_options) == (
        Mix(1),
        {"keys": 2},
    )


def test_a_declaration_passes_to_a_subclass_unless_it_is_that_of_a_built_in_system():
    class Mine(KvSystem):
        pass

    class Declaring(KvSystem):
        takes = ("long",)

    class Heir(Declaring):
        pass

    class Older(KvSystem):
        def takes(self):
            """It had this name before the declaration did."""

    class Bare(Node):
        takes = "empty"

    class OfBare(System):
        name = "bare"
        roles = {"server": Role(Bare)}

    declared = [declared_by(each) for each in (Mine, Older, Declaring, Heir, OfBare)]
    assert declared == [(), (), ("long",), ("long",), ("empty",)]


def test_a_subclass_of_a_workload_has_the_first_mix_until_it_is_given_another():
    with registry.lending({("workloads", "mine"): type("Mine", (KvWorkload,), {"__module__": __name__})}):
        assert spec_of(workload="mine").mix == Mix(1)
        assert spec_of("mix=4", workload="mine").mix.version == VARIED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("option", "says"),
    [
        ("keys", "--workload-option takes NAME=VALUE, not 'keys'."),
        ("key=2", "The workload kv has no option 'key' (did you mean"),
        ("keys=many", "must be a value like 5, not 'many'."),
        ("revisit=NaN", "must be a value like 0.02, not 'NaN'."),
        ("keys=0", "must be at least 1"),
        ("mix=9", "must be 1 for the usual operations, or 4"),
        ("takes=int46", "names 'int46', which is no kind of value"),
    ],
)
@pytest.mark.parametrize("command", ["run", "explore"])
def test_a_wrong_option_is_one_sentence(command, option, says, capsys, tmp_path):
    words = ["kv", "--on", "sim", "--workload", "kv", "--workload-option", option, "--store", str(tmp_path)]
    assert main([command, *words]) == 64
    assert says in " ".join(capsys.readouterr().err.split())


@pytest.mark.slow
def test_an_option_from_python_reaches_the_operations_and_the_record(tmp_path):
    options = {"on": "sim", "workload": "kv", "faults": [], "time_limit": 0.5, "seed": 1, "store": tmp_path}
    splitbrain.run("kv", workload_options={"keys": 1, "mix": 1, "operations_per_key": 999}, **options)
    run = tmp_path / "kv" / "latest"
    assert {json.loads(line)["key"] for line in (run / "history.jsonl").read_text().splitlines()} == {"k0"}
    assert json.loads((run / "run.json").read_text())["spec"]["mix"] == {"version": 1, "takes": []}


def test_a_search_gives_an_option_to_each_workload_that_has_it():
    space = open_space("raft", (), Limits(workload_options=("keys=7",)))
    cases = [draw(space, seed) for seed in range(20)]
    assert {(case.workload in ("kv", "register"), case.workload_options.get("keys")) for case in cases} == {
        (True, 7),
        (False, None),
    }


def test_each_value_of_an_option_in_a_campaign_is_a_test(tmp_path):
    file = tmp_path / "night.toml"
    entry = 'runs = 2\n[[tests]]\nsystem = "kv"\nworkload-options = {{{}, takes = ["int64", "long"]}}\n'
    file.write_text(entry.format("keys = [1, 2]"))
    tests = [test for test in read_plan(file)[1] if not test.canary]
    assert [prepare(test.options(0)).spec.workload_options for test in tests] == [{"keys": 1}, {"keys": 2}]
    assert prepare(tests[0].options(0)).spec.mix.takes == ("int64", "long")
    assert "--workload-option keys=1" in " ".join(run_words(tests[0].options(0)))
    file.write_text(entry.format("kees = 1"))
    with pytest.raises(UsageError, match=r"night\.toml.*4.*no option 'kees'"):
        read_plan(file)


def test_a_system_that_lists_queue_can_be_asked_for_the_order_of_its_messages():
    class Queue(KvSystem):
        workloads = ("queue",)

    with registry.lending({("systems", "mine"): Queue}):
        assert prepare(RunOptions("mine", on="sim", workload="fifo-queue")).model == "fifo-queue"
    with pytest.raises(UsageError, match="can't run the workload 'fifo-queue'"):
        spec_of(workload="fifo-queue")


def test_a_workload_shows_its_options_and_what_it_cannot_find(capsys):
    assert main(["workloads", "list-append"]) == 0
    shown = capsys.readouterr().out
    assert "longest=120" in shown
    assert "This workload can't show phantoms" in shown


def test_the_command_that_repeats_a_run_names_only_the_options_that_are_not_usual():
    assert options_to_repeat(spec_of()) == {}
    assert options_to_repeat(spec_of("keys=2", "takes=none")) == {"keys": 2, "takes": "none"}
    assert options_to_repeat(replace(spec_of(), mix=Mix())) == {"mix": 1}
