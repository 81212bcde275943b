"""Where the modules and names of earlier releases are now. A move or rename adds a row here."""

from __future__ import annotations

_KERNELS = ("splitbrain.histories.columns", "splitbrain.kernels.runtime")
_ORDER, _VALUES = "splitbrain.analysis.interpretations.order", "splitbrain.analysis.interpretations.values"
_INITIAL = "splitbrain.analysis.interpretations.initial_state"
_REGISTERS = ("splitbrain.checkers.linearizability.fast.registers",)

MODULES: dict[str, tuple[str, ...]] = {
    "splitbrain.checkers.beginnings": (_INITIAL,),
    "splitbrain.checkers.models.possibilities": ("splitbrain.checkers.models.base",),
    "splitbrain.checkers.readings": ("splitbrain.analysis.interpretations.table",),
    "splitbrain.cli.deciding": ("splitbrain.cli.check_options",),
    "splitbrain.cli.follow": ("splitbrain.analysis.following",),
    "splitbrain.cli.many": ("splitbrain.analysis.batch",),
    "splitbrain.cli.output_files": ("splitbrain.report.output_files", "splitbrain.cli.check_options"),
    "splitbrain.cli.readings": ("splitbrain.analysis.loading", "splitbrain.analysis.options"),
    "splitbrain.cli.reconsider": ("splitbrain.analysis.interpretations.second_look",),
    "splitbrain.cli.remembered": ("splitbrain.analysis.options",),
    "splitbrain.cli.waiting": ("splitbrain.report.check_progress",),
    "splitbrain.report.kinds": ("splitbrain.report.verdict",),
    "splitbrain.report.witness_dot": ("splitbrain.report.witness.dot",),
    "splitbrain.report.witness_page": ("splitbrain.report.witness.page",),
    "splitbrain.report.witness_svg": ("splitbrain.report.witness.svg",),
    "splitbrain.report.witness_text": ("splitbrain.report.witness.text", "splitbrain.report.witness.labels"),
    "splitbrain.explore.worker_pool": ("splitbrain.support.workers",),
    "splitbrain.histories.readers.json_tokens": ("splitbrain.histories.readers.scan_values",),
    "splitbrain.histories.readers.transactions_scan": ("splitbrain.histories.readers.transactions",),
    "splitbrain.histories.joined_runs": ("splitbrain.analysis.interpretations.joined_runs",),
    "splitbrain.histories.lost_answers": ("splitbrain.analysis.interpretations.outcomes",),
    "splitbrain.histories.null_words": (_VALUES,),
    "splitbrain.histories.several_clocks": (_ORDER,),
    "splitbrain.histories.text_numbers": (_VALUES,),
    "splitbrain.histories.unwritten": (_VALUES,),
    "splitbrain.checkers.isolation.kernels": _KERNELS,
    "splitbrain.checkers.linearizability.search.compiled.jit": _KERNELS,
    "splitbrain.checkers.linearizability.fast.registers_numpy": _REGISTERS,
    "splitbrain.checkers.linearizability.fast.registers_numpy.columns": _REGISTERS,
    "splitbrain.checkers.linearizability.fast.registers_numpy.decide": _REGISTERS,
    "splitbrain.checkers.linearizability.fast.registers_numpy.to_lists": _REGISTERS,
    "splitbrain.checkers.linearizability.fast.registers_numpy.zones": _REGISTERS,
}
"""For each removed module, the modules that are searched for its names, in order."""

NAMES: dict[str, dict[str, str]] = {
    "splitbrain.explore.explore": {"Campaign": "splitbrain.search.tally:SearchResult"},
    "splitbrain.checkers.linearizability.fast.containers": {
        "gather": "splitbrain.checkers.linearizability.fast.by_value:gather"
    },
    "splitbrain.checkers.beginnings": {"Beginning": f"{_INITIAL}:InitialState"},
    "splitbrain.cli.ci": {"installed_from": "splitbrain.ci.needs:installed_from"},
    "splitbrain.cli.deciding": {"Asked": "splitbrain.analysis.options:CheckOptions"},
    "splitbrain.histories.text_numbers": {"are_numbers_told_as_text": f"{_VALUES}:are_numbers_text"},
}
"""By module, existing or removed: each old name and its replacement as "module:name"."""

# Moves between the first and the second release.

_KINDS, _OLD_NAMES = "splitbrain.faults.kinds", "splitbrain.compat.old_names"

MODULES |= {
    "splitbrain.backend": (
        "splitbrain.backends.events",
        "splitbrain.backends.base",
        "splitbrain.agent.link_policy",
    ),
    "splitbrain.checkers.invariants": (),
    "splitbrain.checkers.invariants.notes": ("splitbrain.checkers.protocols.notes",),
    "splitbrain.checkers.invariants.raft": (),
    "splitbrain.checkers.portfolio": ("splitbrain.checkers.linearizability.check",),
    "splitbrain.checkers.verdict": ("splitbrain.checkers.result", "splitbrain.systems.promise"),
    "splitbrain.checkers.verification": ("splitbrain.checkers.verifier",),
    "splitbrain.faults.clocks": (f"{_KINDS}.clock",),
    "splitbrain.faults.disks": (f"{_KINDS}.disk",),
    "splitbrain.faults.inquiry": ("splitbrain.faults.actions",),
    "splitbrain.faults.membership": (f"{_KINDS}.membership",),
    "splitbrain.faults.network": (f"{_KINDS}.network",),
    "splitbrain.faults.partition": (f"{_KINDS}.partition",),
    "splitbrain.faults.process": (f"{_KINDS}.process",),
    "splitbrain.plan": ("splitbrain.faults.plan",),
    "splitbrain.systems.bare": ("splitbrain.systems.system",),
    "splitbrain.systems.description": ("splitbrain.compat.old_systems", "splitbrain.systems.system"),
    "splitbrain.systems.machine": ("splitbrain.systems.key_value", "splitbrain.systems.errors"),
}

NAMES |= {
    "splitbrain.checkers.invariants.raft": {
        "RaftInvariants": "splitbrain.checkers.protocols.raft.check:RaftSafety"
    },
    "splitbrain.faults.base": {
        "ClusterView": "splitbrain.faults.targets:ClusterView",
        "UnresolvedTargetError": "splitbrain.faults.targets:UnresolvedTargetError",
        **{
            name: f"{_OLD_NAMES}:{name}" for name in ("only_parameters", "number_parameter", "flag_parameter")
        },
    },
    "splitbrain.faults.targets": {name: f"{_OLD_NAMES}:{name}" for name in ("LEADER", "player")},
    "splitbrain.generators": {"clients": f"{_OLD_NAMES}:clients"},
    "splitbrain.systems.contract": {"MICROSECOND": "splitbrain.compat.old_systems:MICROSECOND"},
    "splitbrain.systems.machine": {
        name: f"splitbrain.compat.old_systems:{name}" for name in ("TIMEOUT", "CRASH")
    },
}

# Moves and renames after release 01f1afb. Names are relative to `splitbrain`.

_MOVED_MODULES = {
    "adversary_actions": "support.adversary_actions",
    "agent.equipment": "agent.devices",
    "agent.servers.equipment": "agent.servers.devices",
    "allowed_code": "plugins.allowed_code",
    "backends.abilities": "backends.capabilities",
    "backends.hosts.errands": "backends.hosts.admin",
    "backends.hosts.trouble": "backends.hosts.failures",
    "backends.sim.circles": "backends.sim.partition_groups",
    "campaign.conduct": "campaign.execute",
    "campaign.found": "campaign.triage",
    "checkers.heap": "kernels.heap",
    "checkers.linearizability.fast.heaps": "kernels.heap",
    "explore.check_case": "simulation.check_case",
    "explore.conformance": "search.conformance",
    "explore.coverage": "simulation.coverage",
    "explore.crash_points": "search.crash_points",
    "explore.determinism": "simulation.determinism",
    "explore.extent": "search.extent",
    "explore.generate.rhythms": "search.generate.periodic_plans",
    "explore.guided": "search.guided",
    "explore.outside_state": "simulation.global_state",
    "explore.reproduce_run": "search.reproduce_run",
    "explore.shrink.edits": "simulation.edits",
    "explore.simulate": "simulation.simulate",
    "explore.simulated_run": "simulation.stored_run",
    "explore.suspects": "simulation.nondeterminism",
    "explore.verdict": "search.verdict",
    "faults.seen": "faults.evidence",
    "histories.kernels": "kernels.runtime",
    "histories.limits": "limits",
    "random_streams": "support.random_streams",
    "registry": "plugins.registry",
    "revisions": "plugins.revisions",
    "runner.gates": "judging.sanity_checks",
    "runner.sanity_checks": "judging.sanity_checks",
    "runner.timeline": "judging.timeline",
    "runner.healthy_spans": "judging.healthy_spans",
    "runner.speech": "runner.message_samples",
    "running": "api",
    "servers.beside": "servers.local_files",
    "source_files": "plugins.source_files",
    "store.elsewhere": "store.run_journals",
    "store.findings": "findings.catalog",
    "store.remarks": "findings.marks",
    "terminal": "support.terminal",
    "typed_json": "support.typed_json",
    "workers": "support.workers",
}

PACKAGES = {
    "splitbrain.checking": "splitbrain.analysis",
    "splitbrain.explore.bisect": "splitbrain.diagnosis.bisect",
    "splitbrain.explore.cause": "splitbrain.diagnosis.cause",
    "splitbrain.explore.generate": "splitbrain.search.generate",
    "splitbrain.explore.replay": "splitbrain.replay",
    "splitbrain.explore.shrink": "splitbrain.shrink",
    "splitbrain.matrix": "splitbrain.campaign.matrix",
}
"""A package that moved as a whole, with the modules in it."""

_RENAMED = {
    "agent.devices": {"Equipment": "HostDevices", "NodeEquipment": "NodeDevices"},
    "agent.node_process": {"Life": "Incarnation"},
    "agent.servers.devices": {"ServerEquipment": "ServerDevices"},
    "backends.hosts.failures": {"Trouble": "HostFailure", "TroubleError": "HostError"},
    "backends.hosts.remote": {"HostsMet": "HostIdentities"},
    "backends.hosts.ssh_config": {"Way": "SshConfig", "read_way": "read_ssh_config"},
    "backends.sim.overrides": {"Deviation": "Override"},
    "backends.sim.partition_groups": {"Circle": "PartitionGroup", "Circles": "PartitionGroups"},
    "campaign.triage": {"Found": "CampaignFinding"},
    "checkers.isolation.list_versions": {"Found": "DirectAnomalies"},
    "checkers.isolation.sources": {"Sessions": "SessionChains"},
    "checkers.linearizability.fast.transactions_by_key": {"Seen": "RefutedView"},
    "checkers.linearizability.search.lagrangian.bounded_search": {"Found": "FeasiblePath"},
    "checkers.linearizability.search.lagrangian.relaxed_graph": {"Step": "Layer"},
    "checkers.protocols.session_guarantees": {"Step": "WriteDependency"},
    "checkers.verifier.models.steps": {"Step": "Transition"},
    "diagnosis.cause.executed": {"Step": "HandledEvent"},
    "diagnosis.cause.futures": {"Luck": "Continuation"},
    "faults.base": {"abilities_for": "capabilities_for"},
    "faults.evidence": {"hostility_refused": "hostile_requests_refused", "settings_took": "settings_applied"},
    "faults.node_state": {"Life": "Incarnation"},
    "faults.targets": {"Speech": "MessageSamples"},
    "findings.catalog": {"Seen": "Sighting"},
    "campaign.matrix.searches": {"Found": "BugSearchResult"},
    "plugins.registry": {"Found": "Plugin"},
    "replay.scenario": {"Step": "ScenarioEvent", "deviation_name": "override_name"},
    "report.narrative.events": {"Life": "NodeEvent"},
    "report.narrative.faults_and_notes": {"life_in_words": "describe_node_event"},
    "report.spacetime.marks": {"draw_lives": "draw_node_events"},
    "runner.checks": {"Remains": "RecordedRun"},
    "runner.client_threads": {"Sessions": "ClientThreads"},
    "runner.live_check": {"Examiner": "LiveChecker", "Lookout": "LiveCheckProcess"},
    "runner.message_samples": {"speech_of": "sample_messages"},
    "search.generate.cases": {"draw_deviations": "draw_overrides"},
    "search.generate.fault_sequences": {"Step": "FaultStep"},
    "search.reproduce_run": {"Found": "Reproduction"},
    "servers.adapter": {"Node": "ServerNode"},
    "servers.client_process": {"Sessions": "SessionPool"},
    "simulation.edits": {"with_deviations": "with_overrides"},
    "store.run_journals": {"write_down": "record_runs"},
    "systems.contract": {"Node": "BaseNode"},
    "systems.eventual_kv.session": {"Sessions": "SessionRequests"},
    "systems.raft.sessions": {"Sessions": "ClientSessions"},
    "workloads.sessions": {"Sessions": "SessionsWorkload"},
}

MODULES["splitbrain.explore"] = ()
MODULES["splitbrain.explore.explore"] = tuple(
    f"splitbrain.search.{each}" for each in ("explore", "task", "tally")
)
MODULES["splitbrain.agent.streams"] = ("splitbrain.agent.json_pipe", "splitbrain.systems.runtime.streams")
MODULES |= {f"splitbrain.{old}": (f"splitbrain.{new}",) for old, new in _MOVED_MODULES.items()}
for _module, _names in _RENAMED.items():
    NAMES.setdefault(f"splitbrain.{_module}", {}).update(
        {old: f"splitbrain.{_module}:{new}" for old, new in _names.items()}
    )

# Moves after release 8cbafac.

MODULES |= {
    "splitbrain.runner.programs": ("splitbrain.runner.deployment",),
    "splitbrain.runner.servers": ("splitbrain.runner.deployment", "splitbrain.backends.capabilities"),
    **{
        f"splitbrain.backends.{place}.cluster": (f"splitbrain.backends.{place}.placement",)
        for place in ("local", "hosts", "netns")
    },
}

_EVENTS = """ClientMessage ClientUnreachable ClientDisconnected NodeNoted NodeUp NodeExited NodeGaveUp
    HostLost Aborted Triggered ActionDone BackendEvent DiskPoint HostClock ServerProgram"""
NAMES["splitbrain.backends.base"] = {name: f"splitbrain.backends.events:{name}" for name in _EVENTS.split()}

MEMBERS = {
    "splitbrain.backends.events": {"NodeExited": {"trouble": "error"}},
    "splitbrain.faults.base": {"Fault": {"abilities": "capabilities"}},
    "splitbrain.faults.targets": {"Cluster": {"speech": "message_samples"}},
    "splitbrain.runner.spec": {"RunSpec": {"deviations": "overrides"}},
    "splitbrain.servers.adapter": {"ServerNode": {"first_life": "first_incarnation"}},
}
"""By module and class: the old and the new name of each renamed field or method."""

INSTEAD = {
    "splitbrain.compat.old_names:LEADER": '"leader"',
    "splitbrain.compat.old_names:clients": "the generator itself",
    "splitbrain.compat.old_names:flag_parameter": "a field of the fault's dataclass",
    "splitbrain.compat.old_names:number_parameter": "a field of the fault's dataclass",
    "splitbrain.compat.old_names:only_parameters": "the fields of the fault's dataclass",
    "splitbrain.compat.old_names:player": "splitbrain.faults.targets.leader",
    "splitbrain.compat.old_systems:Bug": "splitbrain.systems.Bug, with `changes` for `node`",
    "splitbrain.compat.old_systems:CRASH": "13",
    "splitbrain.compat.old_systems:MICROSECOND": "1_000",
    "splitbrain.compat.old_systems:Role": "splitbrain.systems.Leader",
    "splitbrain.compat.old_systems:System": "splitbrain.systems.System, with `roles` for `node` and `nodes`",
    "splitbrain.compat.old_systems:TIMEOUT": "0",
    "splitbrain.compat.old_systems:mutated": "splitbrain.systems.system.node_classes",
}
"""The replacement that a warning recommends if the forwarded name is itself deprecated."""

AMENDED = {
    "splitbrain.checkers.models.base": "models",
    "splitbrain.faults.base": "faults",
    "splitbrain.faults.targets": "targets",
    "splitbrain.histories.history": "history",
    "splitbrain.systems.client": "client",
    "splitbrain.systems.contract": "contract",
    "splitbrain.systems.kv.system": "reference_system",
    "splitbrain.systems.raft.system": "reference_system",
}
"""Modules whose classes took other arguments, and the function of `signatures` that restores those."""

REGISTERED = {("promises", "raft-invariants"): "raft"}
"""Old names on the command line, by kind."""

FLAGS = {"--vacuity": "--sensitivity"}
METHODS = (
    *("counters", "grow-sets", "mutexes", "priority-queues", "queues"),
    *("sets", "stacks", "unordered-queues", "zones"),
)
"""Old values of `--method` that `fast` replaces."""
