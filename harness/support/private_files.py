"""Decides which of the user's files stay on this machine unless the user lists them.

Bug reports, downloads, uploads to hosts and the context of a container all ask here. A file is private if

- its name or its content is that of a secret, as with `.env` or a private key, and Git doesn't track it;
- other users may not read it, or a folder on the way to it; or
- Git ignores it.

The last two say something only in comparison, so each question names an `example`: a file of the project that
is known to be no secret, such as the adapter. Under a umask of 077 nobody else may read any file, and a
project may lie in an ignored folder as a whole.
"""

from __future__ import annotations

import os
import re
import stat
import subprocess
from collections import defaultdict
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from .checkouts import checkout_of, without_repository_variables

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

IGNORED = "Git ignores it"
UNREADABLE = "other users may not read it"
SECRET = "it may hold secrets"  # noqa: S105  a reason

SECRET_FILE = re.compile(
    r"\.env(\..*|rc)?|.*\.(env|key|p12|pfx|jks|keystore|tfstate(\.backup)?|tfvars)|id_(rsa|ecdsa|ed25519)"
    r"|\.(netrc|pgpass|npmrc|pypirc|git-credentials)"
)
PRIVATE_KEY = re.compile(rb"^-----BEGIN [A-Z ]*PRIVATE KEY-----\r?$", re.MULTILINE)
KEY_BYTES = 16_384
"""A private key is looked for in so much of a file."""
COMPILED_SUFFIXES = (".jar", ".class", ".wasm", ".beam", ".dll", ".node")
SCRIPT_SUFFIXES = (".py", ".js", ".mjs", ".cjs", ".rb", ".php", ".lua")
NAMES_SHOWN = 10
GIT = ("git", "-c", "safe.directory=*", "-c", "core.fsmonitor=false")
"""The checkout may be another user's, as in a container, so its settings must not start a program."""


def private_files(files: Iterable[Path], example: Path, *, named: Collection[Path] = ()) -> dict[Path, str]:
    """Return those of some absolute paths that are private, each with the reason.

    Git also ignores what a build has made. So a compiled program is not private for that reason. Nor is a
    script that is one of the `named` paths, or lies in a named folder that Git ignores as a whole.
    """
    files = list(files)
    ignored = _ask_git(["check-ignore", "-z", "--stdin"], [example, *files, *named])
    builds = ignored.intersection(named)
    reasons = {}
    for file in files:
        if _looks_secret(file) and not _is_tracked(file):
            reasons[file] = SECRET
        elif _is_unreadable(file, example):
            reasons[file] = UNREADABLE
        elif file in ignored and example not in ignored and not _is_built(file, builds):
            reasons[file] = IGNORED
    return reasons


def with_reasons(reasons: Mapping[str, str]) -> str:
    """List the first few private files for a message, as in ".env (it may hold secrets) and 2 more"."""
    shown = [f"{name} ({why})" for name, why in list(reasons.items())[:NAMES_SHOWN]]
    return ", ".join(shown) + (
        f" and {len(reasons) - len(shown):,} more" if len(reasons) > len(shown) else ""
    )


def _beginning(file: Path, size: int) -> bytes:
    with suppress(OSError):
        if file.is_file():
            with file.open("rb") as stream:
                return stream.read(size)
    return b""


def _looks_secret(file: Path) -> bool:
    if "node_modules" in file.parts or not file.is_file():  # published packages have keys for their tests
        return False
    return bool(SECRET_FILE.fullmatch(file.name) or PRIVATE_KEY.search(_beginning(file, KEY_BYTES)))


def _is_unreadable(file: Path, example: Path) -> bool:
    project = checkout_of(example) or example.parent
    folders = [each for each in file.parents if project in each.parents and not example.is_relative_to(each)]
    try:
        is_reachable = all(folder.stat().st_mode & stat.S_IXOTH for folder in folders)
        is_open = is_reachable and file.stat().st_mode & stat.S_IROTH
        return not is_open and bool(example.stat().st_mode & stat.S_IROTH)
    except OSError:
        return False  # there is nothing to pass on


def _is_built(file: Path, builds: Collection[Path]) -> bool:
    if file.suffix in COMPILED_SUFFIXES or "node_modules" in file.parts or _beginning(file, 4) == b"\x7fELF":
        return True
    is_script = file.suffix in SCRIPT_SUFFIXES or os.access(file, os.X_OK)
    return is_script and any(map(file.is_relative_to, builds))


def _is_tracked(file: Path) -> bool:
    return bool(_ask_git(["--literal-pathspecs", "ls-files", "-z", "--", str(file.resolve())], [file]))


def _ask_git(question: list[str], paths: Iterable[Path]) -> set[Path]:
    """Put a question to each checkout that some paths lie in, and return the paths that it answers with."""
    # Git refuses a path that leads through a link.
    checkouts: dict[Path, dict[str, Path]] = defaultdict(dict)
    top_of = cache(checkout_of)
    for path in paths:
        real = path.resolve()
        if (top := top_of(real.parent)) is not None:
            checkouts[top][real.relative_to(top).as_posix()] = path
    found = set()
    for top, names in checkouts.items():
        command = [*GIT, *question]
        with suppress(FileNotFoundError):  # without Git, the other rules remain
            answer = subprocess.run(  # noqa: S603  it only asks
                command,
                cwd=top,
                env=without_repository_variables(),
                input=b"".join(os.fsencode(name) + b"\0" for name in names),
                capture_output=True,
                check=False,
            )
            found |= {names[name] for name in os.fsdecode(answer.stdout).split("\0") if name in names}
    return found


def is_committed(text: str, patterns: Iterable[str]) -> bool:
    """Return whether a line of text stands in a file of the current checkout's last commit."""
    if "\n" in text or checkout_of(Path.cwd()) is None:
        return False
    command = [*GIT, "grep", "-qwF", "-f", "-", "HEAD", "--", *(f":/{pattern}" for pattern in patterns)]
    with suppress(FileNotFoundError):
        # Other users could read the text among the arguments.
        answer = subprocess.run(  # noqa: S603  it only asks
            command,
            env=without_repository_variables(),
            input=os.fsencode(text),
            capture_output=True,
            check=False,
        )
        return not answer.returncode
    return False
