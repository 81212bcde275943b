"""Starts `server.py` as somebody else would have, and tests it with --at: running.py HABIT OPTION..."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

habit, *options = sys.argv[1:]
# Addresses of this process's own, since tests run side by side.
addresses = [f"127.{1 + os.getpid() % 250}.{os.getpid() // 250 % 250}.{number}" for number in (1, 2)]
top = Path(tempfile.mkdtemp(dir="."))
servers = []
for address in addresses:
    (top / address).mkdir()
    command = [sys.executable, Path("server.py").resolve(), address, addresses[0], habit]
    servers.append(subprocess.Popen(command, cwd=top / address))
try:
    urls = [word for address in addresses for word in ("--at", f"tcp://{address}:7000")]
    environment = {**os.environ, "FOLDER": str((top / addresses[1]).resolve())}
    test = ["splitbrain", "run", "./adapters.py:Running", *urls, "--seed", "1", *options]
    sys.exit(subprocess.run(test, env=environment, check=False).returncode)
finally:
    for server in servers:
        server.kill()
