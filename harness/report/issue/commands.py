"""The commands with which the reader of a bug report runs its test again, in the report's folder."""

from __future__ import annotations

import os
import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import UNSET

from ...backends.capabilities import NETNS, is_simulated
from ...plugins.allowed_code import CODE, allowing
from ...runner.prepare import RunOptions
from ...spec.members import as_typed
from ...spec.options import run_words
from ...spec.workload_options import options_to_repeat
from ...store.recognise import REPLAY
from ...support.server_settings import BUILD_SETTINGS, COMPOSE
from ...support.user_secrets import PLACEHOLDER

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...spec.record import RunRecord


def replay_command(record: RunRecord, folder: Path) -> str:
    """Return the command that replays the run in a report's folder, or "" if the folder is not enough.

    The files of a compose project are not attached, and the reader has no access to a running system. Nor
    does the reader have the SSH hosts, so such a run is replayed in network namespaces.
    """
    spec = record.spec
    allowed = allowing([CODE] if record.code else [])
    if is_simulated(spec.on):  # `run --on sim` of earlier releases left no replay file
        return shlex.join(["splitbrain", "replay", REPLAY if (folder / REPLAY).is_file() else ".", *allowed])
    if (spec.is_of_compose_project or spec.endpoints) and not spec.scenario:
        return ""
    place = ["--on", NETNS] if spec.hosts else []
    builds = (str(spec.settings[name]) for name in BUILD_SETTINGS if spec.settings.get(name))
    public = (build for build in builds if not PLACEHOLDER.search(build))
    return shlex.join(["splitbrain", "replay", ".", *place, *allowed, *allowing(public)])


def run_command(record: RunRecord) -> str:
    """Return the command that makes one real run with the same options and faults, or "" if there is none.

    No option can give the steps of a scenario.
    """
    spec = record.spec
    if is_simulated(spec.on) or spec.scenario:
        return ""
    roles = [member.role for member in spec.members]
    sizes = {role: roles.count(role) for role in roles}
    system = spec.system.replace(".toml:Servers", ".toml")
    if COMPOSE in spec.settings and not record.code:
        files = system.split(",")
        system = ",".join(os.path.relpath(file, Path(files[0]).parent) for file in files)
    settings = spec.settings if spec.endpoints else spec.chosen_settings
    # The options of a load are made from the project or the endpoints.
    is_load = COMPOSE in spec.settings or spec.workload == "load"
    load = {} if is_load else options_to_repeat(spec, has_users_code=bool(record.code))
    options = RunOptions(
        system=system,
        on=NETNS if spec.hosts else spec.on,
        nodes=as_typed(sizes).replace(" ", "") if len(sizes) > 1 else str(len(roles)),
        settings=tuple(as_typed({name: value}) for name, value in settings.items()),
        workload=spec.workload,
        workload_options=tuple(as_typed({name: value}) for name, value in load.items()),
        plan="plan.json",
        bugs=spec.bugs,
        promises=spec.promises,
        max_staleness=None if spec.max_staleness is UNSET else spec.max_staleness,
        **{name: getattr(spec, name) for name in ("rate", "concurrency", "operation_timeout", "seed")},
    )
    copies = {file.original: f"./{CODE}/{file.path}" for file in record.code}
    words = [replaced(word, copies) for word in run_words(options)]
    # The command line allows the files that it names itself, but not those that the plan names.
    has_own_faults = record.code and any(":" in name for name in spec.plan.fault_names)
    return shlex.join(["splitbrain", *words, *allowing([CODE] if has_own_faults else [])])


def replaced(text: str, names: Mapping[str, str]) -> str:
    """Replace paths or addresses all at once, so that no replacement is replaced again."""
    pattern = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    return re.sub(rf"(?:{pattern})(?!\d)", lambda found: names[found[0]], text) if names else text
