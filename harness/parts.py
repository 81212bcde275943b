"""Lazy imports of the optional parts: servers, running systems, the sweep, Maelstrom and idle time.

The core of the harness imports none of these parts directly. So it can be read without them, and a run loads
only those that it needs. The core first checks whether a run needs a part, and only then uses `parts.NAME`,
which is imported on first use. The part for servers reaches the part for running systems in the same way.
The parts may import the core freely. A lint rule in `layers.toml` enforces this.
"""

from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .maelstrom.deployment import launches_of_programs, setup_requests
    from .maelstrom.measurements import check_replies, count_requests, judge_programs, replies
    from .maelstrom.simulated import MaelstromNode
    from .maelstrom.system import executable_of
    from .report.output_files import verdict_as_text
    from .servers.checks import check_attributes
    from .servers.deployment import AdapterServers, servers_may_mount
    from .servers.endpoints import hide_passwords, secrets_forgotten
    from .servers.faults.administration import throughout
    from .servers.faults.lookup import (
        faults_of_servers,
        judge_roles,
        roles_start_together,
        roles_that_tolerate,
    )
    from .servers.idle.remarks import judge_idle_time
    from .servers.idle.skipper import Skipper
    from .servers.idle.skipping_waits import SkippingWaits
    from .servers.role_sources import role_source
    from .servers.running import rules as running_rules
    from .servers.running.deployment import RunningSystem
    from .servers.running.remarks import judge_endpoints
    from .servers.running.role_source import EndpointRoles
    from .servers.running.settings import commands_of
    from .servers.running.undo import notices
    from .sql.witnesses import check_witness
    from .sweep.report.race import Race, call_in_words, race_of, render_race
    from .sweep.report.trial_logs import lines_of_trial
    from .sweep.trials.driver import TrialDriver
    from .sweep.trials.prepare import fit_for_trials
    from .sweep.trials.verdict import judge_trials

SEAMS = {
    # An adapter of servers, also of a compose project (`is_adapter`).
    "check_attributes": "servers.checks:check_attributes",
    "AdapterServers": "servers.deployment:AdapterServers",
    "servers_may_mount": "servers.deployment:servers_may_mount",
    "throughout": "servers.faults.administration:throughout",
    "judge_roles": "servers.faults.lookup:judge_roles",
    "faults_of_servers": "servers.faults.lookup:faults_of_servers",
    "roles_start_together": "servers.faults.lookup:roles_start_together",
    "roles_that_tolerate": "servers.faults.lookup:roles_that_tolerate",
    "role_source": "servers.role_sources:role_source",
    # A running system (`--at`), or a witness of `splitbrain sql`.
    "RunningSystem": "servers.running.deployment:RunningSystem",
    "hide_passwords": "servers.endpoints:hide_passwords",
    "secrets_forgotten": "servers.endpoints:secrets_forgotten",
    "judge_endpoints": "servers.running.remarks:judge_endpoints",
    "EndpointRoles": "servers.running.role_source:EndpointRoles",
    "commands_of": "servers.running.settings:commands_of",
    "notices": "servers.running.undo:notices",
    "check_witness": "sql.witnesses:check_witness",
    "running_rules": "servers.running.rules",
    # A plan with trials.
    "Race": "sweep.report.race:Race",
    "call_in_words": "sweep.report.race:call_in_words",
    "lines_of_trial": "sweep.report.trial_logs:lines_of_trial",
    "race_of": "sweep.report.race:race_of",
    "render_race": "sweep.report.race:render_race",
    "TrialDriver": "sweep.trials.driver:TrialDriver",
    "fit_for_trials": "sweep.trials.prepare:fit_for_trials",
    "judge_trials": "sweep.trials.verdict:judge_trials",
    # A run that speaks Maelstrom's protocol (`Resolved.uses_maelstrom`).
    "launches_of_programs": "maelstrom.deployment:launches_of_programs",
    "setup_requests": "maelstrom.deployment:setup_requests",
    "MaelstromNode": "maelstrom.simulated:MaelstromNode",
    "executable_of": "maelstrom.system:executable_of",
    "replies": "maelstrom.measurements:replies",
    "check_replies": "maelstrom.measurements:check_replies",
    "count_requests": "maelstrom.measurements:count_requests",
    "judge_programs": "maelstrom.measurements:judge_programs",
    # Servers under `--skip-idle`.
    "judge_idle_time": "servers.idle.remarks:judge_idle_time",
    "Skipper": "servers.idle.skipper:Skipper",
    "SkippingWaits": "servers.idle.skipping_waits:SkippingWaits",
    # A verdict is printed. The reports are no optional part, but they stand above verdicts.
    "verdict_as_text": "report.output_files:verdict_as_text",
}
"""For each name that this module imports lazily, the module and attribute that define it.

The comment above each group of names says when the core uses them.
"""

if not TYPE_CHECKING:  # or a type checker would accept any misspelt name

    def __getattr__(name: str) -> Any:
        if name not in SEAMS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return resolve_name(f"{__package__}.{SEAMS[name]}")
