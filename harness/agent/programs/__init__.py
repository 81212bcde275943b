"""Runs nodes that are programs speaking Maelstrom's protocol on standard input and output.

The programs are children of the supervisor, which is also their network: it reads each one's output and
writes it to the standard input of the receiver. No other process is involved. On several hosts, the
supervisors pass messages on to each other (`relay.py`).

A runtime for each node and a proxy for each link were rejected: they would put three processes between two
nodes, and could not reorder messages.
"""
