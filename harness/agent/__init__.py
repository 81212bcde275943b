"""The agent: the supervisor and the fault injection that run beside the nodes on each host.

It uses only the standard library and is shipped in one archive with the systems (`archive.py`), so a host
needs nothing but Python 3.11. Its counterpart on the controller is a backend, such as
`splitbrain.backends.local`.
"""
