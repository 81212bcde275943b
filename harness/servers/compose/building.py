"""Builds the images of a compose project with buildah, and reuses those whose inputs have not changed.

A build is the `build` section of a service, and its recipe is the text of its Dockerfile. A context is
a folder whose files the recipe may copy. An additional context may also be the image of another service.

1. Services are ordered so that each is built after those whose images it uses as contexts.
2. The inputs of a build are hashed: its options, recipe, base images, and the files of its contexts.
3. A file named after that hash holds the image that an earlier build made. Without one, buildah is run.
"""

from __future__ import annotations

import os
import re
import resource
import sys
import tempfile
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...errors import UsageError, writing
from ..images import Image, check_tools, local_images, with_own_mounts
from .cache import digest_of, image_of, projects_folder, repository, run_tool, unpacked

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

LOG_LINES = 15
"""How much of buildah's output a failed build shows."""
SERVICE = "service:"
"""The prefix of an entry in `additional_contexts` that refers to the image of another service."""
NEWER_SYNTAX = ("<<", "--link", "--mount")
"""What a Dockerfile may have that an older buildah doesn't know."""
MODERN_BUILDAH = (1, 41)
"""The first version of buildah that knows all of `NEWER_SYNTAX`."""


def build_images(services: Mapping[str, Mapping[str, Any]]) -> dict[str, Image]:
    """Return the image of each service that has `build`. Raises UsageError if one can't be built."""
    builds = {name: service["build"] for name, service in services.items() if "build" in service}
    images: dict[str, Image] = {}
    for name in _in_order(builds):
        if name not in builds:
            raise UsageError(f"A build needs the image of {name}, which is left out or has no `build`.")
        build = _with_images_as_contexts(builds[name], images)
        images[name] = _image(name, build, services[name].get("image"))
    return images


def _in_order(builds: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the services that are built or needed, each after those whose images it needs."""
    needed = {name: _service_contexts(build).values() for name, build in builds.items()}
    try:
        return list(TopologicalSorter(needed).static_order())
    except CycleError as error:
        cycle = error.args[1][1:]  # its first service is also its last
        raise UsageError(f"The builds of {' and '.join(cycle)} need each other.") from None


def _service_contexts(build: Mapping[str, Any]) -> dict[str, str]:
    """Return the additional contexts that are images of other services, each with that service."""
    contexts = build.get("additional_contexts", {})
    return {key: value.removeprefix(SERVICE) for key, value in contexts.items() if value.startswith(SERVICE)}


def _with_images_as_contexts(build: Mapping[str, Any], images: Mapping[str, Image]) -> dict[str, Any]:
    """Return a build whose contexts name images instead of services, as buildah needs it."""
    contexts = dict(build.get("additional_contexts", {}))
    for key, service in _service_contexts(build).items():
        _transport, _, image = images[service].source.partition(":")
        contexts[key] = f"container-image://{image}"
    return {**build, "additional_contexts": contexts}


def _image(name: str, build: Mapping[str, Any], tag: str | None) -> Image:
    """Build an image, unless its files and base images are as they were at an earlier build."""
    check_tools({"buildah": "buildah"})
    recipe = _recipe(name, build)
    contexts = (build["context"], *build["additional_contexts"].values())
    files = [list(_stamps(Path(context))) for context in contexts]
    inputs = digest_of(build, tag, recipe, _possible_bases(recipe, build, tag), files)
    record = projects_folder() / f"build-{inputs}"
    if record.is_file() and not build.get("no_cache") and image_of(record.read_text()).is_cached:
        return Image.parse(record.read_text())
    image = _build(name, build, tag, recipe)
    with writing(record):
        projects_folder().mkdir(0o700, parents=True, exist_ok=True)
        record.write_text(unpacked(image))
    return image


def _recipe(name: str, build: Mapping[str, Any]) -> str:
    if inline := build.get("dockerfile_inline"):
        return str(inline)
    try:
        return Path(build["context"], build["dockerfile"]).read_text(errors="replace")
    except OSError as error:
        raise UsageError(f"{name}: {error.filename} can't be read: {error.strerror}.") from error


def _possible_bases(recipe: str, build: Mapping[str, Any], tag: str | None) -> dict[str, str]:
    """Return the local images whose names occur anywhere in a recipe or in its arguments.

    The recipe is searched as text and not parsed, since FROM may name its image through an argument. An image
    too many costs only a needless build when it changes. The build's own image is left out, since each build
    would change it.
    """
    text = f"{recipe} {build.get('args')}"
    own_names = (tag, f"{tag}:latest") if tag else ()
    return {
        name: image
        for name, image in local_images().items()
        if repository(name) in text and not name.endswith(own_names)
    }


def _build(name: str, build: Mapping[str, Any], tag: str | None, recipe: str) -> Image:
    sys.stderr.write(f"Building {name}\n")
    with tempfile.TemporaryDirectory() as work:
        Path(work, "Dockerfile").write_text(recipe, encoding="utf-8")
        options = [f"--file={work}/Dockerfile", f"--iidfile={work}/id", *_options(build, tag)]
        done = run_tool([*with_own_mounts(), "buildah", "bud", *options, "--", build["context"]])
        if done.returncode:
            end = "\n".join(f"{done.stdout}{done.stderr}".splitlines()[-LOG_LINES:])
            raise UsageError(
                f"The image of {name} can't be built.{_advice(recipe)} The end of buildah's output:\n{end}"
            )
        return Image(f"containers-storage:{Path(work, 'id').read_text().removeprefix('sha256:')}").pinned()


def _options(build: Mapping[str, Any], tag: str | None) -> Iterator[str]:
    # Only Docker's format has HEALTHCHECK and SHELL. With chroot a build needs no cgroups.
    yield from ("--isolation=chroot", "--format=docker", "--layers", "--force-rm")
    yield from _present_limits()
    for key, value in build.get("args", {}).items():
        if value is not None:
            yield f"--build-arg={key}={value}"
    for key, value in build["additional_contexts"].items():
        yield f"--build-context={key}={value}"
    ignored = Path(build["context"], f"{build.get('dockerfile', '')}.dockerignore")
    if ignored.is_file():
        yield f"--ignorefile={ignored}"
    if build.get("target"):
        yield f"--target={build['target']}"
    if tag:
        yield f"--tag={tag}"
    if build.get("no_cache"):
        yield "--no-cache"


def _present_limits() -> Iterator[str]:
    """Yield buildah's `--ulimit` options for this process's limits on open files and processes.

    Without them a newer buildah tries to raise the limits, and fails where even root may not.
    """
    most_processes = int(Path("/proc/sys/kernel/pid_max").read_text(encoding="ascii"))
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    _, processes = resource.getrlimit(resource.RLIMIT_NPROC)
    if not 0 < processes < most_processes:  # an older buildah has lowered its own limit to that
        processes = most_processes
    yield f"--ulimit=nofile={files}:{files}"
    yield f"--ulimit=nproc={processes}:{processes}"


def _advice(recipe: str) -> str:
    """Return advice to upgrade buildah if a Dockerfile uses syntax that this version may not know, or ""."""
    version = re.search(r"(\d+)\.(\d+)", run_tool(["buildah", "--version"]).stdout)
    used = [word for word in NEWER_SYNTAX if word in recipe]
    if not used or version is None or tuple(map(int, version.groups())) >= MODERN_BUILDAH:
        return ""
    return (
        f" Its Dockerfile has `{used[0]}`, which buildah {version[0]} may not know; put buildah "
        f"{'.'.join(map(str, MODERN_BUILDAH))} or later on the PATH, such as that of conda-forge."
    )


def _stamps(context: Path) -> Iterator[tuple[str, int, int]]:
    """Yield the path, size and time of change of each file in a context.

    A store of runs is skipped. It often lies in the project's folder, and changes with every run.
    """
    for parent, folders, files in os.walk(context):
        folders[:] = sorted(name for name in folders if name != ".git" and not _is_store(Path(parent, name)))
        for name in sorted(files):
            with suppress(OSError):
                status = Path(parent, name).lstat()
                yield f"{parent}/{name}", status.st_size, status.st_ctime_ns


def _is_store(folder: Path) -> bool:
    marks = (system / name for system in folder.glob("*") for name in ("latest/run.json", "failed-start"))
    return any(map(os.path.exists, marks))  # unlike Path's, it never raises
