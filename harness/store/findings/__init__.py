"""Findings: failures grouped by their likely cause, for triage.

Failures are not clustered by similar traces, because each new run could then regroup old findings, and no ID
would be stable. The findings of real servers are also told apart by the faults that they need. Simulated
findings are not, since that would more often split one bug than separate two. A known finding covers only
failures with its symptom, in runs with the faults that it needs and with the settings that it was seen with
(`scope.py`, `configuration.py`).

A run of real servers can have several distinct violations. Each is a finding, and the verdict opens with the
one that happened first. During a search, a frequent bug would then head every verdict and hide the rare ones.
So if a run also has a violation that no earlier run of the search was reported for, its verdict opens with
that one. The choice is kept in the run's `headline.json`.

A search doesn't keep a directory for every run, so a figure such as "1 of 16 runs" also counts the runs in
its journal. A campaign's journal is `campaigns/NAME/runs.jsonl`. That of `explore` is `explored.jsonl`, which
has the seed, the start time, the command and the plan of each real run. `explore` keeps the directories of
the first three real runs of each finding. A run that can't be read is listed, but not counted. Nor is a
replay, unless nothing else has shown the finding.

The user may declare a finding fixed by a commit. It is reopened if it shows in code that contains this
commit, and never if it shows in an unchanged ancestor of the commit. Any other run reopens it if the run is
newer than the declaration.

The fields of a line in `STORE/findings/nights.jsonl` (`nights.py`), besides its `version` 1:

    finding, campaign, started, revision
                   what was seen, when, and in which commit. `findings replay` names no campaign
    change         `new`, `still failing`, `returned`, `gone`, `not seen` or `not replayed`
    tries, reason  how many runs its replay took, and what they showed
    showed, where  the findings of a replay that failed, and its run within the store
    runs, of       how many of the campaign's own runs showed it
    rates          the same for each test, with which later nights are compared unless it `is_doubted`
    is_postponed   its replay was left to the next night
    circumstances  the settings and faults of each run with an unproved outage

Unproved outages that recur are recorded only by such lines (`outages.py`).
"""
