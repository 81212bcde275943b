"""The name server that each container has at 127.0.0.11, as in Docker. It forwards nothing.

The controller answers, through a socket in the container's namespace: it knows which containers run, and
no fault stands between the two.
"""

from __future__ import annotations

import socket
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

from dns import exception, message, rcode, rdatatype, reversename, rrset

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

ADDRESS = ("127.0.0.11", 53)
TTL_SECONDS = 600
MAX_ANSWERS = 12
"""The most addresses in one DNS answer.

This many fit into a plain UDP answer whatever the name is, so no client has to ask again by TCP.
"""
MAX_QUERY_BYTES = 4096


class NameServer:
    """A DNS server that resolves the names of containers. It listens in the current network namespace.

    `names` maps each node to the host names by which it can be looked up. Only running nodes are resolved.
    """

    def __init__(
        self,
        names: Mapping[str, Sequence[str]],
        addresses: Mapping[str, str],
        is_running: Callable[[str], bool],
    ) -> None:
        self._names = {node: [name.lower() for name in own] for node, own in names.items()}
        self._addresses = addresses
        self._is_running = is_running
        self._turns: Counter[str] = Counter()
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # a service may want the port too
        self.socket.bind(ADDRESS)

    def serve(self, _mask: int) -> None:
        """Answer the query that is waiting. One that can't be read is dropped."""
        with suppress(OSError, exception.DNSException):
            packet, client = self.socket.recvfrom(MAX_QUERY_BYTES)
            query = message.from_wire(packet)
            if len(query.question) == 1:
                self.socket.sendto(self._response(query).to_wire(want_shuffle=False), client)

    def _response(self, query: message.Message) -> message.Message:
        question = query.question[0]
        response = message.make_response(query, recursion_available=True)
        name = question.name.to_text(omit_final_dot=True).lower()
        running = {self._addresses[node]: own for node, own in self._names.items() if self._is_running(node)}
        if question.rdtype == rdatatype.PTR:
            found = [
                f"{own[0]}."
                for address, own in running.items()
                if reversename.from_address(address) == question.name
            ]
        else:
            found = [address for address, own in running.items() if name in own]
        if not found:
            response.set_rcode(rcode.NXDOMAIN)
        elif question.rdtype in (rdatatype.A, rdatatype.PTR):
            first = self._turns[name] % len(found)
            self._turns[name] += 1
            in_turn = [*found[first:], *found[:first]][:MAX_ANSWERS]
            response.answer.append(
                rrset.from_text_list(question.name, TTL_SECONDS, "IN", question.rdtype, in_turn)
            )
        return response
