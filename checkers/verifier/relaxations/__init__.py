"""Relaxations: the operations that a refutation may drop, with proofs of soundness.

The rules, each with what it leaves out of a refutation:

    failed operations        operations that certainly did nothing
    observers                operations that can't change the state, such as reads
    crash ("as": "crashed")  result and return of a completed operation; it may then take effect later, or
                             never
    writes                   a write, delete, applied cas or append, of any outcome, provided that no
                             remaining operation can see its effect
    values                   all operations known to be about some values of a queue or stack, provided that
                             every removal of unknown outcome that goes can't have taken a remaining value
    holds                    acquire and release of a mutex, together, provided that the lock is free at
                             first; each process alternates acquire and release
    adds                     adds to a `grow-set` or `set-full`, provided that no remaining read has the
                             element, it was there at first, or an earlier add of it remains
    elements                 all other elements of a `grow-set`, `set-full` or `list-append`
    keys                     what transactions do with other keys
    future                   operations invoked after this position, provided that operations still open at
                             this position are crashed, or go by another rule
    past                     this operation and all that had returned when it was invoked, provided that it
                             completed and fixes the state; operations that overlap it are crashed, or go by
                             another rule
"""
