"""The plain way to do all that a twin's program does besides its logic. A disguise overrides a part."""

import os
from contextlib import closing, contextmanager
from http.server import ThreadingHTTPServer

import psycopg
import redis


class Database:
    """A connection in autocommit mode. `run` takes `%s` for each value, and returns the rows."""

    def __init__(self, host, port, **options):
        self.connection = psycopg.connect(
            host=host, port=port, user="app", dbname="postgres", autocommit=True, **options
        )

    def run(self, statement, *values):
        cursor = self.connection.execute(statement, values or None)
        return cursor.fetchall() if cursor.description else []

    def close(self):
        self.connection.close()


class Kit:
    """What a program uses. Each node has one."""

    id_type = "serial"
    """The type of the column `id` in each table, with its default."""
    nodes = 2
    """How many nodes run the program."""
    flags = ()
    """More flags for `splitbrain explore`."""
    server = ThreadingHTTPServer

    def begin(self, program):
        """Do something once the tables exist, before the node serves."""

    def address(self, port):
        """Return the host and the port at which the database or Redis is reached."""
        return os.environ["STORE"], port

    def connect(self):
        """Return a new connection to PostgreSQL."""
        return Database(*self.address(5432), prepare_threshold=None)

    @contextmanager
    def database(self):
        """Yield a connection to PostgreSQL for some statements."""
        with closing(self.connect()) as db:
            yield db

    @contextmanager
    def redis(self):
        """Yield a client of Redis for some commands."""
        with redis.Redis(*self.address(6379), retry=None) as client:
            yield client

    def insert(self, db, table, **row):
        """Add a row to a table."""
        places = ", ".join(["%s"] * len(row))
        db.run(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({places})", *row.values())

    def perform(self, operation, key):
        """Call a program's operation, and return its result."""
        return operation(key)

    def original(self, key):
        """Return a key that was read from the database, as the client gave it."""
        return key

    def answer(self, out, status, body):
        """Write an HTTP response."""
        out.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))
