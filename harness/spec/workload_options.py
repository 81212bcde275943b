"""Chooses the mix of a new run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..workloads.mix import NEWEST, Mix

if TYPE_CHECKING:
    from .run_spec import RunSpec


def with_mix(spec: RunSpec) -> RunSpec:
    """Return a new run with its mix."""
    return replace(spec, mix=Mix(NEWEST))
