"""Cluster backends: local processes, network namespaces, SSH hosts and the simulator.

One `ProcessCluster` is made of launches, clients and a placement. Subclasses for each pair of kind and place
were rejected, since every feature then needs all of them.
"""
