"""The types of options that several functions share, so that a type checker finds a misspelt one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol, TypedDict, TypeVar

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping
    from pathlib import Path

    from splitbrain.systems.contract import Client

    from ..faults.base import Fault
    from ..workloads.base import Workload

T_co = TypeVar("T_co", covariant=True)


class Several(Protocol[T_co]):
    """The type of a collection, such as a list, a tuple or a set, that excludes a plain `str`.

    A type checker rejects a `str` because its `__contains__` accepts only strings.
    """

    def __contains__(self, item: object, /) -> bool: ...

    def __iter__(self) -> Iterator[T_co]: ...


class SimulateKeywords(TypedDict, total=False):
    """The options of `simulate`."""

    workload: str | type[Workload] | None
    nodes: int | str | None
    seeds: int | Iterable[int]
    faults: Several[str | type[Fault]] | None
    bugs: Several[str]
    settings: Mapping[str, Any] | None
    workload_options: Mapping[str, Any] | None
    client: type[Client] | None
    seconds: float | str | None
    check_determinism: bool
    shrink_seconds: float | str
    directory: Path | str | None


class ReplayKeywords(TypedDict, total=False):
    """The options of `replay`."""

    client: type[Client] | None
    bugs: Several[str] | None
    seconds: float | str | None
    on: str | None
    allow: Several[str]
