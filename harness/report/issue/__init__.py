"""A failed run as a bug report for people who have never heard of splitbrain: `report --issue`.

`issue.md` is a report for a tracker: versions, configuration, the property in its own words, what happened,
the steps, how often it recurs, and log lines. A scenario's steps are those of its test. The versions include
those of the Python and npm libraries that your adapter and programs import, as installed beside splitbrain
and beside the program. For a sweep's finding, the log lines are those of its trial. Beside `issue.md` are the
adapter, the plan and the logs; for a simulated run, the replay file and the code. The folder is itself a run,
without the nodes' data. If the run has several kinds of violation, `--kind` chooses one, for both `shrink`
and `report`. Private files are left out, secrets are masked, and the names of your folders are hidden. The
command and the report both say what was withheld, and a replay asks for it. The names of SSH hosts stay.
"""
