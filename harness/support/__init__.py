"""Utilities that know nothing of distributed systems: typed JSON, random streams, workers, the terminal."""

from ..kernels.runtime import prefer_compiled

prefer_compiled(__name__, __path__)
