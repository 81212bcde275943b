"""Removes our data from a running system, by its adapter: `python -m splitbrain.servers.attached.cleaning`.

That is a process of its own, so it can be given a time limit, and be kept to the endpoints as clients are.
It reads one JSON object, and prints one.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import asdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ...plugins import registry
from ...support.guests import is_guest_name, scrubber
from ..adapter import Failed, Servers
from ..clients import without_proxies
from ..launch import Deployment, error_text
from ..sessions import Caller, Session
from .confinement import confine_to_endpoints
from .settings import endpoints_of
from .system import ROLE, attached

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ...support.visits import Visit

CALL_SECONDS, TOTAL_SECONDS = 10.0, 120.0


class Removal(NamedTuple):
    """Whose data was `removed`, a sentence for each failure, and whether the adapter has the means at all."""

    removed: Sequence[str] = ()
    failures: Sequence[str] = ()
    is_possible: bool = True


def remove_data(visit: Visit, keys: Sequence[Any] | None = None) -> Removal:
    """Remove the data of a visit, and note that. `keys` are for an adapter that can only delete."""
    known = {} if keys is None else {"keys": list(keys)}
    removal = _ask(visit.system, visit.settings, {"guest": visit.guest, **known})
    if not removal.failures:
        visit.has_data = False
        visit.save()
    return removal


def remove_leftovers(system: str, settings: Mapping[str, Any], spared: Collection[str]) -> Removal:
    """Remove the data of any guest but those `spared`."""
    return _ask(system, settings, {"guest": "", "spared": list(spared)})


def _ask(system: str, settings: Mapping[str, Any], order: Mapping[str, Any]) -> Removal:
    endpoints = endpoints_of(settings)
    nodes = [(f"n{number}", ROLE, each.host, "") for number, each in enumerate(endpoints, start=1)]
    deployment = Deployment(system, "", settings, CALL_SECONDS, nodes)
    try:
        done = subprocess.run(  # noqa: S603  this Python, and this module
            [sys.executable, "-P", "-m", f"{__package__}.cleaning"],
            input=json.dumps({**order, "deployment": asdict(deployment), "path": sys.path}),
            env=without_proxies(),
            capture_output=True,
            text=True,
            timeout=TOTAL_SECONDS,
            start_new_session=True,
            check=False,
        )
        return Removal(*json.loads(done.stdout))
    except subprocess.TimeoutExpired:
        return Removal(failures=[f"Removing it took more than {TOTAL_SECONDS:g} s."])
    except ValueError:
        last = scrubber(endpoints)(done.stderr).strip().rpartition("\n")[2]
        return Removal(failures=[f"Removing it failed: {last.removesuffix('.')}."])


def _clean(order: Mapping[str, Any]) -> Removal:
    """Clean through each endpoint: after a promotion, each may have a copy of its own."""
    deployment = Deployment(**order["deployment"])
    system = attached(registry.find("systems", deployment.reference).value, deployment.settings)
    confine_to_endpoints(deployment.cluster(system))
    adapter, call = deployment.adapter(system), Caller(CALL_SECONDS)
    if failure := _why_unable(system, order):
        return Removal(failures=[failure], is_possible=False)
    removed, failures, refusals = set[str](), list[str](), list[str]()
    for node in deployment.cluster(system):
        assert node.endpoint is not None
        session = Session(adapter, node, call)
        try:
            guests = [order["guest"]] if order["guest"] else _guests(call(adapter.guest_names, session.db()))
            for guest in sorted(set(guests).difference(order.get("spared", ()))):
                adapter.guest_prefix = f"{guest}_"
                _remove(adapter, session, call, order.get("keys", ()))
                removed.add(guest)
        except Exception as error:  # noqa: BLE001  of any client library
            text = error_text(error, node.endpoint.scrub).removesuffix(".")
            sentence = f"Removing it through {node.endpoint} failed: {text}."
            (refusals if isinstance(error, Failed) else failures).append(sentence)
        session.disconnect()
    # A replica refuses, and follows its primary.
    return Removal(sorted(removed), failures if removed else failures + refusals)


def _why_unable(system: type[Servers], order: Mapping[str, Any]) -> str:
    can_clean = system.remove_guest is not Servers.remove_guest
    if not order["guest"] and not (can_clean and system.guest_names is not Servers.guest_names):
        return f"To find leftovers, the adapter {system.name} needs `guest_names` and `remove_guest`."
    delete = getattr(system, "delete", None)  # a task or a fault of that name is no operation
    can_delete = callable(delete) and not any(name.startswith("splitbrain_") for name in dir(delete))
    if not can_clean and not (can_delete and "keys" in order):
        methods = "`remove_guest`" if can_delete else "`remove_guest` or `delete`"
        return f"To remove it, the adapter {system.name} needs {methods}."
    return ""


def _guests(names: Collection[str]) -> set[str]:
    """Return whose data some tables or keys are. What only looks like ours is left alone."""
    prefixes = ("_".join(parts[:2]) for name in names if len(parts := name.split("_")) > 2)
    return set(filter(is_guest_name, prefixes))


def _remove(adapter: Any, session: Session, call: Caller, keys: Sequence[Any]) -> None:
    if type(adapter).remove_guest is not Servers.remove_guest:
        call(adapter.remove_guest, session.db())
        return
    for key in keys:
        call(adapter.delete, session.db(), adapter.guest_prefix + key)


def main() -> None:
    output = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # what an adapter prints is no part of the answer
    order = json.load(sys.stdin)
    sys.path[:] = order["path"]
    json.dump(_clean(order), output)
    output.flush()
    os._exit(0)  # without waiting for a library's threads


if __name__ == "__main__":
    main()
