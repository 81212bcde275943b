"""Diagnoses of unusable hosts: the step that failed, its error, and advice for the user."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ...agent.time_limits import VARIABLE, setup_factor
from ...errors import HostsAwayError, UndecidedError, UnusableHostsError, UsageError
from ...picklable import PicklableError

if TYPE_CHECKING:
    from collections.abc import Mapping


class HostFailure(NamedTuple):
    """Why one host is unusable. `passing` marks a transient failure, such as a timeout or a full disk."""

    step: str
    why: str
    advice: str
    passing: bool = False

    def __str__(self) -> str:
        return f"{self.step}: {self.why.removesuffix('.')}. {self.advice}"


class HostError(PicklableError):
    """A host can't be reached. `failure` has the reason."""

    def __init__(self, failure: HostFailure) -> None:
        super().__init__(str(failure))
        self.failure = failure


def refuse(failures: Mapping[str, HostFailure]) -> UsageError | UndecidedError:
    """Return one error that lists all unusable hosts."""
    passing = all(failure.passing for failure in failures.values())
    by_host = "\n".join(f"  {host}: {failure}" for host, failure in failures.items())
    subject = "A host" if len(failures) == 1 else f"{len(failures)} hosts"
    sentence = f"{subject} can't be used; nothing was run.\n{by_host}"
    away = {host: f"{each.step}: {each.why.removesuffix('.')}" for host, each in failures.items()}
    return HostsAwayError(sentence, away) if passing else UnusableHostsError(sentence)


def check_setup_factor() -> None:
    """Raise UsageError if the environment variable that extends the time limits of setup is invalid."""
    try:
        setup_factor()
    except ValueError as error:
        raise UsageError(str(error)) from None


def no_response(step: str, seconds: float) -> HostFailure:
    advice = f"Check whether the host is overloaded. If it is only slow, set {VARIABLE}."
    return HostFailure(step, f"no response for {seconds:.0f} s", advice, passing=True)


def in_use(holder: str) -> HostFailure:
    """Return the failure for a host that another run or command has claimed."""
    advice = "Try again when it has ended, or use other hosts."
    return HostFailure("claim", f"{holder} has its servers there", advice, passing=True)


def unknown_key(name: str, fingerprint: str, command: str) -> HostFailure:
    """Return the failure for a host whose key is not in known_hosts."""
    why = f"{name} is not in known_hosts; its key is {fingerprint}"
    return HostFailure("host key", why, f"If that is right, accept it: {command}")


def same_host(other_name: str) -> HostFailure:
    """Return the failure for a host that was named twice."""
    return HostFailure("host", f"it is the same machine as {other_name}", "Name each host once.")


def changed_key(name: str, fingerprint: str, forget: str) -> HostFailure:
    why = f"the key of {name} has changed, to {fingerprint}. The connection may be intercepted"
    return HostFailure("host key", why, f"If the host was reinstalled, remove the old key: {forget}")


def no_login(user: str, command: str) -> HostFailure:
    return HostFailure(
        "login",
        f"the host accepts no key that this machine offers for {user}",
        f"`{command}` must log in without a password; ssh-copy-id installs a key. GSSAPI needs via=openssh.",
    )


def no_answer(where: str, why: str) -> HostFailure:
    advice = "Check that the host is up and reachable from this machine, and try again."
    return HostFailure("connection", f"{where}: {why}", advice, passing=True)


def no_name(name: str) -> HostFailure:
    """Return the failure for a host name that does not resolve."""
    why = f"the host name {name} can't be resolved"
    return HostFailure("name", why, "Correct the host's name, or give it a HostName in ~/.ssh/config.")


NO_ANSWER = (
    "Temporary failure|connect to host|Connection (closed|reset|timed out)|banner exchange|kex_exchange"
)
"""Messages of ssh for a host that is unreachable, perhaps temporarily."""


def read_ssh(stderr: str, name: str, user: str, command: str) -> HostFailure:
    """Diagnose a failed login from the output of `ssh -v`."""
    lines = [line for line in stderr.splitlines() if line and not line.startswith("debug")]
    last = lines[-1] if lines else "ssh printed no error"
    if failure := _read_host_key(stderr, name, command):
        return failure
    if "Permission denied" in last or "Too many authentication failures" in stderr:
        return no_login(user, command)
    if "Could not resolve hostname" in stderr and "Temporary failure" not in stderr:
        return no_name(name)
    if re.search(NO_ANSWER, stderr):
        return no_answer(name, last)
    return HostFailure("login", last, f"Check that `{command}` works.")


def _read_host_key(stderr: str, name: str, command: str) -> HostFailure | None:
    keys = re.findall(r"Server host (?:key|certificate): (\S+ [^\s,]+)", stderr)
    fingerprint = keys[-1] if keys else "not shown"
    if "REVOKED HOST KEY" in stderr or " revoked by file " in stderr:
        why = f"the key of {name} is revoked: {fingerprint}. It may have been stolen"
        return HostFailure("host key", why, "Give the host a new SSH host key.")
    if problem := re.search(r"Error checking host key .*|Bad server host key.*", stderr):
        return HostFailure("host key", problem[0].strip(), f"Check that `{command}` works.")
    if "IDENTIFICATION HAS CHANGED" in stderr:
        found = re.search(r"ssh-keygen .*", stderr)
        return changed_key(name, fingerprint, found.group().strip() if found else f"ssh-keygen -R {name}")
    if "Host key verification failed" in stderr:
        met = re.findall(r"Authenticating to (\S+) as", stderr)  # which may be the jump host before it
        return unknown_key(met[-1] if met else name, fingerprint, command)
    return None
