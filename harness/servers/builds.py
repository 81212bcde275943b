"""Selects the build that a server starts with, and the build that the fault `upgrade` moves it to.

A build is a path or an image. By default it is whatever the adapter's command finds on the PATH.
The choice is kept among the settings of a run, so a campaign can vary it and a replay repeats it. The
adapter doesn't see those settings.

`--program`, `--image` and `--upgrade-to` don't affect a role that has an image of its own. To change that
image, use the setting `server.image.ROLE`.

An upgrade to the same program with the same arguments would test nothing, and is refused.
"""

from __future__ import annotations

import os
import shutil
import signal
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..agent.servers.container import CAPABILITIES
from ..errors import UsageError
from ..plugins.allowed_code import admit_build, remember_build
from ..plugins.source_files import source_of
from ..support.server_settings import (
    BUILD_SETTINGS,
    COMPOSE,
    IMAGE,
    PROGRAM,
    PROJECT_OPTIONS,
    UPGRADE_TO,
    is_build_setting,
    only_for_projects,
)
from .images import TOOLS, Image, check_tools
from .roles import compose_files, roles_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .adapter import ServerNode, Servers


def asked_builds(system: type[Servers], settings: Mapping[str, Any]) -> dict[str, Path | Image]:
    """Return the builds that a run's settings name, or else the adapter's attributes, by setting.

    Raises:
        UsageError: one is malformed, or there are two to start with.
    """
    if compose_files(system):
        for name in set(filter(is_build_setting, settings)) - {COMPOSE, UPGRADE_TO, *PROJECT_OPTIONS}:
            raise UsageError(
                f"The compose file names the images, so leave out {name.replace('server.', '--')}."
            )
        return {}
    for name in PROJECT_OPTIONS:
        if name in settings:
            raise only_for_projects(name, system.name)
    if IMAGE in settings and PROGRAM in settings:
        raise UsageError("--image and --program can't be combined; leave one out.")
    declared = {UPGRADE_TO: system.upgrade_to} | ({} if PROGRAM in settings else {IMAGE: system.image})
    of_roles = {f"{IMAGE}.{name}": role.image for name, role in roles_of(system).items() if role.image}
    for name in filter(is_build_setting, settings):
        if name not in (*of_roles, *(BUILD_SETTINGS if len(of_roles) < len(system.roles) else ())):
            can_be = f"; the roles with an image of their own take --setting {' or '.join(of_roles)}"
            raise UsageError(
                f"The setting {name} applies to no role of {system.name}{can_be * bool(of_roles)}."
            )
    declared |= of_roles
    beside = Path(source_of(system)).parent
    builds = {
        name: _parse(name, text, beside)
        for name, text in declared.items()
        if isinstance(text, str) and name not in settings
    }
    return builds | {
        name: _parse(name, settings[name], Path()) for name in filter(is_build_setting, settings)
    }


def _parse(setting: str, text: object, beside: Path) -> Path | Image:
    if not isinstance(text, str) or not text or "\0" in text:
        raise UsageError(f"The setting {setting} must be a path or the name of an image, not {text!r}.")
    if setting == PROGRAM or (setting == UPGRADE_TO and text.startswith(("/", ".", "~"))):
        return Path(os.path.abspath(beside / os.path.expanduser(text)))  # noqa: PTH100, PTH111  a link keeps its name
    return Image.parse(text, beside)


def fetch_builds(system: type[Servers], settings: Mapping[str, Any], *, over_ssh: bool) -> dict[str, str]:
    """Fetch a run's images. Return the settings that name its builds exactly: by digest, or absolute path.

    Raises:
        UsageError: a build was not allowed, or can't be had.
    """
    exact = {}
    for name, build in asked_builds(system, settings).items():
        if isinstance(build, Image) and over_ssh:
            raise UsageError(
                "Images can't be run on remote hosts; use --on netns, or name a program with --program."
            )
        admit_build(
            settings.get(name, str(build)),
            named_by=None if name in settings else Path(source_of(system)),
            needs_fetching=isinstance(build, Image) and not _as_run(system, build).is_cached,
        )
        exact[name] = str(_fetched(_as_run(system, build)) if isinstance(build, Image) else build)
        remember_build(exact[name])
    return exact


def _as_run(system: type[Servers], image: Image) -> Image:
    """Return an image for a container, if root has runc. An adapter's `user` expects to own all its files."""
    has_user = any(role.user for role in roles_of(system).values())
    return image if has_user or not shutil.which("runc") else image.for_containers()


def _fetched(image: Image) -> Image:
    check_tools(
        {name: package for name, package in TOOLS.items() if name != "bwrap" or not image.keeps_owners}
    )
    pinned = image.nearest().pinned()
    pinned.unpack()
    return pinned


def describe_builds(system: type[Servers], settings: Mapping[str, Any], role: str) -> list[dict[str, Any]]:
    """Describe the first build of a role, and any upgraded one, for the agent."""
    builds = asked_builds(system, settings)
    if compose_files(system):
        return [{}] * (1 + (UPGRADE_TO in settings))  # its role has them
    if role_image := builds.get(f"{IMAGE}.{role}"):
        return [_describe(system, role_image)]
    first = builds.get(IMAGE) or builds.get(PROGRAM)
    return [
        _describe(system, build)
        for build in ([first, builds[UPGRADE_TO]] if UPGRADE_TO in builds else [first])
    ]


def _describe(system: type[Servers], build: Path | Image | None) -> dict[str, Any]:
    if isinstance(build, Image):
        return describe_image(_as_run(system, build))
    return {} if build is None else {"program": str(build)}


def describe_image(image: Image) -> dict[str, Any]:
    """Describe an unpacked image for the agent."""
    root = str(image.folder / "rootfs")
    return {"image": str(image), "root": root, "config": image.config(), "keeps_owners": image.keeps_owners}


def plain_container(node: ServerNode) -> dict[str, Any]:
    """Return the container in which an adapter's commands run (`agent/servers/container.py`)."""
    return {
        "hostname": node.name,
        "hosts": "".join(f"{member.address}\t{member.name}\n" for member in node.cluster),
        "working_dir": str(node.folder),
        "has_folder": True,
        "mounts": [],
        "read_only": False,
        "capabilities": CAPABILITIES,
        "ulimits": {},
        "sysctls": {},
        "shm_size": "64m",
        "health": None,
        "tty": False,
        "stdin_open": False,
        "group_add": [],
        "no_new_privileges": False,
    }


def signal_name(name: str) -> str:
    """Return the name of a signal that an image or a compose file gives as "15", "TERM" or "SIGTERM"."""
    if name.isdecimal() and int(name) in list(signal.Signals):
        return signal.Signals(int(name)).name
    return f"SIG{name.upper().removeprefix('SIG')}"
