"""Finds the mistakes in a subclass of `Service` before any node starts."""

from __future__ import annotations

import inspect
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..external import ExternalError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import CodeType

    from .node import Service


def check_service(cls: type[Service], base: type[Service]) -> None:
    """Raise `ExternalError` if no node of the class can run."""
    name = cls.__name__
    if cls.main is base.main:
        raise ExternalError(f"{name} needs a method main(self) that runs the program")
    if (cls.request is base.request) == (cls.handle is base.handle) and cls.serve_any is base.serve_any:
        raise ExternalError(
            f"{name} needs either a method request(self, operation), which runs on a client's host, "
            "or handle(self, operation), which runs inside the node"
        )
    if not cls.source_folder().is_dir():
        raise ExternalError(f"`source` of {name} is {cls.source_folder()}, which is no folder")
    if isinstance(cls.packages, str):  # type: ignore[unreachable]  # a tuple without its comma
        raise ExternalError(f"`packages` of {name} must be a tuple, such as ({cls.packages!r},)")
    for package in cls.packages:
        if "." in package or find_spec(package) is None:
            raise ExternalError(f"{name} needs the top-level package {package}, which is not installed")
    main = inspect.unwrap(cls.main)
    for used in _global_names(main.__code__):
        if _belongs_to_program(main.__globals__.get(used), cls, main.__module__):
            raise ExternalError(
                f"{name}.main uses `{used}`, which is imported at the top of its file, so all nodes would "
                "share its globals. Import it inside main"
            )


def _global_names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for each in code.co_consts:
        if inspect.iscode(each):
            yield from _global_names(each)


def _belongs_to_program(value: Any, cls: type[Service], adapter: str) -> bool:
    if not (inspect.ismodule(value) or inspect.isclass(value) or inspect.isfunction(value)):
        return False
    module = inspect.getmodule(value)
    if module is None or module.__name__ == adapter:
        return False
    top = module.__name__.partition(".")[0]
    file = Path(getattr(module, "__file__", None) or "/").resolve()
    folder = cls.source_folder()
    return top in cls.packages or file == folder / f"{top}.py" or file.is_relative_to(folder / top)
