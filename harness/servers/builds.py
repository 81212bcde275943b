"""Selects the build that a server starts with, and the build that the fault `upgrade` moves it to.

A build is a path on the hosts or an image. By default it is whatever the adapter's command finds on the PATH.
The choice is kept among the settings of a run, so a campaign can vary it and a replay repeats it. The
adapter doesn't see those settings.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..errors import UsageError
from ..plugins.allowed_code import admit_build, remember_build
from ..plugins.source_files import source_of
from .images import Image, check_tools
from .roles import roles_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .adapter import Servers

IMAGE, PROGRAM, UPGRADE_TO = BUILD_SETTINGS = "server.image", "server.program", "server.upgrade_to"


def is_build_setting(name: str) -> bool:
    """Return whether a setting chooses a build. `server.image.ROLE` is for a role with its own image."""
    return name in BUILD_SETTINGS or name.startswith(f"{IMAGE}.")


def asked_builds(system: type[Servers], settings: Mapping[str, Any]) -> dict[str, Path | Image]:
    """Return the builds that a run's settings name, or else the adapter's attributes, by setting.

    Raises:
        UsageError: one is malformed, or there are two to start with.
    """
    if IMAGE in settings and PROGRAM in settings:
        raise UsageError("--image and --program can't be combined; leave one out.")
    own = {UPGRADE_TO: system.upgrade_to} | ({} if PROGRAM in settings else {IMAGE: system.image})
    of_roles = {f"{IMAGE}.{name}": role.image for name, role in roles_of(system).items() if role.image}
    for name in filter(is_build_setting, settings):
        if name not in (*of_roles, *(BUILD_SETTINGS if len(of_roles) < len(system.roles) else ())):
            can_be = f"; the roles with an image of their own take --setting {' or '.join(of_roles)}"
            raise UsageError(
                f"The setting {name} applies to no role of {system.name}{can_be * bool(of_roles)}."
            )
    own |= of_roles
    beside = Path(source_of(system)).parent
    builds = {
        name: _parse(name, text, beside)
        for name, text in own.items()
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
                "Images can't be run on remote hosts; use --on netns, or install the server on the hosts."
            )
        admit_build(
            settings.get(name, str(build)),
            named_by=None if name in settings else Path(source_of(system)),
            needs_fetching=isinstance(build, Image) and not build.is_cached,
        )
        exact[name] = str(_fetched(build) if isinstance(build, Image) else build)
        remember_build(exact[name])
    return exact


def _fetched(image: Image) -> Image:
    check_tools()
    pinned = image.pinned()
    pinned.unpack()
    return pinned


def describe_builds(system: type[Servers], settings: Mapping[str, Any], role: str) -> list[dict[str, Any]]:
    """Describe the first build of a role, and any upgraded one, for the agent."""
    builds = asked_builds(system, settings)
    if own := builds.get(f"{IMAGE}.{role}"):
        return [_describe(own)]
    first = builds.get(IMAGE) or builds.get(PROGRAM)
    return [_describe(each) for each in ([first, builds[UPGRADE_TO]] if UPGRADE_TO in builds else [first])]


def _describe(build: Path | Image | None) -> dict[str, Any]:
    if isinstance(build, Image):
        return {"image": str(build), "root": str(build.folder / "rootfs"), "config": build.config()}
    return {} if build is None else {"program": str(build)}
