"""What a `Cluster` needs to run on real processes.

The run is carried out by a child process, the runner, as `splitbrain run` would. So it goes on while the
test sleeps, can be root of a user namespace, and tears the cluster down however the test's process ends.

    set_up.py       what the hosts are prepared for, before any fault is known
    patches.py      refuses a class that the test has patched
    real_run.py     the test's side: starts the runner, sends it the steps, and keeps what it reports
    requests.py     what the two say to each other
    runner.py       the runner's program, which takes the steps
    recording.py    the steps as a replay needs them
    forwarding.py   a way from the test's process into the nodes' private network
    failures.py     from the run's verdict to the test's failure
"""
