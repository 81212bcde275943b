"""Decides which faults the hosts of a test's real cluster are prepared for.

A firewall, a faulty disk or a fake clock has to be in place before the first node starts. At that time it is
not known which faults the test will begin. So the hosts are prepared for the faults that the test names in
`faults`, and, as far as they can be, for partitions and tolerated power cuts.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeAlias

from ...agent.network.link_policy import LINK_CAPABILITIES
from ...backends.capabilities import SEPARATE_HOSTS, has, is_adapter
from ...errors import UsageError
from ...faults.base import check_usable
from ...faults.claims import needs_of
from ...faults.lookup import find_fault
from ...faults.plan import PlannedFault
from ..operations import Names, listed

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from ...faults.base import Fault

NamedFaults: TypeAlias = "Names | Mapping[str, Mapping[str, Any]]"
"""The names of faults, or each with its parameters."""

ALWAYS_THERE = frozenset({"files"})


@dataclass(frozen=True)
class SetUp:
    """The capabilities, such as cutting links, for which the hosts of a test's real cluster are prepared.

    The faults that the test names need those in `asked`. The `usual` ones are prepared without being asked
    for. See `backends/capabilities.py`.
    """

    asked: frozenset[str]
    usual: frozenset[str]

    @property
    def needs(self) -> frozenset[str]:
        """All capabilities that the hosts should be prepared for."""
        return self.asked | self.usual


def set_up_for(system: type[System], on: str, faults: NamedFaults) -> SetUp:
    """Return the capabilities that a real cluster's hosts need, for the `faults` and the usual ones.

    Raises:
        UsageError: there is no such fault, or the backend or the system can't have it.
    """
    asked: set[str] = set()
    named = faults if isinstance(faults, Mapping) else {name: {} for name in listed(faults)}
    for name, parameters in named.items():
        entry = PlannedFault(name, name, 1.0, at=0.0, parameters=parameters)
        fault = find_fault(system, name).make().with_parameters(entry)
        check_usable(name, fault, on, system)
        asked |= needs_of(fault, system)
    usual: set[str] = set()
    if has(on, SEPARATE_HOSTS):
        usual |= {"cut", "loss"}
    elif not is_adapter(system):
        usual |= LINK_CAPABILITIES  # such links go through a proxy anyway
    if "power-cut" in system.tolerated():
        usual |= needs_of(find_fault(system, "power-cut").make(), system)
    return SetUp(frozenset(asked), frozenset(usual))


def check_set_up(
    entry: PlannedFault, kind: Fault, system: type[System], needs: frozenset[str], lacks: Mapping[str, str]
) -> None:
    """Raise `UsageError` unless the hosts of a real cluster were prepared for a fault before it started.

    `needs` are the capabilities that they were prepared for. `lacks` says why some others are not available.
    """
    of_fault = needs_of(kind.with_parameters(entry), system) - needs - ALWAYS_THERE
    of_trigger = {"disks"} - needs if entry.when is not None and entry.when.on_disk else set()
    for capability in sorted((of_fault | of_trigger) & lacks.keys()):
        raise UsageError(f"The fault {entry.fault} can't be used here. {lacks[capability]}")
    if of_fault:
        is_name_enough = of_fault <= needs_of(kind, system)
        named = [entry.fault] if is_name_enough else {entry.fault: dict(entry.parameters)}
        raise UsageError(
            f"The fault {entry.fault} has to be prepared before real nodes start; give the cluster "
            f"`faults={named!r}`."
        )
    if of_trigger:
        raise UsageError(
            "A trigger on the disk has to be prepared before real nodes start; give the cluster "
            "`faults=['power-cut']`."
        )
