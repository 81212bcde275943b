"""`--skip-idle` on a container that takes five minutes to get over a kill."""

import re
import shutil
import subprocess

import pytest

from tests.servers.compose.test_as_docker import verdict_of, write
from tests.servers.test_runs import plan

pytestmark = pytest.mark.cluster
slow, nightly = pytest.mark.slow, pytest.mark.nightly

PROJECT = """services:
  db:
    build: linked
    command: /start
    ports: ["8000:80"]
    volumes: ["./start:/start"]
    healthcheck: {test: "test ! -e /sick", interval: 0.2s, timeout: 5s}
"""
TESTER = """  tester:
    build: linked
    command: /nap 1000000
    volumes: ["./own:/opt/antithesis/test/v1/main"]
"""
START = """#!/bin/sh
mkdir /lock || { touch /sick; /nap 300; rm /sick; }
exec /nap 1000000
"""
LOAD = "bash -c ': </dev/tcp/127.0.0.1/8000'"
NAP = """#include <arpa/inet.h>
#include <stdlib.h>
#include <unistd.h>

int main(int count, char **words) {
    struct sockaddr_in address = {AF_INET, htons(80)};
    int server = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    bind(server, (struct sockaddr *)&address, sizeof address);
    listen(server, 4096);
    sleep(atoi(words[1]));
}
"""


def link_a_program(folder, compiler):
    """Write an image with a program that uses a shared C library. Debian's BusyBox is static."""
    write(folder, {"Dockerfile": "FROM busybox\nCOPY root /\n", "root/nap.c": NAP})
    program = folder / "root/nap"
    subprocess.run([compiler, "-o", program, f"{program}.c"], check=True)
    loader = re.search(rb"/lib[\w/]*/ld-[\w.-]+", program.read_bytes())[0].decode()
    listed = subprocess.run([loader, "--list", program], capture_output=True, text=True, check=True).stdout
    for library in {loader, *re.findall(r"=> (/\S+)", listed)}:
        copy = folder / f"root{library}"
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, copy)


@pytest.mark.needs("gcc", "musl-gcc")
@pytest.mark.parametrize(
    ("compiler", "load", "skip_idle", "valid"),
    [
        pytest.param("musl-gcc", "test-commands", "1h", True, marks=slow),
        pytest.param("gcc", "test-commands", "1m", False, marks=nightly),
        pytest.param("gcc", "health", "1h", True, marks=nightly),
        pytest.param("gcc", "command", "1h", True, marks=nightly),
    ],
)
def test_a_service_gets_that_much_time_to_be_healthy_again(
    busybox, project, compiler, load, skip_idle, valid
):
    link_a_program(project / "linked", compiler)
    services = PROJECT + TESTER if load == "test-commands" else PROJECT
    write(project, {"compose.yaml": services, "start": START, "own/anytime_idle": "#!/bin/sh\n"})
    kill = plan(project, {"fault": "kill", "at": 0.3, "for": 1, "target": "db"})
    command = ["--load", LOAD] if load == "command" else []
    verdict = verdict_of(project, "--plan", kill, "--skip-idle", skip_idle, *command)
    assert verdict["valid"] is valid, verdict["reason"]
    assert "Idle time was skipped" in " ".join(verdict["remarks"])
