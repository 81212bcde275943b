"""A simulated process has its own modules, threads, clock and files, and can't leave the simulation."""

import os
import select
import signal
import socket
import sys
import threading

import pytest

from splitbrain.backends.base import Kill, PowerCut, Restart
from splitbrain.backends.sim.environment import Disk, Environment
from splitbrain.backends.sim.watchdog import StuckError, watching_steps
from splitbrain.systems.service.errors import Unsupported


@pytest.mark.parametrize("name", ["state", "pytest"])  # the second hides a module that this process has
def test_each_incarnation_has_its_own_modules(scripts, tmp_path, name):
    (tmp_path / f"{name}.py").write_text("starts = []")
    script = f"from {name} import starts\nstarts.append(1)\ntime.sleep(0.1)\nprint(starts, flush=True)"
    run = scripts(script, script).at(1, Kill("n1")).at(2, Restart("n1")).run()
    assert run.printed == {"n1": ["[1]", "[1]"], "n2": ["[1]"]}
    assert sys.modules["pytest"] is pytest
    assert "state" not in sys.modules


def test_the_real_process_is_left_as_it_was(scripts):
    def state():
        handlers = signal.getsignal(signal.SIGINT), signal.getsignal(signal.SIGTERM)
        return sys.stdout, list(sys.path), os.getcwd(), dict(os.environ), threading.Lock, os.read, handlers  # noqa: PTH109  as the others

    before = state()
    scripts("os.environ['X'] = '1'; os.mkdir('a'); os.chdir('a'); sys.path.clear(); sys.stdout = None").run()
    assert state() == before
    with socket.socket() as real:
        assert real.fileno() < 1 << 20


def test_a_killed_process_runs_no_cleanup(scripts, tmp_path):
    script = f"""
    class Resource:
        def __del__(self):
            open("{tmp_path}/finalized", "a")
    resource = Resource()
    while True:
        try:
            time.sleep(10)
        except:
            pass
        finally:
            open("{tmp_path}/finally", "a")
    """
    scripts(script).at(1, Kill("n1")).run()
    assert not list(tmp_path.glob("final*"))


@pytest.mark.costly
@pytest.mark.parametrize(("sync", "survivors"), [("os.fsync(file)", {"kept"}), ("pass", {"kept", "lost"})])
def test_a_message_leaves_only_when_what_was_synced_is_durable(scripts, sync, survivors):
    writer = f"""
    if os.path.exists("log") or time.time() > 1_700_000_001:
        print("kept" if os.path.exists("log") and open("log").read() == "data" else "lost", flush=True)
    else:
        with open("log", "w") as file:
            file.write("data"); file.flush(); {sync}
        socket.socket(type=socket.SOCK_DGRAM).sendto(b"written", (N2, 1))
    """
    listener = (
        "udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(('', 1)); print(udp.recv(9), flush=True)"
    )
    seen = set()
    for seed, cut in [(seed, 0.1) for seed in range(6)] + [(0, 1.5)]:
        run = scripts(writer, listener, environment=Environment(disk=Disk(sync=400_000_000)))
        run.at(cut, PowerCut("n1", seed=seed)).at(2, Restart("n1")).run(3)
        seen.update(run.printed["n1"] if run.printed["n2"] else ())
    assert seen == survivors


def test_threads_executors_and_event_loops_work_together(scripts):
    script = """
    import concurrent.futures, queue
    local, results = threading.local(), queue.SimpleQueue()
    async def work(name):
        local.name = name
        time.sleep(1)
        await asyncio.to_thread(time.sleep, 1)
        results.put(local.name + asyncio.current_task().get_coro().__name__)
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda name: asyncio.run(work(name)), "abc"))
    threading.Timer(0.5, results.put, ["timer"]).start()
    print(sorted(results.get() for _ in range(4)), round(time.monotonic() - began, 2), flush=True)
    """
    assert scripts(script).run().printed["n1"] == ["['awork', 'bwork', 'cwork', 'timer'] 2.5"]


@pytest.mark.costly
def test_busy_loops_end_and_two_readings_of_the_clock_differ(scripts):
    script = """
    import select
    flag = []
    threading.Timer(0.02, flag.append, [1]).start()
    while not flag:
        pass
    end = time.time() + 2
    while time.time() < end:
        select.select([sys.stdin], [], [], 0)
    print(time.time_ns() < time.time_ns(), flush=True)
    """
    assert scripts(script).run().printed["n1"] == ["True"]


def test_sets_of_objects_and_tasks_have_one_order(scripts):
    script = """
    class Peer:
        def __init__(self, name):
            self.name = name
    async def main():
        done, _ = await asyncio.wait([asyncio.create_task(asyncio.sleep(0, n)) for n in range(20)])
        print([each.result() for each in done], [each.name for each in {*map(Peer, range(20))}], flush=True)
    asyncio.run(main())
    """
    runs = [(scripts(script).run(), [object() for _ in range(999 * at)]) for at in range(3)]
    assert len({run.printed["n1"][0] for run, _ in runs}) == 1


COUNTER = """
count, lock = 0, threading.Lock()
def following(number):
    return number + 1
def increment():
    global count
    {}
threads = [threading.Thread(target=increment) for _ in range(2)]
[each.start() for each in threads], [each.join() for each in threads]
print(count, flush=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "counts"),
    [
        ("count = following(count)", {"1", "2"}),
        ("count = abs(count + 1)", {"1", "2"}),
        ("with lock: count = following(count)", {"2"}),
        ("count += 1", {"2"}),  # CPython doesn't switch here
    ],
)
def test_threads_switch_where_cpython_could(scripts, statement, counts):
    runs = [scripts(COUNTER.format(statement), seed=seed, preemption=0.3).run() for seed in range(15)]
    assert {run.printed["n1"][0] for run in runs} == counts
    for run in runs:
        if run.printed["n1"] == ["1"]:
            assert "n1.py:7" in [each["at"] for each in run.notes("preempted")]


def test_a_deadlock_is_a_crash_with_the_stack_of_each_thread(scripts):
    script = """
    a, b = threading.Lock(), threading.RLock()
    def take(first, second):
        with first:
            time.sleep(0.1)
            second.acquire()
    threading.Thread(target=take, args=(a, b), name="other").start()
    take(b, a)
    """
    assert scripts(script).run().crashes[0] == (
        "raised DeadlockError: MainThread waits for a lock held by other at n1.py, line 6, in take, called "
        "from n1.py, line 8, in <module>; other waits for a lock held by MainThread at n1.py, line 6, in take"
    )


def test_a_lock_that_another_thread_releases_is_no_deadlock(scripts):
    script = """
    signal = threading.Lock()
    signal.acquire()
    threading.Timer(4, signal.release).start()
    signal.acquire()
    print("woken", flush=True)
    """
    assert scripts(script).run().printed["n1"] == ["woken"]


def test_a_crash_is_placed_at_the_programs_own_line(scripts):
    script = "import json\nthreading.Thread(target=lambda: 1 / 0).start()\ntime.sleep(1)\njson.loads('')"
    run = scripts(script).run()
    assert run.crashes[0].endswith("(char 0) (n1.py, line 5, in <module>)")
    assert run.notes("exception") == [{"error": "ZeroDivisionError", "at": "n1.py:3"}]


@pytest.mark.parametrize(
    ("code", "named"),
    [
        ("import subprocess; subprocess.run(['true'])", "a subprocess"),
        ("os.system('true')", "a subprocess"),
        ("import multiprocessing; multiprocessing.Process().start()", "multiprocessing"),
        ("import _socket; _socket.socket().bind(('127.0.0.1', 0))", "a real socket"),
        ("import ssl; ssl.create_default_context().wrap_socket(socket.socket())", "TLS"),
    ],
)
def test_what_would_leave_the_simulation_is_refused_through_any_except(scripts, code, named):
    with pytest.raises(Unsupported, match=rf"uses {named} \(n1.py, line 2\).*Run it as a server"):
        scripts(f"try: {code}\nexcept: pass").run()


def test_no_connection_reaches_a_real_socket(scripts, tmp_path, monkeypatch):
    (libraries := tmp_path / "site-packages").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as real, socket.socket() as made_outside:
        monkeypatch.setattr(sys, "real_socket", made_outside, raising=False)
        connect = f"import sys; sys.real_socket.connect({real.getsockname()})"
        with pytest.raises(Unsupported, match="uses a real socket"):
            scripts(connect).run()
        (libraries / "connects_on_import.py").write_text(connect)
        run = scripts(f"time.sleep(1); sys.path.append('{libraries}'); import connects_on_import").run()
        assert "Network is unreachable" in run.crashes[0]
        run = scripts(f"time.sleep(1); socket.create_connection({real.getsockname()})").run()
        assert "ConnectionRefusedError" in run.crashes[0]
        assert select.select([real], [], [], 0)[0] == []


def test_a_file_that_all_nodes_would_share_is_refused_unless_it_is_only_a_log(scripts, tmp_path):
    log = f"print('hello', file=open('{tmp_path}/shared', 'a'))"
    assert not scripts(f"import tempfile; tempfile.mkstemp(); {log}").run().crashes
    for code in (f"open('{tmp_path}/other', 'w')", f"{log}; open('{tmp_path}/shared')"):
        with pytest.raises(Unsupported, match="outside its working directory"):
            scripts(code).run()
    assert not (tmp_path / "other").exists()


def test_a_package_with_sockets_in_c_is_refused_unless_it_is_optional(scripts):
    with pytest.raises(Unsupported, match=r"zmq can't be simulated. Run it as a server.*n1.py, line 2"):
        scripts("import zmq").run()
    assert not scripts("try: import uvloop\nexcept ImportError: pass").run().crashes


STUBBORN = "import re\nwhile True:\n    try: re.match('(a+)+b', 'a' * 99)\n    except: pass"


@pytest.mark.costly
def test_the_watchdog_stops_a_program_through_a_bare_except(scripts, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_STEP_SECONDS", "0.3")
    with pytest.raises(StuckError, match=r"It loops or waits at n1.py, line 4"), watching_steps():
        scripts(STUBBORN).run()


def test_an_interrupt_stops_a_program_through_a_bare_except(scripts, request):
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    request.addfinalizer(lambda: signal.signal(signal.SIGINT, previous))
    script = (
        "import _thread\ntry:\n    _thread.interrupt_main()\n    len([0 for _ in range(999)])\nexcept: pass"
    )
    with pytest.raises(KeyboardInterrupt):
        scripts(script).run()


def test_a_write_through_a_memory_map_survives_a_kill(scripts):
    script = """
        import mmap
        if os.path.exists("file"):
            print(open("file").read(), flush=True)
        else:
            open("file", "w").write("old")
            file = open("file", "r+b")
            mapped = mmap.mmap(file.fileno(), 0)
            time.sleep(0.5)
            mapped[:] = b"new"
    """
    assert scripts(script).at(1, Kill("n1")).at(2, Restart("n1")).run().printed["n1"] == ["new"]
