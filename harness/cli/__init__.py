"""The command line: one module for each subcommand, imported when it is used.

`splitbrain --help` lists the subcommands from the table below without importing any of them, which is
what keeps it fast.
"""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import click

from ..errors import meant
from ..plugins.allowed_code import OPTION, allow

VERBS = {
    "init": "Write a starter for testing your own server, in Python or TOML.",
    "run": "Deploy a system, inject faults under load, and check its guarantees.",
    "explore": "Simulate a system with thousands of seeds, and report what breaks it.",
    "mutate": "Make small mistakes in a system's code, and list those that simulation misses.",
    "campaign": "Run many tests from a campaign file, such as overnight, and report the findings.",
    "maelstrom": "Test a program with Maelstrom's own command line: splitbrain maelstrom test ...",
    "check": "Check histories or runs: valid, invalid with evidence, or unknown.",
    "explain": "Explain a verdict: what contradicts itself, what proves it valid, or why it is undecided.",
    "report": "Write a run as a page for a browser: verdict, proof, timeline, measurements.",
    "runs": "Search the runs of a store, compare two, and remove old ones.",
    "findings": "List the failures in a store, grouped by symptom, and mark them as known or fixed.",
    "convert": "Write a history in the form of another checker: Jepsen's EDN, or Porcupine's.",
    "serve": "Show the runs of a store in a browser, or write those pages as files.",
    "ci": "Write a job that tests a system on GitHub or GitLab, or a file for a container.",
    "verify": "Check the proof of a verdict again, with independent code.",
    "replay": "Repeat a run, or exactly what a replay file recorded.",
    "shrink": "Reduce a failing simulated run to the smallest one that still fails, and explain it.",
    "bisect": "Find the commit that introduced a failure, even an intermittent one.",
    "conformance": "Check that a program follows the lockstep protocol, by which it is simulated.",
    "hosts": "Check the hosts that nodes are to run on, or clean up what runs left there.",
    "systems": "List the systems under test.",
    "workloads": "List the workloads.",
    "promises": "List the properties that a system can be checked for.",
    "models": "List the data types that histories are checked against.",
    "faults": "List the faults.",
    "bugs": "List the seeded bugs, or measure how quickly they are detected.",
}


READ_DATA = (
    *("run", "explore", "campaign", "check", "explain"),
    *("report", "replay", "serve", "shrink", "findings", "bisect", "ci"),
)
"""Verbs that read files which can name code."""


def _allow(_context: click.Context, _parameter: click.Parameter, paths: tuple[Path, ...]) -> None:
    for path in paths:
        allow(path)


ALLOW = click.Option(
    [OPTION],
    type=click.Path(path_type=Path),
    multiple=True,
    expose_value=False,
    callback=_allow,
    help="Trust the code in this file or folder when a run, a replay file or a plan names it. Remembered.",
)


class VerbGroup(click.Group):
    """A group whose commands live in `splitbrain.cli.VERB` and are imported on first use."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002  click's signature
        """Return the verbs in the order of the table."""
        return list(VERBS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:  # noqa: ARG002  click's signature
        """Import a verb's command."""
        if cmd_name not in VERBS:
            return None
        loaded = getattr(import_module(f"splitbrain.cli.{_module(cmd_name)}"), cmd_name)
        assert isinstance(loaded, click.Command)
        if cmd_name in READ_DATA and ALLOW not in loaded.params:
            loaded.params.append(ALLOW)
        return loaded

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002  click's signature
        """Write the table without importing the verbs."""
        with formatter.section("Subcommands"):
            formatter.write_dl(list(VERBS.items()))

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Name the known verbs where an unknown one is given."""
        if args and args[0] not in VERBS and not args[0].startswith("-"):
            raise click.UsageError(
                f"There is no subcommand {args[0]!r}{meant(args[0], VERBS)}; known are {', '.join(VERBS)}."
            )
        return super().resolve_command(ctx, args)


def _module(verb: str) -> str:
    return "lists" if verb in ("systems", "workloads", "promises", "models", "faults") else verb


@click.group(
    cls=VerbGroup, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100}
)
@click.version_option(package_name="splitbrain", message="%(prog)s %(version)s")
def command() -> None:
    """Test distributed systems under faults, and check their histories for consistency.

    Exit codes: 0 valid; 1 invalid, proved; 2 unknown or interrupted; 3 valid, but a bound that --require
    asked for was missed; 64 usage or unreadable input; 70 splitbrain itself failed.
    """
