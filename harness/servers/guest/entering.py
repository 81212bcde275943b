"""What the client process does on a running system before the clients begin: connect, inspect, set up."""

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
        # A library may connect only for its first request. Ours don't, and MariaDB counts such a probe as an
        # error of this host.
        is_ours = adapter.connect.__module__.startswith(f"{__package__}.")
        if not is_ours and node.address and not node.address.startswith("/"):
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
    return {"connected": remarks, "warnings": [warning for each in inspections for warning in each.warnings]}


def set_up(form: Callable[..., Any], sessions: Sequence[Session], call: Caller) -> None:
    """Create our data through the first endpoint that takes it. Raises UsageError if none does."""

    def through(first: Session) -> None:
        call(form, [each.db() for each in sorted(sessions, key=lambda each: each is not first)])

    on_any(sessions, through, "The test's data can't be created at {}", RIGHTS_ADVICE)


def on_any(sessions: Sequence[Session], step: Callable[[Session], None], failure: str, advice: str) -> None:
    """Take a step on one endpoint after the other, until it passes. Raises UsageError otherwise."""
    errors = []
    for session in sessions:
        try:
            return step(session)
        except UsageError:
            raise
        except Exception as error:  # noqa: BLE001  of any client library
            errors.append((session.node.endpoint, error))
    endpoint, cause = min(errors, key=lambda each: isinstance(each[1], Failed))  # rather than a replica's
    scrub = scrubber(each.node.endpoint for each in sessions if each.node.endpoint is not None)
    raise UsageError(f"{failure.format(endpoint)}: {error_text(cause, scrub).rstrip('.?')}. {advice}")
