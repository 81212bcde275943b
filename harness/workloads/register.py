"""Reads, writes and cas over several registers: the classic linearizability workload; and one without cas."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from .base import Workload
from .keyed import Kind, Vocabulary, keyed_operations

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

    from ..generators import Generator

VOCABULARY = Vocabulary(
    kinds=(
        Kind("read", 2, lambda _known, _fresh: None, lambda _known, _argument, result: result),
        Kind("write", 1, lambda _known, fresh: fresh, lambda _known, argument, _result: argument),
        Kind("cas", 1, lambda known, fresh: [known, fresh], lambda _known, argument, _result: argument[1]),
    ),
    fresh=int,
    read="read",
    needs_value=frozenset({"cas"}),
)


WITHOUT_CAS = VOCABULARY._replace(kinds=VOCABULARY.kinds[:2], needs_value=frozenset())
WITH_CAS_ABSENT = VOCABULARY._replace(needs_value=frozenset())
SIZES: Mapping[str, Any] = {"keys": 5, "operations_per_key": 300, "revisit": 0.02}


class RegisterWorkload(Workload):
    """Half reads, a quarter each of writes and cas; values are integers, unique over the run.

    With `cas_absent`, a cas on a key that is not known to exist compares with null. A system has to ask for
    that, since a `cas` that was written without it in mind would be judged wrong.
    """

    name: ClassVar[str] = "register"
    summary: ClassVar[str] = "read, write and cas over several registers, unique values"
    model: ClassVar[str] = "cas-register"
    functions: ClassVar[tuple[str, ...]] = ("read", "write", "cas")
    options: ClassVar[Mapping[str, Any]] = {**SIZES, "cas_absent": False}

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        sizes = self.settle(options)
        vocabulary = WITH_CAS_ABSENT if sizes.pop("cas_absent", False) else VOCABULARY
        return keyed_operations(vocabulary, **sizes, random=random)


class ReadWriteWorkload(Workload):
    """Two reads to a write: for registers that are no more than that."""

    name: ClassVar[str] = "read-write"
    summary: ClassVar[str] = "read and write over several registers, unique values"
    model: ClassVar[str] = "register"
    functions: ClassVar[tuple[str, ...]] = ("read", "write")
    options: ClassVar[Mapping[str, Any]] = SIZES

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        return keyed_operations(WITHOUT_CAS, **self.settle(options), random=random)
