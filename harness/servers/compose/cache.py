"""What reading a project and building its images share: the user's cache, and how tools are run."""

from __future__ import annotations

import hashlib
import json
import subprocess
from dataclasses import replace
from typing import TYPE_CHECKING

from ...support.subordinate_ids import with_subordinate_ids
from ..images import Image, cache_folder

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path


def projects_folder() -> Path:
    """Return where resolved projects and the records of builds are kept."""
    return cache_folder().with_name("compose")


def image_of(reference: str) -> Image:
    """Return the image of a resolved service, as a container needs it."""
    if with_subordinate_ids():  # the run will have them, although this process has one user
        return replace(Image.parse(reference), keeps_owners=True)
    return Image.parse(reference).for_containers()


def unpacked(image: Image) -> str:
    """Put an image into the cache, and return its exact reference."""
    reference = str(image.pinned())
    image_of(reference).unpack()
    return reference


def repository(reference: str) -> str:
    """Return the last part of an image's name, without tag and digest."""
    return reference.partition("@")[0].rpartition("/")[2].partition(":")[0]


def digest_of(*parts: object) -> str:
    """Return a short name for some JSON values."""
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()[:16]


def run_tool(command: Sequence[str]) -> subprocess.CompletedProcess[str]:
    """Run Compose or buildah, and return its status and output."""
    return subprocess.run(  # noqa: S603  no shell, and each value is joined to its option
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False
    )
