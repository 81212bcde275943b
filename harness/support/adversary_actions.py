"""Maps the actions of a simulated adversary to faults, for runs and for the store's index."""

FAULTS_OF_ACTION = {
    "drop": ("lossy",),
    "majority": ("partition",),
    "minority": ("partition",),
    "mute": ("partition",),
    "delay": ("reorder",),
    "save": ("reorder",),
    "hold": ("reorder",),
    "copy": ("duplicate", "reorder"),
}
"""The faults that a system must tolerate for each action of an adversary."""
