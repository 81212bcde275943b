"""Primary and backup: a key-value store that fails over, and a view service that assigns the roles."""

from .system import PrimaryBackup

__all__ = ["PrimaryBackup"]
