"""A primary sends an operation to its backup while its own record is not on disk yet.

Source: rDSN, https://github.com/imzhenyu/rDSN/issues/522

Schedule: the backup stores an operation, which the primary loses in a power cut. The primary gives its place
to a write, which the backup acknowledges as a duplicate. The backup then takes over.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.primary_backup import PrimaryBackup
from splitbrain.systems.primary_backup.server import Server


class Buggy(Server):
    """Makes this mistake."""

    def ask_backup(self) -> None:
        """Let the operations wait for no record."""
        newest = self.newest
        if self.view.active:
            self.newest = None
        super().ask_backup()
        self.newest = newest


class PrimaryBackupCopiedBeforeLogged(PrimaryBackup):
    """The system with this mistake."""

    name = "primary-backup-copied-before-logged"
    roles: ClassVar = {**PrimaryBackup.roles, "server": replace(PrimaryBackup.roles["server"], node=Buggy)}
    bugs = ()
