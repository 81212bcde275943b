"""Tests a running system, one that somebody else has started: `splitbrain run postgresql --at URL`.

Each URL is an endpoint, and stands in the run as one node. The runner, the clients and the judge are those
of any other run of servers. In reading order:

    settings.py     the endpoints (urls.py) and the faults' commands, from the options to the run's settings
    system.py       an adapter with `--at`: no start, no maintenance, and all data under one name
    placement.py    stands in for the agents: it runs the commands, and undoes what is left at the end
    role_source.py  the endpoints as the nodes of one role
    clients.py      the clients, which connection_books.py and servers/guest/ hold back
    commands.py     runs the user's commands as faults (servers/faults/shell.py), and asks their probes
    rules.py        the judge's rules for those faults; remarks.py adds the endpoints to a verdict
    cleaning.py     removes our data
    adapters/       what the built-in adapters do differently here

`splitbrain sql` shares these, and also servers/endpoints.py (URLs and their passwords) and servers/hazards.py
(the inspection before the first write):

    names.py        the name of our data
    sql_servers/    PostgreSQL and MySQL: how to connect, what to ask, and how to spare their dumps
    undo.py         the record of what a run has still to undo
    leftovers.py    which data is provably ours, and of no live run
"""
