"""Compiles the kernels (`harness/kernels/runtime.py`) when the package is built. It is not installed."""
