"""Executes one run: operations, faults, recording, sanity checks and the verdict."""
