"""The mounts of a service, as `agent/servers/container.py` takes them.

The user's files are never written. A container normally has a private overlay or copy of a bind mount. What
several containers mount, and one may write, is copied once for them all.

Containers that mount the same path, or a folder inside another's, see each other's writes. The exceptions are
a single file, and an empty folder that is mounted where its image declares a `VOLUME`: a database's `./data`
stays its own although another service mounts `.`. An empty volume starts with the image's files.
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from .keys import init_program, is_in_memory, replicas

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ..adapter import ServerNode

INIT = "/sbin/docker-init"
PLAIN_FOLDER = "x-plain-folder"
"""Marks a bind mount whose target is not where its image keeps data."""


def inherit_volumes(services: Mapping[str, dict[str, Any]], name: str, declared: Mapping[str, Any]) -> None:
    """Replace a service's `volumes_from` by those volumes. `declared` has those of each service's image."""
    for entry in services[name].pop("volumes_from", ()):
        lender, _, mode = entry.partition(":")
        inherit_volumes(services, lender, declared)
        lent, own = (services[each].setdefault("volumes", []) for each in (lender, name))
        targets = {mount["target"] for mount in lent}
        lent += [{"type": "volume", "target": path} for path in declared[lender] if path not in targets]
        for mount in lent:
            if mount["type"] != "tmpfs" and all(mount["target"] != other["target"] for other in own):
                mount.setdefault("source", _name_for(f"{lender}{mount['target']}"))
                own.append({**mount, "read_only": mode == "ro" or mount.get("read_only", False)})


def mark_plain_folders(keys: Mapping[str, Any], declared: Collection[str]) -> None:
    """Mark a service's bind mounts that don't overlap any `VOLUME` of its image, as holding no database."""
    for mount in keys.get("volumes", ()):
        target = PurePosixPath(mount["target"])
        holds_data = any(
            target.is_relative_to(path) or PurePosixPath(path).is_relative_to(target) for path in declared
        )
        if mount["type"] == "bind" and not holds_data:
            mount[PLAIN_FOLDER] = True


@dataclass(frozen=True)
class Mounts:
    """Works out the mounts of one service of a compose `project`.

    `keys` is the service's section of the compose file, and `image` is the configuration of its image.
    """

    project: Mapping[str, Any]
    keys: Mapping[str, Any]
    image: Mapping[str, Any]

    def has_own_volume(self) -> bool:
        """Return whether the service has a volume that it doesn't share, which disk faults can affect."""
        return any(mount["type"] == "volume" and not sharers for mount, sharers in self._volumes())

    def of(self, node: ServerNode) -> Iterator[dict[str, Any]]:
        """Yield the mounts of one container. A shared one is kept by the first node that uses it."""
        for mount, sharers in self._volumes():
            if holder := next((other for other in node.cluster if other.role in sharers), None):
                mount["holder"] = str(holder.folder.parent)
            yield mount
        yield from self._in_memory()
        yield from self._given("secrets", "/run/secrets")
        yield from self._given("configs", "/")
        if self.keys.get("init"):
            yield {"type": "bind", "source": init_program(), "target": INIT, "read_only": True}

    def _volumes(self) -> Iterator[tuple[dict[str, Any], list[str]]]:
        """Yield the volumes and bind mounts, the image's too, each with the services that share it."""
        taken = {PurePosixPath(entry.partition(":")[0]) for entry in self.keys.get("tmpfs", ())}
        for entry in self.keys.get("volumes", ()):
            taken.add(PurePosixPath(entry["target"]))
            common = {"target": entry["target"], "read_only": entry.get("read_only", False)}
            sharers = self._sharers(entry)
            if entry["type"] == "volume":
                yield common | self._volume(entry, is_shared=bool(sharers)), sharers
            elif entry["type"] == "bind":
                yield common | self._bind(entry, is_shared=bool(sharers)), sharers
        for target in self.image.get("Volumes") or ():
            if PurePosixPath(target) not in taken:
                yield {"type": "volume", "target": target, "read_only": False, "name": _name_for(target)}, []

    def _volume(self, entry: Mapping[str, Any], *, is_shared: bool) -> dict[str, Any]:
        name = entry.get("source") or _name_for(entry["target"])
        volume = {"type": "volume", "name": name, "nocopy": entry.get("volume", {}).get("nocopy")}
        if not is_in_memory(self.project.get("volumes", {}).get(name) or {}):
            return volume
        if is_shared:
            return volume | {"mode": 0o1777, "uid": 0, "gid": 0}
        return {"type": "tmpfs", "options": ["mode=1777"]}

    def _bind(self, entry: Mapping[str, Any], *, is_shared: bool) -> dict[str, Any]:
        source = Path(entry["source"])
        if is_shared:
            origin = self._origin(entry)
            part = str(source.relative_to(origin))
            return {"type": "volume", "source": origin, "name": _name_for(origin), "part": part}
        if _is_for_data(source):
            return {"type": "volume", "source": str(source), "name": _name_for(str(source))}
        return {"type": "bind", "source": str(source)}

    def _all_entries(self) -> list[tuple[str, Mapping[str, Any]]]:
        services = self.project["services"]
        return [(name, entry) for name in services for entry in services[name].get("volumes", ())]

    def _origin(self, entry: Mapping[str, Any]) -> str:
        """Return the source of a mount, or the outermost folder around it that the project mounts too."""
        source = str(entry.get("source", ""))
        if entry["type"] != "bind" or Path(source).is_file():
            return source
        binds = [other for _, other in self._all_entries() if other["type"] == "bind"]
        writers = [other for other in binds if other["source"] == source and not other.get("read_only")]
        if any(not other.get(PLAIN_FOLDER) for other in writers) and _is_for_data(Path(source)):
            return source  # a database's ./data stays its own, for disk faults, although another mounts `.`
        return min(
            (str(other["source"]) for other in binds if Path(source).is_relative_to(other["source"])), key=len
        )

    def _sharers(self, entry: Mapping[str, Any]) -> list[str]:
        """Return the services that share a mount's source with each other, or [] if it need not be shared.

        It is shared only if several containers mount it, and at least one of them may write.
        """
        origin = self._origin(entry)
        if not origin:
            return []
        uses = [
            (name, other)
            for name, other in self._all_entries()
            if other.get("source", "").startswith(origin) and self._origin(other) == origin
        ]
        services = list(dict.fromkeys(name for name, _ in uses))
        containers = sum(replicas(self.project["services"][name]) for name in services)
        if containers == 1 or all(other.get("read_only") for _, other in uses):
            return []
        return services

    def _in_memory(self) -> Iterator[dict[str, Any]]:
        for target, _, options in (entry.partition(":") for entry in self.keys.get("tmpfs", ())):
            yield {"type": "tmpfs", "target": target, "options": list(filter(None, options.split(",")))}
        for entry in self.keys.get("volumes", ()):
            if entry["type"] == "tmpfs":
                given = entry.get("tmpfs", {})
                options = [f"size={given.get('size', '50%')}", f"mode={_mode(given.get('mode', 0o1777)):o}"]
                yield {"type": "tmpfs", "target": entry["target"], "options": options}

    def _given(self, table: str, folder: str) -> Iterator[dict[str, Any]]:
        """Yield a read-only mount for each of the service's "secrets" or "configs", as `table` says."""
        for entry in self.keys.get(table, ()):
            given = self.project[table][entry["source"]]
            mode = 0o444
            mount = {"type": "text", "text": given.get("content", "")}
            if "file" in given:
                mount = {"type": "bind", "source": given["file"]}
                if os.access(given["file"], os.X_OK):  # Docker mounts the file itself
                    mode = 0o555
            yield mount | {
                "target": str(PurePosixPath(folder, entry.get("target") or entry["source"])),
                "read_only": True,
                "mode": _mode(entry.get("mode", mode)),
                **{name: int(entry.get(name, 0)) for name in ("uid", "gid")},
            }


def _is_for_data(source: Path) -> bool:
    return not source.exists() or (source.is_dir() and not any(source.iterdir()))


def _name_for(path: str) -> str:
    """Return the name of the volume for a path. No named volume can have it."""
    return "@" + path.strip("/").replace("/", "@")[-200:]


def _mode(mode: str | int) -> int:
    return int(mode, 8) if isinstance(mode, str) else mode
