"""Leaderless atomic registers over majority quorums: any replica serves reads and writes."""

from .system import QuorumKv

__all__ = ["QuorumKv"]
