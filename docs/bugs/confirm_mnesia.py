"""Shows without splitbrain that a power cut can drop a table of Mnesia: confirm_mnesia.py power-cut ext4

Needs root, for a loop device, and Erlang with Mnesia.
"""

import subprocess

from confirming import cut_power, folder, log, main, new_disk, spawn, wait_for

WRITE = """mnesia:create_schema([node()]), mnesia:start(), os:cmd("sync -f {db}"),
{{atomic, ok}} = mnesia:create_table(t, [{{disc_copies, [node()]}}]), dumped = mnesia:dump_log(),
{{atomic, ok}} = mnesia:sync_transaction(fun() -> mnesia:write({{t, 1, 1}}) end), ok = mnesia:sync_log(),
io:format("acknowledged~n"), receive never -> ok end."""
READ = """io:format("~p~n", [begin mnesia:start(), mnesia:wait_for_tables([t], 5000), {mnesia:system_info(tables), catch mnesia:dirty_read(t, 1)} end]), halt()."""


def erl(db, program):
    return ["erl", "+S", "1", "-noinput", "-mnesia", "dir", f'"{db}"', "-eval", program]


def read(db):
    done = subprocess.run(erl(db, READ), cwd=folder, capture_output=True, text=True, check=False)
    return next(line for line in done.stdout.splitlines() if line.startswith("{"))


def power_cut(kind):
    db = new_disk(kind) / "db"
    server = spawn(*erl(db, WRITE.format(db=db)))
    if not wait_for(lambda: "acknowledged" in log()):
        return log()
    without_cache = cut_power(server) / "db"
    return f"tables and row after a kill: {read(db)}\nafter a power cut: {read(without_cache)}"


main(power_cut)
