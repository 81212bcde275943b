"""The verifier's result type, and the exception that rejects a certificate."""

from __future__ import annotations

from dataclasses import dataclass

from ..result import Valid, false_unless_valid


@dataclass(frozen=True)
class Verification:
    """The result of `verify`: whether a certificate, the stored proof of a verdict, is correct.

    `holds` is True if the certificate proves its verdict, False if it doesn't, and "unknown" if time or
    memory ran out. `reason` explains that, and says what the certificate assumes. `checked` says how many
    operations the proof uses, or how many of the nodes' own reports.
    """

    holds: Valid
    reason: str
    checked: int = 0
    limited: bool = False
    """Whether more time or memory might have decided whether the certificate is correct."""

    def __post_init__(self) -> None:
        false_unless_valid(self, "holds")

    def __bool__(self) -> bool:
        return self.holds is True


def plural(count: int, noun: str) -> str:
    """Return a number with its noun."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


class RejectedError(Exception):
    """The certificate is malformed or does not prove its claim; the message is one sentence."""
