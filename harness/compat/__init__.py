"""Keeps working what was written against an earlier release, and what an earlier release stored.

Programs:

    moved          the table of modules, names and flags that have another place now
    forwarding     the import hook that follows the table and warns
    signatures     classes that kept their name and took other arguments
    old_systems    systems, seeded bugs and checkers of notes as the first release described them
    old_names      small functions of the first release that nothing replaces one to one

Stored files are migrated when they are read, and never rewritten:

    versions       refuses what a newer splitbrain wrote
    runs, verdicts, certificates, replays, plans, findings     one module for each format

Nothing else in splitbrain knows the old forms. `tests/releases` holds every release to its record.
"""
