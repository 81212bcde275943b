"""Names the requests on a connection, without their values: `UPDATE stock SET n = ? WHERE key = ?`.

Each protocol is one module. `connection.py` chooses among them. Nothing here does I/O.

Parameters, bodies, headers and passwords are never stored. A part of a key or path is kept if it is plain
words, so `user:alice` stays as it is, unless `alice` is the operation's key. Requests that are written
together, such as a pipeline, are one step, and so is all from Redis's `MULTI` to its `EXEC`. A fault at a
reply strikes when the request has taken effect.

A request counts as one that may write, unless it is known not to, as `GET` is, or its reply shows that it
changed nothing, as `UPDATE 0` does.
"""
