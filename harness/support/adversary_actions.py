"""What the actions of a simulated adversary amount to, for runs and for the index of stored ones."""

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
