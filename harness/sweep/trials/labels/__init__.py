"""Names the requests on a connection, without their values: `UPDATE stock SET n = ? WHERE key = ?`.

Each protocol is one module. `connection.py` chooses among them. Nothing here does I/O.
"""
