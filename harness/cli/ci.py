"""`splitbrain ci github|gitlab|container`: write a job that tests a system, or runs a campaign."""

from __future__ import annotations

import os
from pathlib import Path

import click

from ..ci.campaigns import is_plan, needs_of_plan
from ..ci.jobs import SERVICES, CampaignJob, Job, from_here
from ..ci.needs import installed_from, needs_of, refusal, search_options
from ..errors import UsageError
from ..plugins import registry
from ..support.guests import refuse_secrets
from ..support.typed_json import replace_file
from .builds import as_settings
from .campaign import campaign
from .options import FILE, emit, time_option
from .run import run


@click.command()
@click.argument("provider", type=click.Choice(["github", "gitlab", "container"]))
@click.argument("system")
@click.argument("options", nargs=-1, metavar="[-- RUN OPTIONS]")
@click.option(
    "--install",
    metavar="WHAT",
    help="Where the job installs splitbrain from: a git URL, or a wheel or folder in your repository "
    "[default: the URL of this installation].",
)
@click.option(
    "--setup",
    multiple=True,
    metavar="COMMAND",
    help="A shell command to run before the tests, such as one that builds your program. Repeatable.",
)
@time_option("Seconds for the run, and for the search.", default=60.0)
@click.option(
    "--output",
    type=FILE,
    help="The file to write, or - for standard output [default: where the CI service looks for it].",
)
def ci(
    provider: str,
    system: str,
    *,
    options: tuple[str, ...] = (),
    install: str | None,
    setup: tuple[str, ...] = (),
    seconds: float,
    output: Path | None,
) -> None:
    """Write a CI job that tests SYSTEM, or a file that builds a container with splitbrain.

    SYSTEM is what `splitbrain run` takes, and RUN OPTIONS are passed on to it. The job installs what the
    system needs, runs it on real processes, searches simulated runs if it can be simulated, and keeps runs,
    pages and a JUnit report. If SYSTEM is the plan of a campaign, the job runs that each night, and the
    options are those of `splitbrain campaign`.
    """
    # Parse the options now, so that a mistake doesn't wait for the first CI job.
    command, kind = (campaign, CampaignJob) if is_plan(system) else (run, Job)
    names = click.get_current_context().help_option_names  # click keeps the first that a command is given
    parsed = command.make_context(f"splitbrain {command.name}", [system, *options], help_option_names=names)
    refuse_secrets(parsed.params.get("at", ()), "A job's file")
    asked = as_settings(parsed.params)
    searched = None
    if command is campaign:
        needs, seconds = needs_of_plan(Path(system))
    else:
        found = registry.find("systems", system)
        needs = needs_of(found, asked["on"], asked["settings"], asked["faults"], asked["plan"])
        searched = search_options(found, asked)
        if searched is None:
            needs = needs._replace(simulated=False)
    if install and not install.startswith((".", "/", "~")) and os.path.exists(install):  # noqa: PTH110  it never raises
        install = f"./{install}"  # pip would fetch a package of that name
    job = kind(
        from_here(system),
        needs,
        from_here(install or installed_from()),
        seconds,
        setup,
        options,
        searched or (),
    )
    write, usual = SERVICES[provider]
    target = Path(usual.format(job.name)) if output is None or str(output) == "-" else output
    text = write(job, str(target))
    if str(output) != "-":
        if target.exists():
            raise UsageError(
                f"{target} exists; name another file with --output, or print the job with --output -."
            )
        replace_file(target, text)
    emit(text.rstrip("\n") if str(output) == "-" else str(target))
    for warning in job.warnings(provider):
        click.echo(warning, err=True)
    if command is run and provider != "container" and (why := refusal(asked, seconds, needs)):
        click.echo(f"The job's run will be refused: {why}", err=True)
