"""Cluster backends: local processes, network namespaces, SSH hosts and the simulator."""
