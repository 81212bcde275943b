"""The view service takes a primary's word that the backup follows, without checking which view it is about.

Source: Elasticsearch, whose master took a shard for started on a request from an earlier primary term,
https://github.com/elastic/elasticsearch/pull/37899

Schedule (partitions and a late message): a write is acknowledged, and a ping of server1 is delayed. server2
is cut off, and view 2 makes server3 the backup. The old ping arrives and activates view 2, although server3
has nothing. Then server1 is cut off and server2 returns. server3 becomes primary, and a read misses
the write.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.primary_backup import PrimaryBackup
from splitbrain.systems.primary_backup.view_service import ViewService


class StaleReady(ViewService):
    """Checks who sent a ping, but not in which view."""

    def on_ping(self, src: str, number: int, paired: bool) -> None:  # noqa: FBT001  a field of the message
        """Take any ping for one of the newest view (removes: a ping counts only for its own view)."""
        del number
        super().on_ping(src, self.views.newest.number, paired)


class PrimaryBackupStaleReady(PrimaryBackup):
    """Primary and backup with this mistake."""

    name = "primary-backup-stale-ready"
    roles: ClassVar = {
        **PrimaryBackup.roles,
        "view_service": replace(PrimaryBackup.roles["view_service"], node=StaleReady),
    }
    bugs = ()
