"""Calls a function in a fresh Python process, for what this process can't change about itself.

The command restarts itself to pin its hash seed or to become root of a user namespace. A program that uses
splitbrain as a library, such as pytest, can't be restarted.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from ..errors import HarnessError
from .hash_seed import VARIABLE
from .python import python_command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

Result = TypeVar("Result")


def call_in_child(
    function: Callable[[], Result],
    *,
    prefix: Sequence[str] = (),
    environment: Mapping[str, str] | None = None,
) -> Result:
    """Call a picklable function in a fresh Python process, and return its result or raise its exception.

    `prefix` is a command that starts the child, and `environment` is added to its own.

    Raises:
        HarnessError: the child died.
    """
    with tempfile.TemporaryDirectory(prefix="splitbrain-") as folder:
        file = Path(folder, "call")
        file.write_bytes(pickle.dumps((sys.path, pickle.dumps(function))))
        command = [*prefix, *python_command("-m", __name__, str(file))]
        status = _run_to_end(command, {**os.environ, **(environment or {})})
        if status:
            raise HarnessError(f"The child process that carried out the test ended with status {status}.")
        result: Result
        result, failure = pickle.loads(file.read_bytes())  # noqa: S301  our own child wrote it
    if failure is None:
        return result
    kind, error_arguments, attributes = failure
    error = kind.__new__(kind, *error_arguments)
    vars(error).update(attributes)
    raise error


def _run_to_end(command: Sequence[str], environment: Mapping[str, str]) -> int:
    """Run a command and return its exit status.

    Ctrl-C reaches the command too, so it is given time to clean up. A second Ctrl-C kills it.
    """
    with subprocess.Popen(command, env=environment) as child:  # noqa: S603  this module
        try:
            try:
                return child.wait()
            except KeyboardInterrupt:
                child.wait()
                raise
        finally:
            child.kill()


def call_pinned(seed: str, function: Callable[..., Result], *arguments: Any, **options: Any) -> Result:
    """Call a function in a fresh process whose hash seed is `seed`, as simulated Python programs need."""
    environment = {VARIABLE: seed, "PYTHONPATH": os.pathsep.join(sys.path)}
    return call_in_child(partial(function, *arguments, **options), environment=environment)


def _serve(file: Path) -> None:
    sys.path[:], function = pickle.loads(file.read_bytes())  # noqa: S301  our own parent wrote it
    outcome: tuple[Any, Any]
    try:
        outcome = pickle.loads(function)(), None  # noqa: S301  as above
    except Exception as error:  # noqa: BLE001  the parent raises it
        outcome = None, (type(error), error.args, vars(error))
    file.write_bytes(pickle.dumps(outcome))


if __name__ == "__main__":
    _serve(Path(sys.argv[1]))
