r"""Jepsen's EDN: a map a line, or one vector or list of maps, with or without record tags.

A history is data, so EDN is read as JSON is. That includes what Clojure prints beyond EDN:

    :write, :a/b, symbol, \c         the strings "write", "a/b", "symbol" and "c"
    (1 2), [1 2]                    lists
    #{2 1}                          a list in sorted order, so that equal sets are equal
    {0 10}                          {"0": 10}: the keys of maps become strings
    0x1f, 31N                       31
    1.50M                           1.5; a decimal that no float prints as becomes text, and stays exact
    1/3, ##NaN, #"a+", #'a/b, #<x>  their own text
    #inst "...", #object[...], @x   the value under the tag; a tuple of `jepsen.independent` is marked as one
    ^{:meta 1} x                    x

A token or a map that can't be read is an error only in a field that a verdict depends on. Elsewhere, as in
an `:error` or in what the nemesis says, it is kept as it is.

The parser keeps its own stack, so nesting can be refused but never overflows. It hands over each entry as
it ends, and drops it. (Format: github.com/edn-format/edn.)

*Tokens.* One compiled expression matches any token, and `findall` hands them over as plain strings: the
whole scan runs inside the expression engine. Whitespace and commas are skipped; newlines and comments are
tokens, since the parser counts lines. A token that touches the end of the text read so far may go on in
the text to come: it is held back and scanned again together with what follows.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import show
from ..errors import HistoryError, TornHistoryError
from .edn_values import MalformedError, MapKeys, UnendedError, atom, mapping, tagged, unordered
from .json_objects import MAX_ENTRY_DEPTH
from .source import CHUNK_BYTES, Entry, Source

if TYPE_CHECKING:
    from collections.abc import Iterator


BLANK = r" \t\r\f\v,\x1c-\x1f\x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000"
"""Whitespace other than newlines, and commas, as members of a character class."""
TOKEN = re.compile(
    "["
    + BLANK
    + r"""]*(
    [^\s,;"(){}\[\]\\\#^@`~][^\s,;"(){}\[\]\\]*     # a number, keyword, symbol, nil, true, false
    | [{}\[\]()\n]
    | \#?"[^"\\]*(?:\\.[^"\\]*)*(?:"|\\?\Z)         # a string or a pattern; perhaps cut off by the end
    | \#\{ | \#_ | \#\^                             # a set, a discarded form, metadata
    | \#<(?:->|[^<>\n]|<(?:->|[^<>\n])*>?)*>?       # an object as old versions of Clojure print it
    | \#(?:[^\s,;"(){}\[\]\\_][^\s,;"(){}\[\]\\]*)? # a tag
    | \\(?:[^\s,;"(){}\[\]\\]+|.)?                  # a character
    | ;[^\n]*
    | [^\s,]                                        # metadata, or a quoting mark
    | \Z                                            # so that no run of blanks is ever scanned twice
    )""",
    re.VERBOSE | re.DOTALL,
)


def tokenise(text: str) -> list[str]:
    tokens = TOKEN.findall(text)
    while tokens and not tokens[-1]:
        tokens.pop()
    return tokens


def token_runs(source: Source) -> Iterator[list[str]]:
    """Yield the tokens of the whole file in order, a chunk's worth at a time."""
    rest = ""
    while more := source.read_text(max(CHUNK_BYTES, len(rest))):
        text = rest + more
        tokens = tokenise(text)
        rest = ""
        if tokens and tokens[-1] != "\n":
            rest = tokens.pop()
            if not text.endswith(rest):  # blanks follow, so it is whole
                rest += " "
        yield tokens
    yield tokenise(rest)


CLOSING = {"{": "}", "#{": "}", "[": "]", "(": ")"}
CLOSERS = frozenset(CLOSING.values())
NEWLINE = "\n"
DISCARDS = frozenset({"#_", "^", "#^"})
"""Marks whose next form is dropped. Metadata is dropped too."""
PREFIXES = DISCARDS | {"@", "`", "~", "'"}
CLOSING_FENCE = ["`"] * 3
"""The last tokens of a file that was copied from Markdown."""
WHOLE_FORMS = ('#"', "#'", "#<", "##")
"""Forms that begin with # but are not tags."""
DECISIVE = frozenset({"process", "type", "f", "key", "value"})
"""The fields that a verdict depends on."""
MAX_CACHED_ATOMS = 1 << 16
"""Size of the atom cache. Atoms repeat, so the cache makes reading fast."""


class _Frame(NamedTuple):
    """An open bracket, with the items and the pending tags and discards of the enclosing form."""

    opening: str
    line: int
    items: list[Any]
    pending: list[str]


class _Parser:
    """Consumes tokens one by one and collects finished forms.

    The bottom frame is the file, or the vector or list around all entries; forms that end there are
    `finished`.
    """

    def __init__(self, *, of_entries: bool, keys: MapKeys | None = None) -> None:
        self._keys = keys or MapKeys()
        self._of_entries = of_entries
        self.line = 1
        self.finished: list[tuple[int, Any]] = []
        self.comments: list[tuple[int, str]] = []
        """Comments and discarded entries, each with its line."""
        self._atoms: dict[str, Any] = {"nil": None, "true": True, "false": False}
        self._stack: list[_Frame] = []
        self._items: list[Any] = []
        self._pending: list[str] = []
        self._container: str | None = None
        self._container_line = 0
        self._closed = False
        self._any = False
        self._began = 0
        self._flaws: list[tuple[Any, int, MalformedError]] = []
        """Errors in the current entry: the field, the line and the reason."""

    def consume(self, tokens: list[str]) -> None:
        """Take a run of tokens; raises `MalformedError` at the first that is out of place."""
        atoms = self._atoms
        pending = self._pending
        for token in tokens:
            if token in atoms and self._stack and not pending:
                self._items.append(atoms[token])
            elif token in CLOSING:
                self._open(token)
                pending = self._pending
            elif token in CLOSERS:
                self._close(token)
                pending = self._pending
            elif token == NEWLINE:
                self.line += 1
            elif token[0] == ";":
                self.comments.append((self.line, token))
            elif token in PREFIXES or (
                token[0] == "#" and len(token) > 1 and not token.startswith(WHOLE_FORMS)
            ):
                self._mark()
                pending.append(token)
            else:
                value = self._atom(token)
                if not self._stack and not pending:
                    self._began = self.line
                self._add(value)
                self.line += token.count("\n") if token[0] in '"\\#' else 0

    @property
    def unfinished(self) -> int | None:
        """The line of the innermost form that the end of the file cuts off, or None."""
        if self._stack:
            return self._stack[-1].line
        if self._pending and self._pending != CLOSING_FENCE:
            return self._began
        return self._container_line if self._container and not self._closed else None

    def _mark(self) -> None:
        if not self._stack and not self._pending:
            self._began = self.line
        if len(self._pending) >= MAX_ENTRY_DEPTH:
            raise MalformedError(f"more than {MAX_ENTRY_DEPTH} tags in a row")

    def _open(self, token: str) -> None:
        if self._opens_container(token):
            self._container = CLOSING[token]
            self._container_line = self.line
            self._pending.clear()
            return
        if not self._stack and not self._pending:
            self._began = self.line
        if len(self._stack) >= MAX_ENTRY_DEPTH:
            raise MalformedError(f"nested deeper than {MAX_ENTRY_DEPTH} levels")
        self._stack.append(_Frame(token, self.line, self._items, self._pending))
        self._items = []
        self._pending = []

    def _opens_container(self, token: str) -> bool:
        """The first bracket of the file, if it is no map and not discarded, holds all entries."""
        first = not self._stack and self._container is None and not self._any
        return first and CLOSING[token] != "}" and DISCARDS.isdisjoint(self._pending)

    def _close(self, token: str) -> None:
        if self._pending:
            raise MalformedError(f"found {token}, expected the form that {self._pending[-1]} belongs to")
        if not self._stack:
            if token != self._container or self._closed:
                raise MalformedError(f"found {token} without a matching opening bracket")
            self._closed = True
            return
        opening, line, items, pending = self._stack.pop()
        if token != CLOSING[opening]:
            raise MalformedError(
                f"found {token}, expected {CLOSING[opening]} for the {opening} of line {line}"
            )
        value: Any = self._items
        self._items = items
        self._pending = pending
        if opening == "{":
            try:
                value = mapping(value, self._keys if self._is_in_value() else MapKeys())
            except MalformedError as error:
                self._postpone(error)
        elif opening == "#{":
            value = unordered(value)
        self._add(value)

    def _is_in_value(self) -> bool:
        """Return whether the EDN form that just ended may affect the verdict.

        It can't if it is part of an entry's `:error`, or of an entry of the nemesis.
        """
        if not self._of_entries or not self._stack:
            return True
        fields = self._items if len(self._stack) == 1 else self._stack[1].items
        return fields[-1:] != ["error"] and "nemesis" not in fields

    def _add(self, value: Any) -> None:
        """Apply the pending tags and discards to a complete form, and add it to its parent."""
        while self._pending:
            tag = self._pending.pop()
            if tag in DISCARDS:
                if not self._stack:
                    self._flaws.clear()
                    self.comments += [(self._began, f"#_ {value!r}")] * (tag == "#_")
                return
            value = tagged(tag, value)
        if self._stack:
            self._items.append(value)
            return
        if self._closed:
            raise MalformedError("something follows the closing bracket, expected the end of the file")
        if self._flaws:
            self._refuse_decisive_flaws(value)
        self._any = True
        self.finished.append((self._began, value))

    def _postpone(self, error: MalformedError) -> None:
        """Note an error inside a field, until the whole entry shows whether that field matters."""
        if isinstance(error, UnendedError) or not self._of_entries or not self._stack:
            raise error
        fields = self._items if len(self._stack) == 1 else self._stack[1].items
        if self._stack[0].opening != "{" or len(fields) % 2 == 0:
            raise error
        self._flaws.append((fields[-1], self.line, error))

    def _refuse_decisive_flaws(self, entry: Any) -> None:
        flaws, self._flaws = self._flaws, []
        for field, line, error in flaws:
            # Where fields have other names than Jepsen's, any of them may matter.
            known = isinstance(entry, dict) and isinstance(field, str) and entry.keys() >= {"process", "type"}
            ignored = known and (
                field not in DECISIVE
                or entry["process"] == "nemesis"
                or (field == "value" and entry["type"] in ("fail", "info"))
            )
            if not ignored:
                self.line = line
                raise error

    def _atom(self, token: str) -> Any:
        if token in self._atoms:
            return self._atoms[token]
        try:
            value = atom(token)
        except MalformedError as error:
            self._postpone(error)
            return token
        if len(self._atoms) < MAX_CACHED_ATOMS and "\n" not in token:
            self._atoms[token] = value
        return value


def read_edn(source: Source) -> Iterator[Entry]:
    """Yield the entries of an EDN history; raises `TornHistoryError` if the file ends inside a form."""
    parser = _Parser(of_entries=True)
    for tokens in token_runs(source):
        try:
            parser.consume(tokens)
        except MalformedError as error:
            yield from _entries(source, parser)
            kind = TornHistoryError if isinstance(error, UnendedError) else HistoryError
            raise kind(source.name, parser.line, str(error)) from error
        yield from _entries(source, parser)
        source.left_out.know_names(set().union(*(entry for _, entry in parser.finished)))
        for line, comment in parser.comments:
            source.left_out.add(source.name, line, comment, is_quiet=True)
        parser.finished.clear()
        parser.comments.clear()
    if parser.unfinished is not None:
        raise TornHistoryError(
            source.name, parser.unfinished, "the file ends inside the form that begins here"
        )


def parse_forms(text: str, keys: MapKeys | None = None) -> list[Any]:
    """Return all forms of a short text. Raises `ValueError` with the reason if it is not EDN."""
    parser = _Parser(of_entries=False, keys=keys)
    try:
        parser.consume(["[", *tokenise(text), "]"])
    except MalformedError as error:
        raise ValueError(str(error)) from error
    if parser.unfinished is not None:
        raise ValueError("the text ends inside a form")
    return [value for _, value in parser.finished]


def _entries(source: Source, parser: _Parser) -> Iterator[Entry]:
    for line, value in parser.finished:
        if type(value) is not dict:
            raise HistoryError(
                source.name, line, f"found {show(value)}, expected a map such as {{:process 0, ...}}"
            )
        yield Entry(line, value)
