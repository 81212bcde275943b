"""Templates such as `put ${key} ${value|base64}`: text with variables, filled without a shell.

A command is split into arguments before anything is filled in, so a value is always part of one argument.
`$${` stands for `${`.
"""

from __future__ import annotations

import base64
import json
import re
import shlex
from pathlib import PurePath
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ...errors import meant

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

VARIABLE = re.compile(r"\$(\$)\{|\$\{([^}|]*)(?:\|([^}]*))?(\}?)")
DATA = frozenset({"key", "value", "old", "new"})
"""Variables that a workload fills. The others come from the file and from the run's set-up."""
SHELLS = frozenset({"sh", "ash", "bash", "dash", "fish", "ksh", "zsh"})


def text(value: Any) -> str:
    """Return a string as it is, and anything else as JSON."""
    return value if isinstance(value, str) else json.dumps(value)


FILTERS: Mapping[str, Callable[[Any], str]] = {
    "text": text,
    "url": lambda value: quote(text(value), safe=""),
    "json": json.dumps,
    "escaped": lambda value: json.dumps(text(value))[1:-1],
    "base64": lambda value: base64.b64encode(text(value).encode()).decode(),
}


def fill(template: str, variables: Mapping[str, Any], encoding: str = "text") -> str:
    """Return a template with its variables filled in. Keys and values pass through the filter `encoding`."""

    def filled(found: re.Match[str]) -> str:
        if found[1]:
            return "${"
        value = variables[found[2]]
        chosen = found[3]
        if found[2] not in DATA:
            return FILTERS[chosen or "text"](value)
        if chosen == "base64":  # it has + and /, which mean something in a URL
            return FILTERS[encoding](FILTERS[chosen](value))
        return FILTERS[chosen or encoding](value)

    return VARIABLE.sub(filled, template)


def arguments(command: str | Sequence[str]) -> list[str]:
    """Return the arguments of a command that is a list, or one string with a shell's quotes.

    Raises:
        ValueError: it is empty, or a quote isn't closed.
    """
    try:
        found = shlex.split(command) if isinstance(command, str) else list(command)
    except ValueError as error:
        raise ValueError(f"can't be split into arguments ({str(error).lower()})") from error
    if not found:
        raise ValueError("is empty")
    return found


def check(template: str, known: Collection[str]) -> None:
    """Check that a template can be filled from these variables.

    Raises:
        ValueError: it can't; the message continues a sentence that begins with the template's name.
    """
    for escaped, name, chosen, closed in VARIABLE.findall(template):
        if escaped:
            continue
        if not closed:
            raise ValueError("has a `${` without its `}`; write `$${` for a literal `${`")
        if name not in known:
            raise ValueError(
                f"uses the unknown variable ${{{name}}}{meant(name, known)}; the variables here are "
                f"{', '.join(sorted(known))}"
            )
        if chosen and chosen not in FILTERS:
            raise ValueError(f"uses the unknown filter {chosen!r}; the filters are {', '.join(FILTERS)}")


def check_no_shell_reads_data(words: Sequence[str], stdin: str) -> None:
    """Refuse a command in which a shell would take a key or a value for code.

    Raises:
        ValueError: as `check` does.
    """
    shell = next((place for place, word in enumerate(words) if PurePath(word).name in SHELLS), None)
    if shell is None:
        return
    rest = words[shell + 1 :]
    inline = next((place for place, word in enumerate(rest) if re.fullmatch(r"-[a-z]*c[a-z]*", word)), None)
    operands = [word for word in rest[inline or 0 :] if not word.startswith(("-", "+"))]
    from_stdin = inline is None and (not operands or "-s" in rest)
    script = stdin if from_stdin else "".join(operands[:1])
    if any(name in DATA for _, name, _, _ in VARIABLE.findall(script)):
        raise ValueError(
            "pastes a key or a value into a shell script; pass it as an argument, as in "
            """`sh -c 'get "$1"' sh ${key}`"""
        )
