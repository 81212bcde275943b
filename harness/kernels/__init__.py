"""The runtime of compiled kernels, and the data structures that kernels share."""
