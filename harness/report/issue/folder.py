"""Writes a bug report and all that goes with it into a folder, from the files of a run alone.

The folder is a run directory as well, so every command that takes a run takes it.
"""

from __future__ import annotations

import gzip
import json
import re
import shlex
import shutil
import tempfile
import time
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ... import parts
from ...backends.capabilities import is_simulated
from ...errors import UsageError, writing
from ...judging.signatures import read_shrunk
from ...plugins.allowed_code import CODE
from ...search.real.results import Shrunk, TellingFolder
from ...search.real.runs import write_plan
from ...simulation.replay_file import pretty, read_replay
from ...spec.find_code import with_copies
from ...spec.given import START
from ...spec.record import RUN, RunRecord, stored_record, system_name, write_record
from ...spec.sharing import copy_run, mask_folder, secrets_to_withhold
from ...spec.withholding import as_text
from ...store.directory import RunDirectory
from ...store.findings.catalog import Finding, findings
from ...store.findings.index import Index
from ...store.findings.lookup import runs_of
from ...store.recognise import REPLAY, RUN_SUFFIX, shrunk_runs
from ...store.stored_verdict import StoredVerdict
from ...support.documents import typed
from ...support.files import replace_file
from ...support.kept_secrets import concealed
from ...support.node_logs import logs_of_run
from ...support.server_settings import COMPOSE
from ...support.typed_json import to_json
from ..run_page import kept_verdict
from ..shrunk_plans import on_ext4
from ..stored_story import read_story
from ..story.build import story_of
from ..text import plural
from .commands import replaced, replay_command, run_command
from .markdown import Material, render_issue
from .own_paths import OwnPaths
from .scenario_steps import requests_of
from .starts import PLACE
from .steps import forming_code

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ...spec.run_spec import RunSpec
    from ...store.withheld import Withheld
    from ...support.user_secrets import Secrets


ISSUE = "issue.md"
DATA = "data.tar.gz"
ADAPTER = "adapter"
"""The folder for the source of a built-in adapter. The run itself has the user's, in `CODE`."""
SEEN_ONCE = "The failure was seen in one run, and how often it recurs has not been measured."
WORK, HERE = "@WORK@", "@HERE@"
"""These stand for the folder that a start script makes, and for the one that it is in."""
SCRIPT = """\
#!/bin/sh
# Starts {node} on a copy of its data folder as the strike left it, at {address}:{port}.
{remarks}set -e
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
mkdir "$work/data" "$work/home"
tar -xzf "$here/data.tar.gz" --no-same-owner -C "$work/data"
{files}cd "$work/data"
exec {command}
"""


def write_issue(
    directory: RunDirectory,
    target: Path,
    kind: str | None = None,
    shared: Sequence[str] = (),
    warn: Callable[[str], object] = lambda _: None,
) -> Withheld:
    """Write the report on a run's violation, and return what it withholds. A shrunk run is preferred.

    `kind` chooses among several violations. By default it is the one for which the run was shrunk, or else
    the first. The values of the `shared` settings and variables are passed on. `warn` is told if the
    symptom is known upstream.

    Raises:
        UsageError: the run has no violation, or the folder can't be written or holds other files.
    """
    verdict = typed(StoredVerdict, kept_verdict(directory))
    if not verdict.violations:
        raise UsageError(f"{directory.path} has no violation, so there is no bug to report.")
    if target.exists() and (not target.is_dir() or any(target.iterdir())):
        raise UsageError(f"{target} exists already; name a new or empty folder for --issue.")
    kinds = dict.fromkeys(violation.kind for violation in verdict.violations)
    if kind is not None and kind not in kinds:
        raise UsageError(
            f"{directory.path} has no violation of the kind {kind!r}; it has {', '.join(kinds)}."
        )
    shrunk_for = directory.path.resolve().name.removesuffix(RUN_SUFFIX).removeprefix("shrunk-")
    kind = kind or (shrunk_for if shrunk_for in kinds else verdict.violations[0].kind)
    _warn_if_known(verdict, kind, warn)
    run = directory
    for example in map(RunDirectory, shrunk_runs(directory.path)):
        smaller = typed(StoredVerdict, kept_verdict(example))
        if any(found.kind == kind for found in smaller.violations) and _is_shrunk_for(example, kind):
            run = example
    shrunk = Shrunk()
    if run.path.resolve().name == f"shrunk-{kind}":  # what `shrink` has shown holds for the plan of that run
        shrunk = typed(Shrunk, read_shrunk(run).get(kind, {}))
    record = stored_record(run)
    system = system_name(directory, stored_record(directory))
    recurrence = list(_recurrence(directory, system, kind, record.spec))
    own_paths = OwnPaths(record, directory.path.resolve().parents[1], directory.path, target)
    secrets = secrets_to_withhold(run.path, shared)
    hidden = partial(_without_own_paths, own_paths=own_paths, secrets=secrets)
    with writing(target), tempfile.TemporaryDirectory() as folder:
        draft = RunDirectory(Path(folder))
        copy_run(run.path, draft.path)
        draft.write("verdict.json", kept_verdict(run))
        if (draft.path / REPLAY).is_file():  # it names the way from the store to the working copy
            replayed = read_replay(run.path / REPLAY)
            case = with_copies(replayed.case.without_secrets(), record.code, CODE)
            case = replace(case, settings=hidden(case.settings))
            replace_file(draft.path / REPLAY, pretty(to_json(replace(replayed, case=case))) + "\n")
        if (settings := hidden(concealed(record.spec.settings))) != record.spec.settings:
            write_record(draft, replace(record, spec=replace(record.spec, settings=settings)))
        _attach_struck_folders(run, shrunk.folders, draft.path)
        # The text is made from masked files: it shortens lines, and half a secret is not recognised.
        mask = partial(mask_folder, draft.path, secrets, partial(own_paths.hide_in_file, top=draft.path))
        material = _material(draft, kind, system, shrunk, recurrence, withheld=mask())
        (draft.path / ISSUE).write_text(render_issue(material), encoding="utf-8")
        withheld = mask()
        target.mkdir(parents=True, exist_ok=True)
        for entry in draft.path.iterdir():
            shutil.move(entry, target)
    return withheld


def _warn_if_known(verdict: StoredVerdict, kind: str, warn: Callable[[str], object]) -> None:
    for known in (each for each in verdict.context.upstream if each.kind == kind):
        warn(f"This symptom is known upstream. {known.sentence} See {known.link}")
        warn(f"{'Try a version with the fix' if known.is_fixed else 'Read that'} before you send a report.")


def _without_own_paths(settings: Mapping[str, Any], own_paths: OwnPaths, secrets: Secrets) -> dict[str, Any]:
    """Hide the user's folders in settings. A value that will be withheld is recognised only as it stands."""
    withheld = {name: value for name, value in settings.items() if (name, as_text(value)) in secrets.withheld}
    return own_paths.hide_in_settings(settings) | withheld


def _material(
    run: RunDirectory, kind: str, system: str, shrunk: Shrunk, recurrence: list[str], *, withheld: Withheld
) -> Material:
    """Add the attachments to the report's copy of a run, and return all that its text is made from."""
    verdict = run.read_verdict()
    violation = next(found for found in verdict.violations if found.kind == kind)
    record = stored_record(run)
    record = replace(record, spec=with_copies(record.spec, record.code, CODE))
    starts = _starts(run, record)
    attached = dict(_attach(record, run.path))
    struck = [node for node in shrunk.folders if node in starts and (run.path / node / DATA).is_file()]
    for node in struck:
        alone = _on_loopback(starts[node], starts)
        starts[node]["address_alone"] = alone["address"]
        _write_script(node, alone, run.path / node, has_peers=len(starts) > 1)
        attached[f"{node}/"] = "its data folder after the fault, and a script that starts it"
    logs = _logs_of_trial(run, record, verdict)
    return Material(
        system=system,
        record=record,
        violation=violation,
        verdict=verdict,
        functions=_functions(run),
        starts=starts,
        forming=forming_code(run.path / (CODE if record.code else ADAPTER), _class_of(record.spec.system)),
        logs=logs,
        real_story=None if any(logs.values()) else story_of(replace(verdict, run=str(run.path)), violation),
        recurrence=recurrence,
        command=replay_command(record, run.path),
        command_to_vary=run_command(record),
        requests=requests_of(run) if record.spec.scenario else (),
        story=read_story(run.path),
        struck_nodes=struck,
        shrunk=shrunk,
        attached=attached,
        withheld=list(withheld.sentences()),
    )


def _is_shrunk_for(example: RunDirectory, kind: str) -> bool:
    name = example.path.name.removesuffix(RUN_SUFFIX)
    return name == f"shrunk-{kind}" or not name.startswith("shrunk-")


def _attach(record: RunRecord, target: Path) -> Iterator[tuple[str, str]]:
    """Add what a maintainer needs to the copy of the run; yield each name with a description."""
    if is_simulated(record.spec.on):
        if (target / REPLAY).is_file():
            yield REPLAY, "the simulated run, which repeats exactly"
        if (target / CODE).is_dir():
            yield f"{CODE}/", "the code that was tested"
    else:
        if (target / CODE).is_dir():
            yield f"{CODE}/", "how the test starts the server and talks to it"
        elif (built_in := _built_in_adapter(record.spec.system)) is not None:
            (target / ADAPTER).mkdir()
            shutil.copy(built_in, target / ADAPTER)
            yield f"{ADAPTER}/{built_in.name}", "how the test starts the server and talks to it"
        if not record.spec.scenario:  # its faults mean nothing without its other steps
            write_plan(target / "plan.json", record.spec.plan)
            yield "plan.json", "the faults as planned; the steps above say when they struck"
    yield "history.jsonl", "every request and reply, a line each"
    yield (
        RUN,
        "the record of the run; with it, `splitbrain check .` and `splitbrain report .` work in this folder",
    )
    if any(target.glob("nodes/*/node.log")):
        yield "nodes/*/node.log", "the whole log of each node"


def _class_of(system: str) -> str:
    from importlib.metadata import entry_points

    built_in = (point.attr for point in entry_points(group="splitbrain.servers", name=system))
    return next(built_in, system.rpartition(":")[2])


def _built_in_adapter(system: str) -> Path | None:
    """Return the source of an adapter of ours, without importing its client library."""
    from importlib.metadata import entry_points
    from importlib.util import find_spec

    found = next(
        (find_spec(point.module) for point in entry_points(group="splitbrain.servers", name=system)), None
    )
    return Path(found.origin) if found is not None and found.origin else None


def _functions(run: RunDirectory) -> list[str]:
    with run.history.open(encoding="utf-8") as lines:
        events = (json.loads(line) for line in lines if line.endswith("\n"))
        return list(dict.fromkeys(event["f"] for event in events if event["type"] == "invoke"))


def _logs_of_trial(run: RunDirectory, record: RunRecord, verdict: StoredVerdict) -> dict[str, list[str]]:
    """Return the lines that each node logged during the failing trial, if the run is one of a sweep."""
    if not (race := parts.race_of(verdict.context)):
        return {}
    logs = logs_of_run(run.path, record.outcome) if record.outcome else []
    return {
        log.node: parts.lines_of_trial(log, race.trial, race.record, record.spec.plan.trials or ())
        for log in logs
    }


def _recurrence(directory: RunDirectory, system: str, kind: str, spec: RunSpec) -> Iterator[str]:
    if (
        trials := spec.plan.trials
    ):  # a sweep's other runs aim at other steps, so their number says nothing about this one
        if sum(len(trial.faults) for trial in trials) == 1:
            yield (
                "The fault was aimed at that exact step. How often the failure recurs there has"
                " not been measured."
            )
        else:
            yield SEEN_ONCE
        return
    shrunk = typed(Shrunk, read_shrunk(directory).get(kind, {}))
    if shrunk.of:
        yield (f"With these steps the failure showed in {shrunk.failed} of {plural(shrunk.of, 'fresh run')}.")
    if ext4_sentence := on_ext4(shrunk):
        yield ext4_sentence
    if is_simulated(spec.on):
        yield "This simulated run repeats exactly."
    finding = _finding_of(directory.path.resolve(), system)
    if finding is not None and finding.of > 1:
        yield (
            f"This symptom showed in {finding.runs:,} of all {finding.of:,} stored test runs of "
            "this system, whatever their faults and settings."
        )
    elif not shrunk.of and not is_simulated(spec.on):
        yield SEEN_ONCE


def _finding_of(run: Path, system: str) -> Finding | None:
    """Return the finding that a run belongs to, or None if the run's folder is no longer in a store.

    The look-up builds an index of the store, which must not be written into any other folder.
    """
    if run.parent.name != system:
        return None
    with closing(Index(run.parents[1])) as index:
        index.refresh(time.time_ns())
        for finding in findings(index, datetime.now(UTC).date()):
            if any(row["path"] == f"{system}/{run.name}" for row in runs_of(index, finding)):
                return finding
    return None


# A node's data folder as a strike left it.


def _starts(run: RunDirectory, record: RunRecord) -> dict[str, dict[str, Any]]:
    """Return each node's start command and files, with paths that work on any machine.

    The node's folder and the adapter's files get the placeholders `WORK` and `HERE`. The text of the report
    shows them as paths below `PLACE`. Addresses stay as they are, since a file may spell them in any way.
    """
    if COMPOSE in record.spec.settings:  # the project's own files say that
        return {}
    nodes = sorted(path.parent.name for path in run.nodes.glob(f"*/{START}"))
    starts = {node: run.read(f"nodes/{node}/{START}") for node in nodes}
    addresses = [start["address"] for start in starts.values()]
    code = {file.original: f"{HERE}/../{CODE}/{file.path}" for file in record.code}
    # A folder that is named after its address lets one node's command stand for the others'.
    places = {
        node: f"{PLACE}/{start['address'] if addresses.count(start['address']) == 1 else node}"
        for node, start in starts.items()
    }
    folders = {node: str(PurePosixPath(start["folder"]).parent) for node, start in starts.items()}
    of_peers = {folders[node]: places[node] for node in nodes}
    portable = {}
    for node, original in starts.items():
        paths = of_peers | code | {folders[node]: WORK}
        portable[node] = start = json.loads(replaced(json.dumps(original, ensure_ascii=False), paths))
        if "command" not in start:
            continue
        shown = partial(replaced, names={WORK: places[node], f"{HERE}/..": PLACE})
        variables = [f"{name}={value}" for name, value in start["environment"].items()]
        environment = ["env", *variables] if variables else []
        start["words"] = [*environment, *start["command"]]
        start["place"] = places[node]
        start["uses_code"] = HERE in json.dumps(start)
        start["shown_files"] = {shown(path): shown(content) for path, content in start["files"].items()}
        first = start.get("first_command", start["command"])  # earlier releases kept only that of a restart
        *start["prepared"], start["shown"], again = (
            f"(cd {places[node]}/data && {shown(shlex.join([*environment, *words]))})"
            for words in (*start.get("prepare", ()), first, start["command"])
        )
        start["shown"] += " &"
        start["shown_restart"] = f"{again} &" if first != start["command"] else ""
    return portable


def _on_loopback(start: Mapping[str, Any], starts: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return a node's start with loopback addresses, also where a file has commas or dashes in them."""
    addresses = dict.fromkeys(each["address"] for each in starts.values())
    renamed = {
        address.replace(".", mark): f"127.0.0.{number}".replace(".", mark)
        for number, address in enumerate(addresses, 1)
        for mark in (".", ",", ", ", "-", "_")
    }
    return dict(json.loads(replaced(json.dumps(start, ensure_ascii=False), renamed)))


def _attach_struck_folders(run: RunDirectory, folders: Mapping[str, TellingFolder], target: Path) -> None:
    """Add to a bug report the saved data folders that reproduce the bug."""
    started = {path.parent.name for path in run.nodes.glob(f"*/{START}")}
    for node, folder in folders.items():
        archive = (run.path / folder.archive).resolve()
        if node in started and archive.is_file() and archive.is_relative_to(run.path.resolve()):
            (target / node).mkdir()
            with archive.open("rb") as plain, gzip.open(target / node / DATA, "wb") as packed:
                shutil.copyfileobj(plain, packed)


def _shell_word(word: str) -> str:
    """Quote a word of a command, with the script's variables for `WORK` and `HERE`."""
    variables = {WORK: '"$work"', HERE: '"$here"'}
    pieces = re.split(f"({WORK}|{HERE})", word)
    return "".join(variables.get(part) or shlex.quote(part) for part in pieces if part) or "''"


def _write_script(node: str, start: Mapping[str, Any], folder: Path, *, has_peers: bool) -> None:
    lines = []
    for path, content in start["files"].items():
        relative = PurePosixPath(path.removeprefix(f"{WORK}/"))
        if relative.parts[0] != "home" or ".." in relative.parts:
            continue  # those of the data folder are in its archive
        (folder / relative).parent.mkdir(parents=True, exist_ok=True)
        (folder / relative).write_text(content, encoding="utf-8")
        name = shlex.quote(str(relative))
        parent = shlex.quote(str(relative.parent))
        lines.append(
            f'mkdir -p "$work"/{parent}\n'
            f'sed "s|{WORK}|$work|g;s|{HERE}|$here|g" "$here"/{name} >"$work"/{name}\n'
        )
    remarks = [
        *(
            [
                (
                    "The server's data may name the test's private addresses. `unshare -rn` keeps the"
                    " server from contacting them."
                )
            ]
            * has_peers
        ),
        *([f"The test ran the server as the user {start['user']!r}, and not as root."] * bool(start["user"])),
    ]
    command = " ".join(map(_shell_word, start["words"]))
    script = SCRIPT.format(
        node=node,
        address=start["address"],
        port=start["port"],
        remarks="".join(f"# {remark}\n" for remark in remarks),
        files="".join(lines),
        command=command,
    )
    (folder / "start.sh").write_text(script, encoding="utf-8")
    (folder / "start.sh").chmod(0o755)
