"""Asks the index which failures each finding has, and among how many runs.

`regroup` first fills the temporary table `found`, which has a row for each failure and its finding. The other
queries read that table. A seeded bug is one that was switched on deliberately, and the column `bugs` lists
those of a run.
"""

from __future__ import annotations

import json
from collections import Counter
from typing import TYPE_CHECKING, Any, NamedTuple

from .titles import Title

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .configuration import Configuration
    from .grouping import Grouping
    from .index import Index

APPLY_MOVES = (
    "DROP TABLE IF EXISTS temp.found",
    "DROP TABLE IF EXISTS temp.moved",
    "CREATE TEMP TABLE moved AS SELECT key AS what, value AS finding FROM json_each(:moved)",
    """
    CREATE TEMP TABLE found AS
    SELECT json_extract(grouped.value, '$[0]') AS finding, runs.path AS path, system, backend, bugs,
        revision, started, operations, is_replay, settings, cause, shape, sentence, title, title_rank
    FROM json_each(:of_runs) grouped JOIN runs ON runs.path = grouped.key
    UNION ALL
    SELECT json_extract(grouped.value, '$[' || (other.key + 1) || ']'), runs.path, system, backend, bugs,
        revision, started, operations, is_replay, settings, json_extract(other.value, '$.kind'),
        json_extract(other.value, '$.shape'), json_extract(other.value, '$.sentence'),
        json_extract(other.value, '$.title'), json_extract(other.value, '$.title_rank')
    FROM json_each(:of_runs) grouped JOIN runs ON runs.path = grouped.key JOIN json_each(other_findings) other
    WHERE json_extract(grouped.value, '$[' || (other.key + 1) || ']') <> json_extract(grouped.value, '$[0]')
    """,
    "CREATE INDEX temp.found_by_path ON found (path)",
)
"""Makes `moved`, which gives today's finding for each ID in a journal, and `found`, which has the failures.

`:of_runs` maps a run's path to the finding of each of its failures, after merges and splits. Element 0 is for
the leading failure, which is in the run's own columns (the first SELECT). Element k + 1 is for entry k of
`other_findings` (the second SELECT), which is left out if it has the same finding as the leading one.
"""
COUNT = """
SELECT finding, bugs, revision, is_replay, count(DISTINCT path) AS runs, min(started) AS first,
    max(started) AS last, settings
FROM found GROUP BY finding, bugs, revision, is_replay, settings
UNION ALL
SELECT coalesce(moved.finding, others.finding), bugs, revision, 0, runs, first, last, settings
FROM others LEFT JOIN moved ON what = others.finding WHERE others.finding <> ''
"""
"""How often each finding was seen, for each set of seeded bugs, each revision and each configuration."""
TOTALS = """
SELECT system, bugs, runs FROM totals WHERE fault = '' AND verdict NOT IN ('damaged', 'running')
UNION ALL SELECT system, bugs, sum(runs) FROM others WHERE finding = '' GROUP BY system, bugs
UNION ALL SELECT system, bugs, -count(*) FROM runs
    WHERE is_replay AND verdict NOT IN ('damaged', 'running') GROUP BY system, bugs
"""
"""Rows that add up to the runs of each system and set of seeded bugs: stored + journaled - replays."""
TOTALS_BY_SETTINGS = """
SELECT system, settings, count(*) AS runs FROM runs INDEXED BY by_settings
    WHERE NOT is_replay AND bugs = '' AND verdict IN ('valid', 'invalid', 'missed') GROUP BY system, settings
UNION ALL SELECT system, settings, sum(runs) FROM others WHERE bugs = '' AND finding = ''
    GROUP BY system, settings
"""
EASIEST_RUN_OF_EACH = """
SELECT finding, path, backend, bugs, cause, sentence, settings,
    min(operations + 1e9 * is_replay + 2e9 * (backend <> 'sim') + 4e9 * (bugs <> '')) AS effort
FROM found GROUP BY finding, settings
"""
"""The best run to repeat of each finding, for each configuration.

SQLite takes the other columns from the row with the minimum.
The weights prefer, in this order, a run without a seeded bug, a simulated one, one that is not a replay, and
a short one.
"""
RUNS_OF_THE_SAME_CASE = """
SELECT other.path, found.finding
FROM runs one JOIN runs other INDEXED BY by_seed USING (system, backend, workload, seed, bugs, nodes, clients)
LEFT JOIN found ON found.path = other.path WHERE one.path = ?
"""
"""Selects a run and all others with its options and seed, which have the same faults and operations."""


class UnderSettings(NamedTuple):
    """In how many `runs` a finding showed, `of` those that its system had with one configuration."""

    settings: Configuration
    runs: int
    of: int


class Count(NamedTuple):
    """A row of `COUNT`: the runs that showed a finding with the same seeded bugs, in the same revision."""

    finding: str
    bugs: str
    revision: str
    is_replay: int
    runs: int
    first: str
    """When the oldest of these runs began."""
    last: str
    """When the newest began."""
    settings: str = "null"
    """Their configuration, as JSON."""


class Failures(NamedTuple):
    """What the SQLite index says about the failed runs of one finding.

    `newest` is the row of its latest run, and `easiest` that of the run which is best to replay. Both are
    from the table `found`.
    """

    counts: Sequence[Count]
    titles: Sequence[Title]
    newest: Mapping[str, Any]
    easiest: Mapping[str, Any]


def regroup(index: Index, grouping: Grouping) -> None:
    """Fill the index's temporary tables that say to which finding each failed run belongs today.

    The tables are `moved` and `found`.
    """
    journaled = (row["finding"] for row in index.ask("SELECT DISTINCT finding FROM others"))
    given = {
        "moved": json.dumps({name: grouping.of_id(name) for name in journaled}),
        "of_runs": json.dumps(grouping.of_runs),
    }
    index.derive(APPLY_MOVES, given)


def count_all_runs(index: Index) -> dict[tuple[str, str], int]:
    """Count the runs, failed or not, by system and seeded bugs. Replays are left out."""
    totals: dict[tuple[str, str], int] = {}
    for row in index.ask(TOTALS):
        key = (row["system"], row["bugs"])
        totals[key] = totals.get(key, 0) + row["runs"]
    return totals


def under_settings(
    system: str, counts: Sequence[Count], totals: Sequence[Mapping[str, Any]]
) -> tuple[UnderSettings, ...]:
    """Return how often a finding showed with each configuration. Runs that recorded none are left out."""
    tested: Counter[str] = Counter()
    for row in totals:
        if row["system"] == system:
            tested[row["settings"]] += row["runs"]
    shown: Counter[str] = Counter()
    for count in counts:
        if not (count.is_replay or count.bugs):
            shown[count.settings] += count.runs
    under = (
        UnderSettings(tuple(json.loads(text)), shown[text], max(shown[text], runs))
        for text, runs in tested.items()
        if text != "null"
    )
    return tuple(sorted(under, key=lambda rate: (-rate.runs / rate.of, rate.settings)))


def _easiest(runs: Sequence[Mapping[str, Any]], counts: Sequence[Count]) -> Mapping[str, Any]:
    """Return the run to replay, of a finding's easiest `runs` with each configuration.

    It has the default settings if the finding ever showed with those, and otherwise the settings with which
    it showed first. So the replay doesn't move to a weaker setting, which may fail for another cause.
    """

    def preference(run: Mapping[str, Any]) -> tuple[bool, str, float]:
        is_default = run["settings"] in ("[]", "null")
        first = min(count.first for count in counts if count.settings == run["settings"])
        return bool(run["bugs"]), "" if is_default else first, run["effort"]

    return min(runs, key=preference)


def read_failures(index: Index) -> dict[str, Failures]:
    """Return the failures of each finding, by its ID. A finding without any stored run is left out."""
    newest = {row["finding"]: row for row in index.ask("SELECT *, max(started) FROM found GROUP BY finding")}
    easiest: dict[str, list[Mapping[str, Any]]] = {}
    for row in index.ask(EASIEST_RUN_OF_EACH):
        easiest.setdefault(row["finding"], []).append(row)
    counts: dict[str, list[Count]] = {}
    for row in index.ask(COUNT):
        counts.setdefault(row["finding"], []).append(Count(**row))
    titles: dict[str, list[Title]] = {}
    for row in index.ask("SELECT finding, title, title_rank FROM found ORDER BY started, path"):
        titles.setdefault(row["finding"], []).append(Title(row["title"], row["title_rank"] or 0))
    return {
        name: Failures(counts[name], titles[name], newest[name], _easiest(easiest[name], counts[name]))
        for name in counts
        if name in newest
    }
