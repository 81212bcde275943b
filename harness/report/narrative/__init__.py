"""The story of a simulated run: a timeline in plain sentences.

The story marks messages that are duplicates or stale. A message is stale if its sender or receiver has
restarted since, or if the receiver has already recorded a higher `term`, `ballot`, `epoch`, `view` or
`round`. At each restart the story shows the records that were lost. Long values are shortened, but the part
in which two of them differ is kept.
"""
