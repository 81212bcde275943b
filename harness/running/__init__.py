"""Tests a *running system*, one that somebody else has started: `splitbrain run postgresql --at URL`.

Each URL is an *endpoint*, and stands in the run as one node. The runner, the clients and the judge are those
of any other run of servers. In reading order:

    settings.py     the endpoints (urls.py) and the faults' commands, from the options to the run's settings
    system.py       an adapter with `--at`: no start, no maintenance, and all data under one name
    placement.py    stands in for the agents: it runs the commands, and undoes what is left at the end
    entering.py     connects, looks for hazards, and creates our data
    clients.py      the clients, which confinement.py, connection_limit.py and connection_books.py hold back
    faults.py       the user's commands as faults; commands.py runs them, and asks their probes
    rules.py        the judge's rules for those faults; remarks.py adds the endpoints to a verdict
    cleaning.py     removes our data; heartbeat.py shows other machines that it is still in use
    adapters/       what the built-in adapters do differently here

`splitbrain sql` shares these:

    endpoints.py    URLs and their passwords
    names.py        the name of our data
    hazards.py      the inspection before the first write, and the refusal that follows from it
    sql_servers/    PostgreSQL and MySQL: how to connect, what to ask, and how to spare their dumps
    undo.py         the record of what a run has still to undo
    leftovers.py    which data is provably ours, and of no live run
"""
