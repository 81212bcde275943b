"""Shows bugs of Celery and Dramatiq on Redis, without splitbrain: confirm_queues.py celery-crash|celery-lost|dramatiq

Needs redis-server, and celery, dramatiq and redis in this Python. Everything stays on loopback and in a temporary folder.
"""

import importlib
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from threading import Thread

import redis

stack = ExitStack()
folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
with socket.create_server(("127.0.0.1", 0)) as unused:
    PORT = unused.getsockname()[1]
URL = f"redis://127.0.0.1:{PORT}"
db = redis.from_url(URL)


def spawn(*command):
    with (folder / "log").open("a") as log:
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, process_group=0)
    stack.callback(kill, process)
    return process


def kill(process):
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def wait_for(condition, seconds=30):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with suppress(redis.RedisError):
            if condition():
                return True
        time.sleep(0.05)
    return False


def start_redis():
    server = spawn(
        "redis-server",
        "--bind",
        "127.0.0.1",
        "--port",
        str(PORT),
        "--appendonly",
        "yes",
        "--appendfsync",
        "always",
    )
    assert wait_for(db.ping)
    return server


def module(source):
    (folder / "jobs.py").write_text(source)
    sys.path.insert(0, str(folder))
    return importlib.import_module("jobs")


def log():
    return (folder / "log").read_text()


def celery_app():
    return module(
        f"import celery, time\napp = celery.Celery(broker='{URL}')\n"
        "app.conf.task_acks_late = app.conf.task_reject_on_worker_lost = True\n"
        "@app.task\ndef work(): time.sleep(1)\n"
    )


def celery_worker():
    return spawn(
        sys.executable, "-m", "celery", "-A", "jobs", "worker", "-c", "2", "-l", "info", "--without-mingle"
    )


def celery_crash():
    """Redis restarts while a task runs."""
    server, jobs, worker = start_redis(), celery_app(), celery_worker()
    for restart in range(1, 6):
        before = log().count("received")
        jobs.work.delay()
        assert wait_for(lambda: log().count("received") > before)
        time.sleep(0.3)
        kill(server)
        time.sleep(1)
        server = start_redis()
        if wait_for(lambda: worker.poll() is not None, 5):
            return f"the worker exited at restart {restart}: {[line for line in log().splitlines() if 'Unrecoverable' in line]}"
    return "the worker survived"


def celery_lost():
    """A worker dies after Redis answered its BRPOP, and before it recorded the message as unacknowledged."""
    start_redis()
    jobs, worker = celery_app(), celery_worker()
    assert wait_for(
        lambda: any(client["cmd"] == "brpop" and "b" in client["flags"] for client in db.client_list())
    )
    os.killpg(worker.pid, signal.SIGSTOP)  # widens a window that is otherwise a round trip
    jobs.work.delay()
    kill(worker)
    return f"queued: {db.llen('celery')}, unacknowledged: {db.hlen('unacked')}, received by the worker: {log().count('received')}"


def lossy_proxy():
    """Relay to Redis, but close the connection instead of delivering the first reply that has a job."""
    listener, lost = socket.create_server(("127.0.0.1", 0)), []

    def pump(source, sink, is_reply):
        with suppress(OSError):
            while data := source.recv(65536):
                if is_reply and b"actor_name" in data and not lost:
                    lost.append(data)
                    break
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def serve():
        while True:
            client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", PORT))
            Thread(target=pump, args=(client, server, False), daemon=True).start()
            Thread(target=pump, args=(server, client, True), daemon=True).start()

    Thread(target=serve, daemon=True).start()
    return f"redis://127.0.0.1:{listener.getsockname()[1]}"


def dramatiq():
    """The reply to one fetch is lost."""
    start_redis()
    jobs = module(
        "import dramatiq, time\nfrom dramatiq.brokers.redis import RedisBroker\n"
        f"dramatiq.set_broker(RedisBroker(url='{lossy_proxy()}', heartbeat_timeout=3000, maintenance_chance=1_000_000))\n"
        "@dramatiq.actor\ndef work(n):\n    time.sleep(0.1)\n    open('ran', 'a').write(f'{n}\\n')\n"
    )
    for number in range(60):
        jobs.work.send(number)
    worker = spawn(sys.executable, "-m", "dramatiq", "jobs", "-p", "1", "-t", "2")
    assert wait_for((folder / "ran").exists)
    time.sleep(25)
    held = sum(map(db.scard, db.keys("dramatiq:__acks__*")))
    ran = len(set((folder / "ran").read_text().split()))
    return f"{ran} of 60 ran, {db.llen('dramatiq:default')} queued, {held} held by the worker, which is alive: {worker.poll() is None}"


with stack:
    print(globals()[sys.argv[1].replace("-", "_")]())
