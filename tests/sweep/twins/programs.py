"""The programs of the twins. Each has one bug, which `self.bug` switches on.

A method that `operations` names is called by `POST /NAME/KEY`. `chore` sends the program's most delicate
write for a row that no client cares about, as a periodic task might.
"""

import json
import os
import time
import uuid
from contextlib import suppress
from pathlib import Path
from threading import Timer


class Program:
    operations = ()
    tables = ()
    """Statements, in which `{id}` stands for the type of an ID."""
    races_on_one_key = False
    """Whether the bug needs two requests for the same key at once."""
    gives_numbers = False
    """Whether each result is a number that has only to be unique."""

    def __init__(self, kit, *, bug):
        self.kit = kit
        self.bug = bug

    def set_up(self):
        with self.kit.database() as db:
            db.run("BEGIN")
            db.run("SELECT pg_advisory_xact_lock(1)")
            for statement in self.tables:
                db.run(statement.format(id=self.kit.id_type))
            db.run("COMMIT")


class Invoices(Program):
    """Gives each order its shop's next number. The bug: it reads that without a lock."""

    operations = ("bill",)
    gives_numbers = True
    tables = (
        "CREATE TABLE IF NOT EXISTS shops (id {id} PRIMARY KEY, name text UNIQUE, last int DEFAULT 0)",
        "CREATE TABLE IF NOT EXISTS orders AS SELECT name, id AS shop FROM shops LIMIT 0",
        "INSERT INTO shops (name) VALUES ('ours'), ('spare') ON CONFLICT DO NOTHING",
    )
    write = "UPDATE shops SET last = %s WHERE id = %s"

    def bill(self, key):
        with self.kit.database() as db:
            place = "INSERT INTO orders SELECT %s::text, id FROM shops WHERE name = 'ours' RETURNING shop"
            [(shop,)] = db.run(place, key)
            db.run("BEGIN")
            [(last,)] = db.run("SELECT last FROM shops WHERE id = %s" + " FOR UPDATE" * (not self.bug), shop)
            db.run(self.write, last + 1, shop)
            db.run("COMMIT")
        return last + 1

    def chore(self):
        with self.kit.database() as db:
            [(shop, last)] = db.run("SELECT id, last FROM shops WHERE name = 'spare'")
            db.run(self.write, last + 1, shop)


class Payments(Program):
    """Records a payment, and tries again after an error. The bug: its ticket need not be unique."""

    operations = ("pay",)

    @property
    def tables(self):
        unique = "" if self.bug else "UNIQUE"
        return (f"CREATE TABLE IF NOT EXISTS payments (id {{id}}, key text, ticket text {unique})",)

    def pay(self, key):
        ticket = uuid.uuid4().hex
        for _ in range(2):
            with suppress(Exception), self.kit.database() as db:
                self.kit.insert(db, "payments", key=key, ticket=ticket)
                break
        with self.kit.database() as db:
            return db.run("SELECT count(*) FROM payments WHERE ticket = %s", ticket)[0][0]

    def chore(self):
        with self.kit.database() as db:
            self.kit.insert(db, "payments", key="probe", ticket=uuid.uuid4().hex)


class Parcels(Program):
    """Ships an order that was created and then paid. The bug: it checks and sets the state in two steps."""

    operations = ("create", "pay", "ship")
    races_on_one_key = True
    tables = ("CREATE TABLE IF NOT EXISTS parcels (id {id}, key text UNIQUE, state text)",)
    change = "UPDATE parcels SET state = %s WHERE key = %s AND state = ANY(%s) RETURNING id"

    def create(self, key):
        with self.kit.database() as db:
            db.run("INSERT INTO parcels (key, state) VALUES (%s, 'new') ON CONFLICT DO NOTHING", key)
        return True

    def pay(self, key):
        with self.kit.database() as db:
            return bool(db.run(self.change, "paid", key, ["new"]))

    def ship(self, key):
        with self.kit.database() as db:
            if not db.run("SELECT id FROM parcels WHERE key = %s AND state = 'paid'", key):
                return False
            return bool(db.run(self.change, "shipped", key, ["paid", "shipped"] if self.bug else ["paid"]))

    def chore(self):
        self.create("probe")
        with self.kit.database() as db:
            db.run(self.change, "new", "probe", ["new"])


class Jobs(Program):
    """A worker on a table of jobs, which it leases. The bug: it marks a job as done before it does it."""

    operations = ("submit",)
    tables = (
        "CREATE TABLE IF NOT EXISTS jobs (id {id}, name text UNIQUE, done bool, until timestamptz)",
        "INSERT INTO jobs (name, done) VALUES ('probe', true) ON CONFLICT DO NOTHING",
    )
    lease = """UPDATE jobs SET until = now() + interval '2 s' WHERE id = (SELECT id FROM jobs WHERE NOT done
        AND (until IS NULL OR until < now()) LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, name"""
    finish = "UPDATE jobs SET done = true WHERE id = %s"

    def submit(self, job):
        with self.kit.database() as db:
            self.kit.insert(db, "jobs", name=job, done=False)

    def work(self):
        with self.kit.database() as db:
            while True:
                for number, name in db.run(self.lease):
                    job = self.kit.original(name)
                    if self.bug:
                        db.run(self.finish, number)
                    with Path(os.environ["SPLITBRAIN_EVENTS"]).open("a", encoding="utf-8") as events:
                        events.writelines(
                            json.dumps({"kind": kind, "job": job}) + "\n" for kind in ("job-start", "job-end")
                        )
                    if not self.bug:
                        db.run(self.finish, number)
                time.sleep(0.1)

    def chore(self):
        with self.kit.database() as db:
            db.run(self.finish, db.run("SELECT id FROM jobs WHERE name = 'probe'")[0][0])


class Tickets(Program):
    """Draws numbers from a counter in Redis. The bug: it reads the counter and sets it in two steps."""

    operations = ("draw",)
    gives_numbers = True

    def set_up(self):
        pass

    def draw(self, key, counter="counter:tickets"):
        with self.kit.redis() as client:
            client.pipeline().sadd("visitors", key).expire("visitors", 3600).execute()
            if not self.bug:
                return client.incr(counter)
            number = int(client.get(counter) or 0) + 1
            client.set(counter, number)
        return number

    def chore(self):
        self.draw("probe", "counter:probes")


class Stamps(Tickets):
    """Answers at once with a key's numbers, and draws another in the background. The bug is the same."""

    operations = ("stamp",)
    gives_numbers = False

    def stamp(self, key):
        with self.kit.redis() as client:
            numbers = [int(number) for number in client.lrange(f"stamps:{key}", 0, -1)]
        Timer(0.1, self.add, [key]).start()
        return numbers

    def add(self, key):
        number = self.draw(key, f"counter:{key}")
        with self.kit.redis() as client:
            client.rpush(f"stamps:{key}", number)
