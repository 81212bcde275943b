"""SSH hosts that splitbrain makes of this machine's namespaces, for `splitbrain hosts create` and for tests.

In reading order:

    sshd_hosts.py    a private network with an sshd on each host, and the keys and configuration to log in
    machines.py      gives each host its own files and processes
    bare_system.py   the few programs of a host without Python or servers
    lasting.py       makes hosts that outlive the command, finds them again, and removes them
    keeper.py        the process in which such hosts live
"""
