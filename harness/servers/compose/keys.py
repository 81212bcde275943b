"""Which keys of a compose file are honoured, which are harmless, and why the others are refused."""

from __future__ import annotations

import os
import platform
import re
import shutil
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...agent.servers.container import CAPABILITIES
from ...backends.base import CLIENTS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

HONOURED = {
    *("image", "build", "command", "entrypoint", "environment", "user", "working_dir", "hostname"),
    *("container_name", "networks", "links", "extra_hosts", "scale", "deploy", "depends_on", "healthcheck"),
    *("restart", "stop_signal", "stop_grace_period", "volumes", "tmpfs", "secrets", "configs", "read_only"),
    *("shm_size", "ulimits", "sysctls", "cap_add", "cap_drop", "init", "platform", "pull_policy"),
    *("stdin_open", "tty", "group_add", "domainname", "volumes_from", "security_opt"),
}
HARMLESS = {
    *("ports", "expose", "labels", "label_file", "annotations", "logging", "profiles", "develop", "attach"),
    *("dns", "dns_opt", "dns_search", "env_file"),  # Compose has merged the last
    # Limits on resources. A run uses no cgroups.
    *("cpus", "cpu_count", "cpu_shares", "cpu_period", "cpu_quota", "cpuset", "pids_limit", "blkio_config"),
    *("mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit", "oom_score_adj", "oom_kill_disable"),
}
OF_A_BUILD = {
    "context",
    "dockerfile",
    "dockerfile_inline",
    "args",
    "target",
    "additional_contexts",
    "no_cache",
}
OF_A_BUILD |= {"labels", "tags", "cache_from", "cache_to", "pull", "network", "provenance", "sbom"}
OF_A_DEPLOYMENT = {"replicas", "restart_policy", "resources", "placement", "mode", "labels", "update_config"}
OF_A_DEPLOYMENT |= {"rollback_config", "endpoint_mode"}
GRANTED = (*CAPABILITIES, "IPC_LOCK", "NET_ADMIN", "SYS_NICE")
"""What `cap_add` may name. The network that a service may administer is its own."""
EXPOSING = {"privileged", "network_mode", "devices", "device_cgroup_rules", "gpus", "pid", "ipc", "uts"}
OF_THE_KERNEL = ("/dev", "/proc", "/sys", "/run", "/var/run")
INITS = ("docker-init", "catatonit", "tini-static")
"""Static programs that can be PID 1 for `init: true`."""
HOST_GATEWAY = "host-gateway"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def refusals(project: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield each part of a project that can't be honoured, or would expose this machine, and why."""
    for name, service in project["services"].items():
        if name == CLIENTS:
            yield name, "that name stands for splitbrain's own clients"
        for why in (*_of_keys(service), *_of_values(service), *_of_process(service)):
            yield name, why
        for mount in service.get("volumes", ()):
            if why := _of_mount(mount):
                yield name, f"the volume {mount.get('source', '')}:{mount['target']} {why}"
        for entry in service.get("volumes_from", ()):
            if entry.partition(":")[0] not in project["services"]:
                yield name, f"`volumes_from` names {entry}, which is no service of the run"
    yield from _from_outside(project)


def _from_outside(project: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    for name, volume in _used(project, "volumes").items():
        if volume.get("driver_opts") and not is_in_memory(volume):
            yield f"volumes.{name}", "`driver_opts` needs something from outside the run"
    for table in ("secrets", "configs"):
        for name, entry in _used(project, table).items():
            for key in filter(entry.get, ("external", "driver_opts", "template_driver")):
                yield f"{table}.{name}", f"`{key}` needs something from outside the run"


def remarks(project: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning for each feature of a project that works less well here than under Docker.

    An example is an external volume, which starts empty.
    """
    if external := [name for name, volume in _used(project, "volumes").items() if volume.get("external")]:
        yield f"External volumes start empty: {', '.join(external)}."
    for name, service in project["services"].items():
        if any(entry.endswith(HOST_GATEWAY) for entry in service.get("extra_hosts", ())):
            yield f"{name} has a name for this machine in `extra_hosts`, but nothing answers there."


def _used(project: Mapping[str, Any], table: str) -> dict[str, Mapping[str, Any]]:
    """Return the volumes, secrets or configs that some service of the run mounts."""
    names = {entry.get("source") for keys in project["services"].values() for entry in keys.get(table, ())}
    return {name: entry or {} for name, entry in project.get(table, {}).items() if name in names}


def is_in_memory(volume: Mapping[str, Any]) -> bool:
    """Return whether a named volume is a tmpfs."""
    return bool(volume.get("driver_opts", {}).get("type") == "tmpfs")


def _unknown(table: Mapping[str, Any], known: Iterable[str]) -> list[str]:
    """Return the keys that are set, and not known. `x-` begins an extension, which Compose ignores too."""
    return [key for key in table if table[key] and key not in known and not key.startswith("x-")]


def _of_keys(service: Mapping[str, Any]) -> Iterator[str]:
    for key in _unknown(service, HONOURED | HARMLESS):
        why = "would share this machine or another service" if key in EXPOSING else "is not supported"
        yield f"`{key}` {why}"
    inner = [
        ("build", service.get("build", {}), OF_A_BUILD),
        ("deploy", service.get("deploy", {}), OF_A_DEPLOYMENT),
    ]
    for network, entry in service.get("networks", {}).items():
        inner.append(
            (f"networks.{network}", entry or {}, {"aliases", "ipv4_address", "priority", "gw_priority"})
        )
    for place, table, known in inner:
        yield from (f"`{place}.{key}` is not supported" for key in _unknown(table, known))


def _of_values(service: Mapping[str, Any]) -> Iterator[str]:
    ours = f"linux/{ARCHITECTURES.get(platform.machine(), platform.machine())}"
    if not service.get("platform", ours).replace("x86_64", "amd64").startswith(ours):
        yield f"`platform` is {service['platform']}, and this machine is {ours}"
    for name in service.get("cap_add", ()):
        if name.upper().removeprefix("CAP_") not in GRANTED:
            yield f"`cap_add` {name} would give it power over this machine"
    for name in service.get("sysctls", ()):
        if not name.startswith("net.") or "/" in name:
            yield f"`sysctls` {name} is not a setting of its own network"
    if service.get("deploy", {}).get("resources", {}).get("reservations", {}).get("devices"):
        yield "`deploy.resources.reservations.devices` would share a device of this machine"
    if len(fixed_addresses(service)) > 1 or (fixed_addresses(service) and replicas(service) > 1):
        yield "`ipv4_address` needs one replica with one address"


def _of_process(service: Mapping[str, Any]) -> Iterator[str]:
    # Compose leaves this check to Docker. Taken for `always`, a mistyped `no` would hide every crash.
    if not re.fullmatch(r"no|none|always|any|unless-stopped|on-failure(:\d+)?", restart_policy(service)):
        yield f"`restart` is {restart_policy(service)!r}, and not no, always, on-failure or unless-stopped"
    if service.get("init") and init_program() is None:
        yield "`init` needs a static init program: apt install catatonit"


def _of_mount(mount: Mapping[str, Any]) -> str:
    if mount["type"] not in ("volume", "bind", "tmpfs"):
        return f"is of the type {mount['type']}, which is not supported"
    if mount.get("volume", {}).get("subpath"):
        return "has a `subpath`, which is not supported"
    if mount["type"] != "bind":
        return ""
    real = Path(os.path.realpath(mount["source"]))
    mode = real.stat().st_mode if os.path.exists(real) else stat.S_IFDIR  # noqa: PTH110  unlike Path's, it never raises
    is_special = not (stat.S_ISDIR(mode) or stat.S_ISREG(mode)) or real.suffix == ".sock"
    if is_special or any(real.is_relative_to(folder) for folder in OF_THE_KERNEL):
        return "is a socket or a device of this machine, or its kernel's"
    return "holds the run's own files" if Path("/var/tmp").is_relative_to(real) else ""  # noqa: S108  only compared


def replicas(service: Mapping[str, Any]) -> int:
    """Return how many containers a service has."""
    return int(service.get("scale", service.get("deploy", {}).get("replicas", 1)))


def restart_policy(service: Mapping[str, Any]) -> str:
    """Return a service's restart policy, from `deploy.restart_policy` or else from `restart`."""
    deployed = service.get("deploy", {}).get("restart_policy")
    if deployed is not None:
        return str(deployed.get("condition") or "any")
    return str(service.get("restart") or "no")


def fixed_addresses(service: Mapping[str, Any]) -> list[str]:
    """Return the addresses that a service asks for in its networks."""
    entries = filter(None, service.get("networks", {}).values())
    return [entry["ipv4_address"] for entry in entries if "ipv4_address" in entry]


def init_program() -> str | None:
    """Return the path of a program for `init: true`, if this machine has one."""
    return next(filter(None, map(shutil.which, INITS)), None)
