"""Builds the images of a project with buildah, and remembers what each was built from."""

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
SERVICE = "service:"
"""Begins an additional context that is the image of another service."""
NEWER_SYNTAX = ("<<", "--link", "--mount")
MODERN_BUILDAH = (1, 41)
"""The first version that knows all of that."""


def build_images(services: Mapping[str, Mapping[str, Any]]) -> dict[str, Image]:
    """Return the image of each service that has `build`. Raises UsageError if one can't be built."""
    builds = {name: service["build"] for name, service in services.items() if "build" in service}
    bases = {name: _service_contexts(build) for name, build in builds.items()}
    try:
        order = list(TopologicalSorter({name: own.values() for name, own in bases.items()}).static_order())
    except CycleError as error:
        raise UsageError(f"The builds of {' and '.join(error.args[1][1:])} need each other.") from None
    images: dict[str, Image] = {}
    for name in order:
        if name not in builds:
            raise UsageError(f"A build needs the image of {name}, which is left out or has no `build`.")
        contexts = dict(builds[name].get("additional_contexts", {}))
        for key, base in bases[name].items():
            contexts[key] = f"container-image://{images[base].source.partition(':')[2]}"
        images[name] = _image(
            name, {**builds[name], "additional_contexts": contexts}, services[name].get("image")
        )
    return images


def _service_contexts(build: Mapping[str, Any]) -> dict[str, str]:
    contexts = build.get("additional_contexts", {})
    return {key: value.removeprefix(SERVICE) for key, value in contexts.items() if value.startswith(SERVICE)}


def _image(name: str, build: Mapping[str, Any], tag: str | None) -> Image:
    """Build an image, unless its files and base images are as they were at an earlier build."""
    check_tools({"buildah": "buildah"})
    context = Path(build["context"])
    try:
        recipe = build.get("dockerfile_inline") or (context / build["dockerfile"]).read_text(errors="replace")
    except OSError as error:
        raise UsageError(f"{name}: {error.filename} can't be read: {error.strerror}.") from error
    mentioned = f"{recipe} {build.get('args')}"
    bases = {other: found for other, found in local_images().items() if repository(other) in mentioned}
    bases = {other: bases[other] for other in bases if not (tag and other.endswith((tag, f"{tag}:latest")))}
    stamps = [list(_stamps(Path(folder))) for folder in (context, *build["additional_contexts"].values())]
    record = projects_folder() / f"build-{digest_of(build, tag, recipe, bases, stamps)}"
    if record.is_file() and not build.get("no_cache") and image_of(record.read_text()).is_cached:
        return Image.parse(record.read_text())
    image = _build(name, build, tag, recipe)
    with writing(record):
        projects_folder().mkdir(0o700, parents=True, exist_ok=True)
        record.write_text(unpacked(image))
    return image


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
    # A newer buildah raises these limits by default, and fails where even root may not.
    most_processes = int(Path("/proc/sys/kernel/pid_max").read_text(encoding="ascii"))
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    _, processes = resource.getrlimit(resource.RLIMIT_NPROC)
    yield f"--ulimit=nofile={files}:{files}"
    if not 0 < processes < most_processes:  # an older one has lowered its own limit to that
        processes = most_processes
    yield f"--ulimit=nproc={processes}:{processes}"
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


def _advice(recipe: str) -> str:
    """Name a newer builder, if the Dockerfile may need one."""
    version = re.search(r"(\d+)\.(\d+)", run_tool(["buildah", "--version"]).stdout)
    used = [word for word in NEWER_SYNTAX if word in recipe]
    if not used or version is None or tuple(map(int, version.groups())) >= MODERN_BUILDAH:
        return ""
    return (
        f" Its Dockerfile has `{used[0]}`, which buildah {version[0]} may not know; put buildah "
        f"{'.'.join(map(str, MODERN_BUILDAH))} or later on the PATH, such as that of conda-forge."
    )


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
