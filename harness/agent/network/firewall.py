"""Writes all of a run's firewall rules on a host, with nftables or iptables.

Between nodes, packets are dropped on arrival, before any other rule sees them, so the sender notices nothing,
as in a real network. (Dropping on the sender's host would make `sendto` fail.)

All rules are in our own table (nftables) or chains (iptables), which each change replaces as a whole. Other
rules are never read, moved or flushed. `drop` is final in both, whatever other rules accept.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import socket
from abc import ABC, abstractmethod
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ..commands import DELETE_IF_EMPTY, UndoJournal, run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from pathlib import Path


PRIORITY = -450
"""The priority of our chains: before the kernel's defragmentation (-400)."""

RULES = "firewall rules"
ADDRESS_TYPES = {"ip": "ipv4_addr", "ip6": "ipv6_addr"}

MILLION = 1_000_000
IP_HEADER_BYTES = 20
IPV6_HEADER_BYTES = 40
REMEMBERED_SECONDS = 120
"""How long the action "remember" keeps an address. The kernel's own firewall waits as long for UDP."""


class Rule(NamedTuple):
    """What happens to packets between a peer's address and a port of this host, each with a probability.

    None matches any address or port. The first rule that drops, accepts or queues a packet decides on it.
    """

    peer: str | None
    port: int | None = None
    loss: float = 1.0
    action: Literal["drop", "accept", "count", "queue", "remember"] = "drop"
    """The last notes the address to which a packet leaves, for `is_remembered`."""
    counter: str | None = None
    """By default, drops count as "dropped", or as "lost" if by chance. "" counts nothing."""
    leaving: bool = False
    protocol: Literal["tcp", "udp", "icmpv6", "other"] = "tcp"
    """The protocol to which the ports refer. A rule without a port matches all protocols if this is "tcp".

    "other" is all but TCP and UDP, and can only be accepted.
    """
    header_words: int | None = None
    """Match only TCP segments without data whose header has this length."""
    peer_port: int | None = None
    is_syn_ack: bool = False
    """Match only the TCP segment with which a listener accepts a connection."""
    is_remembered: bool = False
    """Match only what arrives from an address that was remembered. That needs a `peer`, for its family."""
    address: str | None = None
    """Match only packets to or from this address of the host."""
    route: Literal["", "local", "forwarded"] = ""
    """Match only packets to one of this host's addresses, or those that it passes on for others."""
    user: int | Literal["any"] | None = None
    """Match only what leaves a socket of this user, or of any. The kernel's own packets have none."""
    only: Literal["", "tcp", "udp"] = ""
    """Narrows a rule without a port to one protocol."""

    @property
    def ipv6(self) -> bool:
        return ":" in (self.peer or self.address or "") or self.protocol == "icmpv6"

    @property
    def family(self) -> str:
        return "ip6" if self.ipv6 else "ip"

    @property
    def is_for_any_udp_port(self) -> bool:
        """Such a rule still asks for a port, so that it leaves the later fragments of a datagram alone."""
        return self.protocol == "udp" and self.port is None and self.peer_port is None

    @property
    def counted_as(self) -> str:
        usual = "" if self.action != "drop" else "lost" if self.loss < 1 else "dropped"
        return usual if self.counter is None else self.counter


NEIGHBOUR_DISCOVERY = Rule(None, action="accept", protocol="icmpv6")
"""Lets hosts find each other under IPv6, as ARP does under IPv4. Otherwise a sender would notice the cut."""


def sparing_ssh() -> list[Rule]:
    """Return firewall rules that let splitbrain's own SSH connection pass during a partition.

    They are needed because that connection may come from, or through, the host of another node.
    """
    port = os.environ.get("SSH_CONNECTION", "").rpartition(" ")[2]
    if not port:
        return []
    return [Rule(None, int(port), action="accept", leaving=leaving) for leaving in (False, True)]


class Firewall(ABC):
    """The rules of one run on this host. `name` names the table or chains, in at most 24 characters.

    The run's undo journal removes them.
    """

    def __init__(self, name: str, journal: UndoJournal) -> None:
        self._name = name
        self._journal = journal
        self.on_loss: Callable[[str], None] = lambda _rules: None
        """Called when `replace` finds that something else has removed some of the former rules."""

    @abstractmethod
    def check(self) -> None:
        """Have the kernel validate sample rules without installing them. Raises OSError if unsupported."""

    @abstractmethod
    def replace(self, rules: Sequence[Rule]) -> None:
        """Replace all our rules. Raises OSError, and changes nothing, if the firewall refuses."""

    @abstractmethod
    def is_whole(self) -> bool:
        """Return whether all our rules are still there."""

    @abstractmethod
    def counts(self) -> Counter[str]:
        """Return the packets of each counter since the run began."""


class Nftables(Firewall):
    """Our own nftables table. Each change is one transaction, and the counters survive it.

    Without `hits_forwarded`, the rules match only the packets of this host's own sockets.
    """

    def __init__(self, name: str, journal: UndoJournal, *, hits_forwarded: bool = True) -> None:
        super().__init__(name, journal)
        self._hooks = ("prerouting", "postrouting") if hits_forwarded else ("input", "output")
        self._there = False
        self._rule_count = 0
        """The number of our rules, or 0 if they only accept. Then nobody needs to know that they are gone."""

    def check(self) -> None:
        run(["nft", "-c", "-f", "-"], self._script(SAMPLE))

    def replace(self, rules: Sequence[Rule]) -> None:
        self._journal.add(["nft", "delete", "table", "inet", self._name])
        if not self.is_whole():
            self.on_loss(RULES)
        run(["nft", "-f", "-"], self._script(rules))
        self._there = True
        self._rule_count = len(rules) if any(rule.action != "accept" for rule in rules) else 0

    def is_whole(self) -> bool:
        return not self._rule_count or len(self._listed("rule")) == self._rule_count

    def _listed(self, kind: str) -> list[dict[str, Any]]:
        """Return each "rule" or "counter" of our table, or nothing if the table is gone."""
        try:
            listing = run(["nft", "-j", "list", "table", "inet", self._name])
        except OSError:
            if self._name in run(["nft", "list", "tables"]):
                raise
            return []
        return [entry[kind] for entry in json.loads(listing)["nftables"] if kind in entry]

    def _script(self, rules: Sequence[Rule]) -> str:
        table = f"inet {self._name}"
        lines = [f"add table {table}"]
        lines += [f"add counter {table} {name}" for name in {rule.counted_as for rule in rules} if name]
        for family in {rule.family for rule in rules if rule.action == "remember"}:
            kind = f"type {ADDRESS_TYPES[family]}; flags dynamic, timeout; timeout {REMEMBERED_SECONDS}s;"
            lines.append(f"add set {table} remembered_{family} {{ {kind} }}")
        for chain, hook in zip(("arriving", "leaving"), self._hooks, strict=True):
            lines.append(f"add chain {table} {chain} {{ type filter hook {hook} priority {PRIORITY}; }}")
            lines.append(f"flush chain {table} {chain}")
        lines += [f"add rule {table} {self._words(rule)}" for rule in rules]
        return "\n".join(lines) + "\n"

    @classmethod
    def _words(cls, rule: Rule) -> str:
        remember = f"update @remembered_{rule.family} {{ {rule.family} daddr }}"
        action = {"count": "", "remember": remember}.get(rule.action, rule.action)
        counter = f"counter name {rule.counted_as}" if rule.counted_as else ""
        chain = "leaving" if rule.leaving else "arriving"
        return " ".join(filter(None, [chain, *cls._origin(rule), *cls._conditions(rule), counter, action]))

    @staticmethod
    def _origin(rule: Rule) -> list[str]:
        own = "saddr" if rule.leaving else "daddr"
        routes = {"": "", "local": "fib daddr type local", "forwarded": f"fib {own} type unicast"}
        return [
            f"{rule.family} {own} {rule.address}" if rule.address else "",
            routes[rule.route],
            "" if rule.user is None else f"meta skuid {'>= 0' if rule.user == 'any' else rule.user}",
            "meta l4proto != { 6, 17 }" if rule.protocol == "other" else "",
        ]

    @staticmethod
    def _conditions(rule: Rule) -> list[str]:
        address, port = ("daddr", "sport") if rule.leaving else ("saddr", "dport")
        words = []
        if rule.peer is not None:
            words.append(f"{rule.family} {address} {rule.peer}")
        if rule.is_remembered:
            words.append(f"{rule.family} saddr @remembered_{rule.family}")
        if rule.is_for_any_udp_port:
            words.append(f"udp {port} != 0")
        if rule.port is not None:
            words.append(f"{rule.protocol} {port} {rule.port}")
        if rule.peer_port is not None:
            words.append(f"{rule.protocol} {'dport' if rule.leaving else 'sport'} {rule.peer_port}")
        if rule.is_syn_ack:
            words.append("tcp flags & (syn | ack) == syn | ack")
        if rule.protocol == "icmpv6":
            words.append("meta l4proto 58")  # by its number, since a host may lack /etc/protocols
        if rule.header_words is not None:
            size = 4 * rule.header_words
            length = f"ip6 length {size}" if rule.ipv6 else f"ip length {IP_HEADER_BYTES + size}"
            words.append(f"tcp doff {rule.header_words} {length}")
        if rule.loss < 1:
            words.append(f"numgen random mod {MILLION} < {round(rule.loss * MILLION)}")
        return words

    def counts(self) -> Counter[str]:
        if not self._there:
            return Counter()
        return Counter({counter["name"]: counter["packets"] for counter in self._listed("counter")})


class Iptables(Firewall):
    """Our own iptables chains, jumped to before all other rules, in the table that is consulted first.

    Only these can fill a packet `queue`: some kernels have the target NFQUEUE, but not nftables' statement.
    Chains without `hits_forwarded` are in the next table, so that they get what the first has not dropped.
    """

    def __init__(
        self, name: str, journal: UndoJournal, *, hits_forwarded: bool = True, queue: int | None = None
    ) -> None:
        super().__init__(name, journal)
        self._queue = queue
        self._table = "raw" if hits_forwarded else "mangle"
        self._arriving_hook = "PREROUTING" if hits_forwarded else "INPUT"
        self._before: Counter[str] = Counter()
        """The totals of rules that have been replaced."""
        self._installed: dict[str, dict[bool, list[Rule]]] = {}
        """For `iptables` and `ip6tables`, the rules of each chain that they have, by `Rule.leaving`."""

    def check(self) -> None:
        run(["iptables-restore", "-w", "--noflush", "--test"], self._script({False: list(SAMPLE)}, [False]))

    def replace(self, rules: Sequence[Rule]) -> None:
        rules = _without_other_protocols(rules)
        saved = self._saved()
        before = self._counts_in(saved)
        if not self._is_whole(saved):
            self.on_loss(RULES)
        families = {False, *(rule.ipv6 for rule in rules)}
        for command, ipv6 in (("iptables", False), ("ip6tables", True)):
            had = self._installed.get(command, {})
            hooked = {leaving for leaving in had if self._is_hooked(leaving, saved[command])}
            chains: dict[bool, list[Rule]] = {leaving: [] for leaving in had}
            for rule in rules:
                is_for_any_address = rule.peer is None and rule.address is None and not rule.ipv6
                if rule.ipv6 == ipv6 or (is_for_any_address and ipv6 in families):
                    chains.setdefault(rule.leaving, []).append(rule)
            if chains and not had:
                self._plan_to_delete_new_table("ip6" if ipv6 else "ip")
            for hook, chain in map(self._chain, chains):
                # Undone in reverse order: a chain can be deleted only when it is unreferenced and empty.
                for undo in (["-X", chain], ["-F", chain], ["-D", hook, "-j", chain]):
                    self._journal.add([command, "-w", "-t", self._table, *undo])
            if chains:
                run([f"{command}-restore", "-w", "--noflush"], self._script(chains, chains.keys() - hooked))
                self._installed[command] = chains
        self._before = before

    def is_whole(self) -> bool:
        return self._is_whole(self._saved())

    def _is_whole(self, saved: Mapping[str, str]) -> bool:
        return all(
            self._is_hooked(leaving, saved[command])
            and len(self._packets(leaving, saved[command])) == len(rules)
            for command, chains in self._installed.items()
            for leaving, rules in chains.items()
            if rules
        )

    def _plan_to_delete_new_table(self, family: str) -> None:
        """If our iptables table doesn't exist yet, record that it is to be deleted after the run.

        As a front end of nftables, iptables creates a table on first use and never deletes it.
        """
        with suppress(OSError):  # without `nft`, nobody sees that table
            if f"table {family} {self._table}" not in run(["nft", "list", "tables"]).splitlines():
                self._journal.add([DELETE_IF_EMPTY, family, self._table])

    def _chain(self, leaving: bool) -> tuple[str, str]:  # noqa: FBT001  a key
        """Return the hook and the name of our chain for one direction."""
        return ("OUTPUT", f"{self._name}-out") if leaving else (self._arriving_hook, self._name)

    def _script(self, chains: Mapping[bool, list[Rule]], new: Iterable[bool]) -> str:
        lines = [f"*{self._table}", *(f":{chain} - [0:0]" for _, chain in map(self._chain, chains))]
        lines += [f"-I {hook} 1 -j {chain}" for hook, chain in map(self._chain, new)]
        lines += [self._words(rule) for rules in chains.values() for rule in rules]
        return "\n".join([*lines, "COMMIT", ""])

    @staticmethod
    def _origin(rule: Rule) -> list[str]:
        own, side = ("-s", "src") if rule.leaving else ("-d", "dst")
        routes = {
            "": "",
            "local": "-m addrtype --dst-type LOCAL",
            "forwarded": f"-m addrtype --{side}-type UNICAST",
        }
        owner = "--socket-exists" if rule.user == "any" else f"--uid-owner {rule.user}"
        words = [
            f"{own} {rule.address}" if rule.address else "",
            f"-p {rule.only}" if rule.only else "",
            routes[rule.route],
            "" if rule.user is None else f"-m owner {owner}",
        ]
        return list(filter(None, words))

    def _words(self, rule: Rule) -> str:
        address, port = ("-d", "--sport") if rule.leaving else ("-s", "--dport")
        words = [f"-A {self._chain(rule.leaving)[1]}", *self._origin(rule)]
        if rule.peer is not None:
            words.append(f"{address} {rule.peer}")
        if rule.port is not None:
            words.append(f"-p {rule.protocol} {port} {rule.port}")
        if rule.peer_port is not None:
            words.append(f"-p {rule.protocol} {'--dport' if rule.leaving else '--sport'} {rule.peer_port}")
        if rule.is_for_any_udp_port:
            words.append(f"-p udp {port} 1:65535")
        if rule.is_remembered:
            words.append(f"-m recent --name {self._name} --rsource --rcheck --seconds {REMEMBERED_SECONDS}")
        if rule.is_syn_ack:
            words.append(f"{'-p tcp ' * (rule.port is None)}--tcp-flags SYN,ACK SYN,ACK")
        if rule.protocol == "icmpv6":
            words.append("-p 58")
        if rule.header_words is not None:
            header = IPV6_HEADER_BYTES if rule.ipv6 else IP_HEADER_BYTES
            words.append(f"-p tcp -m length --length {header + 4 * rule.header_words}")
            words.append(f"-m u32 --u32 {header + 12}>>28={rule.header_words}")
        if rule.loss < 1:
            words.append(f"-m statistic --mode random --probability {rule.loss:.6f}")
        # With bypass, a rule that outlives the queue's process lets everything through.
        queue = f"-j NFQUEUE --queue-num {self._queue} --queue-bypass"
        remember = f"-m recent --name {self._name} --rdest --set"
        targets = {
            "drop": "-j DROP",
            "accept": "-j RETURN",
            "count": "",
            "queue": queue,
            "remember": remember,
        }
        return " ".join([*words, targets[rule.action]])

    def counts(self) -> Counter[str]:
        return self._counts_in(self._saved())

    def _saved(self) -> dict[str, str]:
        """Return the listing of our table, for each command that has rules of ours."""
        return {command: run([f"{command}-save", "-c", "-t", self._table]) for command in self._installed}

    def _is_hooked(self, leaving: bool, saved: str) -> bool:  # noqa: FBT001  a key
        hook, chain = self._chain(leaving)
        return f"-A {hook} -j {chain}\n" in saved

    def _packets(self, leaving: bool, saved: str) -> list[str]:  # noqa: FBT001  a key
        """Return the count of each rule of a chain. Rules have no names, but are listed in their order."""
        return re.findall(rf"^\[(\d+):\d+\] -A {self._chain(leaving)[1]} ", saved, re.MULTILINE)

    def _counts_in(self, saved: Mapping[str, str]) -> Counter[str]:
        counts = Counter(self._before)
        for command, chains in self._installed.items():
            for leaving, rules in chains.items():
                for rule, count in zip(rules, self._packets(leaving, saved[command]), strict=False):
                    if rule.counted_as:
                        counts[rule.counted_as] += int(count)
        return counts


def _without_other_protocols(rules: Sequence[Rule]) -> Sequence[Rule]:
    """Replace a rule for "other" protocols, which iptables can't match, by narrowing the rules for all."""
    if all(rule.protocol != "other" for rule in rules):
        return rules
    narrowed = []
    for rule in rules:
        is_for_all = rule.protocol == "tcp" and not (
            rule.port or rule.peer_port or rule.header_words or rule.is_syn_ack
        )
        if is_for_all and rule.action != "accept":
            narrowed += [rule._replace(only="tcp"), rule._replace(only="udp")]
        elif rule.protocol != "other":
            narrowed.append(rule)
    return narrowed


SAMPLE = (Rule("192.0.2.1", 1, 0.5),)
"""A rule that loses packets by chance, for an address reserved for documentation."""


def name_for(folder: Path) -> str:
    """Return the name of the table or chains of the run that has this folder."""
    return f"splitbrain-{hashlib.sha256(str(folder).encode()).hexdigest()[:12]}"


def check_source_address(local_address: str, peers: Iterable[str]) -> None:
    """Raise OSError unless this host sends from `local_address`, which the rules of its peers match."""
    if local_address.startswith("127.") or not _is_local(
        local_address
    ):  # behind NAT, only the peers see the address
        return
    for peer in sorted(set(peers) - {local_address}):
        source = local_address
        with socket.socket(type=socket.SOCK_DGRAM) as route, suppress(OSError):
            route.connect((peer, 1))  # sends nothing
            source = route.getsockname()[0]
        if source != local_address:
            raise OSError(
                f"Links can't be cut here: packets to {peer} have the source address {source}, not "
                f"{local_address}. "
                f"Set address={source}, or give that route `src {local_address}`."
            )


def _is_local(address: str) -> bool:
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((address, 0))
        except OSError:
            return False
    return True


def find_firewall(
    name: str, journal: UndoJournal, lead: str = "Links can't be cut here.", *, hits_forwarded: bool = True
) -> Firewall:
    """Return the firewall that this host has. `hits_forwarded` is as for `Nftables`.

    Raises:
        OSError: none works. The message begins with `lead`, and has each tool's error.
    """
    problems = []
    for kind in (Nftables, Iptables):
        firewall = kind(name, journal, hits_forwarded=hits_forwarded)
        try:
            firewall.check()
        except OSError as error:
            problems.append(str(error))
        else:
            return firewall
    if all("is not installed" in problem for problem in problems):
        problems.append("Install the package nftables.")
    raise OSError(f"{lead} {' '.join(problems)}".lstrip())
