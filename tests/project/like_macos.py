"""Runs `splitbrain` in a Python that calls itself macOS, without the names that only Linux has."""

import ctypes  # noqa: F401  these choose their platform as they are imported
import os
import select
import selectors
import signal
import socket
import subprocess  # noqa: F401
import sys
import urllib.request  # noqa: F401

NAMES = {
    os: "sched_getaffinity pidfd_open memfd_create eventfd pipe2 fdatasync posix_fallocate waitid getrandom "
    "O_PATH O_TMPFILE O_DIRECT",
    select: "epoll",
    signal: "SIGRTMIN SIGPWR sigtimedwait pidfd_send_signal",
    socket: "AF_NETLINK AF_PACKET TCP_USER_TIMEOUT TCP_INFO SO_PEERCRED SO_MARK",
}

if __name__ == "__main__":
    sys.platform = "darwin"
    selectors.DefaultSelector = selectors.PollSelector
    for module, names in NAMES.items():
        for name in names.split():
            vars(module).pop(name, None)

    from splitbrain.main import main

    sys.exit(main(sys.argv[1:]))
