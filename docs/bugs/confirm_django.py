"""Shows two races of ../examples/django_rest/rest_site.py without splitbrain: confirm_django.py throttle|rotation

Needs djangorestframework-simplejwt, and redis with redis-server, or psycopg with PostgreSQL. Run the rotation as an ordinary user.
"""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier

from confirming import folder, main, spawn, wait_for

SITE = Path(__file__).parents[1] / "examples/django_rest/rest_site.py"
sys.path.append(str(SITE.parent))


def post(path, **body):
    from django.test import Client

    return Client().post(path, body, content_type="application/json")


def admitted(times, at_once, path, **body):
    """Return how many of some equal requests get the status 200."""
    together = Barrier(at_once)

    def status(_):
        together.wait()
        return post(path, **body).status_code

    with ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(status, range(times))).count(200)


def throttle():
    spawn("redis-server", "--port", 0, "--unixsocket", folder / "redis")
    wait_for((folder / "redis").exists)
    os.environ["REDIS"] = f"unix://{folder / 'redis'}"
    __import__(SITE.stem)
    in_turn, at_once = (
        [admitted(6, threads, f"/post/{threads}-{n}") for n in range(10)] for threads in (1, 6)
    )
    return f"admitted of six posts in turn: {in_turn}; at once: {at_once}"


def rotation():
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    subprocess.run(
        [programs / "initdb", "--no-sync", "-E", "UTF8", "-U", "app", folder / "db"],
        check=True,
        capture_output=True,
    )
    spawn(programs / "postgres", "-D", folder / "db", "-h", "", "-k", folder)
    wait_for(
        lambda: subprocess.run([programs / "pg_isready", "-q", "-h", folder], check=False).returncode == 0
    )
    os.environ["DB"] = str(folder)
    subprocess.run([sys.executable, SITE], check=True)
    __import__(SITE.stem)

    def is_accepted_twice(threads):
        token = post("/token/", username="ann", password="test").json()["refresh"]
        return admitted(2, threads, "/refresh/", refresh=token) == 2

    in_turn, at_once = (sum(is_accepted_twice(threads) for _ in range(20)) for threads in (1, 2))
    return f"of 20 tokens, accepted twice in turn: {in_turn}; at once: {at_once}"


main(throttle, rotation)
