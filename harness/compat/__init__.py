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

Old names and old layouts of files are known only here. But a migration can't supply what an old release did
not record, so the judge and the reports allow for missing facts where they use them. `tests/releases` tests
compatibility with every release.

A file without a `version` is of version 1. What each release began to store:

    early 0.1.0   runs with `test.json`; certificates; replay files and fault plans of version 1
    late 0.1.0    runs with `run.json`; replay files and fault plans of version 2; campaigns; `findings.toml`
    0.2.0, 0.3.0  the same, each with a `version`; replay files of version 3; runs of servers, and their TOML
                  files
    0.4.0         also roles, events, lost replies and compose projects in runs and plans; journals of
                  searches; longer IDs of findings
    0.5.0         also each node's starts and exits, and skipped time, in runs; trials in plans and runs
    0.6.0         also readings, files of commands, runs and records of running systems, SQL tables;
                  certificates of predicates and shortfalls

Some forms of the early 0.1.0, and what has replaced them (`moved.py` has the modules and names):

    System.node, nodes, smallest
        `roles = {"server": Role(MyNode, 3, least=1)}`
    System.roles (who leads), availability
        `leaders`, `serves`
    System.invariants and checkers of notes
        `checked_properties` and subclasses of `Property`
    System.bears, one_sided
        `tolerates`, `tolerates_outsiders`
    Bug(node=...)
        `Bug(changes={"server": ...})`
    Node(name, peers, settings), Persist(id, record)
        `Node(me, members)`, `Persist(id, type, text)`
    Fault.check(entry, nodes, roles), Injection(bites=, heals=)
        `check(entry, cluster)`, `took_effect=`, `has_ended=`
    Room(nodes, roles, ...), ClusterView(nodes, roles)
        `Room(cluster, aim, nodes, ...)`, `ClusterView(cluster, leading)`
    History with more than 13 arguments by position
        keywords from `functions` on
    Model.discipline
        `fast`, `explained_by`
    --vacuity; --method zones, queues and the like
        `--sensitivity`; `--method fast`

One thing of early 0.1.0 can't be had beside its form in late 0.1.0: a `Replace` whose records are all
strings. They are taken for JSON text. A model that sets a `discipline` of its own is checked by the general
search. `Draw.lost` decides nothing, since a fault's actions say what it costs, and is 0 in the draws of
built-in faults.
"""
