"""Test an unmodified server with its own client library: subclass `Servers`. docs/servers.md is the guide.

Your adapter needs a method for each operation of its workloads:

    register         `read(db, key)` returns an integer or `None`; `write(db, key, value)`;
                     `cas(db, key, old, new)` returns whether it swapped
    read-write       `read` and `write`
    kv               `get`, `put`, `append`, `cas`, `delete`, on strings. `old` is `None` for an absent key
    list-append, rw-register, long-fork
                     `txn(db, key, steps)` returns the steps with their reads filled in. `key` names a group
                     of transactions. Every group uses the same keys in its steps, so store each value under
                     both `key` and the step's key
    bank             `transfer(db, key, move)` with `{"from", "to", "amount"}`; `read(db, key, accounts)`
                     returns each account's balance, and must read them all at one moment. Each `key` is a
                     bank, with the accounts `a0`, `a1` and so on. Balances begin at 0 and may be negative
    plain-bank       `transfer`, which may return `False` to refuse, as for an overdraft;
                     `balance(db, key, account)`, or else `read`, which need not be atomic. With
                     `open_account(db, key, account, balance)` each account is opened with 100. Otherwise it
                     begins with what it holds
    set              `add(db, key, value)`; `final_read(db, key)` returns a list of all values
    set-full         the same. `final_read` also serves the reads during the run, unless there is a
                     `set_full_read`
    predicates       `predicates_txn(db, key, steps)` returns the steps with their results.
                     `splitbrain.servers.sql_rows.run_steps` sends them as SQL
    queue            `enqueue(db, key, value)`; `dequeue(db, key)` returns a value, or `None` if it is empty;
                     `final_dequeue = dequeue`
    lock             `acquire(db, key)` returns whether it got the lock; `release(db, key)`; `read` and
                     `write` of what it guards
    any other        `f(db, key, value)`, with `_` for `-` in the name. A key or value that is `None` is left
                     out
    background-jobs  `submit(db, job)` puts the job with that name into the queue
    watch            `put(db, key, value)` and `delete(db, key)` return the revision of the change, or `None`
                     if there was nothing to delete. `watch(db, start=None)` yields `(revision, key, value)`
                     for each change of a key under `watch/`, with `None` as the value of a deletion. It may
                     raise `Compacted`
    lease            `grant(db, key, ttl)` creates the key with a lease, and returns the lease's ID.
                     `renew(db, key, lease)` returns whether the lease was still alive.
                     `revoke(db, key, lease)` ends it. `leased_keys(db)` lists the keys under `lease/`, and
                     must be linearizable
    objects          subclass `splitbrain.servers.s3.S3Servers`, and give it `port`, `start`, and the
                     `access_key` and `secret_key` that the server is started with

What a method returns is recorded as the operation's result. If it returns `None`, the value that it was
called with is recorded instead. If two workloads need different methods for an operation of the same name,
put the workload's name in front: if you define `lock_read`, the workload `lock` calls it instead of `read`.

Each client has its own `db`, which is whatever `connect` returned. Keep a client's state, such as its locks
and its open transaction, on that object. What your methods print goes to `nodes/clients.log` in the run's
folder.

If your queue delivers unacknowledged messages again, a dequeue that timed out can't have removed a message.
So let your `dequeue` raise `Failed` after a timeout. Otherwise the checker has to assume that each such
dequeue may have taken a message, and can miss that the queue has lost one.

To test a compose project with operations of your own, set `compose = "compose.yaml"` in your adapter, and
leave out `start`. Clients then connect to the services that expose `port`, or to the services that you name
in `clients_use`.
"""

from functools import partial
from typing import TYPE_CHECKING

from splitbrain.systems.renamed import refuse_class

from ..judging.known_symptoms import KnownSymptom
from .adapter import Aborted, Failed, ServerNode, Servers, maintenance
from .roles import ServerRole, fault, hook
from .streams import Compacted

__all__ = [
    "Aborted",
    "Compacted",
    "Failed",
    "KnownSymptom",
    "ServerNode",
    "ServerRole",
    "Servers",
    "fault",
    "hook",
    "maintenance",
]

if not TYPE_CHECKING:  # or a type checker would accept any misspelt name
    __getattr__ = partial(refuse_class, __name__)
