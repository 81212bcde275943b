"""Lists the programs that a run needs on a host, and builds one error message for all that are missing."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from ...agent.network.link_policy import LINK_CAPABILITIES, NEED_THE_QUEUE
from ...errors import UnavailableFaultError, UsageError
from .failures import HostFailure

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from pathlib import Path

INSTALL = "SPLITBRAIN_INSTALL"
"""The variable that `--install` sets to 1. The runs of a search inherit it, but no stored run has it."""

PACKAGE_NAME = re.compile(r"[a-z0-9][\w+.:=~-]*[\w+]")
ENGLISH = frozenset(
    {"from", "the", "and", "or", "with", "by", "via", "in", "on", "at", "it", "your", "install"}
)
NAMES_FOR_DNF = {
    "default-jre-headless": "java-headless",
    "etcd-server": "etcd",
    "galera-4": "galera",
    "libc6-dev": "glibc-devel",
    "postgresql": "postgresql-server",
    "redis-server": "redis",
}
"""The names for dnf of the Debian packages that adapters name.

A package that is not listed is assumed to have the same name. None was tried with dnf.
"""
NOTES_FOR_DNF = {
    "etcd": "RHEL 9 and its relatives have etcd only in a further repository.",
    "iptables": "On RHEL 10, iptables also needs kernel-modules-extra.",
    "redis": "RHEL 10 has Valkey in place of redis, and Amazon Linux calls the program redis6-server.",
}
"""Advice on packages that dnf may not provide as they are.

That is left to the host's owner: splitbrain adds no repository, changes no kernel, and tests no other
program.
"""


class Requirement(NamedTuple):
    """Something that has to be installed on a host. Any one of the `programs`, or files, is enough.

    `source` names the Debian packages that provide it, or is a sentence of advice.
    """

    programs: tuple[str, ...]
    source: str = ""
    capabilities: Collection[str] = ()
    """The capabilities for faults that depend on this. If there are none, the system itself needs it."""
    substitute: Path | None = None
    """This machine's copy, which is uploaded to a host that has none."""


FIREWALL = Requirement(("nft", "iptables"), "nftables", LINK_CAPABILITIES)
PACKET_QUEUE = Requirement(("iptables",), "iptables", NEED_THE_QUEUE)
COMPILER = Requirement(("cc", "gcc", "clang"), "gcc libc6-dev", ("clocks",))
"""A C compiler, which a host needs only if the controller can't build the library that fakes its clocks."""


def may_install() -> bool:
    return os.environ.get(INSTALL) == "1"


@contextmanager
def installation_allowed() -> Iterator[None]:
    before, os.environ[INSTALL] = os.environ.get(INSTALL, ""), "1"
    try:
        yield
    finally:
        os.environ[INSTALL] = before


def package_names(source: str) -> list[str]:
    """Return the package names in a text such as "etcd-server etcd-client", or [] if it is a sentence.

    An adapter's `packages` may hold either.
    """
    words = source.split()
    is_list = (
        all(map(PACKAGE_NAME.fullmatch, words)) and ENGLISH.isdisjoint(words[1:]) and words[:1] != ["the"]
    )
    return words if is_list else []


def tools_for(needs: Collection[str], protocol: str, *, has_lone_node: bool) -> list[Requirement]:
    """Return the programs, such as a firewall tool, that each host needs for a run's network faults.

    This has to agree with what the code in `agent/network` uses.
    """
    if protocol == "own":
        return [tool for tool in (FIREWALL, PACKET_QUEUE) if not set(needs).isdisjoint(tool.capabilities)]
    cuts_packets = protocol == "steps" and has_lone_node and ("cut" in needs or "loss" in needs)
    return [FIREWALL] if cuts_packets else []


class Lack(NamedTuple):
    """What one host lacks. `manager` is its command for installing, if we know that."""

    requirements: Sequence[Requirement]
    manager: str
    is_root: bool

    @property
    def packages(self) -> list[str]:
        """The packages to install on the host, under the names that its package manager uses."""
        names = {name for needed in self.requirements for name in package_names(needed.source)}
        return sorted({NAMES_FOR_DNF.get(name, name) for name in names} if self.manager == "dnf" else names)

    @property
    def caveats(self) -> list[str]:
        """Warnings for the user about the package names that are suggested for installing with dnf."""
        if self.manager != "dnf" or not self.packages:
            return []
        unverified = (
            "These names for dnf are not verified; `dnf provides '*/bin/PROGRAM'` finds the right ones."
        )
        return [unverified, *(NOTES_FOR_DNF[name] for name in self.packages if name in NOTES_FOR_DNF)]

    @property
    def stops_the_system(self) -> bool:
        """Whether the host lacks something that the system itself needs, and not only some faults."""
        return not all(needed.capabilities for needed in self.requirements)

    def failure(self) -> HostFailure:
        """Say what is missing, and how to get it."""
        advice = [
            f"Install {needed.source}."
            if needed.source
            else f"Install {needed.programs[0]}, name its folder in `path`, or upload yours with `ship`."
            for needed in self.requirements
            if not package_names(needed.source)
        ]
        if self.packages and self.manager:
            manager = f"{'' if self.is_root else 'sudo '}{self.manager}"
            update = f"{manager} update && " if self.manager == "apt-get" else ""
            command = f"`{update}{manager} install {' '.join(self.packages)}`"
            advice.append(
                f"Run {command} on the host to see why programs are still missing."
                if may_install()
                else f"Add --install, or run {command} there."
            )
        elif self.packages:
            advice.append(
                f"The host has neither apt nor dnf; install what Debian calls {', '.join(self.packages)}."
            )
        missing = ", ".join(dict.fromkeys(needed.programs[0] for needed in self.requirements))
        return HostFailure("not installed", missing, " ".join([*advice, *self.caveats]))


def refuse_lacking(lacks: Mapping[str, Lack]) -> UsageError:
    """Return one error that lists the missing programs of all hosts.

    If only faults need them, it is an `UnavailableFaultError`, so that a run can go on without those faults.
    """
    hosts = defaultdict(list)
    for host, lack in lacks.items():
        hosts[lack.failure()].append(host)
    lines = [
        f"{', '.join(names)} {'lacks' if len(names) == 1 else 'lack'} {failure.why}. {failure.advice}"
        for failure, names in hosts.items()
    ]
    sentence = "\n  ".join(["The hosts lack programs that this test needs; nothing was run.", *lines])
    if any(lack.stops_the_system for lack in lacks.values()):
        return UsageError(sentence)
    error = UnavailableFaultError(sentence)
    lost = {name for lack in lacks.values() for needed in lack.requirements for name in needed.capabilities}
    error.lacks = tuple(sorted(lost))
    error.why = " ".join(lines)
    return error
