"""Tests a system that is already running: `splitbrain run postgresql --at URL`.

The manual calls it a *running system*. This package is attached to it, splitbrain is a *guest* there, and the
record of what a run has still to undo is a *visit* (`support/visits.py`).

Each URL is an *endpoint*, and stands in the run as one node. The runner, the clients and the judge are those
of any other run of servers. In reading order:

    settings.py     the endpoints and the faults' commands, from the options to the run's settings
    system.py       the adapter as a guest: no start, no maintenance, and all data under one name
    placement.py    stands in for the agents: it runs the commands, and undoes what is left at the end
    commands.py     runs one fault's commands, and asks its probe
    clients.py      the clients; confinement.py keeps them to the endpoints
    cleaning.py     removes our data

The other modules have the guests of the built-in adapters.
"""
