"""The catalog: what splitbrain comes with, from the classes and tables that define it."""

from __future__ import annotations

import inspect
import json
import re
import sys
from typing import Any

from splitbrain import limits, verdict
from splitbrain.backends.capabilities import SIM, backends_with
from splitbrain.checkers.isolation import level_names, levels
from splitbrain.checkers.isolation.predicates import names as predicates
from splitbrain.checkers.models import BUILT_IN, WORKLOADS
from splitbrain.cli.lists import CONSISTENCY_MODELS
from splitbrain.faults.base import parameters
from splitbrain.judging import administration, catching_up, log_growth
from splitbrain.judging.rules.thresholds import LIVENESS_TIMEOUT_FACTOR
from splitbrain.plugins import registry
from splitbrain.sanity_checks import SANITY_CHECKS
from splitbrain.servers.faults.lookup import faults_of_servers
from splitbrain.spec.resolve import CONSISTENCY
from splitbrain.spec.workload_options import defaults_of
from splitbrain.workloads import values

from . import requests
from .environment import variables
from .markdown import (
    assignments,
    code,
    definition,
    from_docstring,
    page,
    paragraph,
    sentence,
    source_link,
    syntax,
    table,
)

RUNS = re.compile(r"(?m)(?:^    run .*\n        .*\n?)+")
"""The commands in the docstring of an adapter, each with its usual verdict."""


def pages() -> dict[str, str]:
    """Return the text of each page, by the name of its file."""
    lists = {
        "systems.md": (_systems(), "`splitbrain systems`"),
        "databases.md": (_databases(), "`splitbrain systems`"),
        "workloads.md": (_workloads(), "`splitbrain workloads`"),
        "faults.md": (_faults(), "`splitbrain faults`"),
        "models.md": (_models(), "`splitbrain models`"),
        "properties.md": (_properties(), "`splitbrain properties`"),
        "isolation.md": (_isolation(), ""),
        "verdicts.md": (_verdicts(), ""),
        "sizes.md": (_sizes(), ""),
        "environment.md": (variables(), ""),
    }
    rows = [
        (f"[{re.search(r'(?m)^# (.*)', text)[1]}]({file})", command)
        for file, (text, command) in lists.items()
    ]
    index = page(
        "Catalog", "These pages list what splitbrain comes with.", table(("page", "in a terminal"), rows)
    )
    return {"README.md": index} | {file: text for file, (text, _) in lists.items()}


def _built_in(kind: str, found_as: str = "") -> dict[str, Any]:
    """Return the registered classes of a kind, without those of installed plug-ins."""
    ours = [
        name for name in registry.names(kind) if registry.registered_as(kind, name).startswith("splitbrain.")
    ]
    return {name: registry.find(found_as or kind, name).value for name in ours}


def _systems() -> str:
    systems = _built_in("systems")
    sections = []
    for name, system in systems.items():
        home = system.__module__.removesuffix(".system")
        sections += [
            f"## {name}",
            from_docstring(sys.modules[home].__doc__),
            _claims(system),
            f"![The messages of a run without faults](../../systems/{name}.svg)",
            f"Source: {source_link(home)}",
        ]
    return page(
        "Reference systems",
        paragraph(
            """These are small implementations of published protocols, to learn from and to try splitbrain on.
            The same code runs as real processes and in simulation. Most come with *seeded bugs*, which are
            planted on purpose: each removes one rule of the protocol. `splitbrain bugs SYSTEM` lists them,
            and `--bug NAME` switches one on."""
        ),
        paragraph(
            f"""Each section ends with what its runs check. A system that takes longer to serve again
            than it claims makes a run UNKNOWN. A simulated run is INVALID once an outage has lasted
            {LIVENESS_TIMEOUT_FACTOR} times as long, unless links are slow or lossy, or members are being
            changed."""
        ),
        table(
            ("system", "what it is"), [(f"[{name}](#{name})", each.summary) for name, each in systems.items()]
        ),
        *sections,
    )


def _claims(system: Any) -> str:
    """Return what a system claims, from the attributes that the judge reads."""
    properties = [
        name if name in CONSISTENCY else registry.find("promises", name, beside=system).value.name
        for name in system.checked_properties
    ]
    if system.membership or system.placement:
        properties.append(administration.CHECK)
    if system.bounded_log:
        properties.append(log_growth.CHECK)
    if system.catches_up:
        properties.append(catching_up.CHECK)
    exceptions = []
    if "partition" in system.tolerates and not system.tolerates_outsiders:
        exceptions.append("a node is only partly cut off")
    if system.redirects_clients:
        exceptions.append("clients can't reach a node that may lead")
    unless = f", unless {' or '.join(exceptions)}" if exceptions else ""
    rows = [
        ("properties", ", ".join(f"`{name}`" for name in properties)),
        ("under the faults", ", ".join(f"`{name}`" for name in system.tolerates)),
        ("serves again", f"within {system.recovery:g} s if enough nodes are up and connected{unless}"),
    ]
    return table(("claim", "what is checked"), rows)


def _databases() -> str:
    by_module: dict[str, dict[str, Any]] = {}
    for name, adapter in _built_in("servers", "systems").items():
        if RUNS.search(sys.modules[adapter.__module__].__doc__):
            by_module.setdefault(adapter.__module__, {})[name] = adapter
    sections = []
    for module, adapters in by_module.items():
        needed = [each for adapter in adapters.values() for each in adapter.packages.values()]
        packages = dict.fromkeys(name for each in needed for name in each.partition(" from ")[0].split())
        said = sys.modules[module].__doc__.partition("\n\n")[2]
        sections += [
            f"## {', '.join(adapters)}",
            table(
                ("system", "what it starts"), [(f"`{name}`", each.summary) for name, each in adapters.items()]
            ),
            f"Packages: {code(packages)}. Source: {source_link(module)}",
            from_docstring(RUNS.sub(_runs_as_table, said)),
            *_known_symptoms([*adapters.values()]),
        ]
    return page(
        "Databases",
        paragraph(
            """For these servers the adapter is already written, so you can test them without any code.
            Install the client libraries with `pip install '.[servers]'`, and the server's packages with
            `apt`. MongoDB, MinIO, Valkey and RabbitMQ come from conda-forge instead, and have to be on your
            `PATH`:"""
        ),
        "    micromamba create -n servers -c conda-forge \\\n"
        "        mongodb minio-server valkey-server rabbitmq-server",
        paragraph(
            """Each section lists commands to try, with the verdict that they usually get. Most invalid runs
            show a trade-off that the server's makers document, and not a [bug](../../bugs-found.md). The
            adapters shorten the timeouts of elections and failovers, so that a run takes less than a
            minute."""
        ),
        *sections,
    )


def _known_symptoms(adapters: list[Any]) -> list[str]:
    items = dict.fromkeys(
        f"- {symptom.told} See <{symptom.link}>." for each in adapters for symptom in each.known_symptoms
    )
    return ["A verdict tells you if its symptom is known upstream:", "\n".join(items)] if items else []


def _runs_as_table(runs: re.Match[str]) -> str:
    rows = re.findall(r"    (run .*)\n +(.*)", runs[0])
    return table(("command", "verdict"), [(f"`splitbrain {run}`", usual) for run, usual in rows]) + "\n"


def _workloads() -> str:
    workloads = _built_in("workloads")
    sections = []
    for name, workload in workloads.items():
        facts = {
            "operations": code((*workload.functions, *workload.other_functions)),
            "model": f"[`{workload.model}`](models.md)" if workload.model else "",
            "properties": code((*workload.checked_properties, *workload.usual_promises)),
            "what it can't show": workload.cannot_show,
            "options": _defaults(defaults_of(workload)),
            "details": workload.__doc__,
            "source": source_link(workload.__module__),
        }
        rows = [row for row in facts.items() if row[1]]
        sections += [
            f"## {name}",
            table(("what it does", workload.summary), rows),
            *requests.section(name, workload),
        ]
    return page(
        "Workloads",
        paragraph(
            """A workload says which operations the clients send, and how the answers are checked. So it
            decides which kinds of bug a test can find. Choose one with `--workload NAME`. `splitbrain systems
            SYSTEM` says which ones a system can serve."""
        ),
        paragraph(
            """Change an option with `--workload-option NAME=VALUE`. A system can set its own defaults, as in
            `defaults = {"workload_options": {"register": {"cas_absent": True}}}`. The option `mix=1` leaves
            out unusual operations, such as a transfer from an account to itself."""
        ),
        "## Values that a system can take",
        paragraph(
            """Clients send the unusual values below only if the system lists them in its attribute `takes`. A
            workload that writes numbers still writes only numbers, so `register` gets only the unusual
            numbers, and `kv` only the unusual texts. A subclass of a built-in system has to declare `takes`
            again."""
        ),
        table(
            ("kind", "the system then also gets"),
            [(f"`{kind}`", said) for kind, said in values.KINDS.items()],
        ),
        *requests.INTRODUCTION,
        *sections,
    )


def _defaults(options: dict[str, Any]) -> str:
    return code(name if value is None else f"{name}={json.dumps(value)}" for name, value in options.items())


def _faults() -> str:
    of_servers = faults_of_servers(None)
    sections = []
    for name, fault in sorted((_built_in("faults") | of_servers).items()):
        notes = [f"Parameters: {_defaults(parameters(fault))}."] if parameters(fault) else []
        if name in of_servers:
            notes.append("Only servers can get this fault.")
        elif SIM not in backends_with(fault.asks):
            notes.append("The simulator doesn't have this fault.")
        sections += [f"## {name}", from_docstring(fault.__doc__), paragraph(" ".join(notes))]
    return page(
        "Faults",
        paragraph(
            """[Choose faults](../../faults.md) shows how to use the faults below, and how to set their
            parameters. Not every fault works on every system. `splitbrain faults SYSTEM` lists those that
            yours can get."""
        ),
        *sections,
    )


def _models() -> str:
    def listed(models: Any) -> str:
        rows = [(source_link(each.__module__, f"`{each.name}`"), each.summary) for each in models]
        return table(("model", "operations, and what they return"), sorted(rows))

    return page(
        "Models",
        paragraph(
            """A model says which answers a correct system may give. `splitbrain check` guesses it from your
            operations, and `--model NAME` overrides the guess. Each name below leads to the model's source,
            which begins with its exact rules. If none fits, [write your own](../../models.md)."""
        ),
        "## Data types",
        paragraph(
            """With these models, a history is valid if one copy of the data, handling one operation at a
            time, could have given its answers. When you log a history, keep to these rules:"""
        ),
        '- Values are JSON, so `1`, `1.0`, `true` and `"1"` are four different values.\n'
        "- An operation that ran and found nothing is `ok`, such as a dequeue that returns null.\n"
        '- A compare-and-set that found another value is `ok` too, and has the field `"applied": false`.\n'
        "- Each key is a separate object. A register begins as null, a counter as 0, and a collection as\n"
        "  empty, unless you say otherwise with `--initial`.",
        listed(BUILT_IN),
        "## Weaker guarantees",
        paragraph(
            """These models are for systems that guarantee less than linearizability, and follow the tests of
            Jepsen and Maelstrom. Many of them need the clients to read the data once more, after all faults
            have ended. Mark those last operations with `"final": true`, or with `:final? true` in EDN."""
        ),
        listed(WORKLOADS),
    )


def _properties() -> str:
    properties = _built_in("promises")
    rows = [
        (
            source_link(each.__module__, f"`{name}`"),
            each.summary,
            code(f"{kind} {{{', '.join(fields)}}}" for kind, fields in each.reads.items()),
        )
        for name, each in properties.items()
    ]
    return page(
        "Properties",
        paragraph(
            """A property is something that must hold in every run. A system lists its properties in the
            attribute `checked_properties`, and `--property NAME` adds one. If a run gives a property nothing
            to check, the verdict is UNKNOWN."""
        ),
        "## Consistency",
        table(
            ("property", "it holds if"), [(f"`{name}`", said) for name, said in CONSISTENCY_MODELS.items()]
        ),
        "## Other properties",
        paragraph(
            """Some of these properties check what the nodes report about themselves. A node in Python reports
            in a *note*, as in `self.note("holds", lock="x", token=7)`, and a server in an
            [event](../../applications.md#does-my-job-queue-lose-jobs). The table writes that note as
            `holds {lock, token}`. Where the table lists several notes for a property, your nodes must write
            the first. With the other notes, more can be checked."""
        ),
        table(("property", "it holds if", "notes"), rows),
    )


def _isolation() -> str:
    weaker = [(f"`{name}`", code(each.implies), code(each.forbids)) for name, each in levels.LEVELS.items()]
    others = [(f"`{name}`", f"the same as `{level}`") for name, level in level_names.SYNONYMS.items()]
    others += [
        (f"`{name}`", f"between `{each.weaker}` and `{each.stronger}`")
        for name, each in level_names.BETWEEN.items()
    ]
    others += [(f"`{name}`", f"refused; use {nearest}") for name, nearest in level_names.NEAREST.items()]
    with_predicates = [
        (f"`{name}`", f"{each.title}: {each.meaning}") for name, each in predicates.ANOMALIES.items()
    ]
    return page(
        "Isolation levels and anomalies",
        paragraph(
            """[Check transactions](../../transactions.md) explains the common levels. The names are those of
            Elle, Jepsen's checker of transactions."""
        ),
        "## Levels",
        paragraph(
            """A level forbids the anomalies in its own row, and all those of the levels that it includes. An
            anomaly's name ends in `-process` if the anomaly depends on the order of one client's
            transactions, and in `-realtime` if it depends on one transaction having ended before another
            began."""
        ),
        table(("level", "includes", "also forbids"), weaker),
        "## Anomalies",
        table(("anomaly", "meaning"), [(f"`{name}`", said) for name, said in levels.ANOMALIES.items()]),
        "## Anomalies of SQL transactions",
        "`splitbrain sql` and the workload `predicates` report these:",
        table(("in JSON", "anomaly"), with_predicates),
        "## Elle's other names",
        paragraph(
            """splitbrain can't check some of Elle's levels directly, but it can check a stronger and a weaker
            level. A history is VALID if it meets the stronger level, and INVALID if it fails even the weaker
            one. If it lies in between, splitbrain refuses to give a verdict."""
        ),
        table(("name", "here"), others),
    )


def _verdicts() -> str:
    causes = [
        (f"`{verdict.Cause[name]}`", said) for name, _, said in assignments(definition(verdict.Cause).body)
    ]
    return page(
        "Checks, violations and sanity checks",
        "## Checks",
        paragraph(
            """A verdict names the checks that ran. Most have the name of a [property](properties.md), an
            [isolation level](isolation.md) or a [model](models.md). These are the others. With `--json`,
            `invariants` is called `kept-words`."""
        ),
        table(
            ("check", "it passes if"),
            [(f"`{verdict.name_of_check(name)}`", meaning) for name, meaning in verdict.CHECKS.items()],
        ),
        "## Violations",
        paragraph(
            """An INVALID verdict names the kind of its violation by one of these codes. Some workloads use
            the name of an anomaly instead, such as `lost-write`."""
        ),
        table(("kind", "meaning"), verdict.KINDS.items()),
        "## Sanity checks",
        paragraph(
            """Sanity checks show that a run could have found a bug. If one fails, a run that would have been
            VALID is UNKNOWN. Not every check applies to every run, so their number varies. Faults that
            overlap freely, as in a search, count as one kind, and their triggers need not fire. In a long
            run,
            one recovery in a hundred may be late."""
        ),
        table(
            ("check", "it passes if"),
            [(f"`{name}`", demand.condition) for name, demand in SANITY_CHECKS.items()],
        ),
        "## Causes of UNKNOWN",
        "With `--json`, an UNKNOWN verdict has one or more of these words in its field `causes`:",
        table(("cause", "meaning"), causes),
    )


def _sizes() -> str:
    said = {name: text for name, _, text in assignments(syntax(limits.__name__).body)}
    stated = inspect.getmembers(limits, lambda each: isinstance(each, limits.Limit))
    rows = [(sentence(each.what)[:-1], each.show(each.most), said[name]) for name, each in stated]
    return page(
        "Limits on size",
        paragraph(
            """These limits keep a typing error or a damaged file from exhausting your machine. Beyond one of
            them, splitbrain refuses with exit code 64. A history may have as many operations as fit into
            memory."""
        ),
        table(("limit on", "at most", "note"), rows),
    )
