"""What this machine can do. Stores are read anywhere, but nodes need more."""

from __future__ import annotations

import os
import sys

from ..errors import UsageError


def is_linux() -> bool:
    """Return whether this is Linux with `/proc`, through which servers and namespaces are controlled."""
    return sys.platform == "linux" and os.path.exists("/proc/self")  # noqa: PTH110  keeps start-up fast


def needs_linux(what: str) -> UsageError:
    """Return the error for something that can't be done on this machine."""
    return UsageError(f"{what} needs Linux; run it in a virtual machine or a container.")
