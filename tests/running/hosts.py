"""Servers as their owners run them: on loopback, with a password, TLS and data that is not ours."""

import base64
import json
import os
import ssl
import subprocess
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from tests.servers.own_servers import PASSWORD, free_port, until

LOOKALIKE = "splitbrain_notes"
"""A name of the owner's."""


class Host(NamedTuple):
    url: str
    """With the password."""
    contents: Callable[[], object]

    @property
    def public(self):
        return self.url.replace(f":{PASSWORD}@", "@").replace("//@", "//")


def certificate(own):
    own.run(
        *("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"),
        *("-keyout", "private.key", "-out", "public.crt", "-subj", "/CN=test", "-days", "2"),
        *("-addext", "subjectAltName=IP:127.0.0.1"),
    )
    return own.folder / "public.crt", own.folder / "private.key"


def output(*command, **options):
    return subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL, **options)


def postgresql(own):
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    port = free_port()
    (cert, key) = certificate(own)
    own.run(programs / "initdb", "--no-sync", "--auth=trust", "--username=owner", "data")
    (own.folder / "data/pg_hba.conf").write_text(
        "host all owner all trust\nhostssl all all all scram-sha-256"
    )
    options = ["-h", "127.0.0.1", "-p", str(port), "-k", "", "-l", "--fsync=off"]
    own.start(
        port,
        programs / "postgres",
        "-D",
        "data",
        *options,
        f"--ssl-cert-file={cert}",
        f"--ssl-key-file={key}",
    )

    def ask(statement):
        return output("psql", "-XAtc", statement, f"postgresql://owner@127.0.0.1:{port}/postgres")

    until(lambda: ask("SELECT 1"))
    ask(
        f"CREATE ROLE ann LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE bob LOGIN PASSWORD '{PASSWORD}'; "
        f"GRANT ALL ON SCHEMA public TO ann; SET ROLE ann; "
        f"CREATE TABLE {LOOKALIKE} (); CREATE TABLE cells AS SELECT 7"
    )
    everything = "SELECT relname FROM pg_class ORDER BY 1; TABLE cells; TABLE pg_file_settings"
    url = f"postgresql://ann:{PASSWORD}@127.0.0.1:{port}/postgres?sslmode=verify-full&sslrootcert={cert}"
    return Host(url, lambda: ask(everything))


def mariadb(own):
    port = free_port()
    (cert, key) = certificate(own)
    socket = f"--socket={own.folder}/socket"
    storage = ["--no-defaults", f"--datadir={own.folder}/data", "--innodb-log-file-size=8M"]
    own.run("mariadb-install-db", *storage, "--skip-name-resolve", "--auth-root-authentication-method=normal")
    options = ["--bind-address=127.0.0.1", f"--port={port}", f"--ssl-cert={cert}", f"--ssl-key={key}"]
    own.start(port, "/usr/sbin/mariadbd", *storage, *options, socket, "--skip-name-resolve", stop=15)

    def ask(statement):
        return output("mariadb", "--no-defaults", socket, "-uroot", "-e", statement, "test")

    until(lambda: ask("SELECT 1"))
    ask(
        f"CREATE USER ann IDENTIFIED BY '{PASSWORD}' REQUIRE SSL; GRANT ALL ON test.* TO ann; "
        f"CREATE TABLE {LOOKALIKE} (a int); CREATE TABLE cells AS SELECT 7"
    )
    url = f"mariadb://ann:{PASSWORD}@127.0.0.1:{port}/test?ssl_ca={cert}&ssl_verify_identity=true"
    return Host(url, lambda: ask("SHOW TABLES; SELECT * FROM cells; SELECT @@GLOBAL.tx_isolation"))


def etcd(own):
    port = free_port()
    (cert, key) = certificate(own)
    peer = f"http://127.0.0.1:{free_port()}"
    url = f"https://127.0.0.1:{port}"
    own.start(
        *(
            port,
            "etcd",
            "--listen-client-urls",
            url,
            "--advertise-client-urls",
            url,
            "--listen-peer-urls",
            peer,
        ),
        *("--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"),
        *("--cert-file", cert, "--key-file", key, "--bcrypt-cost", "4"),
    )
    tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=cert))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)
    headers = {}

    def ask(path, **body):
        with opener.open(
            urllib.request.Request(f"{url}/v3/{path}", json.dumps(body).encode(), headers)
        ) as reply:
            return json.load(reply)

    for name in ("ready", "k0", LOOKALIKE):
        until(lambda name=name: ask("kv/put", key=base64.b64encode(name.encode()).decode(), value="Nw=="))
    ask("auth/user/add", name="root", password=PASSWORD)
    ask("auth/user/grant", user="root", role="root")
    ask("auth/enable")
    headers["Authorization"] = ask("auth/authenticate", name="root", password=PASSWORD)["token"]
    return Host(
        f"https://root:{PASSWORD}@127.0.0.1:{port}?cacert={cert}",
        lambda: ask("kv/range", key="AA==", range_end="AA==")["kvs"],
    )


def redis(own, program="redis-server"):
    import redis

    port = free_port()
    (cert, key) = certificate(own)
    own.start(
        *(port, program, "--bind", "127.0.0.1", "--port", "0", "--tls-port", str(port), "--save", ""),
        *("--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no", "--logfile", "log"),
        *("--user", "ann", "on", f">{PASSWORD}", "~*", "+@all", "--user", "default", "off"),
        *("--user", "bob", "on", f">{PASSWORD}", "~*", "+@read", "+@connection"),
    )
    url = f"rediss://ann:{PASSWORD}@127.0.0.1:{port}/0?ssl_ca_certs={cert}"

    def contents():
        with redis.from_url(url) as db:
            return {name: db.dump(name) for name in db.scan_iter()}

    with redis.from_url(url) as db:
        db.mset(dict.fromkeys(("ready", "k0", LOOKALIKE), 7))
    return Host(url, contents)


def valkey(own):
    return redis(own, "valkey-server")


def mongodb(own):
    from pymongo import MongoClient

    port = free_port()
    (cert, key) = certificate(own)
    (own.folder / "both.pem").write_text(cert.read_text() + key.read_text())
    own.start(
        *(port, "mongod", "--bind_ip", "127.0.0.1", "--port", str(port), "--dbpath", ".", "--nounixsocket"),
        *("--auth", "--logpath", "log", "--tlsMode", "requireTLS", "--tlsCertificateKeyFile", "both.pem"),
        *("--tlsCAFile", cert, "--tlsAllowConnectionsWithoutCertificates"),
    )
    place = f"127.0.0.1:{port}/shop?authSource=admin&tls=true&tlsCAFile={cert}"
    with MongoClient(f"mongodb://{place}") as db:
        db.admin.command("createUser", "owner", pwd="owner", roles=["root"])
    with MongoClient(f"mongodb://owner:owner@{place}") as db:
        db.admin.command("createUser", "ann", pwd=PASSWORD, roles=[{"role": "readWrite", "db": "shop"}])
    url = f"mongodb://ann:{PASSWORD}@{place}"

    def contents():
        with MongoClient(url) as db:
            return {name: list(db.shop[name].find()) for name in db.shop.list_collection_names()}

    with MongoClient(url) as db:
        for name in ("cells", LOOKALIKE):
            db.shop[name].insert_one({"_id": "ready", "value": 7})
    return Host(url, contents)


def s3(own):
    from botocore.config import Config
    from botocore.session import Session

    port = free_port()
    (cert, _) = certificate(own)
    variables = [f"MINIO_{name}=off" for name in ("UPDATE", "BROWSER", "CALLHOME_ENABLE")]
    variables += ["MINIO_CI_CD=1", "MINIO_ROOT_USER=ann", f"MINIO_ROOT_PASSWORD={PASSWORD}"]
    server = [
        "minio",
        "server",
        "--quiet",
        "--address",
        f"127.0.0.1:{port}",
        "--certs-dir",
        own.folder,
        "data",
    ]
    own.start(port, "env", *variables, *server)
    db = Session().create_client(
        "s3", "us-east-1", endpoint_url=f"https://127.0.0.1:{port}", verify=os.fspath(cert),
        aws_access_key_id="ann", aws_secret_access_key=PASSWORD,
        config=Config(proxies={}, defaults_mode="legacy", retries={"max_attempts": 9}),
    )  # fmt: skip
    db.create_bucket(Bucket="shop")
    db.create_bucket(Bucket="unversioned")
    db.put_bucket_versioning(Bucket="shop", VersioningConfiguration={"Status": "Enabled"})
    for name in ("ready", LOOKALIKE):
        db.put_object(Bucket="shop", Key=name, Body=b"7")

    def contents():
        found = db.list_object_versions(Bucket="shop")
        return (
            found["Versions"],
            found.get("DeleteMarkers"),
            db.list_multipart_uploads(Bucket="shop").get("Uploads"),
            db.list_objects_v2(Bucket="unversioned").get("Contents"),
        )

    return Host(f"https://ann:{PASSWORD}@127.0.0.1:{port}/shop?cacert={cert}", contents)
