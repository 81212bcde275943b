"""Cluster backends: local processes, network namespaces, SSH hosts and the simulator.

All real backends use one class, `ProcessCluster`. It is composed of three parts: how the nodes are launched,
how clients reach them, and on which hosts they are placed. A subclass for each combination of a kind of node
and a backend would have to repeat every feature.
"""
