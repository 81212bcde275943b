"""Runs a test's `Cluster` on real processes.

A child process, the runner, carries the run out as `splitbrain run` would. Being a separate process, it goes
on while the test sleeps, can be root of a user namespace, and tears the cluster down even if the test dies.

    set_up.py       decides which faults the hosts are prepared for before the nodes start
    patches.py      refuses a class that the test has monkeypatched
    real_run.py     the test's side: starts the runner, sends it the steps, and keeps what it reports
    requests.py     the messages between the test and the runner
    runner.py       the runner's program, which takes the steps
    recording.py    records the steps for a replay
    forwarding.py   forwards ports from the test's process into the nodes' private network
    failures.py     turns the run's verdict into the test's result
"""
