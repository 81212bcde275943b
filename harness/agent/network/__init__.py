"""Faults of the network, as an agent injects them.

`link_policy.py` says what a fault does to a link, and `strikes.py` which messages it strikes. The supervisor
sets those through the interface in `links.py`, which has one implementation for each kind of node:

    links.py, proxy.py    our own nodes on one machine: a TCP proxy for each directed link
    host_links.py         our own nodes on several hosts: firewall.py, and traffic_control.py or proxies
    server_links.py       unmodified servers: firewall.py, and packet_queue.py for delay.py, tcp_strikes.py
                          and the sweep's tap.py

`aliases.py` finds a host's other addresses. `removed_rules.py` notices rules that something else has removed.
On remote hosts, `ports.py` tells the run's ports from others. `door.py` keeps strangers from the former, and
`bystanders.py` keeps faults from the latter.
"""
