"""Turns the description of a server into what its launcher runs, for each build (`servers/builds.py`)."""

from __future__ import annotations

import glob
import os
import re
import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..bootstrap import MARK
from .account import Account
from .events import variables
from .sandbox import Sandbox

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

SBIN = ("/usr/local/sbin", "/usr/sbin", "/sbin")

LIBDL = "libdl.so.2"
"""Preloaded with the clock library wherever it exists: before glibc 2.34 only it has `dlsym`."""
LIBRARY_FOLDERS = ("/lib*", "/lib*/*", "/usr/lib*", "/usr/lib*/*")


def configure_builds(server: Mapping[str, Any], run: Path) -> list[dict[str, Any]]:
    """Return the launcher's configuration for the first build, and for the upgraded one if there is one.

    Raises:
        OSError: a program or file is missing, or the upgrade would change nothing.
    """
    descriptions = [server, *([server["upgraded"]] if "upgraded" in server else [])]
    has_image = any("image" in each["build"] for each in descriptions)
    builds = [(_in_image if "image" in each["build"] else _on_host)(each) for each in descriptions]
    keeps_owner = has_image or _is_locked_out(server)
    for build in builds:
        build["environment"][MARK] = str(run)
        build["environment"] = variables(build["events"]) | build["environment"]
        build["keeps_owner"] = keeps_owner
    if len(builds) > len({_identity(each) for each in builds}):
        raise OSError(
            f"The upgrade would change nothing: the server already starts from {name_of(builds[0])}. Name "
            "the old version with --program or --image."
        )
    return builds


def _is_locked_out(server: Mapping[str, Any]) -> bool:
    """Return whether a server's user can't reach its code, because that lies in a private store."""
    code = server.get("stored_code", "")
    return bool(code) and Path(code).is_dir() and not Account(server["user"]).may_enter(Path(code))


def name_of(build: Mapping[str, Any]) -> str:
    """Return the image of a build, or else the path of its program."""
    return str(build["program"]["image"] or build["program"]["path"])


def _identity(build: Mapping[str, Any]) -> tuple[str, ...]:
    digest = build["program"]["image"].partition("@")[2]
    return digest or os.path.realpath(build["program"]["path"]), *build["restart_command"][1:]


def _own_variables(server: Mapping[str, Any]) -> dict[str, str]:
    """Return a server's default environment variables.

    It inherits no others, since splitbrain's own environment may have ETCD_* or proxy settings.
    """
    return {"LANG": "C.UTF-8", "HOME": server["home"], "TMPDIR": server["home"]}


def _on_host(server: Mapping[str, Any]) -> dict[str, Any]:
    path = search_path(server["path"], os.environ.get("PATH", os.defpath), glob.glob)
    environment = {"PATH": os.pathsep.join([path, *SBIN]), **_own_variables(server), **server["environment"]}
    build = {**server, "environment": environment, "sandbox": [], "libdl": LIBDL}
    if "program" in server["build"]:
        program = named_program(Path(server["build"]["program"]), server["start"][0])
        environment["PATH"] = os.pathsep.join([str(program.parent), environment["PATH"]])
        for name in ("start", "restart_command"):
            build[name] = words = list(server[name])
            # A restart may go through a script, which has the server's command as its arguments.
            words[words.index(server["start"][0]) if server["start"][0] in words else 0] = str(program)
        build["packages"] = {}
    _check_installed(build)
    name = build["start"][0]
    # A script that the adapter names by its path may start the server, whatever its arguments are.
    if build["version_command"] is None and ("/" not in server["start"][0] or is_binary(name)):
        build["version_command"] = _version_command(name)
    return build | {"program": {"path": shutil.which(name, path=environment["PATH"]) or name, "image": ""}}


def _in_image(server: Mapping[str, Any]) -> dict[str, Any]:
    image = server["build"]["image"]
    name = server["start"][0]
    asked = server["version_command"]
    sandbox = Sandbox(server["build"]["root"], server["build"]["config"])
    container = server.get("container")
    # A service of a compose file gets no defaults of ours. runc finds its HOME, and its program.
    is_service = container is not None and not container["has_folder"]
    environment = (
        {"HOSTNAME": server["container"]["hostname"]} if is_service else _own_variables(server)
    ) | sandbox.environment
    environment["PATH"] = search_path(
        server["path"], environment["PATH"] if is_service else sandbox.path(), sandbox.glob
    )
    environment |= server["environment"]
    is_own_file = name.startswith((server["home"], server["folder"]))
    path = name if is_own_file or is_service else sandbox.which(name, environment["PATH"])
    if path is None:
        where = "" if "/" in name else f" on its PATH ({environment['PATH']}); name its folder in `path`"
        raise OSError(f"The image {image} has no {name}{where}.")
    return {
        **server,
        "environment": environment,
        "host_path": os.pathsep.join([os.environ.get("PATH", os.defpath), *SBIN]),
        "sandbox": [] if container else sandbox.prefix(Path(server["folder"]).parent, server["user"]),
        "libdl": LIBDL if any(sandbox.glob(f"{each}/{LIBDL}") for each in LIBRARY_FOLDERS) else "",
        "user": None,
        "version_command": _version_command(name) if asked is None and not is_own_file else asked,
        "program": {"path": path, "image": image},
    }


def search_path(patterns: Sequence[str], usual: str, find: Callable[[str], list[str]]) -> str:
    """Return the PATH for an adapter's `path`. Of the folders that a pattern matches the newest is first."""
    folders = []
    for pattern in patterns if "$PATH" in patterns else (*patterns, "$PATH"):
        folders += [usual] if pattern == "$PATH" else sorted(find(pattern), key=_version_order, reverse=True)
    return os.pathsep.join(folders)


def _version_command(program: str) -> list[str]:
    if program.rpartition("/")[2] != "erl":
        return [program, "--version"]
    # Erlang takes an unknown option for a wish to open its shell.
    numbers = "[erlang:system_info(otp_release), erlang:system_info(version)]"
    return [program, "-noinput", "-eval", f'io:format("Erlang/OTP ~s, erts ~s~n", {numbers}), halt().']


def _version_order(folder: str) -> str:
    return re.sub(r"\d+", lambda number: number[0].zfill(20), folder)


def named_program(given: Path, usual: str) -> Path:
    """Return the executable that `--program` names: that file, or the `usual` program in that folder."""
    name = Path(usual).name
    for each in (given, given / name, given / "bin" / name, given / "sbin" / name):
        if os.path.isfile(each) and os.access(each, os.X_OK):  # noqa: PTH113  unlike Path's, it never raises
            return each
    raise OSError(f"{given} is neither a program nor a folder that contains {name}.")


def is_installed(name: str, path: str) -> bool:
    """Return whether this host has a program on a PATH, or a file, whose name may be a pattern."""
    if "/" not in name:
        return shutil.which(name, path=path) is not None
    return os.access(name, os.F_OK) or any(glob.iglob(name))  # noqa: PTH207  an absolute pattern


def _check_installed(build: Mapping[str, Any]) -> None:
    path = build["environment"]["PATH"]
    programs = [command[0] for command in (*build["prepare"], build["start"]) if "/" not in command[0]]
    for program in (*build["packages"], *programs):
        if not is_installed(program, path):
            package = build["packages"].get(program)
            if package is None:
                raise OSError(f"{program} is not on the PATH; install it, or name its folder in `path`.")
            how = package if " " in package else f"the Debian package {package} (apt install {package})"
            raise OSError(f"{program} is not installed; install {how}.")


def is_binary(path: str) -> bool:
    try:
        with Path(path).open("rb") as file:
            return file.read(4) == b"\x7fELF"
    except OSError:
        return False
