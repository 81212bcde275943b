"""The simulated cluster: the same nodes, clients and fault plans in one thread and virtual time."""

from ...kernels.runtime import prefer_compiled

prefer_compiled(__name__, __path__)
