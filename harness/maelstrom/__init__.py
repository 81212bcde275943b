"""Programs written for Maelstrom: its workloads, its clients, and the system that an executable is.

The network and the services are in `agent/programs`. See docs/maelstrom.md.

What the user is told if a program does one of these:

    prints a line that is no message
        the node, the line, and what was expected (exit code 64 during start-up, else 2)
    ends or stays silent before init_ok
        its exit code and the end of its standard error (exit code 64)
    answers a kind of request with error 10, or ends at it, before any node has served one
        the request; the run stops undecided (exit code 2)
    sends a malformed reply, or never succeeds at a type of request
        the reply, or the type (exit code 2)
    ends later
        the violation CRASH, with its exit code and the end of its standard error (exit code 1)

Nodes are always named from `n0`, except in a `Program` class. `--rate 0` and `--log-net-send` have no
equivalent. Services, latency, topologies and message counts exist only where all nodes are programs, and
there are no clock faults or hostile clients.
"""
