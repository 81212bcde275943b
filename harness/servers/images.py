"""Fetches OCI images with skopeo, and unpacks each once with umoci, into a cache by digest.

No container engine is involved: `agent/servers/sandbox.py` or `container.py` runs a server from the unpacked
files. They belong to the current user, except in the copy for containers, which has the image's owners.

An image of buildah's store shares the files of its base with the cached image that is most like it.

The reference of `--image` is usually `NAME:TAG`. splitbrain looks for it in Podman's or Docker's local store,
and then in the registries that skopeo is configured for. Any other reference that skopeo accepts works too,
such as `docker-archive:FILE` or `docker-daemon:NAME:TAG`.

A tag can move, so each command looks it up again, and says what it pulls. An image is unpacked only once,
into `~/.cache/splitbrain/images`. The run records the image's digest, so that a replay uses the very same
image. If a stored run or a campaign names an image, it is fetched only when you pass `--allow REF`.

- The adapter's commands replace the image's entry point. They run with the image's environment and as the
  image's user. If that user is root, the adapter's `user` is taken instead.
- If you are root, `runc` is installed and the adapter names no `user`, the server runs as a container.
  Otherwise it runs under bubblewrap, where its user owns all files and can't switch to another user.
- `node.folder` and `node.home` have the same paths inside the image as outside. Under bubblewrap, whatever
  the server writes elsewhere is lost when it restarts. Before bubblewrap 0.11, the only other places that it
  can write to are `/tmp`, `/var/tmp` and the image's volumes.
- An image is not a security boundary, so run only images that you trust.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..agent.commands import WHERE
from ..agent.servers.account import has_one_user
from ..errors import UsageError
from ..support import state
from ..support.subordinate_ids import with_subordinate_ids

if TYPE_CHECKING:
    from collections.abc import Mapping

TOOLS = {"skopeo": "skopeo", "umoci": "umoci", "bwrap": "bubblewrap"}
"""The programs that images need, each with its Debian package."""

REGISTRY = "docker://"
FILE_TRANSPORTS = ("docker-archive", "oci-archive", "oci", "dir", "sif")
OTHER_TRANSPORTS = ("docker-daemon", "containers-storage")
DIGEST = re.compile(r"@(sha256:[0-9a-f]{64})$")
NAME = re.compile(r"[A-Za-z0-9\[][\w.:/\[\]-]*", re.ASCII)
LOOKUP_TIMEOUT_SECONDS = 120

PINS = "SPLITBRAIN_IMAGE_DIGESTS"
"""A variable with the digests of the tags that were looked up. All runs of a command then use one image, and
a command that restarts itself in a network namespace needs no registry there."""

COPY_FROM_STORE = """
container=$(buildah from --quiet --pull-never "$1") || exit
trap 'buildah rm "$container"' EXIT
root=$(buildah mount "$container") || exit
shift
rsync --archive --hard-links --xattrs --numeric-ids --no-devices "$@" "$root/" rootfs
"""
"""One script, since a mount lasts only as long as its namespace. It takes an image, and options of rsync."""

MOUNT_POINTS = ("dev", "proc", "sys", "tmp", "var", "var/tmp")


@dataclass(frozen=True)
class Image:
    """An image in skopeo's notation, and its digest if that is known."""

    source: str
    digest: str = ""
    keeps_owners: bool = False

    @classmethod
    def parse(cls, reference: str, beside: Path | None = None) -> Image:
        """Read a reference, which may end in `@DIGEST`. A relative path in it is relative to `beside`.

        Raises:
            UsageError: it is none.
        """
        source, digest = (*DIGEST.split(reference), "")[:2]
        transport, _, rest = source.partition(":")
        if transport in FILE_TRANSPORTS and rest:
            path, colon, tag = rest.partition(":")
            return cls(
                f"{transport}:{((beside or Path()) / Path(path).expanduser()).absolute()}{colon}{tag}", digest
            )
        if transport in OTHER_TRANSPORTS and rest:
            return cls(source, digest)
        if not NAME.fullmatch(name := source.removeprefix(REGISTRY)):
            raise UsageError(
                f"{reference!r} is not the name of an image; write NAME:TAG, docker-archive:FILE or "
                "oci:FOLDER:TAG."
            )
        has_tag = ":" in name.rpartition("/")[2]
        return cls(f"{REGISTRY}{name}{'' if has_tag else ':latest'}", digest)

    def __str__(self) -> str:
        name = self.source.removeprefix(REGISTRY)
        is_ambiguous = name.partition(":")[0] in (*FILE_TRANSPORTS, *OTHER_TRANSPORTS)
        return (self.source if is_ambiguous else name) + (f"@{self.digest}" if self.digest else "")

    @property
    def is_remote(self) -> bool:
        """Whether it is in a registry."""
        return self.source.startswith(REGISTRY)

    @property
    def folder(self) -> Path:
        """Where it is unpacked. Only for an image with a digest."""
        return cache_folder() / (self.digest.replace(":", "-") + "-owners" * self.keeps_owners)

    @property
    def is_cached(self) -> bool:
        """Whether it can be run without fetching anything."""
        return bool(self.digest) and self.folder.is_dir()

    def for_containers(self) -> Image:
        """Return this image, set to be unpacked with its files' owners if this process can switch users."""
        return replace(self, keeps_owners=not has_one_user())

    def nearest(self) -> Image:
        """Return the image of the same name in Podman's or Docker's local store, or else this image."""
        name = self.source.removeprefix(REGISTRY)
        if self.digest or not self.is_remote or self.source in json.loads(os.environ.get(PINS, "{}")):
            return self
        stored = local_images()
        for prefix in ("", "localhost/", "docker.io/", "docker.io/library/"):
            if prefix + name in stored:
                return Image(f"containers-storage:{prefix}{name}")
        if shutil.which("docker"):
            with suppress(UsageError):
                _run("docker", "image", "inspect", name, about=self, timeout=LOOKUP_TIMEOUT_SECONDS)
                return Image(f"docker-daemon:{name}")
        return self

    def pinned(self) -> Image:
        """Return this image with a digest: its own, or else the one that its tag points to now.

        Raises:
            UsageError: skopeo can't read it.
        """
        if self.digest:
            return self
        pins = json.loads(os.environ.get(PINS, "{}"))
        digest = pins.get(self.source) or _digest(self.source)
        if self.is_remote:
            os.environ[PINS] = json.dumps({**pins, self.source: digest})
        return replace(self, digest=digest)

    def unpack(self) -> None:
        """Fetch an image with a digest and unpack it, unless it is cached. Other runs may do so meanwhile.

        Raises:
            UsageError: that failed.
        """
        import fcntl

        work = self.folder.with_suffix(".partial")
        try:
            if not self.is_cached:
                cache_folder().mkdir(0o700, parents=True, exist_ok=True)  # images have setuid programs
                with self.folder.with_suffix(".lock").open("w") as lock:
                    fcntl.flock(lock, fcntl.LOCK_EX)
                    if not self.is_cached:
                        _remove(work)  # of a command that was killed
                        work.mkdir()
                        try:
                            self._unpack(work)
                        finally:
                            _remove(work)
        except OSError as error:
            raise UsageError(f"The image {self} can't be unpacked: {error}.") from error

    def _unpack(self, work: Path) -> None:
        doing = f"Pulling {self}" if self.is_remote else f"Unpacking {self.source}"
        sys.stderr.write(f"{doing} into {cache_folder()}\n")
        source = self.source
        if self.is_remote:  # skopeo takes a tag or a digest, not both
            source = f"{re.sub(r':[^:/]+$', '', source)}@{self.digest}"
        elif (now := _digest(source)) != self.digest:
            raise UsageError(f"{source} has changed: its digest is {now}, and the run needs {self.digest}.")
        done = work / "done"
        done.mkdir()
        # Not the configuration of the OCI copy, which has no health checks.
        (done / "config.json").write_bytes(_run("skopeo", "inspect", "--config", "--raw", source, about=self))
        is_in_store = source.startswith("containers-storage:") and "[" not in source
        if is_in_store and self.keeps_owners and shutil.which("buildah") and shutil.which("rsync"):
            self._copy_from_store(done)
        else:
            self._extract(source, work)
            (work / "bundle" / "rootfs").chmod(0o755)
            (work / "bundle" / "rootfs").rename(done / "rootfs")
        for path in (done / "rootfs" / each for each in MOUNT_POINTS):
            if not path.parent.is_symlink() and not os.path.lexists(path):  # a link may lead out of the image
                path.mkdir()
        done.rename(self.folder)

    def _copy_from_store(self, folder: Path) -> None:
        """Copy the image's files from buildah's store, where they are unpacked already.

        Files that the most similar cached image has too become hard links, to save space.
        """
        layers = _layers(folder)
        cached = cache_folder().glob("*-owners")
        options = []
        if nearest := max(cached, key=lambda other: len(layers & _layers(other)), default=None):
            # By content: a reproducible build gives all versions of a file the same time.
            options = ["--checksum", f"--link-dest={nearest.absolute()}/rootfs"]
        name = self.source.partition(":")[2]
        _run(*with_own_mounts(), "sh", "-c", COPY_FROM_STORE, "sh", name, *options, about=self, folder=folder)
        (folder / "rootfs").chmod(0o755)

    def _extract(self, source: str, work: Path) -> None:
        """Fetch all layers, and extract them into the folder `bundle`."""
        copy = partial(_run, "skopeo", "copy", "--quiet", about=self, folder=work)
        copy("--dest-oci-accept-uncompressed-layers", source, "oci:layout:image")
        if b"tar+zstd" in _run("skopeo", "inspect", "--raw", "oci:layout:image", about=self, folder=work):
            # umoci can't read such layers, and skopeo decompresses only into a plain folder.
            copy("--dest-decompress", "oci:layout:image", "dir:plain")
            _remove(work / "layout")
            copy("--dest-oci-accept-uncompressed-layers", "dir:plain", "oci:layout:image")
        unpack = ["umoci", "unpack", "--rootless"]
        if self.keeps_owners:
            unpack = [*with_subordinate_ids(), "umoci", "unpack"]
        _run(*unpack, "--image", "layout:image", "bundle", about=self, folder=work)

    def config(self) -> dict[str, Any]:
        """Return the `config` of a cached image: `Env`, `User`, `Entrypoint` and so on."""
        return json.loads((self.folder / "config.json").read_bytes()).get("config") or {}


def cache_folder() -> Path:
    """Return the folder of unpacked images."""
    return state.cache_folder() / "images"


def with_own_mounts() -> tuple[str, ...]:
    """Return the prefix for a command that uses buildah, so that its mounts end with it."""
    if os.geteuid() == 0:
        return ("unshare", "--mount")
    return ("buildah", "unshare", "--")


def _layers(folder: Path) -> set[str]:
    return set(json.loads((folder / "config.json").read_bytes()).get("rootfs", {}).get("diff_ids") or ())


def local_images() -> dict[str, str]:
    """Return the ID of each name in the store that Podman and buildah share."""
    for program in filter(shutil.which, ("buildah", "podman")):
        with suppress(UsageError, ValueError):
            listed = json.loads(
                _run(
                    program, "images", "--json" if program == "buildah" else "--format=json", about=Image("")
                )
            )
            entries = [{key.lower(): value for key, value in entry.items()} for entry in listed or ()]
            return {name: entry["id"] for entry in entries for name in entry.get("names") or ()}
    return {}


def check_tools(tools: Mapping[str, str] = TOOLS) -> None:
    """Raise `UsageError` if a program that images need is missing."""
    path = f"{os.environ.get('PATH', os.defpath)}:{WHERE}"
    if missing := [package for program, package in tools.items() if not shutil.which(program, path=path)]:
        raise UsageError(f"To run a server from an image, install these: apt install {' '.join(missing)}")


def _digest(source: str) -> str:
    manifest = _run("skopeo", "inspect", "--raw", source, about=Image(source), timeout=LOOKUP_TIMEOUT_SECONDS)
    return f"sha256:{hashlib.sha256(manifest).hexdigest()}"


def _run(*command: str, about: Image, folder: Path | None = None, timeout: float | None = None) -> bytes:
    try:
        done = subprocess.run(  # noqa: S603  a reference begins with its transport, so it is no option
            command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, timeout=timeout, check=False
        )
    except subprocess.TimeoutExpired:
        raise UsageError(f"The image {about} can't be read: no answer within {timeout} s.") from None
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        said = re.sub(r'^time=.*? msg="(.*)"$', r"\1", said).replace('\\"', '"').strip(" .")
        raise UsageError(f"The image {about} can't be read. {command[0]} says: {said}.")
    return done.stdout


def _remove(folder: Path) -> None:
    """Delete a tree in which folders may be read-only, or belong to subordinate IDs."""
    if prefix := with_subordinate_ids():
        subprocess.call([*prefix, "rm", "-rf", "--", folder])  # noqa: S603  a folder of our cache
    for parent, names, _ in os.walk(folder):
        for path in (Path(parent, name) for name in names):
            if not path.is_symlink():
                path.chmod(0o700)
    shutil.rmtree(folder, ignore_errors=True)
