"""The views of `primary-backup-on-raft`, whose decisions are committed some time after they are made."""

from splitbrain.systems.primary_backup.on_raft import ReplicatedViews
from splitbrain.systems.primary_backup.view_service import View, first_view


def test_a_primary_is_not_appointed_if_another_pair_has_served_since_it_was_chosen():
    views = ReplicatedViews(first_view(["a", "b", "c"]))
    second = View(2, True, "a", "c")
    for view in (second._replace(active=False), second, View(3, False, "b", "a")):
        views.apply(view._asdict(), 0)
    assert views.newest == second
    views.apply(View(3, False, "c", "b")._asdict(), 0)
    assert views.newest.primary == "c"
