"""Converts EDN tokens and collections to JSON values. See `edn.py` for the rules."""

from __future__ import annotations

import math
import re
from decimal import Decimal
from typing import Any

import orjson

from ..builder import show
from ..keys import KeyedTuple
from .json_objects import whole_number

INTEGER = re.compile(r"[+-]?(?:0|[1-9][0-9]*)N?")
FLOAT = re.compile(r"[+-]?(?:0|[1-9][0-9]*)(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?M?")
RATIO = re.compile(r"[+-]?[0-9]+/[0-9]+")
STARTS_NUMBER = re.compile(r"[+-]?[0-9]")
ESCAPE = re.compile(r"\\(?:u([0-9a-fA-F]{4})|(.))", re.DOTALL)
ESCAPES = {"t": "\t", "r": "\r", "n": "\n", "b": "\b", "f": "\f", "\\": "\\", '"': '"', "/": "/", "'": "'"}
CHARACTERS = {"newline": "\n", "return": "\r", "space": " ", "tab": "\t", "backspace": "\b", "formfeed": "\f"}
WHOLE_STRING = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"', re.DOTALL)
HEXADECIMAL = re.compile(r"[+-]?0[xX][0-9a-fA-F]{1,1000}N?")
LIKE_JSON = re.compile(r"[-0-9\[{]|(?:true|false|null)$")
"""Matches strings that could be confused with the JSON text of a map key of another type, such as "1"."""
_FIELDS = frozenset({"process", "type", "f", "value", "time", "index", "error", "key"})
SYMBOLIC = frozenset({"##Inf", "##-Inf", "##NaN"})
TUPLES = frozenset({"#jepsen.independent.Tuple", "#jepsen.independent/tuple", "#jepsen.independent/Tuple"})


class MalformedError(Exception):
    """The current token is invalid. The reader adds the line number."""


class UnendedError(MalformedError):
    """A string without its last quote, which only the end of the file can cause."""


def atom(token: str) -> Any:
    """Return the value of a token that is a complete form, or raise `MalformedError`."""
    first = token[0]
    if first == ":":
        if len(token) == 1 or token[1] == ":":
            raise MalformedError(f"found {token[:40]}, expected a keyword")
        return token[1:]
    if first == '"':
        return _string(token)
    if first == "\\":
        return _character(token[1:])
    if first == "#":
        return _dispatched(token)
    return _number(token) if STARTS_NUMBER.match(token) else token


def _dispatched(token: str) -> str:
    """Return a symbolic value, a regular expression, a var or an unreadable object as it was written."""
    if token.startswith('#"') and not WHOLE_STRING.fullmatch(token, 1):
        raise UnendedError("the regular expression that begins here is not terminated")
    if len(token) == 1 or (token.startswith("##") and token not in SYMBOLIC):
        raise MalformedError(f"found {token[:40]}, expected a tag, a set or a discarded form")
    return token


def _number(token: str) -> Any:
    try:
        if INTEGER.fullmatch(token):
            return whole_number(token.rstrip("N"))
    except ValueError as error:
        raise MalformedError(f"the number {token[:40]}... is too long") from error
    if FLOAT.fullmatch(token):
        if token.endswith("M"):
            return _decimal(token)
        if math.isinf(number := float(token)):
            raise MalformedError(f"the number {token[:40]} is too large")
        return number
    if HEXADECIMAL.fullmatch(token):
        return int(token.rstrip("N"), 16)
    if RATIO.fullmatch(token):
        return token
    raise MalformedError(f"found {token[:40]}, expected a number")


def _decimal(token: str) -> float | str:
    """Return an exact decimal as the float that prints as it, or else as text without trailing zeros."""
    try:
        exact = Decimal(token[:-1])
    except ArithmeticError as error:
        raise MalformedError(f"the number {token[:40]} is too large") from error
    if Decimal(repr(float(exact))) == exact:
        return float(exact)
    sign, digits, exponent = exact.as_tuple()
    kept = len("".join(map(str, digits)).rstrip("0"))
    return f"{Decimal((sign, digits[:kept], int(exponent) + len(digits) - kept))}M"


def _string(token: str) -> str:
    if not WHOLE_STRING.fullmatch(token):
        raise UnendedError("the string that begins here is not terminated")
    text = token[1:-1]
    if "\\" not in text:
        return text
    text = ESCAPE.sub(_unescape, text)
    try:
        return text.encode("utf-16", "surrogatepass").decode("utf-16")
    except UnicodeDecodeError as error:
        raise MalformedError("half a surrogate pair in a string") from error


def _unescape(match: re.Match[str]) -> str:
    code, letter = match.groups()
    if code is not None:
        return chr(int(code, 16))
    if letter not in ESCAPES:
        raise MalformedError(f"found \\{letter} in a string, expected an escape such as \\n")
    return ESCAPES[letter]


def _character(name: str) -> str:
    if len(name) == 1:
        return name
    if name in CHARACTERS:
        return CHARACTERS[name]
    if re.fullmatch("u[0-9a-fA-F]{4}", name) and not 0xD800 <= int(name[1:], 16) < 0xE000:
        return chr(int(name[1:], 16))
    raise MalformedError(f"found \\{name[:40]}, expected a character")


def unordered(items: list[Any]) -> list[Any]:
    """Return the elements of a set in a canonical order."""
    if set(map(type, items)) in ({int}, {str}):
        return sorted(items)
    return sorted(items, key=_text)


class MapKeys:
    """Names the keys of a file's maps, which JSON needs as strings.

    The key 1 is called "1", as in JSON files. If the file has the key "1" as well, whichever comes later is
    marked with its type, so that {1 2} and {"1" 2} stay two values.
    """

    def __init__(self) -> None:
        self._is_string: dict[str, bool] = {}

    def name(self, key: Any) -> str:
        is_string = type(key) is str
        text = key if is_string else _text(key)
        is_plain = is_string and not LIKE_JSON.match(text)
        if is_plain or self._is_string.setdefault(text, is_string) is is_string:
            return text
        return _text(key) if is_string else f"{text} (not a string)"


def mapping(items: list[Any], keys: MapKeys) -> dict[str, Any]:
    """Build a dict with string keys from alternating keys and values."""
    if len(items) % 2:
        raise MalformedError("a map has a key without a value")
    names = items[::2]
    if not _FIELDS.issuperset(name if type(name) is str else "" for name in names):
        for key in (key for key in names if type(key) is not str):
            keys.name(key)  # within one map, it is the string that is marked
        names = list(map(keys.name, names))
    found = dict(zip(names, items[1::2], strict=True))
    if len(found) < len(names):
        raise MalformedError("a map has duplicate keys")
    return found


def _text(value: Any) -> str:
    try:
        return orjson.dumps(value, option=orjson.OPT_SORT_KEYS).decode()
    except TypeError:  # an integer beyond 64 bits
        return repr(value)


def tagged(tag: str, value: Any) -> Any:
    if tag in TUPLES:
        if type(value) is not list or len(value) != 2:
            raise MalformedError(f"{tag} on {show(value)}, expected a vector of key and value")
        return KeyedTuple(value)
    if tag.startswith("#:") and type(value) is dict:  # #:ns{:a 1} is {:ns/a 1}
        return {key if "/" in key else f"{tag[2:]}/{key}": part for key, part in value.items()}
    return value
