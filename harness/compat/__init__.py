"""Backward compatibility with programs and stored files of earlier releases.

Programs:

    moved          the table of moved and renamed modules, names and flags
    forwarding     the import hook that follows the table and warns
    signatures     classes that kept their name and took other arguments
    old_systems    systems, seeded bugs and checkers of notes as the first release described them
    old_models     tuples of model classes
    old_names      small functions of the first release that have no direct replacement

Stored files are migrated when they are read, and never rewritten:

    versions       rejects files written by a newer splitbrain
    runs, verdicts, certificates, replays, plans, findings     one module for each format

Nothing else in splitbrain knows the old forms. `tests/releases` tests compatibility with every release.
"""
