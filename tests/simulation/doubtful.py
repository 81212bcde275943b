"""Systems that an exploration must not take at their word."""

import os
import random
from typing import ClassVar

from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.system import NotePattern
from splitbrain.systems.topology import Role


class Forgetful(KvNode):
    """Reads what nobody wrote in the first run of a process, and never again."""

    runs: ClassVar[list[int]] = []

    def setup(self):
        super().setup()
        self.lies = not Forgetful.runs

    def reply(self, request, body, /, **options):
        if request[2] == "read":
            body = {**body, "value": "made up"} if self.lies else body
            Forgetful.runs.append(1)
        super().reply(request, body, **options)


class ForgetfulSystem(KvSystem):
    name = "forgetful"
    roles: ClassVar = {"server": Role(Forgetful, 1)}
    workloads = ("register",)


class Unseeded(KvNode):
    """Notes a number of the global random generator, and is correct otherwise."""

    def started(self):
        self.note("pick", number=random.random())
        super().started()


class UnseededSystem(KvSystem):
    name = "unseeded"
    roles: ClassVar = {"server": Role(Unseeded, 1)}


class Deadly(KvNode):
    """Takes its whole process along."""

    def started(self):
        os._exit(9)


class DeadlySystem(KvSystem):
    name = "deadly"
    roles: ClassVar = {"server": Role(Deadly, 1)}


class Stillborn(KvNode):
    """Does not come up."""

    def setup(self):
        raise RuntimeError("no")


class StillbornSystem(KvSystem):
    name = "stillborn"
    roles: ClassVar = {"server": Role(Stillborn, 1)}


class DreamingSystem(KvSystem):
    """Expects something that its nodes never do."""

    name = "dreaming"
    milestones: ClassVar = {"write": NotePattern("applied"), "eclipse": NotePattern("eclipse")}


class CrashingOnce(KvNode):
    """Raises at the first reply of a process, and never again."""

    has_crashed = False

    def reply(self, request, body, /, **options):
        if not CrashingOnce.has_crashed:
            CrashingOnce.has_crashed = True
            raise RuntimeError("once")
        super().reply(request, body, **options)


class CrashingOnceSystem(KvSystem):
    name = "crashing-once"
    roles: ClassVar = {"server": Role(CrashingOnce, 1)}


class KeepsItsPowerSystem(KvSystem):
    """Only a power cut tears a record, which is a milestone of its base."""

    name = "keeps-its-power"
    tolerates = ("kill", "pause")
