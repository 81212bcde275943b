"""The built-in faults, one module per subject.

On servers, a fault counts as having taken effect by this evidence:

    partition         the server's and the clients' own packets that were hit
    lossy             the packets that were hit
    slow              the packets that were hit, and the delay of probes
    lost-reply        each reply that was dropped
    connection-reset  each connection that was reset
    kill              the state of every process and thread
    stop              how the process ended
    pause             the state of every process and thread
    power-cut         how many bytes were unsynced, and how many were kept
    blackout          as for `power-cut`
    strict-power-cut  as for `power-cut`, and the file names that were lost
    clock-skew        the server read a clock moved by 0.125 s or more
    clock-jump        as for `clock-skew`
    slow-disk         calls delayed
    full-disk         calls refused
    disk-error        the call that failed
    lost-sync         bytes unsynced
    bit-rot           the file and the offset
    truncated-file    the file and the offset
    wiped-disk        the number of files
    membership        the adapter's answers
    upgrade           its path and version
"""
