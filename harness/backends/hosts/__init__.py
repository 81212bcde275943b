"""The SSH backend: runs the nodes on several hosts, with one agent (`harness/agent`) on each.

The controller logs in once to each host, uploads the agent, and then talks to it over the standard streams of
that one command. The agent starts the nodes and carries out the faults. A host needs only sshd.

In reading order:

    placement.py            the entry point: places the nodes on the hosts, and starts a cluster there
    inventory.py            which hosts the user has named
    logins.py, remote.py    logging in to all hosts at once; the connection to one agent
    transport.py            how a command is started on a host: over SSH, or in a namespace of this machine
    ssh.py, ssh_config.py   the user's OpenSSH configuration, and which client can follow it
    paramiko_login.py       the default client: host keys and user keys by OpenSSH's rules
    paramiko_transport.py   its streams
    clocks.py               the offset of each host's clock, with error bounds

What is put on a host:

    portable_python.py      this machine's Python, if the host has none
    supplies.py, bundle.py  which of the user's files a run needs there
    host_copies.py          where a host's nodes may see other files than those
    packages.py             what has to be installed
    supplier.py             looks at the hosts, installs and uploads

`failures.py` explains why a host is unusable, and `admin.py` checks and cleans hosts outside of runs.
`made/` makes hosts of this machine's namespaces.
"""
