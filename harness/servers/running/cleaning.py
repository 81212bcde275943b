"""Removes the test's data from a running system through its adapter, in a separate process.

The process is started with `python -m` and this module's name. It can thus be given a time limit, and be
restricted to the endpoints as clients are. It reads one JSON object, and prints one.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from ...plugins import registry
from ...support.python import python_command
from ..adapter import HEARTBEAT_KEY, Failed, Servers
from ..clients import without_proxies
from ..endpoints import scrubber
from ..guest.confinement import confine_to_endpoints
from ..guest.heartbeat import has_heartbeat
from ..launch import Deployment, error_text
from ..sessions import Caller, Session
from .leftovers import by_data_name, some_of, triage
from .settings import endpoints_of
from .system import ROLE, as_running_system

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from .undo import UndoRecord

CALL_SECONDS, TOTAL_SECONDS = 10.0, 120.0
FOLLOW_SECONDS, POLL_SECONDS = 5.0, 0.1
"""How long a replica may take to follow the removal, and how often it is asked."""


@dataclass
class Removal:
    """The result of removing test data from a running system: what is gone, what failed and what stays."""

    removed: list[str] = field(default_factory=list)
    """The names of the data that was there, and is gone from each endpoint that takes writes."""
    failures: list[str] = field(default_factory=list)
    """Sentences on what should be gone, and may not be."""
    kept: list[str] = field(default_factory=list)
    """Sentences on what stays and needs no second attempt: a live run's data, or a late replica's copy."""
    was_found: bool = False
    """Whether any endpoint had some of the data, and accepted the request to remove it."""
    is_checked: bool = True
    """False if the adapter can't list its data."""
    is_possible: bool = True
    """Whether the adapter has the means to remove anything."""


def remove_data(record: UndoRecord, keys: Sequence[str] | None = None) -> Removal:
    """Remove the test data of the run that `record` describes from the running system.

    `keys` are given without the run's prefix. By default they are the keys that the record lists.
    """
    known = record.noted_keys() if keys is None else list(keys)
    return _ask(record.system, record.settings, {"data_name": record.data_name, "keys": known})


def remove_leftovers(
    system: str, settings: Mapping[str, Any], *, named: Collection[str], live: Collection[str]
) -> Removal:
    """Remove the data that runs which have died left behind, if it is provably ours or is in `named`.

    `live` are the data prefixes of runs that are still going on.
    """
    return _ask(system, settings, {"data_name": "", "named": list(named), "live": list(live)})


def _ask(system: str, settings: Mapping[str, Any], order: Mapping[str, Any]) -> Removal:
    endpoints = endpoints_of(settings)
    nodes = [(f"n{number}", ROLE, each.host, "") for number, each in enumerate(endpoints, start=1)]
    deployment = Deployment(system, "", settings, CALL_SECONDS, nodes)
    try:
        done = subprocess.run(  # noqa: S603  this Python, and this module
            python_command("-m", f"{__package__}.cleaning"),
            input=json.dumps({**order, "deployment": asdict(deployment), "path": sys.path}),
            env=without_proxies(),
            capture_output=True,
            text=True,
            timeout=TOTAL_SECONDS,
            start_new_session=True,
            check=False,
        )
        return Removal(**json.loads(done.stdout))
    except subprocess.TimeoutExpired:
        return Removal(failures=[f"Removing the test's data took more than {TOTAL_SECONDS:g} s."])
    except ValueError:
        last = scrubber(endpoints)(done.stderr).strip().rpartition("\n")[2]
        return Removal(failures=[f"Removing the test's data failed: {last.removesuffix('.')}."])


class _Cleaner:
    """Removes test data through every endpoint, because after a promotion each may have its own copy."""

    def __init__(self, system: type[Servers], deployment: Deployment) -> None:
        self._adapter: Any = deployment.adapter(system)
        self._call = Caller(CALL_SECONDS)
        self._sessions = [Session(self._adapter, node, self._call) for node in deployment.cluster(system)]
        self.removal = Removal(is_checked=system.guest_names is not Servers.guest_names)

    def remove_leftovers(self, *, named: Collection[str], live: Collection[str]) -> None:
        names: list[str] = []
        for session in list(self._sessions):
            with self._noting_errors(session, "Looking for the test's data"):
                names += self._call(self._adapter.guest_names, session.db())
        removable, kept = triage(names, self._pulse, named=named, live=live)
        self.removal.kept += kept
        for data_name in removable:
            self.remove(data_name, by_data_name(names)[data_name])

    def remove(self, data_name: str, keys: Sequence[str] | None) -> None:
        """Remove one run's data. `keys` are the whole names of its keys, if those are known."""
        self._adapter.guest_prefix = f"{data_name}_"
        self._adapter.known_keys = keys
        removal = self.removal
        known_failures = len(self.removal.failures)
        cleaned = list[Session]()
        refusals = dict[Session, str]()
        for session in list(self._sessions):
            with self._noting_errors(session, "Removing it"):
                try:
                    if not removal.is_checked or self._names(session):
                        self._remove_through(session)
                        cleaned.append(session)
                except Failed as error:  # a replica refuses, and follows its primary
                    refusals[session] = self._sentence(session, "Removing it", error)
        removal.was_found |= bool(cleaned)
        if not cleaned:
            removal.failures += refusals.values()
        elif removal.is_checked:
            self._check_removal(data_name, replicas=refusals.keys())
        else:
            removal.kept += [
                f"{refusal} Unless that is a replica, it still has {data_name}_*."
                for refusal in refusals.values()
            ]
        if cleaned and len(removal.failures) == known_failures:
            removal.removed.append(data_name)

    def close(self) -> None:
        for session in self._sessions:
            session.disconnect()

    def _remove_through(self, session: Session) -> None:
        adapter = self._adapter
        if type(adapter).remove_guest is not Servers.remove_guest:
            self._call(adapter.remove_guest, session.db())
            return
        for key in adapter.known_keys:
            self._call(adapter.delete, session.db(), key)

    def _check_removal(self, data_name: str, replicas: Collection[Session]) -> None:
        deadline = time.monotonic() + FOLLOW_SECONDS
        for session in list(self._sessions):
            with self._noting_errors(session, f"Checking that {data_name}_* is gone"):
                while (left := self._names(session)) and time.monotonic() < deadline:
                    time.sleep(POLL_SECONDS)
                if left and session in replicas:
                    self.removal.kept.append(
                        f"The replica {session.node.endpoint} has {some_of(left)} until it has caught up."
                    )
                elif left:
                    self.removal.failures.append(f"{session.node.endpoint} still has {some_of(left)}.")

    def _names(self, session: Session) -> set[str]:
        names = self._call(self._adapter.guest_names, session.db())
        return {name for name in names if name.lower().startswith(self._adapter.guest_prefix)}

    def _pulse(self, data_name: str) -> object:
        self._adapter.guest_prefix = f"{data_name}_"
        beats = set()
        for session in self._sessions:
            with suppress(Exception):  # it has no such table, or this endpoint is a secondary
                beats.add(self._call(self._adapter.read_guest_heartbeat, session.db()))
        return beats - {None} or None

    @contextmanager
    def _noting_errors(self, session: Session, doing: str) -> Iterator[None]:
        try:
            yield
        except Exception as error:  # noqa: BLE001  of any client library
            self.removal.failures.append(self._sentence(session, doing, error))
            if not session.is_connected:  # a second attempt with a wrong password may lock the account
                self._sessions.remove(session)
            session.disconnect()

    def _sentence(self, session: Session, doing: str, error: Exception) -> str:
        endpoint = session.node.endpoint
        assert endpoint is not None
        return f"{doing} through {endpoint} failed: {error_text(error, endpoint.scrub).removesuffix('.')}."


def _clean(order: Mapping[str, Any]) -> Removal:
    deployment = Deployment(**order["deployment"])
    system = as_running_system(registry.find("systems", deployment.reference).value, deployment.settings)
    confine_to_endpoints(deployment.cluster(system))
    if failure := _why_unable(system, order):
        return Removal(failures=[failure], is_possible=False)
    cleaner = _Cleaner(system, deployment)
    if order["data_name"]:
        cleaner.remove(order["data_name"], _whole_names(system, order["data_name"], order["keys"]))
    else:
        cleaner.remove_leftovers(named=order["named"], live=order["live"])
    cleaner.close()
    return cleaner.removal


def _whole_names(system: type[Servers], data_name: str, keys: Sequence[str] | None) -> list[str] | None:
    """Return the full names, with the run's prefix, of the clients' keys and of splitbrain's own keys."""
    beside = ("ready", HEARTBEAT_KEY) if has_heartbeat(system) else ()
    return None if keys is None else [f"{data_name}_{key}" for key in dict.fromkeys([*keys, *beside])]


def _why_unable(system: type[Servers], order: Mapping[str, Any]) -> str:
    can_clean = system.remove_guest is not Servers.remove_guest
    if not order["data_name"] and not (can_clean and system.guest_names is not Servers.guest_names):
        return (
            f"To find data that earlier tests left behind, the adapter {system.name} needs `guest_names` "
            "and `remove_guest`."
        )
    delete = getattr(system, "delete", None)  # a task or a fault of that name is no operation
    can_delete = callable(delete) and not any(name.startswith("splitbrain_") for name in dir(delete))
    if not can_clean and not (can_delete and order.get("keys") is not None):
        methods = "`remove_guest`" if can_delete else "`remove_guest` or `delete`"
        return f"To remove the test's data, the adapter {system.name} needs {methods}."
    return ""


def main() -> None:
    output = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # what an adapter prints is no part of the answer
    order = json.load(sys.stdin)
    sys.path[:] = order["path"]
    json.dump(asdict(_clean(order)), output)
    output.flush()
    os._exit(0)  # without waiting for a library's threads


if __name__ == "__main__":
    main()
