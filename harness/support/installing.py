"""Advice on how to install a missing package into the environment in which splitbrain runs."""

from __future__ import annotations

import shlex
import shutil
import sys
from importlib.util import find_spec
from pathlib import Path


def install_command(package: str) -> str:
    """Return the command that installs a package here. The `pip` on the PATH may be another environment's."""
    pip = shutil.which("pip")
    if pip is not None and Path(pip).parent == Path(sys.executable).parent:
        return f"pip install {package}"
    python = shlex.quote(sys.executable)
    if find_spec("pip") is not None:
        return f"{python} -m pip install {package}"
    if Path(sys.prefix, "pipx_metadata.json").exists():
        return f"pipx inject splitbrain {package}"
    return f"uv pip install {package} --python {python}"
