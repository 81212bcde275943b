"""Turns each service of a compose project into a role, and each of its containers into launch settings.

Health checks keep Docker's timing while a service starts: the first comes after `interval`, or after
`start_interval` if there is a `start_period`. The default `interval` is 30 s, so a shorter one makes runs
begin sooner. Later checks are more frequent, and each has its whole `timeout`.

A container that ends with status 0 before any fault, and before it was healthy, is a one-off job. It is
neither run nor checked again.

The name of a service resolves to its running replicas in turn, and is unknown while none runs. Networks
decide which names a service knows, but don't separate addresses.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any, Literal

from ...agent.launch import START_SECONDS
from ...agent.servers.container import CAPABILITIES
from ...backends.netns.network import CONTROLLER
from ..builds import describe_image, plain_container, signal_name
from ..roles import ServerRole
from .cache import image_of
from .keys import HOST_GATEWAY, fixed_addresses, replicas, restart_policy
from .mounts import INIT, Mounts

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..adapter import ServerNode

UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
HEALTH_DEFAULTS = {"interval": 30.0, "timeout": 30.0, "start_period": 0.0, "start_interval": 5.0}
"""Docker's default timing of a health check, in seconds."""
NO_NEW_PRIVILEGES = re.compile(r"no-new-privileges([:=]true)?")
"""The only entry of `security_opt` that a run applies.

The others choose profiles of seccomp, AppArmor or SELinux, of which a run uses none.
"""


@dataclass(frozen=True)
class Service:
    """One service of a project whose images are unpacked."""

    project: Mapping[str, Any]
    name: str

    @property
    def keys(self) -> Mapping[str, Any]:
        """The service's section of the compose file."""
        return self.project["services"][self.name]  # type: ignore[no-any-return]

    @cached_property
    def image(self) -> Mapping[str, Any]:
        """The configuration of the service's image, in the OCI format."""
        return image_of(self.keys["image"]).config()

    def role(self, *, port: int | None, tolerates: tuple[str, ...] | None, startup: float) -> ServerRole:
        """Return the `ServerRole` for this service: its replicas, dependencies, restart policy and so on."""
        keys = self.keys
        health = self.health()
        services = self.project["services"]
        after: dict[str, Literal["started", "ready"]] = {
            name: "started" if entry["condition"] == "service_started" else "ready"
            for name, entry in keys.get("depends_on", {}).items()
            if name in services
        }
        conditions = [
            other.get("depends_on", {}).get(self.name, {}).get("condition") for other in services.values()
        ]
        once = "service_completed_successfully" in conditions
        policy = restart_policy(keys)
        restart: Any = "on-failure" if policy.startswith("on-failure") else policy not in ("no", "none")
        return ServerRole(
            replicas(keys),
            port=port,
            after=after,
            restart="on-failure" if once and restart else restart,
            once=once,
            startup=max(startup, START_SECONDS, health["patience"] if health else 0),
            tolerates=() if once else tolerates,
            stop_signal=signal_name(keys.get("stop_signal") or self.image.get("StopSignal") or "SIGTERM"),
            stop_grace=_seconds(keys.get("stop_grace_period", "10s")),
            address=next(iter(fixed_addresses(keys)), None),
            keeps_data=Mounts(self.project, keys, self.image).has_own_volume(),
            launch=lambda node: self._launch(node, once=once, restarts=restart is True),
        )

    def ports(self) -> list[int]:
        """Return the ports that the file or the image says it listens on."""
        published = (entry["target"] for entry in self.keys.get("ports", ()))
        named = (*published, *self.keys.get("expose", ()), *(self.image.get("ExposedPorts") or ()))
        return [int(number) for port in named if (number := str(port).partition("/")[0]).isdecimal()]

    def command(self, node: ServerNode) -> list[str]:
        """Return the entry point and its arguments. An entry point of the file drops the image's command."""
        image = image_of(self._image_name(node)).config()
        keys = self.keys
        entrypoint = keys.get("entrypoint")
        command = keys.get("command")
        if command is None:
            command = image.get("Cmd") if entrypoint is None else None
        words = [*((image.get("Entrypoint") if entrypoint is None else entrypoint) or ()), *(command or ())]
        return [INIT, "--", *words] if keys.get("init") and words else words

    def health(self) -> dict[str, Any] | None:
        """Return its health check: the `command`, its times in seconds, and Docker's `patience`."""
        own = self.keys.get("healthcheck", {})
        inherited = self.image.get("Healthcheck") or {}
        kind, *words = own.get("test") or inherited.get("Test") or ["NONE"]
        if own.get("disable") or kind == "NONE":
            return None
        times = {}
        for name, usual in HEALTH_DEFAULTS.items():
            of_image = inherited.get(name.title().replace("_", ""), 0) * UNITS["ns"]
            times[name] = _seconds(own.get(name, "")) or of_image or usual
        retries = own.get("retries") or inherited.get("Retries") or 3
        command = [*(self.image.get("Shell") or ("/bin/sh", "-c")), *words] if kind == "CMD-SHELL" else words
        patience = times["start_period"] + retries * times["interval"] + times["timeout"]
        return {"command": command, **times, "patience": patience}

    def _image_name(self, node: ServerNode) -> str:
        return str((node.upgraded and self.keys.get("x-upgrade")) or self.keys["image"])

    def _launch(self, node: ServerNode, *, once: bool, restarts: bool) -> dict[str, Any]:
        keys = self.keys
        health = self.health()
        build = describe_image(image_of(self._image_name(node)))
        build["config"] |= {"User": keys["user"]} if keys.get("user") else {}
        added, dropped = (
            {name.upper().removeprefix("CAP_") for name in keys.get(key, ())}
            for key in ("cap_add", "cap_drop")
        )
        limits = keys.get("ulimits", {})
        container = plain_container(node) | {
            "hostname": self._hostname(node),
            "hosts": "".join(self._hosts(node)),
            "working_dir": keys.get("working_dir") or build["config"].get("WorkingDir") or "/",
            "names": self._known_names(node),
            "mounts": list(Mounts(self.project, keys, self.image).of(node)),
            "tty": keys.get("tty", False),
            "stdin_open": keys.get("stdin_open", False),
            "group_add": [str(group) for group in keys.get("group_add", ())],
            "no_new_privileges": any(map(NO_NEW_PRIVILEGES.fullmatch, keys.get("security_opt", ()))),
            "has_folder": False,
            "read_only": keys.get("read_only", False),
            "capabilities": sorted(added.union(() if "ALL" in dropped else set(CAPABILITIES) - dropped)),
            "ulimits": {
                name: (limit["soft"], limit["hard"]) if isinstance(limit, dict) else (limit, limit)
                for name, limit in limits.items()
            },
            # Docker lets any user listen on any port.
            "sysctls": {"net.ipv4.ip_unprivileged_port_start": 0, **keys.get("sysctls", {})},
            **({"shm_size": keys["shm_size"]} if keys.get("shm_size") else {}),
            "health": health,
        }
        return {
            "build": build,
            "container": container,
            "may_finish": not restarts,
            **({"up_when": "healthy"} if health and not once else {}),
        }

    # Names

    def _hostname(self, node: ServerNode) -> str:
        return str(self.keys.get("hostname") or node.name)

    def _hosts(self, node: ServerNode) -> Iterator[str]:
        """Yield the lines of /etc/hosts. Other containers are known only to the name server."""
        names = self._hostname(node)
        if domain := self.keys.get("domainname"):
            names = f"{names}.{domain} {names}"
        yield f"{node.address}\t{names}\n"
        for entry in self.keys.get("extra_hosts", ()):
            name, address = re.split("[=:]", entry, maxsplit=1)
            if address == HOST_GATEWAY:
                address = CONTROLLER  # the run's own bridge, which refuses connections
            yield f"{address.strip('[]')}\t{name}\n"

    def _known_names(self, viewer: ServerNode) -> dict[str, list[str]]:
        """Return, by node, the host names of each container that shares a network with this service."""
        links = [link.partition(":")[::2] for link in self.keys.get("links", ())]
        known = {}
        for node in viewer.cluster:
            if node.role not in self.project["services"]:
                continue
            other = Service(self.project, node.role)
            networks = other.keys.get("networks", {})
            common = [name for name in networks if name in self.keys.get("networks", {})]
            container = (
                other.keys.get("container_name") or f"{self.project['name']}-{node.role}-{node.number}"
            )
            names = [other._hostname(node), node.role, container]
            names += [alias for name in common for alias in (networks[name] or {}).get("aliases", ())]
            names += [alias for name, alias in links if name == node.role and alias]
            names += [
                f"{name}.{self.project['networks'][network]['name']}" for network in common for name in names
            ]
            if common:
                known[node.name] = names
        return known


def _seconds(duration: str) -> float:
    """Read a duration as Go writes it, such as "1m30s"."""
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+)([a-zµ]+)", duration))
