"""The unusual values that a system may declare in `takes`, and how they are drawn.

Without a declaration, a system gets small integers from 0 up, and short texts of letters and digits.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import UsageError, meant

if TYPE_CHECKING:
    from collections.abc import Collection
    from random import Random

ALL = "all"
KINDS = {
    "int64": "integers up to 2**63 - 1",
    "negative": "integers below 0",
    "empty": "the empty text, and jobs without input",
    "unicode": "text beyond ASCII",
    "long": "text of up to 70,000 characters",
    "punctuation": "text with blanks, quotes, backslashes and line breaks",
    "repeated": "an element or a broadcast message again; a cas among values that repeat",
    "missing-keys": "a register's cas on a key that was never written",
    "odd-keys": "keys with capitals, blanks, punctuation or Unicode, and of 200 characters",
}

UNICODE = ("é", "e\u0301", "ßİ", "日本語", "\U0001f600")
"""Two to four bytes for each character, and texts that a normalisation or a change of case would alter."""
PUNCTUATION = (" ", "\r\n", "\t", '"', "'", "\\", ",;:|", "%20+&=?#/", "{}[]$*")
LENGTHS = (300, 1_100, 4_200, 8_300, 17_000, 66_000)
"""The lengths of long string values. Each is just above a usual size of a field, a page or a buffer."""
KEY_PREFIXES = ("K", "k ", "k/", "k%_*:", "ké日", "k" * 200)


def kinds_in(declared: Any, where: str) -> tuple[str, ...]:
    """Return the kinds that a declaration names: a list, or one text with commas. `where` is its place.

    Raises:
        UsageError: it is neither, or there is no such kind.
    """
    names = declared.split(",") if isinstance(declared, str) else declared
    if not isinstance(names, list | tuple | set | frozenset) or not all(isinstance(n, str) for n in names):
        raise UsageError(f'{where} must name kinds of values, such as "int64" or "all", not {declared!r}.')
    wanted = {name.strip() for name in names} - {"", "none"}
    for name in sorted(wanted - {ALL, *KINDS}):
        raise UsageError(
            f"{where} names {name!r}, which is no kind of value{meant(name, KINDS)}; there are "
            f"{', '.join(KINDS)} and {ALL}."
        )
    return tuple(name for name in KINDS if name in wanted or ALL in wanted)


def unusual_value(usual: Any, takes: Collection[str], random: Random) -> Any:
    """Return an edge case in place of a `usual` value, such as a 64-bit number or a Unicode string.

    `takes` names the kinds of value that the system accepts. If none fits, the value is returned unchanged.
    Different values stay different, except for the empty string.
    """
    choices: list[Any] = []
    if type(usual) is int:
        # An odd number above 2**53 is no double.
        choices += [2**31 + usual, 2**53 + 1 + 2 * usual, 2**63 - 1 - usual] * ("int64" in takes)
        choices += [-1 - usual, *[usual - 2**63] * ("int64" in takes)] * ("negative" in takes)
    elif isinstance(usual, str):
        odd = random.choice(UNICODE)
        mark = random.choice(PUNCTUATION)
        choices += [""] * ("empty" in takes)
        choices += [f"{odd}{usual}{odd}"] * ("unicode" in takes)
        choices += [f"{mark}{usual}{mark}"] * ("punctuation" in takes)
        choices += [usual.rjust(random.choice(LENGTHS), "x")] * ("long" in takes)
    return random.choice(choices or [usual])


def few_values(like: Any, takes: Collection[str], random: Random) -> list[Any]:
    """Return two or three values of the same type as `like`, which a workload then writes repeatedly.

    One may be an edge case that the system `takes`, such as 2**31 or the empty string.
    """
    if isinstance(like, str):
        limits: list[Any] = ["0", "null", *[""] * ("empty" in takes)]
        return ["v0", "v1", *([random.choice(limits)] if "punctuation" in takes or "empty" in takes else [])]
    limits = [2, *[2**31, 2**32, 2**63 - 1] * ("int64" in takes), *[-1] * ("negative" in takes)]
    return [0, 1, random.choice(limits)]
