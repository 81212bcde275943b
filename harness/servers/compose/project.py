"""Has Compose read a project, builds or finds its images, and keeps the result for stored runs.

A resolved project holds environment variables, which may be secrets. So it is kept in the user's cache, where
nobody else can read it, and a run records only its ID. A replay on this machine then has the same variables
and images, whatever the environment is by then.

Images come from a build, Podman's or Docker's local store, or a registry, in that order.
`--upgrade-to NAME:TAG` upgrades the services whose `image` has that name. Several files are joined by commas,
and an override file is read only if it is named. A stored run executes its `--load` and `--check`, and
another machine builds or pulls, only with `--allow compose.yaml`.
"""

from __future__ import annotations

import json
import os
import secrets
import shutil
import sys
import tempfile
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from splitbrain.systems.shortening import end_of

from ...errors import UsageError, meant, writing
from ..images import Image, check_tools
from .building import build_images
from .cache import digest_of, image_of, projects_folder, repository, run_tool, unpacked
from .keys import refusals, remarks, replicas
from .mounts import inherit_volumes, mark_plain_folders

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

TOOLS = {"runc": "runc", "skopeo": "skopeo", "umoci": "umoci"}
"""The programs that every project needs, each with its Debian package."""
PINS = "SPLITBRAIN_COMPOSE_PROJECTS"
"""A variable with the IDs of the projects that were resolved, so that all runs of a command use the same."""


def read_project(files: Sequence[Path], without: Sequence[str] = ()) -> dict[str, Any]:
    """Return what Compose makes of its files, without the services that have no replica or are left out.

    Raises:
        UsageError: Compose is missing or refuses them, or they ask for what a run can't give.
    """
    names = ", ".join(map(str, files))
    for file in files:
        if not file.is_file():
            raise UsageError(
                f"The compose file {file} {'is no file' if file.exists() else 'does not exist'}."
            )
    words = [*(word for file in files for word in ("--file", str(file))), "config", "--format", "json"]
    done = run_tool([*_compose(), *words])
    if done.returncode:
        why = end_of(" ".join(done.stderr.split()), 500).rstrip(".")
        raise UsageError(f"Compose can't read {names}: {why}.")
    sys.stderr.writelines(f"{line}\n" for line in done.stderr.splitlines() if "obsolete" not in line)
    project: dict[str, Any] = json.loads(done.stdout.replace("$$", "$"))  # its output can be read again
    services = project.get("services", {})
    for name in without:
        if name not in services:
            raise UsageError(
                f"--without: there is no service {name!r}{meant(name, services)}; there are "
                f"{', '.join(services)}."
            )
    project["services"] = {
        name: entry for name, entry in services.items() if replicas(entry) and name not in without
    }
    if not project["services"]:
        raise UsageError(f"{names} has no service to run; if they have profiles, set COMPOSE_PROFILES.")
    if refused := list(refusals(project)):
        advice = "Remove these, or reset them in a second file (compose.yaml,test.yaml)"
        blamed = [name for name in services if any(place == name for place, _ in refused)]
        if 0 < len(blamed) < len(project["services"]):
            advice += f", or leave their services out with --without {','.join([*without, *blamed])}"
        lines = "\n".join(f"  {place}: {why}" for place, why in refused)
        raise UsageError(f"{names} asks for what a run can't give. {advice}:\n{lines}")
    sys.stderr.writelines(f"remark: {line}\n" for line in (*_unread_overrides(files), *remarks(project)))
    return project


def _unread_overrides(files: Sequence[Path]) -> Iterator[str]:
    """Yield a warning if there is a `compose.override.yaml` or the like that the user has not named.

    A plain `docker compose up` would read that file, but splitbrain reads only the files that are named.
    """
    for suffix in (".yaml", ".yml"):
        override = files[0].with_name(f"{files[0].stem}.override{suffix}")
        if override.is_file() and override not in files:
            together = ",".join(os.path.relpath(file) for file in (files[0], override, *files[1:]))
            yield f"{override.name} is not read. To use it, name it too: {together}"


def _compose() -> list[str]:
    for command in (["docker-compose"], ["docker", "compose"]):
        # Version 1 is what Debian 12 has by that name, and it prints no JSON.
        if shutil.which(command[0]) and "--format" in run_tool([*command, "config", "--help"]).stdout:
            return command
    raise UsageError(
        "A compose file is read by Docker Compose 2 or later, which needs no Docker daemon; install "
        "`docker compose` or `docker-compose`, such as that of conda-forge or Debian 13."
    )


def resolve_project(
    files: Sequence[Path],
    upgrade_to: str | None = None,
    without: Sequence[str] = (),
    extensions: Mapping[str, str] | None = None,
) -> str:
    """Read a project and get its images. Return the ID by which `kept_project` finds it.

    `extensions` are further keys to keep with it.

    Raises:
        UsageError: it can't be read, or an image can't be built or had.
    """
    pins = json.loads(os.environ.get(PINS, "{}"))
    # A shell changes `_` and SHLVL between a command and its children.
    variables = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("SPLITBRAIN_", "_", "SHLVL"))
    }
    key = digest_of(
        [[str(file), file.is_file() and file.stat().st_mtime_ns] for file in files],
        variables,
        upgrade_to,
        without,
        extensions,
    )
    if key in pins and kept_project(pins[key]) is not None:
        return str(pins[key])
    project = {**read_project(files, without), **(extensions or {})}
    check_tools(TOOLS)
    services = project["services"]
    _get_images(services, upgrade_to)
    declared = {
        name: image_of(keys["image"]).config().get("Volumes") or () for name, keys in services.items()
    }
    for name in services:
        inherit_volumes(services, name, declared)
    for name, keys in services.items():
        mark_plain_folders(keys, declared[name])
    for entry in (*project.get("secrets", {}).values(), *project.get("configs", {}).values()):
        if "environment" in entry:
            entry["content"] = os.environ.get(entry["environment"], "")
    with writing(projects_folder()):
        projects_folder().mkdir(0o700, parents=True, exist_ok=True)
        # Salted, or a weak password could be found by trying which gives the ID.
        _write_once(projects_folder() / "salt", secrets.token_hex(16))
        identity = digest_of((projects_folder() / "salt").read_text(), project)
        _write_once(projects_folder() / f"{identity}.json", json.dumps(project))
    os.environ[PINS] = json.dumps(pins | {key: identity})
    return identity


def kept_project(identity: object) -> dict[str, Any] | None:
    """Return a project that was resolved on this machine, if it and its images are still there."""
    with suppress(OSError, ValueError):
        project: dict[str, Any] = json.loads(
            (projects_folder() / f"{bytes.fromhex(str(identity)).hex()}.json").read_bytes()
        )
        images = [
            service[key]
            for service in project["services"].values()
            for key in ("image", "x-upgrade")
            if key in service
        ]
        if all(image_of(name).is_cached for name in images):
            return project
    return None


def _get_images(services: Mapping[str, dict[str, Any]], upgrade_to: str | None) -> None:
    """Put the exact image of each service into its `image`. One may use what another builds."""
    built = {services[name].get("image", name): image for name, image in build_images(services).items()}
    for name, service in services.items():
        named = service.get("image", name)
        policy = service.get("pull_policy")
        image = built.get(named) or Image.parse(named)
        image = image if named in built or policy == "always" else image.nearest()
        if image.is_remote and policy == "never":
            raise UsageError(f"{name}: the image {named} is in no local store, and `pull_policy` is never.")
        service["image"] = unpacked(image)
        if upgrade_to and repository(upgrade_to) == repository(named):
            service["x-upgrade"] = unpacked(Image.parse(upgrade_to).nearest())
    if upgrade_to and not any("x-upgrade" in service for service in services.values()):
        raise UsageError(f"--upgrade-to {upgrade_to} must be another tag of the `image` of a service.")


def _write_once(path: Path, text: str) -> None:
    """Write a file whole, unless another process has."""
    with (
        tempfile.NamedTemporaryFile("w", dir=path.parent, encoding="utf-8") as file,
        suppress(FileExistsError),
    ):
        file.write(text)
        file.flush()
        path.hardlink_to(file.name)
