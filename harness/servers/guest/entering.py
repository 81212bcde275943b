"""What the client process does on a running system before the clients begin: connect, inspect, set up.

A running system is one that somebody else has started, so we are its guest. Its endpoints are the URLs
that the user has named, and there is a `Session` for each. `session.db()` returns the client library's
connection, and opens it at first use. `call` runs a method of the adapter, the class that knows this kind
of server, with a timeout. A *hazard* is a way in which our data or connections would harm other users of the
system.
"""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING, Any

from ... import parts
from ...errors import UsageError
from ..adapter import Failed, Servers
from ..endpoints import PASSWORD, scrubber
from ..hazards import Inspection
from ..launch import error_text
from .connection_limit import CONNECTIONS_PER_CLIENT

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..launch import Deployment
    from ..sessions import Caller, Session

LOGIN_ADVICE = f"Check the URL, and the password in it or in ${PASSWORD}."
RIGHTS_ADVICE = "Name an endpoint that takes writes, and a user who may create tables or keys."


def inspect_endpoints(
    adapter: Servers, deployment: Deployment, sessions: Sequence[Session], call: Caller
) -> dict[str, list[str]]:
    """Connect to each endpoint, look for hazards there, and return what to tell the user. Nothing is written.

    Nothing is tried twice, since a series of wrong passwords may lock the account.

    Raises:
        UsageError: an endpoint is down, the password is wrong, or there is a hazard.
    """

    def connect(session: Session) -> None:
        session.db()
        node = session.node
        # A library may connect only for its first request, so probe the port with a bare TCP connection.
        # The built-in adapters connect at once and need no probe, which MariaDB would count as an error of
        # this host.
        is_built_in = adapter.connect.__module__.startswith("splitbrain.")
        if not is_built_in and node.address and not node.address.startswith("/"):
            socket.create_connection((node.address, node.port), call.timeout).close()

    def inspect(session: Session) -> None:
        assert session.node.endpoint is not None
        inspection = Inspection(
            session.node.endpoint,
            connections=CONNECTIONS_PER_CLIENT * deployment.clients_per_node + 1,  # and the heartbeat's
            operations=deployment.operations,
            tests_durability=len(sessions) > 1 or bool(parts.commands_of(deployment.settings)),
            accepted=adapter.guest_accepts,
        )
        inspections.append(inspection)
        call(adapter.inspect_as_guest, session.db(), inspection)

    inspections: list[Inspection] = []
    for session in sessions:
        on_any([session], connect, "Connecting to {} failed", LOGIN_ADVICE)
    for session in sessions:
        on_any([session], inspect, "Inspecting {} failed", "Nothing was written.")
    remarks = [remark for inspection in inspections for remark in inspection.conclude()]
    warnings = [warning for inspection in inspections for warning in inspection.warnings]
    return {"connected": remarks, "warnings": warnings}


def set_up(form: Callable[..., Any], sessions: Sequence[Session], call: Caller) -> None:
    """Create our data through the first endpoint that takes it. Raises UsageError if none does.

    `form` is the adapter's method for that. It gets all connections, with the one to write through first.
    """

    def through(first: Session) -> None:
        call(form, [session.db() for session in sorted(sessions, key=lambda session: session is not first)])

    on_any(sessions, through, "The test's data can't be created at {}", RIGHTS_ADVICE)


def on_any(sessions: Sequence[Session], step: Callable[[Session], None], failure: str, advice: str) -> None:
    """Take a step on one endpoint after the other, until it passes. Raises UsageError otherwise.

    The error's message is `failure` with the endpoint filled in, then the cause without secrets, then
    `advice`.
    """
    errors = []
    for session in sessions:
        try:
            return step(session)
        except UsageError:
            raise
        except Exception as error:  # noqa: BLE001  of any client library
            errors.append((session.node.endpoint, error))
    # A replica refuses writes with `Failed`, so any other error says more about what is wrong.
    endpoint, cause = min(errors, key=lambda attempt: isinstance(attempt[1], Failed))
    scrub = scrubber(session.node.endpoint for session in sessions if session.node.endpoint is not None)
    raise UsageError(f"{failure.format(endpoint)}: {error_text(cause, scrub).rstrip('.?')}. {advice}")
