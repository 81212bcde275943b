"""The deployment (`runner/deployment.py`) of a system that is already running, which starts no nodes."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import TYPE_CHECKING

from ...backends.parts import Setup
from ...errors import UsageError
from ...plugins import registry
from ..deployment import AdapterServers
from ..endpoints import Endpoint
from ..role_sources import role_source
from ..roles import roles_of
from .names import new_data_name
from .placement import Endpoints
from .settings import admit, endpoints_of
from .undo import UndoRecord

if TYPE_CHECKING:
    from pathlib import Path

    from ...agent.launch import Launch
    from ...backends.parts import Placement
    from ...spec.run_spec import RunSpec

UNLIMITED_RATE = 5_000
"""About the most operations a second that the clients of a running system can send."""


class RunningSystem(AdapterServers):
    """The endpoints of a running system. Nothing is launched."""

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        system = self.system
        spec = self.spec
        workload = self.resolved.workload
        admit(spec.settings)
        if spec.plan.trials or len(spec.members) != sum(role.count for role in roles_of(system).values()):
            raise UsageError(
                "With --at, each URL is one node, and splitbrain can't restart the system for a sweep. "
                "Leave out --nodes, and use a plan without `trials`."
            )
        if workload.name != "load":
            for endpoint in endpoints_of(spec.settings):
                schemes = {endpoint.scheme, endpoint.scheme.partition("+")[0]}  # as in postgresql+psycopg://
                if system.schemes and schemes.isdisjoint(system.schemes):
                    raise UsageError(
                        f"{endpoint} is no URL of {system.name}, which begins with {'://, '.join(system.schemes)}://."
                    )
        role_source(system).check_clients(
            workload.name_among(system.workloads), (*workload.functions, *workload.other_functions)
        )
        return spec, ()

    def placement(self, run: str) -> Placement:
        del run
        spec = self.spec
        settings = {**self.system.settings, **spec.settings}
        record = UndoRecord(new_data_name(), spec.system, [*spec.endpoints.values()], settings)
        return Endpoints(spec.names, record, {entry.fault for entry in spec.plan.faults})

    def setup(self, placement: Placement) -> Setup:
        assert isinstance(placement, Endpoints)
        hosts = {node: Endpoint.parse(url).host for node, url in self.spec.endpoints.items()}
        deployment = self._deployment({node: (hosts.get(node, ""), "") for node in self.spec.names})
        spec = self.spec
        deployment = replace(
            deployment,
            data_name=placement.record.data_name,
            clients_per_node=math.ceil(spec.concurrency / len(hosts)),
            operations=round((spec.rate or UNLIMITED_RATE) * (spec.plan.duration + spec.plan.recovery)),
        )
        launches: dict[str, Launch] = {
            node.name: {
                "name": node.name,
                "role": node.role,
                "protocol": "own",
                "startup": self.system.startup,
                "up_when": "attached",
                "port": node.port,
            }
            for node in deployment.cluster(self.system)
        }
        clients = role_source(self.system).clients(self.spec.workload_options, deployment)
        return Setup(launches, clients, registry.Shipment("", None), {})
