"""Has Compose read a project, builds or finds its images, and keeps the result for stored runs.

A resolved project holds environment variables, which may be secrets. So it is kept in the user's cache, where
nobody else can read it, and a run records only its ID. A replay on this machine then has the same variables
and images, whatever the environment is by then.
"""

from __future__ import annotations

import hashlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...errors import UsageError, meant, writing
from ..images import Image, cache_folder, check_tools, local_images
from .keys import refusals, replicas

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

TOOLS = {"runc": "runc", "skopeo": "skopeo", "umoci": "umoci"}
"""The programs that every project needs, each with its Debian package."""
PINS = "SPLITBRAIN_COMPOSE_PROJECTS"
"""A variable with the IDs of the projects that were resolved, so that all runs of a command use the same."""
LOG_LINES = 15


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
    done = _run([*_compose(), *words])
    if done.returncode:
        raise UsageError(f"Compose can't read {names}: {' '.join(done.stderr.split())[-500:].rstrip('.')}.")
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
        raise UsageError(
            f"{names} asks for what a run can't give. Remove these, or reset them in a second file "
            "(compose.yaml,test.yaml):\n" + "\n".join(f"  {line}" for line in refused)
        )
    return project


def _compose() -> list[str]:
    for command in (["docker-compose"], ["docker", "compose"]):
        # Version 1 is what Debian 12 has by that name, and it prints no JSON.
        if shutil.which(command[0]) and "--format" in _run([*command, "config", "--help"]).stdout:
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
    key = _digest(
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
    _get_images(project["services"], upgrade_to)
    for entry in (*project.get("secrets", {}).values(), *project.get("configs", {}).values()):
        if "environment" in entry:
            entry["content"] = os.environ.get(entry["environment"], "")
    with writing(_folder()):
        _folder().mkdir(0o700, parents=True, exist_ok=True)
        # Salted, or a weak password could be found by trying which gives the ID.
        _write_once(_folder() / "salt", secrets.token_hex(16))
        identity = _digest((_folder() / "salt").read_text(), project)
        _write_once(_folder() / f"{identity}.json", json.dumps(project))
    os.environ[PINS] = json.dumps(pins | {key: identity})
    return identity


def kept_project(identity: object) -> dict[str, Any] | None:
    """Return a project that was resolved on this machine, if it and its images are still there."""
    with suppress(OSError, ValueError):
        project: dict[str, Any] = json.loads(
            (_folder() / f"{bytes.fromhex(str(identity)).hex()}.json").read_bytes()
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


def image_of(reference: str) -> Image:
    """Return the image of a resolved service, as a container needs it."""
    return Image.parse(reference).for_containers()


def _get_images(services: Mapping[str, dict[str, Any]], upgrade_to: str | None) -> None:
    """Put the exact image of each service into its `image`. One may use what another builds."""
    built: dict[str, Image] = {}
    for name, service in services.items():
        if "build" in service:
            built[service.get("image", name)] = _build(name, service["build"], service.get("image"))
    for name, service in services.items():
        named, policy = service.get("image", name), service.get("pull_policy")
        image = built.get(named) or Image.parse(named)
        image = image if named in built or policy == "always" else image.nearest()
        if image.is_remote and policy == "never":
            raise UsageError(f"{name}: the image {named} is in no local store, and `pull_policy` is never.")
        service["image"] = _unpacked(image)
        if upgrade_to and _repository(upgrade_to) == _repository(named):
            service["x-upgrade"] = _unpacked(Image.parse(upgrade_to).nearest())
    if upgrade_to and not any("x-upgrade" in service for service in services.values()):
        raise UsageError(f"--upgrade-to {upgrade_to} must be another tag of the `image` of a service.")


def _repository(reference: str) -> str:
    return reference.partition("@")[0].rpartition("/")[2].partition(":")[0]


def _unpacked(image: Image) -> str:
    pinned = image.pinned().for_containers()
    pinned.unpack()
    return str(pinned)


def _build(name: str, build: Mapping[str, Any], tag: str | None) -> Image:
    """Build an image with buildah, unless its files and base images are as they were at an earlier build."""
    check_tools({"buildah": "buildah"})
    context = Path(build["context"])
    try:
        recipe = build.get("dockerfile_inline") or (context / build["dockerfile"]).read_text(errors="replace")
    except OSError as error:
        raise UsageError(f"{name}: {error.filename} can't be read: {error.strerror}.") from error
    mentioned = f"{recipe} {build.get('args')}"
    bases = {other: found for other, found in local_images().items() if _repository(other) in mentioned}
    bases = {other: bases[other] for other in bases if not (tag and other.endswith((tag, f"{tag}:latest")))}
    folders = (context, *map(Path, build.get("additional_contexts", {}).values()))
    record = (
        _folder()
        / f"build-{_digest(build, tag, recipe, bases, [list(_stamps(folder)) for folder in folders])}"
    )
    if record.is_file() and not build.get("no_cache") and image_of(record.read_text()).is_cached:
        return Image.parse(record.read_text())
    sys.stderr.write(f"Building {name}\n")
    with tempfile.TemporaryDirectory() as work:
        Path(work, "Dockerfile").write_text(recipe, encoding="utf-8")
        # Only Docker's format has HEALTHCHECK and SHELL. With chroot a build needs no cgroups.
        words = [
            "--isolation=chroot",
            "--format=docker",
            "--layers",
            f"--file={work}/Dockerfile",
            f"--iidfile={work}/id",
        ]
        words += [
            f"--build-arg={key}={value}" for key, value in build.get("args", {}).items() if value is not None
        ]
        words += [
            f"--build-context={key}={value}" for key, value in build.get("additional_contexts", {}).items()
        ]
        words += [
            f"--{flag}={value}" for flag, value in (("target", build.get("target")), ("tag", tag)) if value
        ]
        done = _run(
            ["buildah", "bud", *words, *["--no-cache"] * bool(build.get("no_cache")), "--", str(context)]
        )
        if done.returncode:
            end = "\n".join(f"{done.stdout}{done.stderr}".splitlines()[-LOG_LINES:])
            raise UsageError(f"The image of {name} can't be built. The end of buildah's output:\n{end}")
        image = Image(f"containers-storage:{Path(work, 'id').read_text().removeprefix('sha256:')}").pinned()
    with writing(record):
        _folder().mkdir(0o700, parents=True, exist_ok=True)
        record.write_text(_unpacked(image))
    return image


def _stamps(context: Path) -> Iterator[tuple[str, int, int]]:
    """Yield what changes with the files of a build. A store of runs often lies there, and always changes."""
    for parent, folders, files in os.walk(context):
        folders[:] = sorted(name for name in folders if name != ".git" and not _is_store(Path(parent, name)))
        for name in sorted(files):
            with suppress(OSError):
                status = Path(parent, name).lstat()
                yield f"{parent}/{name}", status.st_size, status.st_ctime_ns


def _is_store(folder: Path) -> bool:
    marks = (system / name for system in folder.glob("*") for name in ("latest/run.json", "failed-start"))
    return any(map(os.path.exists, marks))  # unlike Path's, it never raises


def _folder() -> Path:
    return cache_folder().with_name("compose")


def _write_once(path: Path, text: str) -> None:
    """Write a file whole, unless another process has."""
    with (
        tempfile.NamedTemporaryFile("w", dir=path.parent, encoding="utf-8") as file,
        suppress(FileExistsError),
    ):
        file.write(text)
        file.flush()
        path.hardlink_to(file.name)


def _digest(*parts: object) -> str:
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()[:16]


def _run(command: Sequence[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(  # noqa: S603  no shell, and each value is joined to its option
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False
    )
