"""A service of a resolved project as a role, and each of its containers as the fields of a `Launch`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any, Literal

from ...agent.launch import START_SECONDS
from ...agent.servers.container import CAPABILITIES
from ..builds import describe_image, plain_container, signal_name
from ..roles import ServerRole
from .keys import fixed_addresses, init_program, replicas, restart_policy
from .project import image_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..adapter import ServerNode

UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
HEALTH_DEFAULTS = {"interval": 30.0, "timeout": 30.0, "start_period": 0.0, "start_interval": 5.0}
"""Docker's, in seconds."""
INIT = "/sbin/docker-init"


@dataclass(frozen=True)
class Service:
    """One service of a project whose images are unpacked."""

    project: Mapping[str, Any]
    name: str

    @property
    def keys(self) -> Mapping[str, Any]:
        """What the file says of it."""
        return self.project["services"][self.name]  # type: ignore[no-any-return]

    @cached_property
    def image(self) -> Mapping[str, Any]:
        """What its image says, in the OCI format."""
        return image_of(self.keys["image"]).config()

    def role(self, *, port: int | None, tolerates: tuple[str, ...] | None, startup: float) -> ServerRole:
        """Return its role."""
        keys, health, services = self.keys, self.health(), self.project["services"]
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
            keeps_data=any(
                mount["type"] == "volume" and not self._sharing(mount) for mount in self._volumes()
            ),
            launch=lambda node: self._launch(node, once=once, restarts=restart is True),
        )

    def ports(self) -> list[int]:
        """Return the ports that the file or the image says it listens on."""
        published = (entry["target"] for entry in self.keys.get("ports", ()))
        named = (*published, *self.keys.get("expose", ()), *(self.image.get("ExposedPorts") or ()))
        return [int(number) for port in named if (number := str(port).partition("/")[0]).isdecimal()]

    def command(self, node: ServerNode) -> list[str]:
        """Return the entry point and its arguments. An entry point of the file drops the image's command."""
        image, keys = image_of(self._image_name(node)).config(), self.keys
        entrypoint, command = keys.get("entrypoint"), keys.get("command")
        if command is None:
            command = image.get("Cmd") if entrypoint is None else None
        words = [*((image.get("Entrypoint") if entrypoint is None else entrypoint) or ()), *(command or ())]
        return [INIT, "--", *words] if keys.get("init") and words else words

    def health(self) -> dict[str, Any] | None:
        """Return its health check: the `command`, its times in seconds, and Docker's `patience`."""
        own, inherited = self.keys.get("healthcheck", {}), self.image.get("Healthcheck") or {}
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
        keys, health = self.keys, self.health()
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
            "mounts": [*(self._placed(mount, node) for mount in self._volumes()), *self._other_mounts()],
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

    def _hosts(self, viewer: ServerNode) -> Iterator[str]:
        """Yield the lines of /etc/hosts: itself, and the containers with which it shares a network."""
        links = [link.partition(":")[::2] for link in self.keys.get("links", ())]
        for node in sorted(viewer.cluster, key=lambda node: node.name != viewer.name):
            if node.role not in self.project["services"]:
                continue
            other = Service(self.project, node.role)
            networks = other.keys.get("networks", {})
            common = [name for name in networks if name in self.keys.get("networks", {})]
            names = [other._hostname(node), node.role]
            names.append(
                other.keys.get("container_name") or f"{self.project['name']}-{node.role}-{node.number}"
            )
            names += [alias for name in common for alias in (networks[name] or {}).get("aliases", ())]
            names += [alias for name, alias in links if name == node.role and alias]
            names += [
                f"{name}.{self.project['networks'][network]['name']}" for network in common for name in names
            ]
            if common or node.name == viewer.name:
                yield f"{node.address}\t{' '.join(dict.fromkeys(names))}\n"
        for entry in self.keys.get("extra_hosts", ()):
            name, address = re.split("[=:]", entry, maxsplit=1)
            yield f"{address.strip('[]')}\t{name}\n"

    # Mounts

    def _volumes(self) -> Iterator[dict[str, Any]]:
        """Yield its volumes and bind mounts, and the volumes that its image declares."""
        taken = {PurePosixPath(entry.partition(":")[0]) for entry in self.keys.get("tmpfs", ())}
        for entry in self.keys.get("volumes", ()):
            taken.add(PurePosixPath(entry["target"]))
            mount = {
                "type": entry["type"],
                "target": entry["target"],
                "read_only": entry.get("read_only", False),
            }
            if entry["type"] == "volume":
                name = entry.get("source") or _name_for(entry["target"])
                yield mount | {
                    "name": name,
                    "of": entry.get("source"),
                    "nocopy": entry.get("volume", {}).get("nocopy"),
                }
            elif entry["type"] == "bind":
                mount |= {"source": entry["source"], "of": entry["source"]}
                source = Path(entry["source"])
                # An empty folder is meant for data. One that several write to has to be one copy.
                is_volume = not source.exists() or (
                    source.is_dir() and (not any(source.iterdir()) or self._sharing(mount))
                )
                yield mount | ({"type": "volume", "name": _name_for(entry["source"])} if is_volume else {})
        for target in self.image.get("Volumes") or ():
            if PurePosixPath(target) not in taken:
                yield {"type": "volume", "target": target, "read_only": False, "name": _name_for(target)}

    def _sharing(self, mount: Mapping[str, Any]) -> list[str]:
        """Return the services that mount the same source, if that makes several containers and one writes."""
        uses = [
            (name, entry)
            for name, keys in self.project["services"].items()
            for entry in keys.get("volumes", ())
            if mount.get("of") and entry.get("source") == mount["of"]
        ]
        services = list(dict.fromkeys(name for name, _ in uses))
        containers = sum(replicas(self.project["services"][name]) for name in services)
        return services if containers > 1 and not all(entry.get("read_only") for _, entry in uses) else []

    def _placed(self, mount: dict[str, Any], node: ServerNode) -> dict[str, Any]:
        """Put a shared volume into the place of the first node that uses it."""
        holder = next((other for other in node.cluster if other.role in self._sharing(mount)), None)
        return mount if holder is None else mount | {"holder": str(holder.folder.parent)}

    def _other_mounts(self) -> Iterator[dict[str, Any]]:
        keys = self.keys
        for target, _, options in (entry.partition(":") for entry in keys.get("tmpfs", ())):
            yield {"type": "tmpfs", "target": target, "options": list(filter(None, options.split(",")))}
        for entry in (entry for entry in keys.get("volumes", ()) if entry["type"] == "tmpfs"):
            given = entry.get("tmpfs", {})
            options = [f"size={given.get('size', '50%')}", f"mode={_mode(given.get('mode', 0o1777)):o}"]
            yield {"type": "tmpfs", "target": entry["target"], "options": options}
        for table, folder in (("secrets", "/run/secrets"), ("configs", "/")):
            for entry in keys.get(table, ()):
                given = self.project[table][entry["source"]]
                yield {
                    **(
                        {"type": "bind", "source": given["file"]}
                        if "file" in given
                        else {"type": "text", "text": given.get("content", "")}
                    ),
                    "target": str(PurePosixPath(folder, entry.get("target") or entry["source"])),
                    "read_only": True,
                    "mode": _mode(entry.get("mode", 0o444)),
                    **{name: int(entry.get(name, 0)) for name in ("uid", "gid")},
                }
        if keys.get("init"):
            yield {"type": "bind", "source": init_program(), "target": INIT, "read_only": True}


def _name_for(path: str) -> str:
    """Return the name of the volume for a path. No named volume can have it."""
    return "@" + path.strip("/").replace("/", "@")[-200:]


def _mode(mode: str | int) -> int:
    return int(mode, 8) if isinstance(mode, str) else mode


def _seconds(duration: str) -> float:
    """Read a duration as Go writes it, such as "1m30s"."""
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+)([a-zµ]+)", duration))
