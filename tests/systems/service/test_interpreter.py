"""What goes wrong while the interpreter is set up for one simulation does not affect the next."""

import gc
import signal
import socket
import sys
import threading
import time
from types import ModuleType

import pytest

from splitbrain.backends.sim import watchdog
from splitbrain.systems.library.patches import Patches
from splitbrain.systems.service import interpreter, stand_ins
from splitbrain.systems.service.errors import Unsupported

SLEEPS = "time.sleep(1); print('up', flush=True)"


def interrupt(*_arguments):
    raise KeyboardInterrupt


def interpreter_state():
    patched = time.sleep, socket.socket, threading.Thread.start
    return patched, gc.isenabled(), sys.unraisablehook, signal.getsignal(signal.SIGINT)


@pytest.mark.parametrize(
    ("owner", "step"),
    [(stand_ins.PATCHES, "adopt"), (stand_ins.PATCHES, "install"), (interpreter, "_handle_outside")],
)
def test_an_interrupted_set_up_changes_nothing(scripts, monkeypatch, owner, step):
    before = interpreter_state()
    with monkeypatch.context() as patch:
        patch.setattr(owner, step, interrupt)
        with pytest.raises(KeyboardInterrupt):
            scripts(SLEEPS).run()
    assert interpreter_state() == before
    assert scripts(SLEEPS).run().printed["n1"] == ["up"]


def test_the_watchdog_waits_for_the_set_up(scripts, monkeypatch):
    ticking = []

    def tick():
        ticking.append(True)
        signal.getsignal(signal.SIGALRM)(signal.SIGALRM, sys._getframe())
        ticking.clear()

    monkeypatch.setattr(stand_ins.PATCHES, "adopt", tick)
    with watchdog.time_limit(lambda: bool(ticking), "Too slow."):
        assert scripts(SLEEPS).run().printed["n1"] == ["up"]


def test_a_process_does_not_start_without_its_patches():
    real_sleep = time.sleep
    interpreter.acquire("first")
    try:
        time.sleep = real_sleep
        with pytest.raises(Unsupported, match=r"the real time\.sleep"):
            interpreter.acquire("second")
        assert interpreter.is_last("first")
    finally:
        interpreter.release("first")


def test_patches_that_fail_half_way_are_taken_back():
    module = ModuleType("example")
    module.function = min
    patches = Patches([(module, "function", max), (int, "immutable", max)])
    with pytest.raises(TypeError):
        patches.install()
    assert module.function is min
