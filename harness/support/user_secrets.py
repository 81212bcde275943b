"""Finds the user's secrets, and masks them in texts and bytes.

A secret is the value of a variable or setting whose name says so, the password in a URL or a connection
string, a private key, or a
random-looking word in a private file such as `.env`. These values are none, whatever their name: one of under
six characters, a path, and a password that everybody knows, such as `postgres`.

A secret that is a plain word or a number is weak: it may also occur by chance. So it is masked only where
it stands alone, and never in code or in the data of a history.

A withheld value (`spec/withholding.py`) is masked in the same way, but never in code. A short word or
number, or a level of logging, is masked only after its name, or it would blank out a log.

What is left of a secret in a shortened text is masked too (`secret_parts.py`), except in code and data.
"""

from __future__ import annotations

import html
import json
import os
import re
from base64 import b64encode, urlsafe_b64encode
from collections import Counter, defaultdict
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import quote, quote_plus, unquote

from .finding_ids import without_variable_parts
from .secret_parts import Parts

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping
    from mmap import mmap
    from pathlib import Path

MIN_SECRET_CHARACTERS = 6
MIN_WITHHELD_CHARACTERS = 4
"""A withheld value that is no plain word or number is masked from this length on, where it stands alone."""
MIN_PART_CHARACTERS = 8
"""A shorter part of a value, or a shorter encoded form, would match by chance."""
MANY_FORMS = 1000
"""With more, it is quicker to look at each place of a text than to search the text for each form."""
MAX_FILE_BYTES = 1 << 20
"""Secrets are taken from so much of a private file."""
WELL_KNOWN = re.compile(
    r"(my|test)?(password|secret)|postgres(ql)?|splitbrain|minioadmin|mariadb|mongodb|rabbitmq|valkey|guest"
    r"|changeme|example|default|(en|dis)abled|required|[*x]+|.*\[secret .*|[$%{<].*",
    re.IGNORECASE,
)
"""Default passwords, switches, masks, and the variables of templates."""
VARIABLE = re.compile(
    r"(?!.*[-_](file|path|dir|name|id|ttl|prefix|size|length|type)$)"
    r".*(password|passwd|passphrase|secret|token|credentials?|(api|access)key|(?<![a-z])(pass|key)|_pwd|_auth$)"
    r"([-_.].*)?",
    re.IGNORECASE,
)
SETTING = re.compile(
    r"(?!fenc)(.*[-_.])?(pass|token|(api|access|secret|private|licen[cs]e)[-_]?key)"
    r"|.*(password|passwd|passphrase|secret|credentials?|requirepass)",
    re.IGNORECASE,
)
"""Narrower than `VARIABLE`, since in a database's settings a key is rarely a secret."""
PLACEHOLDER = re.compile(r"\[secret ([\w.-]+)(?: ([0-9a-f]{12}))?\]")
"""What stands for a secret: its name, and its number in this user's state folder if it is kept there."""
RANDOM = re.compile(r"(?=[\w+/=-]*\d)(?=[\w+/=-]*[A-Za-z])[\w+/=-]{16,}")

_WEAK = re.compile(r"[A-Za-z]{1,15}|[\d.]+")
_URL_PASSWORD = re.compile(rb"""://[^/@\s:"']*:([^/@\s"'<>]+)@""")
_PASSWORD_FIELD = re.compile(
    rb"""(?<![^?&;\s"'])(?:(?:ssl)?password|passwd|pwd|(?:account|sharedaccess)key)="""
    rb"""(?:'([^'\n]+)'|\{([^}\n]+)\}|(?![/\[])([^\s&;'"<>\\`]{4,}))""",
    re.IGNORECASE,
)
"""As in a connection string of libpq, ODBC or JDBC."""
_PASSWORD_BEFORE_HOST = re.compile(rb"(?:^[\w.-]+:(\S+)@(?:tcp|unix)\(|jdbc:oracle:\w+:\w+/([^\s@]+)@)")
"""As Go's driver for MySQL and Oracle's for Java take it."""
_LEVEL = re.compile(r"warning|notice|verbose|critical|severe|finest|silent|emergency", re.IGNORECASE)
_PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY-----([\w\s+/=\\:,-]{40,}?)-----END ")
_ASSIGNMENT = re.compile(
    r"""(?:(?<![\w.-])([\w.-]+)["']?[ \t]*[=:]|(?<![\w-])--([\w-]+)(?:[ \t]|",))[ \t]*"""
    r"""(?:"([^"\n]*)"|'([^'\n]*)'|(\[[ \t]*["'][^\]\n]{0,1000}\])"""
    r"""|((?:(?![{,][\w.-]{1,100}[ \t]*=[ \t]*["'\[])[^\s"'])+))"""
)
"""As in `NAME=value`, `name = "value"`, `"name": "value"`, `name = ["a", "b"]` and `--name value`.

A bare value ends before the next key of a table, as in `settings = {password = "x"}`.
"""
_QUOTED = re.compile(r""""([^"]*)"|'([^']*)'""")
_GIVEN_WORD = re.compile(r"""\[secret [^\]]*\]|[^\s,;:="'\[\]{}()<>]+""")
_PART_OF_A_WORD = re.compile(rb"[\w/-]")


class Place(NamedTuple):
    """Where a secret stands in some bytes, and the placeholder for it."""

    start: int
    end: int
    placeholder: str


class _Form(NamedTuple):
    placeholder: str
    may_be_chance: bool
    is_withheld: bool


class Secrets:
    """Some secrets, each with its own placeholder. So texts that differ still differ once they are masked."""

    def __init__(self) -> None:
        self.placeholders: dict[str, str] = {}
        """By secret."""
        self.masked: set[str] = set()
        """The names of the secrets that have been masked so far."""
        self.left: set[str] = set()
        """The names of those that still stand somewhere, because they may be there by chance."""
        self.withheld: set[tuple[str, str]] = set()
        """The name and the value of each setting or variable that is not known to be harmless."""
        self.releasable: set[str] = set()
        """The names among those that are no secret's."""
        self.committed: set[str] = set()
        """The names of the values that would be withheld, but stay because they are committed."""
        self._forms: dict[bytes, _Form] = {}
        self._by_beginning: dict[bytes, list[bytes]] = defaultdict(list)
        self._parts = Parts()
        self._placeholders_of: Counter[str] = Counter()
        self._patterns: dict[re.Pattern[bytes], str] = {}
        """The placeholder for the first group of each pattern."""
        self._ordinary: dict[bytes, str] = {}
        """The values that are not masked everywhere, each with its name."""

    def add(self, name: str, value: str, number: str = "") -> None:
        """Add a value that is known to be a secret, with the forms in which programs print it."""
        if value in self.placeholders or len(value) < MIN_SECRET_CHARACTERS or WELL_KNOWN.fullmatch(value):
            return
        self._add_forms(name, value, number, is_withheld=False)
        self.placeholders[value] = self._forms[os.fsencode(value)].placeholder

    def withhold(
        self,
        name: str,
        value: str,
        pieces: Iterable[str],
        words: Iterable[str],
        *,
        is_secret: bool,
        after: str = "",
    ) -> None:
        """Add a value with `pieces` that are not known to be harmless, because of some of their `words`.

        If the value has no name of its own, the word that it comes `after` helps to find it.
        """
        if (name, value) in self.withheld:
            return
        self.withheld.add((name, value))
        words = list(words)
        self.releasable |= set() if is_secret else {plain_name(name)}
        for piece in pieces:
            shortest = MIN_SECRET_CHARACTERS if is_weak(piece) else MIN_WITHHELD_CHARACTERS
            is_ordinary = len(piece) < shortest or _LEVEL.fullmatch(piece)
            if not is_ordinary:
                self._add_forms(name, piece, "", is_withheld=True, words=words)
            if is_ordinary or is_weak(piece):
                self._ordinary[os.fsencode(piece)] = plain_name(name)
                before = rf"""(?<!\w){re.escape(after or name)}(?:[\\"' \t=:,]|&#?\w+;)+"""
                pattern = re.compile(os.fsencode(rf"{before}({re.escape(piece)})(?!\w)"))
                self._patterns[pattern] = f"[secret {plain_name(name)}]"
        for word in words:  # a server may print only the token of an address
            if len(word) >= MIN_PART_CHARACTERS and not is_weak(word):
                self._add_forms(name, word, "", is_withheld=True)

    def _add_forms(
        self, name: str, value: str, number: str, *, is_withheld: bool, words: Iterable[str] = ()
    ) -> None:
        readable = dict.fromkeys((value, *_escaped(value), *_in_a_signature(value)))
        for form in readable | dict.fromkeys(_encoded(value)):
            if (data := os.fsencode(form)) not in self._forms:
                placeholder = self._new_placeholder(name, number * (form == value))
                may_be_chance = (form == value and is_weak(value)) or len(form) < MIN_SECRET_CHARACTERS
                self._forms[data] = _Form(placeholder, may_be_chance, is_withheld)
                self._by_beginning[data[:MIN_WITHHELD_CHARACTERS]].append(data)
                self._parts.add_ends(data)
                if form in readable and not may_be_chance:
                    self._parts.add(data, placeholder, map(os.fsencode, words))
        if len(parts := os.fsencode(value).split()) > 1:  # a report may wrap it
            wrapped = rb"\s+".join(map(re.escape, parts))
            self._patterns[re.compile(b"(%s)" % wrapped)] = f"[secret {plain_name(name)}]"
        if is_weak(value):
            self._ordinary[os.fsencode(value)] = plain_name(name)

    def note_left(self, data: bytes | mmap) -> None:
        """Note which values still stand in data that has been masked."""
        for value, name in self._ordinary.items():
            places = _starts(value, data, is_alone=len(value) < MIN_SECRET_CHARACTERS)
            if name not in self.left and next(places, None) is not None:
                self.left.add(name)

    def add_variables(self, variables: Mapping[str, object], names: re.Pattern[str] = VARIABLE) -> None:
        """Add the values of the variables whose `names` say that they are secret, and passwords of URLs."""
        for name, value in variables.items():
            if isinstance(value, str):
                self.add_passwords_of_urls(value, name)
                self._add_passwords_of_connections(value, name)
                if names.fullmatch(name) and not is_place(value):
                    self.add(name, value)

    def add_passwords_of_urls(self, text: str, name: str = "password") -> None:
        for password in map(os.fsdecode, _URL_PASSWORD.findall(os.fsencode(text))):
            self.add(name, password)
            self.add(name, unquote(password))

    def _add_passwords_of_connections(self, text: str, name: str = "password") -> None:
        for pattern in (_PASSWORD_FIELD, _PASSWORD_BEFORE_HOST):
            for password in map(os.fsdecode, map(b"".join, pattern.findall(os.fsencode(text)))):
                self.add(name, password)
                self.add(name, unquote(password))

    def add_assigned(self, text: str) -> None:
        """Add the secrets that a command or a campaign's file gives to options, settings or URLs."""
        # A file is read as UTF-8 even if the locale has no such letters, unlike a command's words.
        text = os.fsdecode(text.encode(errors="surrogateescape"))
        text = PLACEHOLDER.sub("*", text)
        self.add_passwords_of_urls(text)
        self._add_passwords_of_connections(text)
        for name, value in _assignments(text):
            self.add_variables({name: value}, SETTING)

    def add_private_file(self, file: Path, *, is_generated: bool = False) -> None:
        """Add the secrets of a file such as `.env` or a key, if it can be read.

        A file of one word holds a password, unless it `is_generated`, and so may hold a version or the like.
        """
        with suppress(OSError, ValueError):
            with file.open("rb") as stream:
                text = stream.read(MAX_FILE_BYTES).decode()
            for name, value in _assignments(text):
                self.add_variables({name: value})
                if RANDOM.fullmatch(value) and not is_place(value):
                    self.add(name, value)
            for line in filter(RANDOM.fullmatch, text.splitlines()):
                self.add(file.name, line)
            if not is_generated and re.fullmatch(r"[^\s=]+", text.strip()):
                self.add(file.name, text.strip())

    def find(
        self, data: bytes | mmap, *, is_strict: bool = False, is_code: bool = False, at_cuts: bool = False
    ) -> list[Place]:
        """Return where secrets stand, in order and without overlaps.

        With `is_strict`, only the secrets that can't be there by chance and have their own placeholder.
        With `is_code` too, no withheld value. With `at_cuts`, also what may be left of a secret where we have
        shortened a text, with an empty placeholder.
        """
        found = [
            Place(start, start + len(text), form.placeholder)
            for text, form in self._candidates(data)
            if not (is_strict and form.may_be_chance) and not (is_code and form.is_withheld)
            for start in _starts(text, data, is_alone=form.may_be_chance)
        ]
        if not is_strict:
            found += map(Place._make, self._parts.find(data))
            for pattern, name in ((_URL_PASSWORD, "password"), (_PRIVATE_KEY, "private-key")):
                unknown = (each for each in pattern.finditer(data) if not _is_well_known(each[1]))
                found += [Place(*each.span(1), f"[secret {name}]") for each in unknown]
            for each in _PASSWORD_FIELD.finditer(data):
                if not _is_well_known(each[each.lastindex or 0]):
                    found.append(Place(*each.span(each.lastindex or 0), "[secret password]"))
            for pattern, placeholder in self._patterns.items():
                found += [Place(*each.span(1), placeholder) for each in pattern.finditer(data)]
        if at_cuts:
            found += [Place(start, end, "") for start, end in self._parts.at_cuts(data)]
        places: list[Place] = []
        for place in sorted(found, key=lambda place: (place.start, -place.end)):
            if not places or place.start >= places[-1].end:
                places.append(place)
            elif place.end > places[-1].end:
                places.append(place._replace(start=places[-1].end))
        return places

    def _candidates(self, data: bytes | mmap) -> Iterable[tuple[bytes, _Form]]:
        """Return the forms that may stand in some data. A store may have a generated ID for each run."""
        if len(self._forms) < MANY_FORMS:
            return self._forms.items()
        beginnings = (data[start : start + MIN_WITHHELD_CHARACTERS] for start in range(len(data)))
        present = sorted(self._by_beginning.keys() & beginnings)
        return [(text, self._forms[text]) for beginning in present for text in self._by_beginning[beginning]]

    def mask_given(self, text: str) -> str:
        """Mask an argument or a file of a node. There even a short value is not there by chance."""

        def mask_short(word: re.Match[str]) -> str:
            name = self._ordinary.get(os.fsencode(word[0]))
            self.masked |= {name} if name else set()
            return f"[secret {name}]" if name else word[0]

        return _GIVEN_WORD.sub(mask_short, self.mask(text))

    def mask(self, text: str, *, is_strict: bool = False, is_code: bool = False) -> str:
        """Return a text with a placeholder for each secret. The options are as for `find`."""
        data = text.encode("utf-8", "surrogatepass")
        pieces = []
        end = 0
        for place in self.find(data, is_strict=is_strict, is_code=is_code, at_cuts=not is_strict):
            pieces += [data[end : place.start], place.placeholder.encode()]
            end = place.end
            self._note_masked(place.placeholder)
        return b"".join([*pieces, data[end:]]).decode("utf-8", "surrogatepass") if pieces else text

    def mask_code(self, text: str) -> str:
        """Return a source file masked as with `is_strict`, and without a weak password in a URL."""
        passwords = (os.fsdecode(found) for found in _URL_PASSWORD.findall(os.fsencode(text)))
        for password in filter(self.placeholders.__contains__, passwords):
            text = text.replace(f":{password}@", self.mask(f":{password}@"))
        return self.mask(text, is_strict=True, is_code=True)

    def overwrite(self, data: mmap) -> None:
        """Overwrite each secret in a log with stars, which keeps the offsets."""
        for start, end, placeholder in self.find(data, at_cuts=True):
            data[start:end] = re.sub(rb"[^\n]", b"*", data[start:end])
            self._note_masked(placeholder)

    def _note_masked(self, placeholder: str) -> None:
        if placeholder:
            self.masked.add(name_in(placeholder))

    def _new_placeholder(self, name: str, number: str) -> str:
        name = plain_name(name)
        if number:
            return f"[secret {name} {number}]"
        self._placeholders_of[name] += 1
        count = self._placeholders_of[name]
        return f"[secret {name}{f'.{count}' * (count > 1)}]"


def plain_name(name: str) -> str:
    """Return a name as a placeholder can have it."""
    return re.sub(r"[^\w.-]", "-", name).lstrip("-")


def _escaped(value: str) -> Iterator[str]:
    """Yield a value as a URL, JSON, Python, HTML or Markdown would escape it."""
    data = os.fsencode(value)
    for in_url in (quote(data, ""), quote(data), quote(data, "!*'()"), quote_plus(data)):
        yield from (in_url, re.sub(r"%[0-9A-F]{2}", lambda code: code[0].lower(), in_url))
    yield from (json.dumps(value)[1:-1], json.dumps(value)[1:-1].replace("/", "\\/"), repr(value)[1:-1])
    yield (in_html := html.escape(value))
    yield html.escape(in_html)  # a page may quote a file in XML
    yield in_html.replace("&quot;", "&#34;").replace("&#x27;", "&#39;")
    yield re.sub(r"([\\`*_\[\]<>|~&#!])", r"\\\1", value)


def _in_a_signature(value: str) -> Iterator[str]:
    """Yield what the signature of a crash keeps of a value with digits, such as `p@ss!_` of `p@ss!Word9`."""
    kept = without_variable_parts(value)
    if (
        len(value.split()) == 1
        and not is_place(value)
        and len(kept) - kept.count("_") >= MIN_WITHHELD_CHARACTERS
    ):
        yield kept


def _encoded(value: str) -> Iterator[str]:
    """Yield a value in hexadecimal, and the Base64 that only it decides, wherever in a text it begins."""
    data = os.fsencode(value)
    yield from (data.hex(), data.hex().upper())
    for encode in (b64encode, urlsafe_b64encode):
        for before in range(3):
            text = encode(bytes(before) + data).decode()[-(-before * 4 // 3) : (before + len(data)) * 4 // 3]
            if len(text) >= MIN_PART_CHARACTERS - 1:  # that much is left of the shortest secret
                yield text


def name_in(placeholder: str) -> str:
    """Return the name of the secret that a placeholder stands for."""
    return re.sub(r"\.\d+$", "", placeholder.strip("[]").split()[1])


def is_weak(secret: str) -> bool:
    return _WEAK.fullmatch(secret) is not None


def _is_well_known(password: bytes) -> bool:
    return WELL_KNOWN.fullmatch(password.decode(errors="replace")) is not None


def is_place(value: str) -> bool:
    """Return whether a value only says where a secret is. A key in Base64 may begin with a slash too."""
    top = re.match(r"/[^/]+", value)
    return "://" in value or value.startswith(("./", "~/")) or bool(top and os.access(top[0], os.F_OK))


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    for name, option, double, single, several, bare in _ASSIGNMENT.findall(text):
        whole = double + single + several + bare
        for value in map("".join, _QUOTED.findall(several)) if several else [whole]:
            yield name or option, value
        yield from _assignments(whole) if "://" not in whole and len(whole) < 1000 else ()


def _starts(secret: bytes, data: bytes | mmap, *, is_alone: bool) -> Iterator[int]:
    start = data.find(secret, 0)
    while start >= 0:
        end = start + len(secret)
        neighbours = data[max(start - 1, 0) : start] + data[end : end + 1]
        if not (is_alone and _PART_OF_A_WORD.search(neighbours)):
            yield start
        start = data.find(secret, end)
