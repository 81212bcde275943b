"""A fault that makes a server exit by design."""

from splitbrain.faults import Call, Fault, MayExit, in_steps


class Leaves(Fault):
    name, summary = "leaves", "tell n3 to leave"

    def begin(self, entry, view, random):
        return in_steps(entry, view, MayExit("n3"), Call("n3", "leave"))
