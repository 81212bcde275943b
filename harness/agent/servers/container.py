"""Runs a server from an image as Docker would, with runc: its own users, PID 1, host name and mounts.

The launcher mounts the root file system in a mount namespace of its own, so it ends with the launcher. runc
only creates the container and exits. PID 1 is then the launcher's child, in the node's network, and faults
reach it like any other server. runc sees the cgroups read-only, so that it makes none that could be left.

In the node's place on its host:

    data/NAME       a volume. Disk faults hit these
    shared/NAME     a volume that other nodes use too
    layers/NAME     what was written to the image or to a bind mount. It survives a restart
    bundle/         runc's files, /etc/hosts, secrets

This keeps honest programs from harming the machine. It is no security boundary.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .. import namespaces
from ..libc import call
from .account import has_one_user
from .sandbox import Sandbox

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

CAPABILITIES = (
    *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "NET_RAW"),
    *("SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
)
"""A container's default Linux capabilities: Docker's, without MKNOD, since no cgroup limits devices here."""
MASKED = ("/proc/acpi", "/proc/kcore", "/proc/keys", "/proc/scsi", "/proc/timer_list", "/sys/firmware")
READ_ONLY = ("/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger")
MS_RDONLY, MS_NODEV, MS_REMOUNT, MS_BIND, MS_REC, MS_PRIVATE = 1, 4, 32, 1 << 12, 1 << 14, 1 << 18
SHARED_PLACE_SECONDS = 10.0
"""How long a container waits for the folder of the node that holds a shared volume to be created."""
NAME = "node"


@dataclass
class Created:
    """A container's PID 1, with what the launcher uses of a `Popen`."""

    pid: int
    returncode: int | None = None


class Container:
    """The container of one launcher, whose configuration has `container` (`servers/compose/launches.py`).

    Raises:
        OSError: its files can't be mounted.
    """

    def __init__(self, config: Mapping[str, Any]) -> None:
        self._config = config
        self._spec = config["container"]
        self._image = Sandbox(config["build"]["root"], config["build"]["config"])
        self._place = Path(config["folder"]).parent
        self._bundle = self._place / "bundle"
        self._runc = [str(shutil.which("runc", path=config["host_path"])), "--rootless=true"]
        self._runc += ["--root", str(self._bundle / "state"), "--log", str(self._bundle / "runc.log")]
        shutil.rmtree(self._bundle, ignore_errors=True)
        self._bundle.mkdir()
        namespaces.leave(namespaces.MOUNTS)
        _mount("none", "/", flags=MS_REC | MS_PRIVATE)
        for line in Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines():
            if line.split()[2] in ("cgroup", "cgroup2"):
                with suppress(OSError):  # without root they can't be written anyway
                    _mount("none", line.split()[1], flags=MS_REMOUNT | MS_BIND | MS_RDONLY)
        for name, value in self._spec["sysctls"].items():  # all are of the node's own network
            Path("/proc/sys", *name.split(".")).write_text(str(value), encoding="ascii")
        digest = config["build"]["image"].rpartition(":")[2]
        self._root = self._overlay(Path(config["build"]["root"]), digest)
        self._mounts = [self._mount_of(mount, number) for number, mount in enumerate(self._spec["mounts"])]

    def start(
        self,
        command: Sequence[str],
        environment: Mapping[str, str],
        output: int,
        created: Callable[[int], None],
    ) -> Created:
        """Start a command as PID 1. `created` is called before it is executed. Raises OSError."""
        shutil.rmtree(self._bundle / "state", ignore_errors=True)
        (self._bundle / "config.json").write_text(json.dumps(self._runtime_spec(command, environment)))
        pid_file = self._bundle / "pid"
        source = subprocess.DEVNULL
        if self._spec["tty"]:
            source = output  # `output.py` has made that a terminal
        elif self._spec["stdin_open"]:
            source, _never_closed = os.pipe()
        self._run(
            ["create", "--bundle", str(self._bundle), "--pid-file", str(pid_file), NAME], output, source
        )
        created(pid := int(pid_file.read_text()))
        self._run(["start", NAME], output)
        return Created(pid)

    def entering(self, command: Sequence[str]) -> list[str]:
        """Return the command that runs another in the running container, as `docker exec` does."""
        return [*self._runc, "exec", NAME, *command]

    def _run(self, words: Sequence[str], output: int, source: int = subprocess.DEVNULL) -> None:
        if subprocess.call([*self._runc, *words], stdin=source, stdout=output, stderr=output):  # noqa: S603  made here
            said = (self._bundle / "runc.log").read_text(errors="replace").strip().rpartition("\n")[2]
            raise OSError(0, said.partition(' msg="')[2].removesuffix('"').replace('\\"', '"'))

    # Files

    def _overlay(self, lower: Path, name: str) -> Path:
        """Return a writable view of the folder `lower` that leaves it unchanged: an overlay, or a copy."""
        layer = self._place / "layers" / name
        upper, work, merged, copy = (layer / part for part in ("upper", "work", "merged", "copy"))
        if not layer.exists():
            for folder in (upper, work, merged):
                folder.mkdir(parents=True)
            _like(upper, lower)
        if not copy.exists():
            # By descriptor, since the options can't hold a path with a comma or a colon.
            options = f"lowerdir=/proc/self/fd/{os.open(lower, os.O_PATH)},upperdir={upper},workdir={work}"
            with suppress(OSError):  # as when this machine's own files are on an overlay
                _mount(
                    "overlay", merged, "overlay", MS_NODEV, options + ",userxattr" * _is_in_user_namespace()
                )
                return merged
            _copy(lower, copy)
        return copy

    def _mount_of(self, mount: Mapping[str, Any], number: int) -> dict[str, Any]:
        kind, target = mount["type"], mount["target"]
        if kind == "tmpfs":
            return _kernel_mount(target, "tmpfs", "nosuid", "nodev", *mount["options"])
        if kind == "volume":
            source = self._volume(mount)
        elif kind == "text":
            source = self._write(f"text-{number}", mount["text"])
        elif Path(mount["source"]).is_dir():
            source = self._overlay(Path(mount["source"]), f"bind-{number}")
        elif not (source := self._place / "layers" / f"file-{number}").exists():
            _copy(Path(mount["source"]), source)
        if "mode" in mount:
            source.chmod(mount["mode"])
            with suppress(OSError):  # there may be one user only
                os.chown(source, mount["uid"], mount["gid"])
        return _bind(source, target, read_only=mount["read_only"])

    def _volume(self, mount: Mapping[str, Any]) -> Path:
        """Return a volume. If it is empty, it first gets what the image has in its place, as in Docker."""
        import fcntl

        parent = Path(self._config["folder"])
        if mount.get("holder"):
            parent = Path(mount["holder"], "shared")
            deadline = time.monotonic() + SHARED_PLACE_SECONDS
            while not parent.parent.exists() and time.monotonic() < deadline:
                time.sleep(0.02)
            parent.mkdir(exist_ok=True)
        volume = parent / str(mount["name"])
        first = Path(mount["source"]) if "source" in mount else self._image.on_host(mount["target"])
        with (parent.parent / "volumes.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if "source" in mount and first.is_file():
                if not volume.exists():
                    _copy(first, volume)
                return volume
            volume.mkdir(exist_ok=True)
            if first.is_dir() and not mount.get("nocopy") and not any(volume.iterdir()):
                _copy(first, volume)
        part = volume / str(mount.get("part", ""))
        if not part.resolve().is_relative_to(volume.resolve()):  # or the user's own files would be written
            raise OSError(
                0, f"the link {first / mount['part']} leads out of a shared folder; mount its target"
            )
        part.mkdir(parents=True, exist_ok=True)
        return part

    def _write(self, name: str, text: str) -> Path:
        (path := self._bundle / name).write_text(text, encoding="utf-8")
        path.chmod(0o644)
        return path

    def _own_mounts(self) -> Iterator[dict[str, Any]]:
        """Yield the mounts that every container has."""
        config = self._config
        spec = self._spec
        yield _kernel_mount("/proc", "proc")
        yield _kernel_mount("/dev", "tmpfs", "nosuid", "mode=755", "size=65536k")
        yield _kernel_mount("/dev/pts", "devpts", "nosuid", "noexec", "newinstance", "ptmxmode=0666")
        yield _kernel_mount("/dev/shm", "tmpfs", "nosuid", "nodev", "mode=1777", f"size={spec['shm_size']}")  # noqa: S108  its own
        yield _kernel_mount("/sys", "sysfs", "nosuid", "noexec", "nodev", "ro")
        hosts = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost\n" + spec["hosts"]
        # Only a compose project has a name server there. Without one, any other name fails at once.
        texts = {
            "hosts": hosts,
            "hostname": f"{spec['hostname']}\n",
            "resolv.conf": "nameserver 127.0.0.11\n",
        }
        yield from (_bind(self._write(name, text), f"/etc/{name}") for name, text in texts.items())
        if spec["has_folder"]:
            if config["set_up"] and not has_one_user():
                os.chown(config["folder"], *self._image.ids(None))
            yield _bind(Path(config["folder"]), config["folder"])
        for path in (Path(config["home"]), *self._place.glob("clock*")):
            path.chmod(0o777)  # for whichever user it becomes. Only we may enter the place itself
            yield _bind(path, str(path))

    # runc's config.json

    def _runtime_spec(self, command: Sequence[str], environment: Mapping[str, str]) -> dict[str, Any]:
        spec = self._spec
        uid, gid = self._image.ids(None)
        if has_one_user() and (uid or gid):
            raise OSError(
                0,
                "a container needs subordinate IDs for any user but root; install uidmap and add yourself "
                "to /etc/subuid and /etc/subgid, or run splitbrain as root",
            )
        groups = [] if has_one_user() else self._image.groups(uid, spec["group_add"])
        allowed = [f"CAP_{name}" for name in spec["capabilities"] if _is_ours_to_give(name)]
        process = {
            "args": command,
            "env": [f"{name}={value}" for name, value in environment.items()],
            "noNewPrivileges": spec["no_new_privileges"],
            "cwd": spec["working_dir"],
            "user": {"uid": uid, "gid": gid, "additionalGids": groups},
            # Any user but root loses the last two when its program is executed.
            "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), allowed),
            "rlimits": [_limit(name, *values) for name, values in spec["ulimits"].items()],
        }
        # A mount inside another must come after it.
        mounts = [
            *self._own_mounts(),
            *sorted(self._mounts, key=lambda mount: mount["destination"].count("/")),
        ]
        return {
            "ociVersion": "1.0.2",
            "process": process,
            "root": {"path": str(self._root), "readonly": spec["read_only"]},
            "hostname": spec["hostname"],
            "mounts": mounts,
            "linux": {
                "maskedPaths": MASKED,
                "readonlyPaths": READ_ONLY,
                "namespaces": [{"type": kind} for kind in ("pid", "ipc", "uts", "mount")],
            },
        }


def _is_in_user_namespace() -> bool:
    return Path("/proc/self/uid_map").read_text(encoding="ascii").split() != ["0", "0", str(2**32 - 1)]


def _is_ours_to_give(capability: str) -> bool:
    """Return whether this process can grant a Linux capability to a container.

    Only those few are checked that are often missing when the machine is itself a container.
    """
    number = {"AUDIT_WRITE": 29, "IPC_LOCK": 14, "NET_RAW": 13, "SYS_NICE": 23}.get(capability)
    status = Path("/proc/self/status").read_text(encoding="utf-8")
    return number is None or bool(int(status.partition("CapBnd:")[2].split()[0], 16) >> number & 1)


def _limit(name: str, soft: int, hard: int) -> dict[str, Any]:
    """Return a limit, lowered to our own, which we may not be able to raise. -1 is none."""
    import resource

    ours = resource.getrlimit(getattr(resource, f"RLIMIT_{name.upper()}"))[1]
    soft, hard = (min(value % (1 << 64), ours % (1 << 64)) for value in (soft, hard))
    return {"type": f"RLIMIT_{name.upper()}", "soft": soft, "hard": hard}


def _kernel_mount(target: str, kind: str, *options: str) -> dict[str, Any]:
    return {"destination": target, "type": kind, "source": kind, "options": options}


def _bind(source: Path, target: str, *, read_only: bool = False) -> dict[str, Any]:
    options = ["rbind", *["ro"] * read_only]
    return {"destination": target, "type": "bind", "source": str(source), "options": options}


def _mount(source: str, target: str | Path, kind: str = "", flags: int = 0, options: str = "") -> None:
    call("mount", source.encode(), os.fsencode(target), kind.encode(), flags, options.encode())


def _like(path: Path, model: Path) -> None:
    status = model.stat()
    path.chmod(status.st_mode)
    with suppress(OSError):  # there may be one user only
        os.chown(path, status.st_uid, status.st_gid)


def _copy(source: Path, target: Path) -> None:
    """Copy a file, or a folder onto another, with owners and modes. Links inside a folder stay links."""
    kept = "mode,timestamps" + ",ownership" * (not has_one_user())
    command = ["cp", "-RHT", f"--preserve={kept}", "--", str(source), str(target)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603  made here
    if done.returncode:
        raise OSError(f"{source} can't be copied: {done.stderr.strip().splitlines()[0]}")
