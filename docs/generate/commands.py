"""The reference of the command line: a list by task, and a page with the help of each subcommand."""

from __future__ import annotations

import click
from click.testing import CliRunner

from splitbrain.cli import command
from splitbrain.cli.help import TASKS, VERBS

from .markdown import fenced, page, paragraph, table

COLUMNS = 80
INTRODUCTION = """Most work needs only `run`, `check`, `init`, `report`, `explore`, `shrink`, `replay` and
`campaign`. Each page below shows all options of one command. In a terminal, add `--help` to the command."""
COMPLETION = """For tab completion, put `eval "$(splitbrain --completion bash)"` into your shell's start-up
file. The same works for `zsh` and `fish`."""


def pages() -> dict[str, str]:
    """Return the text of each page, by the name of its file."""
    lists = [
        f"## {task}\n\n"
        + table(
            ("command", "what it does"),
            [(f"[`{name}`]({name}.md)", verb.summary) for name, verb in verbs.items()],
        )
        for task, verbs in TASKS.items()
    ]
    index = page("Commands", paragraph(INTRODUCTION), paragraph(COMPLETION), *lists)
    return {"README.md": index} | {f"{name}.md": _command(name) for name in VERBS}


def _command(name: str) -> str:
    inner = getattr(command.get_command(click.Context(command), name), "commands", {})
    sections = [
        f"## splitbrain {name} {each}\n\n{_help(name, each)}" for each in inner if not inner[each].hidden
    ]
    return page(f"splitbrain {name}", _help(name), *sections)


def _help(*words: str) -> str:
    def ask(option: str) -> str:
        return (
            CliRunner()
            .invoke(
                command,
                [*words, option],
                prog_name="splitbrain",
                terminal_width=COLUMNS,
                catch_exceptions=False,
            )
            .output
        )

    short = ask("--help")
    return fenced(ask("--help-all") if "--help-all" in short else short)
