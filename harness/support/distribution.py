"""Tells the files of the Linux distribution from those of the user."""

import re

DISTRIBUTION = re.compile(r"/(usr(?!/local|/src)|s?bin|lib\w*)(/|$)")
"""The paths that belong to a machine's package manager."""
