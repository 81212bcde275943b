"""Checks Raft's invariants against its nodes' notes."""
