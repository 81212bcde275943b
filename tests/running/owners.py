"""Running systems as their owners have them: with a replica, and an application that writes all the time."""

import base64
import json
import subprocess
import threading
import urllib.request
from collections.abc import Callable, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import NamedTuple

from tests.servers.own_servers import (
    PASSWORD,
    MariaDB,
    MySQL,
    PostgreSQL,
    Redis,
    eventually,
    free_port,
    until,
)

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
SECRET_KEY = "a-secret-key"
ESTABLISHED, ABANDONED = "01", "08"
"""States of TCP. In the second, CLOSE_WAIT, the client has gone and the server holds on."""


class Owner(NamedTuple):
    urls: Sequence[str]
    write: Callable[[int], object]
    """Stores a number, as the owner's application."""
    copied: Callable[[], int]
    """Returns the last number that has reached the replica."""
    catalogue: Callable[[], object]
    """Returns the names of all that the servers hold."""
    dump: Sequence[object] = ()
    """The command of a backup."""


@contextmanager
def working(owner):
    """Run the owner's application during a block. It must get no error, and the replica must keep up."""
    is_over = threading.Event()
    written = []
    errors = []

    def work():
        for number in count(1):
            try:
                owner.write(number)
                written.append(number)
            except Exception as error:  # noqa: BLE001  of any client library
                errors.append(error)
            if is_over.wait(0.05):
                return

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
    assert not errors
    eventually(lambda: owner.copied() == written[-1])


@contextmanager
def backing_up(command):
    """Make one backup after the other during a block, and yield the errors of those that fail."""
    is_over = threading.Event()
    errors = []

    def work():
        while command:
            done = subprocess.run(
                command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False
            )
            errors.extend([done.stderr] if done.returncode else [])
            if is_over.wait(0.3):
                return

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield errors
    finally:
        is_over.set()
        thread.join()


def connections_to(urls, states):
    """Count the servers' ends of connections to some endpoints."""
    ports = {int(url.rpartition(":")[2].partition("/")[0]) for url in urls}
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return sum(int(row[1].partition(":")[2], 16) in ports and row[3] in states for row in rows)


def postgresql(own):
    import psycopg

    primary = PostgreSQL(own)
    primary.ask(
        "CREATE TABLE orders AS SELECT 0 AS n; CREATE ROLE shop LOGIN; ALTER TABLE orders OWNER TO shop"
    )
    urls = [primary.url, primary.standby()]
    first, second = (own.enter(psycopg.connect(url, autocommit=True)) for url in urls)
    eventually(lambda: first.execute("SELECT state FROM pg_stat_replication").fetchone() == ("streaming",))
    return Owner(
        [url.replace("test@", f"ann:{PASSWORD}@") for url in urls],
        lambda number: first.execute("UPDATE orders SET n = %s", (number,)),
        lambda: second.execute("TABLE orders").fetchone()[0],
        lambda: [db.execute("SELECT relname FROM pg_class ORDER BY 1").fetchall() for db in (first, second)],
        primary.dump(primary.url.replace("test@", "shop@")),
    )


def replicated_mariadb(own, *of_replica):
    logged = ["--log-bin=bin", "--binlog-format=ROW", "--innodb-flush-log-at-trx-commit=2"]
    primary = MariaDB(own, "primary", "--server-id=1", *logged)
    replica = MariaDB(own, "replica", "--server-id=2", *logged, *of_replica)
    replica.follow(primary)
    primary.ask("CREATE TABLE orders (n int); INSERT INTO orders VALUES (0)")
    eventually(lambda: replica.ask("SELECT n FROM orders") == "0")
    return primary, replica


def mariadb(own):
    import pymysql

    primary, replica = replicated_mariadb(own, "--read-only")
    db = own.enter(
        pymysql.connect(host="127.0.0.1", port=primary.port, user="ann", database="test", autocommit=True)
    )
    return Owner(
        [primary.url, replica.url],
        lambda number: db.query(f"UPDATE orders SET n = {number}"),
        lambda: int(replica.ask("SELECT n FROM orders")),
        # A write of the replica's own would give it a second GTID position.
        lambda: [
            each.ask("SHOW TABLES; SELECT LOCATE('-2-', @@gtid_binlog_state)") for each in (primary, replica)
        ],
        primary.client("mariadb-dump", "--single-transaction", "test"),
    )


def mysql(own):
    """The replica has the default settings, so it takes writes. Our account may list its sources."""
    import pymysql

    gtids = ("--gtid-mode=ON", "--enforce-gtid-consistency=ON")
    primary, replica = (MySQL(own, f"s{number}", f"--server-id={number}", *gtids) for number in (2, 1))
    replica.follow(primary)
    primary.ask("CREATE TABLE orders (n int); INSERT INTO orders VALUES (0)")
    eventually(lambda: replica.ask("SELECT n FROM orders") == "0")
    login = {"user": "ann", "password": PASSWORD, "database": "test"}
    db = own.enter(pymysql.connect(host="127.0.0.1", port=primary.port, autocommit=True, **login))
    return Owner(
        [primary.url, replica.url],
        lambda number: db.query(f"UPDATE orders SET n = {number}"),
        lambda: int(replica.ask("SELECT n FROM orders")),
        lambda: [
            primary.ask("SHOW TABLES"),
            replica.ask("SHOW TABLES; SELECT LOCATE(@@server_uuid, @@gtid_executed)"),
        ],
        primary.client("mysqldump", "--single-transaction", "--set-gtid-purged=OFF", "test"),
    )


def redis(own, program="redis-server"):
    primary = Redis(own, "--repl-diskless-sync-delay", "0", program=program)
    following = ["--replicaof", "127.0.0.1", str(primary.port), "--replica-read-only", "no"]
    replica = Redis(own, *following, program=program)
    primary.db.set("orders", 0)
    eventually(lambda: replica.db.get("orders"))
    return Owner(
        [primary.url, replica.url],
        lambda number: primary.db.set("orders", number),
        lambda: int(replica.db.get("orders")),
        lambda: [each.db.keys() for each in (primary, replica)],
    )


def valkey(own):
    return redis(own, "valkey-server")


def etcd_members(own, count, *settings):
    urls, peers = ([f"http://127.0.0.1:{free_port()}" for _ in range(count)] for _ in range(2))
    cluster = ",".join(f"m{number}={peer}" for number, peer in enumerate(peers))
    for number, (url, peer) in enumerate(zip(urls, peers, strict=True)):
        own.start(
            int(url.rpartition(":")[2]), "etcd", "--name", f"m{number}", "--listen-client-urls", url,
            "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", cluster, *settings, stop=9,
        )  # fmt: skip
    for url in urls:
        until(lambda url=url: ask_etcd(url, "range", key="orders"))
    return urls


def ask_etcd(url, call, **fields):
    body = {name: base64.b64encode(value.encode()).decode() for name, value in fields.items()}
    with DIRECT.open(f"{url}/v3/kv/{call}", json.dumps(body).encode(), timeout=30) as answer:
        found = json.load(answer).get("kvs", ())
    return {base64.b64decode(each["key"]): base64.b64decode(each["value"]) for each in found}


def etcd(own):
    urls = etcd_members(own, 2)
    ask_etcd(urls[0], "put", key="orders", value="0")
    return Owner(
        urls,
        lambda number: ask_etcd(urls[0], "put", key="orders", value=str(number)),
        lambda: int(ask_etcd(urls[1], "range", key="orders")[b"orders"]),
        lambda: list(ask_etcd(urls[1], "range", key="\0", range_end="\0")),
    )


def mongod(own, name, *settings):
    from pymongo import MongoClient

    port = free_port()
    own.run("mkdir", "-p", name)
    options = ["--bind_ip", "127.0.0.1", "--port", str(port), "--dbpath", name, "--logpath", f"{name}.log"]
    process = own.start(
        port, "mongod", *options, "--nounixsocket", "--wiredTigerCacheSizeGB=0.25", *settings, stop=9
    )
    client = own.enter(MongoClient("127.0.0.1", port, directConnection=True, maxPoolSize=1))
    return f"127.0.0.1:{port}", client, process


def mongodb(own):
    (first, primary, _), (second, secondary, _) = (
        mongod(own, name, "--replSet=rs", "--oplogSize=64") for name in "ab"
    )
    members = [{"_id": 0, "host": first}, {"_id": 1, "host": second, "priority": 0}]
    primary.admin.command("replSetInitiate", {"_id": "rs", "members": members})
    eventually(lambda: primary.shop.orders.replace_one({}, {"n": 0}, upsert=True))
    eventually(secondary.shop.orders.find_one)
    return Owner(
        [f"mongodb://{first}/shop", f"mongodb://{second}/shop"],
        lambda number: primary.shop.orders.replace_one({}, {"n": number}),
        lambda: secondary.shop.orders.find_one()["n"],
        lambda: [each.shop.list_collection_names() for each in (primary, secondary)],
    )


def minio(own):
    """Return the URL of a store, without a bucket, and a client."""
    from botocore.config import Config
    from botocore.session import Session

    port = free_port()
    variables = [f"MINIO_{name}=off" for name in ("UPDATE", "BROWSER", "CALLHOME_ENABLE")]
    variables += [
        "MINIO_CI_CD=1",
        "MINIO_ROOT_USER=ann",
        f"MINIO_ROOT_PASSWORD={SECRET_KEY}",
        f"HOME={own.folder}",
    ]
    own.start(
        port,
        "env",
        *variables,
        "minio",
        "server",
        "--quiet",
        "--address",
        f"127.0.0.1:{port}",
        "data",
        stop=9,
    )
    db = Session().create_client(
        "s3", "us-east-1", endpoint_url=f"http://127.0.0.1:{port}", aws_access_key_id="ann",
        aws_secret_access_key=SECRET_KEY, config=Config(proxies={}, defaults_mode="legacy"),
    )  # fmt: skip
    own.at_exit(db.close)
    until(db.list_buckets, Exception)
    return f"http://ann:{SECRET_KEY}@127.0.0.1:{port}", db


def keys_in(db, bucket):
    found = db.list_object_versions(Bucket=bucket)
    uploads = db.list_multipart_uploads(Bucket=bucket).get("Uploads", ())
    return {each["Key"] for each in (*found.get("Versions", ()), *found.get("DeleteMarkers", ()), *uploads)}


def s3(own):
    """A bucket with versions. A replicated one is refused, so this owner reads from the same bucket."""
    url, db = minio(own)
    db.create_bucket(Bucket="shop")
    db.put_bucket_versioning(Bucket="shop", VersioningConfiguration={"Status": "Enabled"})
    db.put_object(Bucket="shop", Key="orders", Body=b"0")
    return Owner(
        [f"{url}/shop"],
        lambda number: db.put_object(Bucket="shop", Key="orders", Body=str(number).encode()),
        lambda: int(db.get_object(Bucket="shop", Key="orders")["Body"].read()),
        lambda: keys_in(db, "shop"),
    )
