"""The agent: the supervisor and the fault injection that run beside the nodes on each host.

It uses only the standard library and is shipped in one archive with the systems (`archive.py`), so a host
needs nothing but Python 3.11. Its counterpart on the controller is a backend, such as
`splitbrain.backends.local`.

It arrives over the single SSH connection. Fabric and Ansible were rejected because they run commands and hold
no conversation. Locally, the end of a pipe tells the agent that the controller died; heartbeats would end
healthy runs on a busy machine. Remote hosts use a lease.
"""
