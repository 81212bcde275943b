"""Shows four bugs of MinIO without splitbrain. Needs minio on the PATH, and botocore.

unshare -n sh -c 'ip link set lo up; ip address add 10.77.0.1/32 dev lo; python confirm_minio.py'
"""

import os
import subprocess
import tempfile
import time
from collections import Counter
from contextlib import suppress
from threading import Thread

import botocore.session
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

SERVERS = [f"10.77.0.1:{9001 + number}" for number in range(4)]
KEY = "only-for-test"
session = botocore.session.Session()
session.set_credentials(KEY, KEY)
config = Config(retries={"total_max_attempts": 1}, proxies={}, read_timeout=10)
s3 = [
    session.create_client("s3", "us-east-1", endpoint_url=f"http://{server}", config=config)
    for server in SERVERS
]
OBJECT = {"Bucket": "test", "Key": "key"}


def form():
    for _ in range(120):
        with suppress(Exception):
            if not s3[0].list_buckets()["Buckets"]:
                s3[0].create_bucket(Bucket="test")
            return [client.put_object(**OBJECT, Body=b"first") for client in s3][-1]["ETag"]
        time.sleep(0.5)
    raise TimeoutError


def experiments():
    etag = form()
    s3[0].delete_object(**OBJECT)
    status = s3[0].put_object(**OBJECT, Body=b"second", IfMatch=etag)["ResponseMetadata"]["HTTPStatusCode"]
    print(f"If-Match on a deleted key: HTTP {status}")
    deadline, counts = time.monotonic() + 25, []

    def overwrite():
        while time.monotonic() < deadline:
            s3[0].put_object(**OBJECT, Body=os.urandom(50))

    (writer := Thread(target=overwrite)).start()
    while writer.is_alive():
        counts.append(s3[1].list_objects_v2(Bucket="test")["KeyCount"])
    print(f"{counts.count(0)} of {len(counts)} listings lack a key that is only overwritten")


def create_if_absent():
    """Race a plain put with one that needs the key to be absent. In either order, the plain one's value stays."""
    s3[0].create_bucket(Bucket="versioned")
    s3[0].put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
    for bucket in ("test", "versioned"):
        wrong = 0
        for number in range(40):
            place = {"Bucket": bucket, "Key": f"race/{number}"}
            (put := Thread(target=s3[0].put_object, kwargs={**place, "Body": b"put"})).start()
            with suppress(ClientError):
                s3[0].put_object(**place, Body=b"create", IfNoneMatch="*")
            put.join()
            wrong += s3[0].get_object(**place)["Body"].read() == b"create"
        print(f"bucket {bucket}: the conditional put's value stayed in {wrong} of 40 races")


def get(key):
    try:
        s3[3].get_object(Bucket="test", Key=key)["Body"].read()
    except ClientError as error:
        return error.response["Error"]["Code"]
    except BotoCoreError:
        return "no answer"
    return "found"


def rolling_restart():
    """Put keys while one node is down. Get them through it once it is back, while the next one is down."""
    keys = [f"new/{number}" for number in range(20)]
    kill(processes[3])
    for key in keys:
        s3[0].put_object(Bucket="test", Key=key, Body=b"new")
    processes[3] = start(SERVERS[3])
    while get(OBJECT["Key"]) != "found":
        time.sleep(0.1)
    kill(processes[0])
    print("while the next node is down:", dict(Counter(map(get, keys))))
    processes[0] = start(SERVERS[0])
    time.sleep(15)
    print("once that is back:", dict(Counter(map(get, keys))))


def kill(process):
    process.kill()
    process.wait()


def start(server):
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    return subprocess.Popen(["minio", "server", "--address", server, *drives], env=environment, **quiet)


with tempfile.TemporaryDirectory() as folder:
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": folder,
        "MINIO_ROOT_USER": KEY,
        "MINIO_ROOT_PASSWORD": KEY,
        "MINIO_CI_CD": "1",
    }
    environment |= dict.fromkeys(("MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"), "off")
    drives = [f"http://{server}{folder}/{number}" for number, server in enumerate(SERVERS)]
    processes = [start(server) for server in SERVERS]
    try:
        experiments()
        create_if_absent()
        rolling_restart()
    finally:
        for process in processes:
            kill(process)
