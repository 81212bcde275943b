"""The other addresses of a host, such as those of IPv6, which a partition has to cut too.

A server that knows its peers by name tries each address of a name, so a cut of one address would only make it
use another. Each agent reports its host's addresses before any server starts. So a floating address, which
the servers may move between the hosts, is not among them.
"""

from __future__ import annotations

import re
from collections import Counter
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping


def own_addresses() -> list[str]:
    """Return the addresses of this host, without those of its loopback."""
    routes = Path("/proc/net/fib_trie").read_text(encoding="ascii")
    found: list[IPv4Address | IPv6Address] = [
        IPv4Address(address) for address in re.findall(r"(\S+)\n\s+/32 host LOCAL", routes)
    ]
    with suppress(FileNotFoundError):  # the kernel has no IPv6
        devices = Path("/proc/net/if_inet6").read_text(encoding="ascii").splitlines()
        found += [IPv6Address(bytes.fromhex(line.split()[0])) for line in devices]
    return sorted({str(address) for address in found if not address.is_loopback})


def aliases_among(hosts: Mapping[str, Collection[str]]) -> dict[str, list[str]]:
    """Given all addresses of each host by its main one, return the others that tell it from its peers.

    An address that several hosts have, such as that of a bridge for containers, identifies none of them.
    """
    owners = Counter(address for main, addresses in hosts.items() for address in {main, *addresses})
    return {
        main: [address for address in addresses if address != main and owners[address] == 1]
        for main, addresses in hosts.items()
    }
