"""Selects the build that a server starts with, and the build that the fault `upgrade` moves it to.

A build is a path or an image. By default it is whatever the adapter's command finds on the PATH.
The choice is kept among the settings of a run, so a campaign can vary it and a replay repeats it. The
adapter doesn't see those settings.

`--program`, `--image` and `--upgrade-to` don't affect a role that has an image of its own. To change that
image, use the setting `server.image.ROLE`.

A run takes three steps:

1. `asked_builds` reads the settings, and fills in what the adapter declares. It touches nothing.
2. `fetch_builds` downloads and unpacks the images. The run stores their digests in place of their tags.
3. `describe_builds` gives each role's builds to its agent as plain data. The agent finds the programs in
   them, and refuses an upgrade that would change nothing (`agent/servers/builds.py`).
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
    from collections.abc import Collection, Mapping

    from .adapter import ServerNode, Servers


def asked_builds(system: type[Servers], settings: Mapping[str, Any]) -> dict[str, Path | Image]:
    """Return the builds that a run's settings name, or else the adapter's attributes, by setting.

    Raises:
        UsageError: one is malformed, or there are two to start with.
    """
    chosen = {name: text for name, text in settings.items() if is_build_setting(name)}
    if compose_files(system):
        _refuse_builds_for_project(chosen)
        return {}
    _refuse_inapplicable(system, chosen)
    # A relative path begins at the adapter if that names it, and at the current folder if the user does.
    adapter_folder = Path(source_of(system)).parent
    builds = {name: _parse(name, text, adapter_folder) for name, text in _defaults(system, chosen).items()}
    return builds | {name: _parse(name, text, Path()) for name, text in chosen.items()}


def _defaults(system: type[Servers], chosen: Collection[str]) -> dict[str, str]:
    """Return the builds that an adapter declares, without those that the user's settings replace."""
    declared = {UPGRADE_TO: system.upgrade_to, IMAGE: system.image, **_role_images(system)}
    replaced = {*chosen, IMAGE} if PROGRAM in chosen else chosen
    return {name: text for name, text in declared.items() if isinstance(text, str) and name not in replaced}


def _role_images(system: type[Servers]) -> dict[str, str]:
    """Return the image of each role that has its own, by the setting that changes it."""
    return {f"{IMAGE}.{name}": role.image for name, role in roles_of(system).items() if role.image}


def _refuse_builds_for_project(chosen: Collection[str]) -> None:
    for name in chosen:
        if name not in (COMPOSE, UPGRADE_TO, *PROJECT_OPTIONS):
            flag = name.replace("server.", "--")
            raise UsageError(f"The compose file names the images, so leave out {flag}.")


def _refuse_inapplicable(system: type[Servers], chosen: Collection[str]) -> None:
    """Raise `UsageError` for a setting that no role of an adapter would use."""
    for name in PROJECT_OPTIONS:
        if name in chosen:
            raise only_for_projects(name, system.name)
    if IMAGE in chosen and PROGRAM in chosen:
        raise UsageError("--image and --program can't be combined; leave one out.")
    role_settings = list(_role_images(system))
    all_have_images = len(role_settings) == len(system.roles)
    applicable = role_settings if all_have_images else [*role_settings, *BUILD_SETTINGS]
    for name in chosen:
        if name not in applicable:
            message = f"The setting {name} applies to no role of {system.name}"
            if role_settings:
                message += (
                    f"; the roles with an image of their own take --setting {' or '.join(role_settings)}"
                )
            raise UsageError(f"{message}.")


def _parse(setting: str, text: object, beside: Path) -> Path | Image:
    """Return the build that a setting names. `--upgrade-to` names a program only if it begins like a path."""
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
            needs_fetching=isinstance(build, Image) and not _for_runtime(system, build).is_cached,
        )
        exact[name] = str(_fetched(_for_runtime(system, build)) if isinstance(build, Image) else build)
        remember_build(exact[name])
    return exact


def _for_runtime(system: type[Servers], image: Image) -> Image:
    """Return an image in the form for what will run it: a container of runc, or else a sandbox of bwrap.

    In a container, files keep the owners that the image gives them. An adapter's `user` expects to own all
    its files, so such an adapter always gets the sandbox.
    """
    has_user = any(role.user for role in roles_of(system).values())
    return image if has_user or not shutil.which("runc") else image.for_containers()


def _fetched(image: Image) -> Image:
    """Unpack an image into the cache, and return it with its digest."""
    tools = dict(TOOLS)
    if image.keeps_owners:  # runc runs it
        del tools["bwrap"]
    check_tools(tools)
    pinned = image.nearest().pinned()
    pinned.unpack()
    return pinned


def describe_builds(system: type[Servers], settings: Mapping[str, Any], role: str) -> list[dict[str, Any]]:
    """Describe the first build of a role, and any upgraded one, for the agent."""
    builds = asked_builds(system, settings)
    if compose_files(system):
        return [{}, {}] if UPGRADE_TO in settings else [{}]  # `compose/launches.py` fills them in
    if role_image := builds.get(f"{IMAGE}.{role}"):
        return [_describe(system, role_image)]
    descriptions = [_describe(system, builds.get(IMAGE) or builds.get(PROGRAM))]
    if UPGRADE_TO in builds:
        descriptions.append(_describe(system, builds[UPGRADE_TO]))
    return descriptions


def _describe(system: type[Servers], build: Path | Image | None) -> dict[str, Any]:
    """Describe a build. An empty description means the program that the adapter's command finds."""
    if isinstance(build, Image):
        return describe_image(_for_runtime(system, build))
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
