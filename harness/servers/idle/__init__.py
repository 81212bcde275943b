"""`--skip-idle`: while all threads of all nodes sleep, their clocks move on together.

    waits.py      when a run skips; restarts.py says when a node's start needs true time, and
                  skipping_waits.py supplies the runner's waits with that
    skipper.py    moves the clocks; threads.py, sleeps.py and descriptors.py see whether every thread sleeps
                  second_clocks.py finds a process that could still read the true time
    remarks.py    what a verdict says about it

The clocks themselves are in `agent/clock/`, which runs beside the nodes.

A timer may be late by an eighth of its length. The client library gets the same clock, since it may sign or
date its requests. The times of files follow the shift, to within a second, so a heartbeat file doesn't age by
the skipped time. A periodic timer keeps its unread ticks and gets those that were skipped, and a timer of
processor time is left alone.

No operation is open while time moves, except one that the sweep holds on purpose. Skipping stops at least
once in five of the nodes' minutes, so that clients can send a few requests. All times in the history, the
events, the measurements and a plan are the nodes'. A partition, pause, stop, kill or power cut of two minutes
or more is skipped through too, and `explore` makes every fourth case such an outage. The limits:

- It works for servers and compose projects on one machine, not over ssh.
- It reaches programs that wait through the C library, such as Python, Node.js, Java, Redis and PostgreSQL, on
  x86-64 and ARM64. It does not reach Go, statically linked programs, io_uring, a socket's own timeout
  (`SO_RCVTIMEO`, `SO_SNDTIMEO`), or a wait on a device. The verdict names such a node, and no time is
  skipped. If the run then has to wait for more than a minute, it ends as UNKNOWN. A node that hardly ever
  sleeps has the same effect.
- The kernel's TCP timers, such as keep-alives, run in real time. Nagle's algorithm is switched off, and after
  a fault nothing is skipped until TCP has sent again what was lost.
- On x86-64, the kernel's vDSO gives the shifted time too (`agent/clock/one_clock.c`). Elsewhere, no time is
  skipped for a process that could reach the vDSO past the clock library.
- A program that reads the processor's cycle counter, or makes the system call for the time by itself, gets
  the true time. That is noticed only if it never reads the shifted one. Nor is a timer noticed that it sets
  with a system call of its own making, unless that is an alarm for which it then waits, as in `pause`.
- Time is not skipped while a test command runs, or in the final reads of `set` and `queue`.
- A node restarts in true time. Skipping resumes before the node is up only if the node has used two thirds of
  its `startup`, or has failed three times in a row, as a server does that waits for the lock of its killed
  process to expire.
- Each timer takes a step of about a millisecond. The more often the nodes wake up, the less is gained.
"""
