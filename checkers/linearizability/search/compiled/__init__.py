"""Compiled kernels that search the configuration graph of small state spaces."""
