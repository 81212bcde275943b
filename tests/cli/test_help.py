"""`--help` and shell completion."""

import re
import shlex

import click
import pytest

from splitbrain.cli import command
from splitbrain.cli.help import HELP_ALL, MAIN_OPTIONS, TOPICS, VERBS
from splitbrain.main import main


@pytest.mark.parametrize("verb", VERBS)
def test_each_subcommand_shows_examples_that_it_accepts(verb, capsys):
    assert main([verb, "--help"]) == 0
    examples = [
        line.split("$ splitbrain ")[1]
        for line in capsys.readouterr().out.split("\n")
        if "$ splitbrain " in line
    ]
    assert examples
    for example in examples:
        words = shlex.split(example)
        found = command
        while isinstance(found, click.Group) and words and not words[0].startswith("-"):
            found = found.get_command(click.Context(found), words.pop(0))
        found.make_parser(click.Context(found)).parse_args(words)


@pytest.mark.parametrize("verb", TOPICS)
def test_options_by_topic_are_each_shown_once(verb, capsys):
    main([verb, "--help-all" if verb in MAIN_OPTIONS else "--help"])
    shown = [
        line.split()[0]
        for line in capsys.readouterr().out.split("\n")
        if re.match(r"  --[a-z-]+( [A-Z[]|  |$)", line)
    ]
    options = [
        *command.get_command(click.Context(command), verb).params,
        *[HELP_ALL] * (verb in MAIN_OPTIONS),
    ]
    assert sorted(shown) == sorted(each.opts[0] for each in options if not getattr(each, "hidden", True))


@pytest.mark.parametrize(
    ("typed", "offered"),
    [("expl", "explore"), ("run ra", "raft"), ("run raft --faults kill,par", "kill,partition")],
)
def test_a_shell_completes_subcommands_systems_and_faults(typed, offered, monkeypatch, capfd):
    assert main(["--completion", "bash"]) == 0
    assert "_SPLITBRAIN_COMPLETE=bash_complete" in capfd.readouterr().out
    monkeypatch.setenv("_SPLITBRAIN_COMPLETE", "bash_complete")
    monkeypatch.setenv("COMP_WORDS", f"splitbrain {typed}")
    monkeypatch.setenv("COMP_CWORD", str(len(typed.split())))
    with pytest.raises(SystemExit):
        main([])
    assert f"plain,{offered}\n" in capfd.readouterr().out
