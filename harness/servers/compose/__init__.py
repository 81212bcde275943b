"""A compose file as one more source of roles: `splitbrain run compose.yaml`. See docs/applications.md.

keys.py       which keys are honoured, ignored or refused
project.py    has Compose read the files, builds or finds the images, and keeps the result
building.py   builds images
cache.py      what those two share
mounts.py     volumes, bind mounts, secrets and configs
launches.py   a service as a role and a container
system.py     the system of a project, alone or with an adapter
commands.py   finds test commands, and runs them and health checks in the containers
load.py       --load and --check
ports.py      the published ports, which those commands use
"""
