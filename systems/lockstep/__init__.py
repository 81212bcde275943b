"""Runs a program in any language as a node, one step at a time. See docs/reference/formats.md."""

from .node import Lockstep

__all__ = ["Lockstep"]
