"""The faulty disk: a FUSE file system over the folder where a node keeps its data.

The real folder underneath holds what programs see, as a page cache would. Changes that are not durable yet
are logged, and a power cut undoes some of them. docs/faults.md states the crash model.

    fuse.py             the kernel's protocol
    inodes.py           the real files that the kernel refers to
    file_system.py      executes each request on the real folder
    calls.py            classifies the requests that change the disk
    volatile_file.py    the effect of a power cut on a file's contents
    volatile_names.py   its effect on creations, renames and deletions
    syncfs.py           detects syncfs(2) and sync(2), which FUSE does not pass on
    crash_points.py     learns the calls that a server makes, and picks those to strike at
    faulty_disk.py      the process: holds, delays and fails calls on the agent's orders
    mounts.py           the agent's side: mounts a disk over each node's data folder, and gives the orders
    damage.py           damages a file of a server that is down
    struck_folders.py   saves a data folder as a kill or a power cut left it
"""
