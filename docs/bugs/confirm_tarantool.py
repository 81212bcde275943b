"""Shows without splitbrain that Tarantool's log loses O_SYNC in a clean restart: confirm_tarantool.py flags."""

import os
import re
from pathlib import Path

from confirming import folder, log, main, spawn, wait_for

INIT = """box.cfg{wal_mode = 'fsync', feedback_enabled = false, log_level = 1}
box.space._schema:replace{'probe'} print('written') io.flush()"""


def is_log_synced(pid):
    descriptor = next(link for link in Path(f"/proc/{pid}/fd").iterdir() if link.readlink().suffix == ".xlog")
    details = Path(f"/proc/{pid}/fdinfo/{descriptor.name}").read_text()
    return bool(int(re.search(r"flags:\s+(\d+)", details)[1], 8) & os.O_DSYNC)


def flags():
    (folder / "init.lua").write_text(INIT)
    lines = []
    for starts, name in enumerate(("first start", "after SIGTERM"), start=1):
        server = spawn("tarantool", "init.lua")
        wait_for(lambda: log().count("written") == starts)
        lines.append(f"{name}: O_SYNC={is_log_synced(server.pid)}")
        server.terminate()
        server.wait()
    return "\n".join(lines)


main(flags)
