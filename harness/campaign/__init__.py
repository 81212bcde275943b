"""Runs the simulated and real tests of a campaign file until its budget is used up, and summarises them.

`hours` bounds the whole command, and only a real run that is under way may end later. Replays get up to 30 %
of it, and shrinking up to 25 % (`schedule.py`). What finds no time is named in the summary, and the next
campaign begins with it (`before_runs.py`).

Replays don't count towards a finding's frequency, nor towards `runs`. Given the time, the replay of a finding
takes each night:

    simulated and open  a moment if it fails; up to 150 s of processor time if it passes
    simulated, and gone or fixed
                        up to 2 s of processor time
    real and open       up to three real runs, ending at the first that fails; findings of one run share them.
                        If they pass with changed code, about 13 more, in up to 20 minutes for all findings
    real and gone       one real run

A real finding is replayed only if a test of the file has its code, backend, hosts, endpoints and commands.
With `--cluster`, replays run on your own machine.

The store keeps up to 100 failing simulated runs of each finding, and three more each night unless the finding
is known. Of each slice (up to ten minutes) of a real test it keeps what `explore` would: three runs of each
finding, each outage, and one pass. `splitbrain runs prune --older-than 14d` removes old passing runs and all
but twenty of a known finding, and reduces the journals of old campaigns to counts.

`summary.json` has what `--json` prints; `campaign.json` the campaign file, the first seed, the systems'
revisions, and the name of the campaign `before`. `changes/SYSTEM.diff` is the difference of a system's source
files from that campaign's. `STORE/campaigns/corpus/*.json`, with `version` 1, are from the guided search of
earlier releases, and may be deleted.

With `--cluster`, the runs of a lost worker are given to others up to three times. If the last worker is lost,
or the scheduler is silent for 10 s, the campaign waits up to 60 s (`--cluster-wait`).

A real run may be the only one that ever shows its bug. So whatever ends it or its campaign, the history that
it has recorded is checked. If that has a violation, the run is kept and fails the night. Otherwise it is made
again. What becomes of a violation:

    Ctrl-C or SIGTERM, as when a job times out
        the campaign checks the run in progress, writes its reports, and exits with 1
    the same, while it shrinks its findings
        it stops shrinking, writes its reports, and has ended
    the campaign is killed
        it is reported when you give the command again, also if that starts a new campaign
    the run's own process is killed
        the campaign checks its history, and goes on

The exception is a run on another machine: if its worker or the campaign is lost before its result has come
back, it is made again.

If an SSH host doesn't answer, has a full disk, or is lost during a run, that run is not counted. The campaign
names the host, and tries again for up to five minutes (`--host-wait`). If the host is not back by then, the
campaign writes its reports and exits with 2, and the same command resumes it. Either way the verdict says
which host was away, and since when (`outages` in `--json`). A run that loses a host three times counts as
UNKNOWN, since it may be what takes the host down.

`campaign.json` also has the campaign file's path, and the `commits` since the campaign before. `outages.json`
has the `host`, `why`, `since` and `until` of each time that a host was away.
"""
