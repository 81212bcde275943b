"""Carries one run out: deploys it, drives its operations and faults, and records them for `judging/`."""

from ..kernels.runtime import prefer_compiled

prefer_compiled(__name__, __path__)
