"""The requirements of a CI job: splitbrain itself, libraries, Debian packages, privileges."""

from __future__ import annotations

import inspect
import json
import re
from contextlib import suppress
from dataclasses import fields
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from ...backends.capabilities import BUILDS, NAMESPACES, REMOTE, STEPS, can, has
from ...backends.hosts.packages import package_names
from ...errors import UsageError
from ...faults.lookup import hits_disks
from ...faults.targets import split_aim
from ...plugins import registry
from ...plugins.allowed_code import code_files
from ...plugins.build_commands import build_command_of
from ...plugins.source_files import FILE_MODULE_PREFIX, roots_of
from ...runner.plan_choice import named_plan
from ...runner.prepare import RunOptions, prepare
from ...servers.builds import asked_builds
from ...servers.compose.project import TOOLS as PROJECT_TOOLS
from ...servers.images import TOOLS, Image
from ...servers.roles import compose_files
from ...simulation.programs import are_in_python, programs_of
from ...support.server_settings import AT, IMAGE, PROGRAM
from .libraries import Libraries, libraries_of, url_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.system import System

    from ...plugins.registry import Plugin

FOR_REAL_FAULTS = ("iproute2", "iptables", "nftables")
"""Debian packages for network namespaces, partitions and delays."""

INTERPRETERS = {"node": "nodejs", "nodejs": "nodejs", "ruby": "ruby", "php": "php-cli", "lua": "lua5.4"}
"""The Debian package for the program in a script's first line."""
IN_THE_IMAGE = re.compile(r"python[\d.]*|perl|(ba|da)?sh")

SOURCES = "such as git+https://HOST/NAME/splitbrain, or the path of a wheel in your repository"


class Needs(NamedTuple):
    """The requirements of a job. `others` describes things that the user has to install."""

    simulated: bool
    privileged: bool
    libraries: Libraries
    packages: tuple[str, ...]
    others: tuple[str, ...]
    endpoints: tuple[str, ...] = ()
    """Those of systems that run already, which the job has to reach."""
    has_hosts: bool = False


def needs_of(
    found: Plugin,
    on: str | None,
    settings: Sequence[str] = (),
    faults: Sequence[str] | None = (),
    plan: str | None = None,
) -> Needs:
    """Return what a job needs to run a system on a backend; None is the system's own choice.

    `settings`, `faults` and `plan` are as the flags of `run` take them.
    """
    system = found.value
    typed = dict(each.partition("=")[::2] for each in settings)
    if AT in typed:
        return Needs(
            simulated=False,
            privileged=False,
            libraries=_libraries([system]),
            packages=(),
            others=(),
            endpoints=tuple(typed[AT].split()),
        )
    nodes = [role.node for role in system.roles.values()]
    programs = [node.command for node in programs_of(nodes)]
    is_server = not can(system, STEPS)
    needs_a_disk = _needs_a_disk(faults) or _plan_needs_a_disk(system, plan)
    privileged = is_server or needs_a_disk or has(on or system.defaults.get("on", ""), NAMESPACES)
    wanted = [*getattr(system, "packages", {}).values()]
    wanted += filter(None, (_package_for(command[0]) for command in programs if command))
    if can(system, BUILDS):
        builds = asked_builds(system, typed)
        wanted = [] if IMAGE in builds or PROGRAM in builds else wanted
        for build in builds.values():
            wanted += TOOLS.values() if isinstance(build, Image) else [f"the program {build}"]
    if compose_files(system):
        wanted += [
            *PROJECT_TOOLS.values(),
            "buildah",
            "rsync",
            "the program docker-compose, version 2 or later",
        ]
    if is_server and not wanted:
        built = build_command_of(system)
        wanted.append(
            f"the compiler and any other tools for your build command, `{built[0]}`"
            if built
            else f"the programs of {system.name}, whose adapter lists no Debian `packages`"
        )
    packages = {name for source in wanted for name in package_names(source)}
    has_hosts = has(on or "", REMOTE)
    if has_hosts:  # the servers and the faults are there
        of_servers = map(package_names, getattr(system, "packages", {}).values())
        packages = {*packages, "openssh-client"}.difference(*of_servers)
        privileged = False
    return Needs(
        has_hosts=has_hosts,
        simulated=not is_server and are_in_python(programs_of(nodes)),
        privileged=privileged,
        libraries=_libraries([system, *nodes]),
        packages=tuple(sorted(packages.union(FOR_REAL_FAULTS if privileged else ()))),
        others=tuple(sorted({source for source in wanted if not package_names(source)})),
    )


def search_options(found: Plugin, asked: Mapping[str, Any]) -> tuple[str, ...] | None:
    """Return what `explore` needs of the parameters of `run`, or None if it can't follow them.

    A Maelstrom program is written for one workload, which only its command line names.
    """
    if not programs_of(role.node for role in found.value.roles.values()):
        return ()
    settings = list(asked["settings"])
    if any(word.startswith(("./", "../")) for word in asked["arguments"]):
        return None  # only `run` resolves these paths in the job's folder
    if asked["arguments"]:
        settings.append(f"args={json.dumps(asked['arguments'])}")
    options = [f"--{name}={asked[name]}" for name in ("workload", "nodes") if asked[name]]
    if asked["faults"] is not None:
        options.append(f"--faults={','.join(asked['faults']) or 'none'}")
    # The simulator draws its own latencies.
    options += [f"--setting={each}" for each in settings if not each.startswith("latency")]
    return tuple(options)


def _needs_a_disk(faults: Sequence[str] | None) -> bool:
    """Return whether a fault may need FUSE and a mount namespace, which a plain container lacks."""
    named = {split_aim(name)[0] for name in faults or ()}.intersection(registry.names("faults"))
    return any(hits_disks(registry.find("faults", name).value) for name in named)


def _plan_needs_a_disk(system: type[System], name: str | None) -> bool:
    """Return whether a plan has such a fault, or waits for a call on the disk."""
    if name is None:
        return False
    try:
        faults = named_plan(system, name).faults
    except UsageError:  # `refusal` tells the user
        return False
    has_trigger = any(fault.when is not None and fault.when.on_disk for fault in faults)
    return has_trigger or _needs_a_disk([fault.fault for fault in faults])


def needs_of_all(several: Sequence[Needs]) -> Needs:
    """Return what a job needs that tests all of several systems."""
    by_source = zip(*(each.libraries for each in several), strict=True)
    return Needs(
        simulated=any(each.simulated for each in several),
        privileged=any(each.privileged for each in several),
        libraries=Libraries(*(tuple(sorted(set().union(*lists))) for lists in by_source)),
        packages=tuple(sorted({name for each in several for name in each.packages})),
        others=tuple(sorted({name for each in several for name in each.others})),
        endpoints=tuple(sorted({url for each in several for url in each.endpoints})),
        has_hosts=any(each.has_hosts for each in several),
    )


def refusal(asked: Mapping[str, Any], seconds: float, needs: Needs) -> str | None:
    """Return why `run` would refuse these parameters of its command line, such as too short a time."""
    given = {field.name: asked[field.name] for field in fields(RunOptions) if field.name in asked}
    if asked["hosts"] or asked["listed"] or "skopeo" in needs.packages:  # only the job may reach those
        return None
    if given["plan"] is None and given["time_limit"] is None:
        given["time_limit"] = seconds
    try:
        prepare(RunOptions(**given))
    except UsageError as error:
        return str(error)
    return None


def _package_for(program: str) -> str | None:
    """Return the Debian package that a program needs, None if it needs none, or else a phrase."""
    name = program
    if "/" in program:
        first = b""
        with suppress(OSError), Path(program).open("rb") as file:
            first = file.readline(200)
        words = [Path(word).name for word in first[2:].decode(errors="replace").split()]
        runners = [word for word in words if word != "env" and not word.startswith("-")]
        name = runners[0] if first.startswith(b"#!") and runners else Path(program).name
        if not first.startswith(b"#!"):
            return f"the program {name}"
    return None if IN_THE_IMAGE.fullmatch(name) else INTERPRETERS.get(name, f"the program {name}")


def _libraries(classes: list[type]) -> Libraries:
    return libraries_of({file for each in classes for base in each.__mro__ for file in _files(base)})


def _files(value: type) -> Iterator[Path]:
    """Yield the file of a class, with its package and siblings."""
    try:
        file = Path(inspect.getfile(value))
    except (OSError, TypeError):  # built in, or made at run time
        return
    roots = roots_of(file) if value.__module__.startswith(FILE_MODULE_PREFIX) else [file]
    for root in roots:
        yield from code_files(root)


def installed_from() -> str:
    """Return what pip would install to get this splitbrain.

    Raises:
        UsageError: it did not come from a URL that a job could use.
    """
    with suppress(metadata.PackageNotFoundError):
        if url := url_of(metadata.distribution("splitbrain")):
            return url
    raise UsageError(
        "splitbrain is not on PyPI, and this one was not installed from a URL. Use --install to name "
        f"what the job installs, {SOURCES}."
    )
