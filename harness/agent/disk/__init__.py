"""A disk that can fail: a FUSE file system over the folder where a node keeps its data.

The real folder underneath holds what programs see, as a page cache would. Changes that are not durable yet
are logged, and a power cut undoes some of them. docs/faults.md states the crash model.

    fuse.py             the kernel's protocol
    inodes.py           the real files that the kernel refers to
    file_system.py      each request, carried out on the real folder
    calls.py            which requests change the disk
    volatile_file.py    what a power cut does to a file's contents
    volatile_names.py   what it does to creations, renames and deletions
    syncfs.py           detects syncfs(2) and sync(2), which FUSE does not pass on
    crash_points.py     learns the calls that a server makes, and picks those to strike at
    faulty_disk.py      the process: holds, delays and fails calls on the agent's orders
"""
