"""The process runtime: drives one node as a real process.

Standard library only, so that it runs on any host with Python 3.11 from one zipapp. A supervisor
starts it, writes the configuration on its standard input, and reads its control lines.

It is one thread with group commit. Unsynced bytes wait in a shared mapping, so a power cut needs no
privileges. Each connection begins with a token for its name, and lines are limited to 1 MiB from clients and
64 MiB from peers. A trigger stops the node between two effects, which is how a fault hits a window one
message wide. It can't fire in a node's first step.

Coroutines as handlers were rejected: a crash between two awaits leaves no state to inspect. So was asyncio,
which costs two to three times as much for each message as `selectors`, and can't share its loop with the
simulator.
"""
