"""The store of `copies.py` with an invariant on its messages, and a follower that breaks it."""

from copies import Copies, Copy

from splitbrain.systems import Invariant, Role


class CopiedToDisk(Invariant):
    """A follower confirms only entries that are on its disk."""

    about = "send copied"

    def is_kept(self, claim, disk):
        return len(disk.log) >= claim["count"]

    def explain(self, claim, disk):
        return f"It confirmed {claim['count']}, with {len(disk.log)} on disk."


class CarefulCopy(Copy):
    """The same node, with that rule."""

    checked_invariants = (CopiedToDisk,)


class Careful(Copies):
    """Its nodes meet the invariant."""

    name = "careful-copies"
    roles = {"server": Role(CarefulCopy, 3, least=2)}


class HastyCopy(CarefulCopy):
    """Confirms entries without waiting for its disk."""

    def on_entries(self, src, after_entries, entries):
        for request, operation in entries[len(self.log) - after_entries :]:
            self.persist("entry", request=request, operation=operation)
        self.send(src, "copied", count=len(self.log), after=None)


class Hasty(Copies):
    """Its followers break the invariant."""

    name = "hasty-copies"
    roles = {"server": Role(HastyCopy, 3, least=2)}
