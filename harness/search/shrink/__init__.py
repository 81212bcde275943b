"""Shrinking: reduces a failing case to a minimal one.

After it has shrunk the plan of a real run, `shrink` looks for the cause by these experiments:

    Which faults matter?  Plans with fewer faults are run. "Each of the faults matters" means that every run
                          without one of them passed.
    Which file?           A spared file loses nothing in a power cut. First every file is spared, and the
                          plan has to pass four times. Then a few files at a time may lose data, as with
                          `--spare '*,!FORMAT'`, until the plan fails again. For this, `shrink` may run half
                          as long again as `--time-limit` says.
    Does a common file system do that?
                          The plan is run with `--disk ext4`.
    Does the data folder alone show it?
                          The server is started on a copy of its folder, as the last crash left it. It has to
                          exit for the same cause, or keep giving the same error.

The folder that passed its experiment is attached to `report --issue`, with a `start.sh` that needs only the
server. It is left out if it is above 64 MiB, or belongs to a container, an image or a remote host.

A simulated run keeps the user's settings, but may lose one whose value is among the system's `variations`.
The steps that stay are addressed by their times, which hold only in that exact run. So a search near the
failure begins from the run with all its steps.
"""
