"""Probabilistic bisection: finds the commit that introduced a replay file's failure, even a flaky one.

The search ends when it is 99 % certain of one commit. A run that is undecided, or fails in another way, may
hide the failure, so it doesn't count as a pass. A revision is skipped after 50 such runs in a row, or if it
doesn't load. If that leaves several suspects, they are listed and the exit code is 2.

Code outside the repository is used as it is installed now.

On real processes, each revision is built with the working copy's build command, and runs the failure's fault
plan, the shrunk one if there is one. A revision uses its own adapter, or the working copy's if it is older
than the adapter. A real run may pass although it has the bug, so the search first measures how often the plan
fails on the bad revision; the rarer that is, the more passes it takes to clear a revision. The probability
that it reports assumes that the plan fails about as often on every revision that has the bug. A revision is
skipped if it doesn't build, or after five runs in a row without evidence. Runs on SSH hosts, on a running
system or of a compose project can't be bisected, since splitbrain can't install another revision there.
"""
