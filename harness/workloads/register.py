"""Reads, writes and cas over several registers: the classic linearizability workload; and one without cas."""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload
from .keyed import CAS, READ, WRITE, Kind, Vocabulary, keyed_mix

VOCABULARY = Vocabulary(
    kinds=(Kind("read", 2, *READ), Kind("write", 1, *WRITE), Kind("cas", 1, *CAS)),
    fresh=int,
    read="read",
    needs_value=frozenset({"cas"}),
)


WITHOUT_CAS = VOCABULARY._replace(kinds=VOCABULARY.kinds[:2], needs_value=frozenset())
WITH_CAS_ABSENT = VOCABULARY._replace(needs_value=frozenset())
SIZES: Mapping[str, Any] = {"keys": 5, "operations_per_key": 300, "revisit": 0.02}


class RegisterWorkload(Workload):
    """Half reads, a quarter each of writes and cas; values are integers, and nearly all are new.

    With `cas_absent`, a cas on a key that is not known to exist compares with null. A system has to ask for
    that, since a `cas` that was written without it in mind would be judged wrong.
    """

    name = "register"
    summary = "read, write and cas over several registers"
    model = "cas-register"
    functions = ("read", "write", "cas")
    options = {**SIZES, "cas_absent": False}
    cannot_show = "bugs in deletes, or in operations on several keys"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        sizes = self.settle(options)
        vocabulary = WITH_CAS_ABSENT if sizes.pop("cas_absent", False) else VOCABULARY
        return keyed_mix(vocabulary, sizes, self.run_mix, random)

    def other_writes(self, number: int) -> Mapping[str, Any]:
        return {"cas": [2 * number, number]}


class ReadWriteWorkload(Workload):
    """Two reads to a write: for registers that are no more than that."""

    name = "read-write"
    summary = "read and write over several registers"
    model = "register"
    functions = ("read", "write")
    options = SIZES
    cannot_show = "lost updates, since no write depends on a read; bugs in deletes"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        return keyed_mix(WITHOUT_CAS, self.settle(options), self.run_mix, random)
