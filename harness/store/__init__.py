"""The store: run directories on disk. Their index is in `findings/index.py`.

A verdict needs only the run's folder. The digests in `run.json` catch partial copies and careless edits, not
forgery. Data never runs code by itself, and there is no prompt, since CI can't answer one.

The fields of a line in a campaign's `runs.jsonl`, or in `explored.jsonl` (`run_journals.py`):

    number                 decides the test and the seed
    system, backend, workload, faults, seed, bugs, revision, started
                           what was run
    settings, is_canary    the settings that the user chose; whether its test is a canary
    chased                 true for the seed's additional case, whose faults follow the serving node
    extra_case             the number of the seed's small additional case, if the result is of such a case
    verdict                `valid`, `invalid`, `unknown`, or `failed` if it could not run
    kinds, findings, reason, causes
                           what was found and to which finding it belongs, or why the run is unknown
    where                  its run directory within the store, if it was kept
    seconds, under_faults  how long it took, and for how many of those seconds a real run was under faults
    functions              for each kind of operation of a simulated run, how often it was tried and how often
                           it was ok
    reached                the milestones of the system that a simulated run saw
    repeated, divergence   whether its violation came back in a second run; how it differed in another process
    nodes, states          of a simulated run: its size, and digests of the states that no earlier run of its
                           test reached
    broken, ended, steps, outcomes, coverage, case
                           of a simulated run: violations, virtual nanoseconds, and counts. Only guided
                           campaigns, up to 0.5.0, have `case`
    away                   the host that a real run lost, if it did so each time
    measured               the measurements that the test has bounds on
    programs               digests of what the nodes executed, as far as no earlier line of the test has them
    command, plan          only in `explored.jsonl`: what repeats a real run
    runs                   how many runs the line stands for, in `explored.jsonl` or after `runs prune`
"""
