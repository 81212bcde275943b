"""KV: a single durable key-value node. It is the simplest system, and the one to read first."""

from .system import KvSystem

__all__ = ["KvSystem"]
