"""An eventually consistent key-value store with session guarantees."""

from .system import EventualKv

__all__ = ["EventualKv"]
