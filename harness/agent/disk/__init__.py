"""The faulty disk: a FUSE file system over the folder where a node keeps its data.

The real folder underneath holds what programs see, as a page cache would. Changes that are not durable yet
are logged, and a power cut undoes some of them. The crash model is stated below.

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

Each rule of the crash model follows a standard, a real file system or a study of file systems:

- What `fsync`, `fdatasync`, `O_SYNC`, `msync`, `syncfs` or `sync` completed survives. A sync in progress is
  interrupted. Anything else may be lost. (POSIX; LazyFS.)
- A file's appends and truncations survive in order, up to some point. The last append may be torn at a
  512-byte sector. (ext4's `data=ordered`.)
- Each overwritten sector keeps one of its versions, independently of the others. (Pillai et al., *All File
  Systems Are Not Created Equal* (ALICE).)
- A rename or truncation can survive without the data written with it. (ext4's `noauto_da_alloc`.)
- Creations, renames and deletions are durable at once. With `names`, the most recent ones are undone, going
  back at most 5 s. Syncing a folder makes all of them durable up to that folder's last change; syncing a file
  does so up to that file's creation. (ext4's journal.)
- A failed fsync marks its pages clean. They are lost when the node next dies. (Rebello et al., *Can
  Applications Recover from fsync Failures?*.)

The patterns of `--spare` are relative to the data folder. One that begins with `!` is an exception, so
`'*,!FILE'` spares all files but one.
"""
