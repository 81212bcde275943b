"""The runtime of compiled kernels, and the data structures that kernels share.

Numba was rejected for its size and warm-up, and Cython's pure-Python mode because it needs Cython at run
time.

The path of a simulated message is compiled too. Times stay Python numbers, so a compiled run equals an
uncompiled one. A package with a changed module runs as plain Python until the next build. Nodes and clients
are never compiled, since `explain` traces a node's lines and the watchdog looks for the frames of both.
"""
