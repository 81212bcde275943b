"""Generates a job for GitHub Actions or GitLab CI, or a container file.

Every job does the same: a run on real processes and, if possible, a search in simulation; or else a campaign.
It then writes reports whatever the outcome, and fails by the exit codes of the tests.
"""

from __future__ import annotations

import json
import math
import re
import shlex
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from ..errors import UsageError
from ..plugins.allowed_code import allowing
from ..support.guests import PASSWORD

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .needs import Needs

STORE, PAGES, JUNIT = "splitbrain-runs", "splitbrain-pages", "splitbrain.xml"
EXPORT = f"splitbrain serve --store {STORE} --export {PAGES}"
USUAL_PYTHON = "3.12"
WHEEL_TAGS = re.compile(r"-(?P<python>\w+(?:\.\w+)*)-(?P<abi>\w+)-(?P<platform>[\w.]+)\.whl(?:$|[\[#?])")
"""The end of a wheel's name says where it installs, as in `-cp311-cp311-linux_x86_64.whl`."""
JOB_PLATFORM = re.compile(r"any|(?:many)?linux\w*_x86_64")
INDEX = "PIP_INDEX_URL"
BY_NAME = re.compile(r"splitbrain\s*(\[[^\]]*\])?\s*([<>=!~][^@/]*)?", re.IGNORECASE)
ALWAYS = "if: ${{ !cancelled() }}"
GITHUB_MINUTES = 360
"""GitHub ends a job on its own runners after this long, whatever its timeout."""


@dataclass(frozen=True)
class Job:
    """`install` is what pip gets for splitbrain, `setup` the user's commands, `options` go to `run`."""

    system: str
    needs: Needs
    install: str
    seconds: float
    setup: tuple[str, ...] = ()
    options: tuple[str, ...] = ()
    search_options: tuple[str, ...] = ()
    """For `explore`."""

    name: ClassVar[str] = "splitbrain"
    on_push: ClassVar[bool] = True

    @property
    def from_index(self) -> bool:
        """Whether splitbrain is installed by name. It is not on PyPI, so that takes a private index."""
        return BY_NAME.fullmatch(self.install.strip()) is not None

    @property
    def python(self) -> str:
        """The version of Python for the job. A wheel with compiled code installs only on its own."""
        tags = WHEEL_TAGS.search(self.install)
        if tags and (version := re.match(r"cp3(\d+)", tags["python"])):
            return f"3.{version[1]}"
        return USUAL_PYTHON

    @property
    def image(self) -> str:
        """It has git and a C compiler, which slim images lack, and the Debian packages that adapters name."""
        return f"python:{self.python}-bookworm"

    @property
    def minutes(self) -> int:
        """How long the job may take."""
        return max(60, 30 + math.ceil(2 * self.seconds / 60))

    def preparation(self) -> list[str]:
        """Return the commands that prepare a fresh machine."""
        commands = []
        if self.needs.packages:
            install = "DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends"
            commands.append(f"apt-get update -qq && {install} {_join(*self.needs.packages)}")
        index = f' --index-url "${{{INDEX}:?splitbrain is not on PyPI}}"' if self.from_index else ""
        commands.append(f"pip install --no-cache-dir{index} {_join(self.install, *self.needs.libraries)}")
        return [*commands, *self.setup]

    def command(self) -> tuple[str, ...]:
        """Return the arguments with which a user would test the system."""
        return ("run", self.system, *self.options)

    def tests(self) -> dict[str, str]:
        """Return the commands that test the system, by the name of their step."""
        seconds, store = f"{self.seconds:g}", ("--store", STORE)
        is_timed = any(each.partition("=")[0] in ("--plan", "--time-limit") for each in self.options)
        run = (self.system, *(() if is_timed else ("--time-limit", seconds)), *store, *self.options)
        tests = {"Run it on real processes": _join("splitbrain", "run", *run)}
        if self.needs.simulated:
            tests["Search simulated runs"] = _join(
                "splitbrain", "explore", self.system, "--time", seconds, *store, *self.search_options
            )
        return tests

    def reports(self, service: str) -> list[str]:
        """Return the commands that write the JUnit report, the pages and GitHub's annotations."""
        listed = f"splitbrain runs --store {STORE} --format"
        return [*[f"{listed} github"] * (service == "github"), f"{listed} junit > {JUNIT}", EXPORT]

    def warnings(self, service: str) -> Iterator[str]:
        """Yield a sentence for each thing that the user has to do before the job can work."""
        if service == "github" and self.minutes > GITHUB_MINUTES:
            yield (
                f"The job may take {self.minutes} minutes, and GitHub's runners end it after "
                f"{GITHUB_MINUTES}; shorten it, or change `runs-on` to a runner of your own."
            )
        if self.from_index:
            yield f"splitbrain is not on PyPI, so the job fails unless {INDEX} names an index of your own."
        tags = WHEEL_TAGS.search(self.install)
        if tags and (
            tags["abi"].endswith("t") or not any(map(JOB_PLATFORM.fullmatch, tags["platform"].split(".")))
        ):
            yield (
                f"The wheel is for {tags['abi']} on {tags['platform']}, and the job has the usual Python on "
                "Debian for x86-64; give --install a wheel for that, or a folder or git URL."
            )
        if self.needs.endpoints:
            urls = " and ".join(self.needs.endpoints)
            yield f"The job has to reach {urls}; give it any password as the secret {PASSWORD}."
        if not self.setup:
            for each in self.needs.others:
                yield f"The job needs {each}; install or build it with --setup COMMAND."
        for path in (self.system, self.install):
            if path.startswith(("/", "~", "../", "file:")):
                yield f"{path} is outside this folder, so a job may not have it."


class CampaignJob(Job):
    """`system` is a campaign's plan, `seconds` its length or 0 if it has none; `options` go to `campaign`."""

    name = "splitbrain-campaign"
    on_push = False

    @property
    def minutes(self) -> int:
        """How long the job may take, with installing before and shrinking after the runs."""
        return 45 + math.ceil(self.seconds / 60) if self.seconds else GITHUB_MINUTES

    def command(self) -> tuple[str, ...]:
        """Return the arguments that run the campaign. A fresh machine trusts no code without `--allow`."""
        return ("campaign", self.system, *allowing((".", *self.needs.endpoints)), *self.options)

    def tests(self) -> dict[str, str]:
        """Return the command that runs the campaign."""
        return {"Run the campaign": _join("splitbrain", *self.command(), "--store", STORE)}

    def reports(self, service: str) -> list[str]:  # noqa: ARG002  the same everywhere
        """Return the commands that keep the campaign's own report, which knows what is expected to fail."""
        return [f"cp {STORE}/campaigns/*/junit.xml {JUNIT}", EXPORT]

    def warnings(self, service: str) -> Iterator[str]:
        """Yield a sentence for each thing that the user has to do before the job can work."""
        yield from super().warnings(service)
        if service == "gitlab":
            yield "The job runs only on a schedule or by hand; add a pipeline schedule to your project."


def github(job: Job, _file: str) -> str:
    """Return a workflow for GitHub Actions."""
    if job.needs.packages:
        # On the runner itself apt would start the servers, and have other versions.
        machine = [
            "container:",
            f"  image: {job.image}",
            *(["  options: --privileged"] * job.needs.privileged),
        ]
        steps = []
    else:
        machine, steps = (
            [],
            ["- uses: actions/setup-python@v7", "  with:", f'    python-version: "{job.python}"'],
        )
    if job.needs.endpoints:
        machine += ["env:", f"  {PASSWORD}: ${{{{ secrets.{PASSWORD} }}}}"]
    steps.append("- name: Install")
    if job.from_index:
        steps += ["  env:", f"    {INDEX}: ${{{{ secrets.{INDEX} }}}}"]
    steps += _script(*job.preparation())
    for number, (name, command) in enumerate(job.tests().items()):
        steps += [f"- name: {name}", *([f"  {ALWAYS}"] if number else []), f"  run: {_yaml(command)}"]
    when, event = ("on every push", "push") if job.on_push else ("by hand", "workflow_dispatch")
    return _text(
        f"# Runs {when} and each night. Written by `splitbrain ci github`; it is yours to change.",
        f"name: {job.name}",
        *("on:", f"  {event}:", "  schedule:", '    - cron: "17 3 * * *"'),
        *("permissions:", "  contents: read"),
        *("jobs:", "  splitbrain:"),
        *_indent(4, "runs-on: ubuntu-latest", f"timeout-minutes: {job.minutes}", *machine, "steps:"),
        *_indent(6, "- uses: actions/checkout@v7", *steps, "- name: Report", f"  {ALWAYS}"),
        *_indent(6, *_script(*job.reports("github"))),
        *_indent(6, "- uses: actions/upload-artifact@v7", f"  {ALWAYS}", "  with:"),
        *_indent(10, "name: splitbrain", "path: |", f"  {STORE}", f"  {PAGES}", f"  {JUNIT}"),
    )


def gitlab(job: Job, _file: str) -> str:
    """Return a job for GitLab CI."""
    tests = [f"{command} || code=$?" for command in job.tests().values()]
    script = [*job.preparation(), "code=0", *tests, *job.reports("gitlab"), "exit $code"]
    rules = ["rules:", *(f'  - if: $CI_PIPELINE_SOURCE == "{each}"' for each in ("schedule", "web"))]
    return _text(
        f"# Runs {'on every push' if job.on_push else 'by hand'}, and on a schedule if the project has one.",
        *["# The runner must be privileged: the job makes namespaces."] * job.needs.privileged,
        "# Written by `splitbrain ci gitlab`; it is yours to change.",
        f"{job.name}:",
        *_indent(2, *(() if job.on_push else rules)),
        *_indent(2, f"image: {job.image}", f"timeout: {job.minutes} minutes", "script:"),
        *_indent(4, *(f"- {_yaml(command)}" for command in script)),
        *_indent(2, "artifacts:", "  when: always", "  paths:", f"    - {STORE}", f"    - {PAGES}"),
        *_indent(4, "reports:", f"  junit: {JUNIT}"),
    )


def container(job: Job, file: str) -> str:
    """Return a container file; `file` is its own name."""
    argument = f" --build-arg {INDEX}" if job.from_index else ""
    privileged = " --privileged" if job.needs.privileged else ""
    is_path = not job.from_index and not re.search(r"://|^git\+", job.install)
    return _text(
        "# splitbrain in a container. Build it, then run it in the folder of your system:",
        f"#   docker build -f {_join(file)}{argument} -t splitbrain .",
        f'#   docker run --rm{privileged} -v "$PWD:/work" splitbrain {_join(*job.command())}',
        "# Written by `splitbrain ci container`; it is yours to change.",
        f"FROM {job.image}",
        *[f"ARG {INDEX}"] * job.from_index,
        *["WORKDIR /opt/source", "COPY . ."] * (is_path or bool(job.setup)),
        *(f"RUN {command}" for command in job.preparation()),
        "WORKDIR /work",
        'ENTRYPOINT ["splitbrain"]',
    )


SERVICES: dict[str, tuple[Callable[[Job, str], str], str]] = {
    "github": (github, ".github/workflows/{}.yml"),
    "gitlab": (gitlab, ".gitlab-ci.yml"),
    "container": (container, "Containerfile"),
}
"""The function that writes each file, and where its service looks for it; {} is the job's name."""


def from_here(name: str) -> str:
    """Return a path, or a "path:Class", relative to this folder if it is inside: a job has another one."""
    here = f"{Path.cwd()}/"
    return f"./{name.removeprefix(here)}" if name.startswith(here) else name


def _join(*words: str) -> str:
    """Return words for a shell, in which no CI service finds an expression such as `${{ }}` or `$[[ ]]`."""
    # Quoting for the shell is not enough, since expressions are replaced before it sees the line.
    return re.sub(r"\$(?=\{\{|\[\[)", "$''", shlex.join(words))


def _yaml(command: str) -> str:
    is_plain = (
        command[:1].isalpha() and " " in command.replace("=", " ") and not re.search(r": | #|[: ]$", command)
    )
    return command if is_plain else json.dumps(command, ensure_ascii=False)


def _script(*commands: str) -> list[str]:
    return ["  run: |", *_indent(4, *(command.strip() for command in commands))]


def _indent(blanks: int, *lines: str) -> list[str]:
    return [" " * blanks + line for line in lines]


def _text(*lines: str) -> str:
    """Join the lines of a file. Raises UsageError if a user's words would break one."""
    for line in lines:
        if not line.isprintable():
            raise UsageError(f"A job can't have a line break or a control character: {line.strip()!r}.")
    return "\n".join(lines) + "\n"
