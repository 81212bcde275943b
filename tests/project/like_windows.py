"""Runs the command `splitbrain` in a Python without the modules and names that only Unix has."""

import ctypes
import os
import select
import signal
import socket
import subprocess  # noqa: F401  it chooses its platform as it is imported
import sys
import time

import platformdirs  # noqa: F401  so does this

MODULES = "fcntl grp pty pwd resource syslog termios tty"
NAMES = {
    os: "fork register_at_fork getuid geteuid getgid getegid killpg setsid getpgrp sched_getaffinity "
    "fdatasync getrandom pipe2 pread pwrite statvfs chown fchmod getloadavg posix_fallocate memfd_create "
    "O_DIRECTORY O_NOFOLLOW O_NONBLOCK O_CLOEXEC O_PATH O_TMPFILE O_DIRECT O_SYNC O_DSYNC",
    select: "epoll poll",
    signal: "SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGSTOP SIGBUS alarm setitimer pthread_sigmask",
    socket: "AF_UNIX AF_NETLINK TCP_USER_TIMEOUT",
    time: "clock_gettime clock_gettime_ns CLOCK_MONOTONIC CLOCK_REALTIME CLOCK_BOOTTIME",
}


def no_c_library(*_arguments, **_options):
    raise TypeError("Windows can't load the symbols of the running program")


if __name__ == "__main__":
    ctypes.CDLL = no_c_library
    sys.modules.update(dict.fromkeys(MODULES.split()))
    for module, names in NAMES.items():
        for name in names.split():
            vars(module).pop(name, None)

    from splitbrain.main import main

    sys.exit(main(sys.argv[1:]))
