"""CI jobs and container files that test a system: what they need (`needs`), and their text (`jobs`).

A night caches the whole store, not a digest of it, so that the links of earlier nights keep working. Its
seeds begin at the job's number times a million. What a job installs, by system:

    any Python class        the PyPI libraries that its file imports, in the versions that you have
    a server, such as etcd  the Debian packages that its adapter names or its image needs, in a privileged
                            Debian 12 container
    a script for Node.js, Ruby, PHP or Lua
                            its interpreter, from Debian
    a compiled program, or a server that Debian lacks
                            nothing; `ci` warns, and you add `--setup`; if the adapter has a build
                            command, that need only install the compiler

The job has your version of Python, but at most 3.14, or the one that the wheel of `--install` was built for.
`ci` warns of a wheel that is not for Linux on x86-64. On GitHub the job's artifact expires after a week,
and a small one with the findings after 30 days. On GitLab they are one, which is kept for 30 days.

splitbrain is not on PyPI. With `--install splitbrain`, the job installs only from the index that the secret
or variable `PIP_INDEX_URL` names, and fails without one.

A Maelstrom program in Python is searched too, with the run's workload, nodes, faults, settings and arguments.
The search is left out if an argument is a relative path.
"""
