"""Reads a node process's configuration line, loads its system, and builds the node."""

from __future__ import annotations

import importlib
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ..contract import BaseNode, Member
from ..external import External
from ..outbox import ContractError
from ..system import System, node_classes, system_of
from .wire import GarbageError, decode

if TYPE_CHECKING:
    from collections.abc import Mapping


class ConfigError(Exception):
    """The configuration is invalid. The message is a full sentence."""


@dataclass(frozen=True)
class Config:
    """The configuration of one incarnation of a node. `seed` seeds its randomness.

    The node listens on `host`, at the `ports` for clients and peers. With 0 the OS chooses a port.
    """

    name: str
    members: tuple[Member, ...]
    peers: Mapping[str, tuple[str, int]]
    """The address of each other member."""
    system: str
    bugs: tuple[str, ...]
    seed: int
    token: str
    directory: Path
    watch: frozenset[str]
    host: str = "127.0.0.1"
    ports: tuple[int, int] = (0, 0)
    omits_repeats: bool = False
    clients: int = 0
    """The number of clients in the run. They may all connect to this node at once."""

    @property
    def me(self) -> Member:
        return next(each for each in self.members if each.name == self.name)


def read_config(line: bytes) -> Config:
    """Parse the configuration line, or raise `ConfigError`."""
    try:
        document = decode(line)["config"]
        config = Config(
            name=str(document["name"]),
            members=tuple(
                Member(str(name), str(role), str(group), dict(settings))
                for name, role, group, settings in document["members"]
            ),
            peers={
                peer: (str(address[0]), int(address[1]))
                for peer, address in document.get("peers", {}).items()
                if peer != document["name"]
            },
            system=str(document["system"]),
            bugs=tuple(document.get("bugs", ())),
            seed=int(document.get("seed", 0)),
            token=str(document["token"]),
            directory=Path(document["directory"]),
            watch=frozenset(document.get("watch", ())),
            clients=int(document.get("clients", 0)),
            omits_repeats=bool(document.get("omits_repeats")),
            host=str(document.get("host", "127.0.0.1")),
            ports=(int(document["ports"][0]), int(document["ports"][1])) if "ports" in document else (0, 0),
        )
    except KeyError as error:
        raise ConfigError(f"The configuration line lacks {error}.") from error
    except (GarbageError, TypeError, ValueError, IndexError, AttributeError) as error:
        raise ConfigError(f"The configuration line can't be read: {error}.") from error
    if config.name not in [each.name for each in config.members]:
        raise ConfigError(
            f"The configuration line is for {config.name}, which is not a member of the system."
        )
    return config


def load_system(name: str) -> type[System]:
    """Return the system class named "module:Class". A bare node class gets a default system.

    Raises:
        ConfigError: there is no such module or class, or it is not a `System`.
    """
    source, _, attribute = name.rpartition(":")
    if not source or not attribute:
        raise ConfigError(f"The system {name!r} is not of the form module:Class.")
    if attribute == "lockstep" and "/" in source:
        from ..lockstep.executable import system_for

        return system_for(Path(source))
    try:
        found = getattr(importlib.import_module(source), attribute)
    except ImportError as error:
        raise ConfigError(
            f"The system {name} can't be loaded: {error}. Nodes can import only splitbrain.systems from "
            "splitbrain; other packages must be installed on their host."
        ) from error
    except OSError as error:
        raise ConfigError(f"The system {name} can't be loaded: {error}.") from error
    except AttributeError as error:
        raise ConfigError(f"The system {name} can't be loaded: {source} has no {attribute}.") from error
    if isinstance(found, type) and issubclass(found, BaseNode):
        found = system_of(found)
    if not (isinstance(found, type) and issubclass(found, System)):
        raise ConfigError(f"The system {name} is not a subclass of splitbrain.systems.system.System.")
    return found


def build_node(config: Config) -> BaseNode:
    """Return the node that the configuration asks for, bugs included.

    Raises:
        ConfigError: the system, its role or one of the bugs is not there.
    """
    system = load_system(config.system)
    try:
        node = node_classes(system, config.bugs)[config.me.role]
    except KeyError:
        raise ConfigError(f"The system {config.system} has no role {config.me.role!r}.") from None
    except ValueError as error:
        raise ConfigError(str(error)) from error
    try:
        built = node(config.me, config.members)
    except OSError as error:  # nodes must do no I/O, so this is the node's bug and not a host error
        raise ContractError(f"{config.me.name} performed I/O in its constructor: {error}") from error
    if isinstance(built, External):
        built.process_folder = config.directory
    return built
