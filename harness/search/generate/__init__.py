"""Generates a simulation case from a seed: operations, faults and latencies."""
