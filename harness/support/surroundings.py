"""The folder and environment variables of a run, as far as `splitbrain clean` needs to know them.

A variable may aim a command or a driver at a cluster, and any variable may hold a secret. So the values of
only some well-known ones are stored. Of each other one there is a short salted digest, which tells whether
it has changed since.

What `clean` does with each variable, when it runs an ending command:

    PATH, HOME, KUBECONFIG, AWS_PROFILE, DOCKER_HOST, PGHOST, PGDATABASE and the like
        uses the value that the run stored
    a password
        uses the current value
    a variable of the terminal, such as TERM
        uses the current value, which may differ unless the command names the variable
    any other variable that the run had
        checks that the value is unchanged. It may be a secret, so the run stored only a short digest
    any other variable that the run lacked
        leaves it out

If a checked variable has changed, or the current context of `kubectl` or `docker`, `clean` shows the command
and doesn't run it. Set the variable as it was, or add `--this-environment`.
"""

from __future__ import annotations

import hashlib
import os
import re
import secrets
from contextlib import chdir, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

STORED = re.compile(
    r"PATH|HOME|VIRTUAL_ENV|KUBECONFIG|DOCKER_(HOST|CONTEXT)|AWS_(PROFILE|(DEFAULT_)?REGION)"
    r"|PG(HOST|HOSTADDR|PORT|DATABASE|USER|SERVICE|SERVICEFILE|SSLMODE|SSLROOTCERT|TARGETSESSIONATTRS)"
)
PASSWORDS = re.compile(r".*(PASSWORD|PASSWD|_PWD)|SPLITBRAIN_(HIDDEN_URLS|SECRET_.*)|AWS_SESSION_TOKEN")
"""Matches the variables that hold secrets. They choose no target, and not even their digests are stored."""
OF_A_TERMINAL = re.compile(
    r"_|PWD|OLDPWD|SHLVL|COLUMNS|LINES|DISPLAY|STY|WINDOW|LANG|LC_\w+|PS[0-4]|MAIL|MOTD_SHOWN"
    r"|(\w*_)?(I?TERM|TERMINAL|TERMINFO|TTY|COLORTERM|COLORS?|WINDOW_?ID)(_\w*)?|XDG_(?!CONFIG_HOME)\w+"
    r"|(SSH|DBUS|GNOME|KDE|KONSOLE|KITTY|VTE|VSCODE|WAYLAND|WT|SUDO|PYTEST)_\w+|TMUX\w*"
    r"|INVOCATION_ID|JOURNAL_STREAM|SYSTEMD_EXEC_PID|SECURITYSESSIONID|CI_JOB_STATUS"
    r"|PYTHONHASHSEED|SPLITBRAIN_(RESTARTED|TURN)"
    r"|GITHUB_(ACTION\w*|ENV|OUTPUT|PATH|STATE|STEP_SUMMARY)"
)
"""Matches the variables that differ between any two terminals or steps of a job.

A difference in one counts only if a command names it.
"""
DIGEST_CHARACTERS = 5


@dataclass(frozen=True)
class Surroundings:
    """The working folder and environment variables of a run. Most variables are kept only as digests."""

    folder: str
    salt: str
    values: dict[str, str] = field(default_factory=dict)
    digests: dict[str, str] = field(default_factory=dict)

    @classmethod
    def current(cls) -> Surroundings:
        """Return the working folder and environment variables of this process."""
        own = cls(str(Path.cwd()), secrets.token_hex(8))
        for name, value in {**os.environ, **_contexts(os.environ)}.items():
            if STORED.fullmatch(name):
                own.values[name] = value
            elif not PASSWORDS.fullmatch(name):
                own.digests[name] = own._digest(value)
        return own

    def environment(self) -> dict[str, str]:
        """Return this process's variables without those that the run lacked, and with its stored values."""
        kept = {
            name: value
            for name, value in os.environ.items()
            if name in self.digests or PASSWORDS.fullmatch(name) or OF_A_TERMINAL.fullmatch(name)
        }
        return kept | self.values

    def differences(self, command: str) -> list[str]:
        """Return the names of the variables that would have other values for `command` than in the run."""
        environment = self.environment()
        now = {name: self._digest(value) for name, value in {**environment, **_contexts(environment)}.items()}
        named = set(re.findall(r"\$\{?(\w+)", command))
        return [
            name
            for name in sorted({*now, *self.digests}.difference(self.values))
            if now.get(name) != self.digests.get(name)
            and not PASSWORDS.fullmatch(name)
            and (name in named or not OF_A_TERMINAL.fullmatch(name))
        ]

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Give this process the run's `environment`, and its folder if that still exists, for a block."""
        before = dict(os.environ)
        during = self.environment()
        try:
            os.environ.clear()
            os.environ.update(during)
            with chdir(self.folder if Path(self.folder).is_dir() else "."):
                yield
        finally:
            os.environ.clear()
            os.environ.update(before)

    def _digest(self, value: str) -> str:
        return hashlib.sha256(os.fsencode(self.salt + value)).hexdigest()[:DIGEST_CHARACTERS]


def _contexts(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the current contexts of kubectl and docker, read from their configuration files.

    A context decides which cluster or host those programs act on.
    """
    home = Path(environment.get("HOME", "/"))
    contexts = dict[str, str]()
    files = {
        "kubectl's context": (environment.get("KUBECONFIG") or str(home / ".kube/config")).split(os.pathsep),
        "docker's context": [str(Path(environment.get("DOCKER_CONFIG") or home / ".docker", "config.json"))],
    }
    for name, paths in files.items():
        for path in paths:
            with suppress(OSError):
                text = Path(path).read_text(encoding="utf-8", errors="replace")
                if found := re.search(r"current-?context\"?: *\"?([^\s\",]+)", text, re.IGNORECASE):
                    contexts.setdefault(name, found[1])
    return contexts
