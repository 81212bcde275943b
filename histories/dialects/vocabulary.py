"""What the names of fields and the words in them suggest. These are hints, which the data may overrule.

A name fits a `Hint` exactly if it is one of its names, without case and separators. It fits loosely if
one of its parts is among the hint's parts: `opStartNanos` has the parts op, start and nanos.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Literal, NamedTuple

from ..function_names import SYNONYMS
from .reading import PUT_IF_ABSENT, SKIP

cached = lru_cache(maxsize=4096)
_PART = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+")


@cached
def plain(name: str) -> str:
    """Normalise a name: drop case, separators and a trailing unit in brackets."""
    return re.sub(r"[ _@-]|\([^()]*+\)$|\?$", "", name).lower()


@cached
def parts(name: str) -> tuple[str, ...]:
    return tuple(part.lower() for part in _PART.findall(name))


def last_name(path: str) -> str:
    return path.rpartition(".")[2]


def with_article(function: str) -> str:
    return f"{'an' if function.lower().startswith(tuple('aeiou')) else 'a'} {function}"


def _set(words: str) -> frozenset[str]:
    return frozenset(words.split())


class Hint(NamedTuple):
    """The names that suggest a role, the most reliable first, and the parts of names that do."""

    names: tuple[str, ...]
    parts: frozenset[str]

    def exactly(self, path: str) -> bool:
        return plain(last_name(path)) in self.names

    def fits(self, path: str) -> bool:
        return self.exactly(path) or not self.parts.isdisjoint(parts(last_name(path)))

    def rank(self, path: str) -> tuple[int, int]:
        """Sort fields by how well they fit, and then the outer ones first."""
        place = self.names.index(plain(last_name(path))) if self.exactly(path) else len(self.names)
        return place + (not self.fits(path)), path.count(".")


def _hint(names: str, more: str = "") -> Hint:
    return Hint(tuple(names.split()), _set(more))


def _moments(words: str, others: str, more: str) -> Hint:
    units = ("", "time", "timestamp", "ts", "at", "ns", "us", "ms", "timeunixnano")
    names = [f"{word}{unit}" for unit in units for word in words.split() if word != "response" or unit]
    return Hint((*names, *others.split()), _set(f"{words} {more}"))


CLIENT = _hint(
    "process client clientid thread threadid worker session proc pid actor",
    "process client thread worker session proc actor goroutine tid gid cid conn caller who",
)
ID = _hint("requestid opid operationid id", "id uuid seq")
EVENT = _hint("type event phase status state outcome kind", "type event phase stage kind msg message dir")
FUNCTION = _hint(
    "f op operation function func method action command cmd name type kind",
    "op operation function fn method action command cmd verb type kind",
)
START = _moments(
    "start call begin began invoke invoked invocation started",
    "t0 tstart",
    "called sent send submit submitted issued inv before request req",
)
END = _moments(
    "end return finish finished complete completed response ended",
    "t1 tend",
    "returned completion done ret resp reply recv received ack acked after stop",
)
TIME = _hint("time timestamp ts at ns t", "time timestamp ts nanos micros millis clock tick")
DURATION = _hint("duration latency elapsed took", "duration latency elapsed took dur rtt")
KEY = _hint("key object register k", "key")
LIKE_KEY = _hint(
    "id name",
    "key path item row doc document slot cell var variable reg register obj object topic queue account lock"
    " resource entity record url uri file znode pk counter",
)
KEY_SPACE = _hint("", "table bucket namespace ns tenant db database collection column cf keyspace family")
DATABASE = _hint("", "db database base")
"""Field names for a database.

A database may have keys of its own, or be one of several servers that should agree.
"""
VALUE = _hint(
    "value input arg args argument val data v request body payload",
    "value val arg payload element elem amount delta written write content",
)
RESULT = _hint(
    "result output ret returned response answer res reply out",
    "result output out ret returned observed read got seen actual value val",
)
EXPECTED = _hint("old expected expect compare prev from", "old expected expect exp compare cmp prev previous")
OBSERVED = Hint(RESULT.names, RESULT.parts - {"value", "val"})
"""The names that can only be those of a result."""
PREDICTED = _hint("", "expected expect exp want wanted should model oracle golden predicted")
"""What a test thinks that a read should return."""
NEW = _hint("new swap next desired update to", "new next desired")
TRANSFER = _hint("from to amount accounts")
VERSION = _hint("version")
REVISION = _hint("revision rev modrevision lsn commitindex appliedindex logindex raftindex")
TOKEN = _hint("", "token fence fencing")
IF_ABSENT = _hint("ifabsent ifnotexists nx onlyifabsent createonly ifmissing ifnonematch")
MARKS = ("happened", "final", "final?", "seek-to-beginning?")

STATUS = _hint("status outcome state code rc type", "status outcome code errno")
ERROR = _hint("error err exception reason", "error err errmsg exception exc failure throwable")
MESSAGE = _hint("", "message msg detail details reason why description note text")
REMARK = _hint("", "notes comment comments remark remarks extra tags labels meta metadata ttl")
OF_RETRIES = _hint("", "last prev previous retry retried first")
"""Parts of names such as `last_error`, whose field tells of an earlier attempt and not of the outcome."""
FLAGS = {
    "not found": _hint("notfound missing absent miss isnull isnil empty"),
    "unknown": _hint("timedout", "unknown timeout timed indeterminate ambiguous maybe uncertain pending"),
    "found": _hint("hasvalue", "found exists exist present hit"),
    "applied": _hint("casok cassuccess casresult", "applied swapped matched acquired granted"),
    "success": _hint("ok completed done", "ok success succeeded successful acked acknowledged committed"),
    "failed": _hint("", "failed error err"),
    "refused": _hint("", "rejected refused aborted conflict"),
}
"""The kinds of flags, by what `true` says."""
COMMITTED = _hint("", "committed")
"""A flag of success whose `false` may well mean that nothing happened, and not only that no answer came."""
COUNT = _hint("n count", "rows rowcount affected modified matched changed updated")
BOOKKEEPING = _hint(
    "by via id level logger caller",
    "node server served host leader follower member replica peer endpoint addr address port region zone dc"
    " target coordinator client thread worker trace span term retry retries retried attempt attempts latency"
    " duration elapsed took",
)
"""The names of fields that say who answered and how fast.

If only one node gives wrong answers, that is a violation, and no reason to interpret the log differently.
"""
NODE_OR_KEY = _hint("peer member target host address region zone")
"""Field names that usually mean a server, but may be a key, as in a registry that stores peers."""
ADDRESS = re.compile(r"(?i)(n|s|node|server|srv|host|replica|peer)[-_ ]?\d+|.*:\d{2,5}/?|\d+(\.\d+){3}")
"""What the names of nodes look like."""

WHO_AND_WHEN = _set(
    "node server served host hostname leader follower member replica peer endpoint addr address port via"
    " region zone az dc datacenter shard coordinator target client thread worker goroutine process pid tid"
    " session conn connection trace span correlation term attempt attempts retry retries retried tries hops"
    " latency duration dur elapsed took rtt time timestamp ts clock ns us ms nanos micros millis at level"
    " severity logger caller nemesis fault asctime levelname levelno"
)
QUALIFIERS = _set(
    "id name by from to is count num number index idx ip url role hint s sec secs seconds nano micro milli"
    " wall mono monotonic unix utc iso epoch start started end ended begin call return invoke complete"
    " completed finished logged sent received request req response resp op log remote local raft contacted"
    " current repr"
)
SERIALS = _set("id seq seqno sequence index idx op operation request req uuid number num no")


def _parts_of_name(path: str) -> set[str]:
    """Return the parts of a field's name. In `node.id` the object around it belongs to the name."""
    outer, _, name = path.rpartition(".")
    own = {part for part in parts(name) if not part.isdigit()}
    return own | set(parts(last_name(outer))) if own <= QUALIFIERS else own


def is_harmless(path: str) -> bool:
    """Return whether all of a name says who answered, when or how fast. `node_status` may say more."""
    own = _parts_of_name(path)
    return not own.isdisjoint(WHO_AND_WHEN) and own <= WHO_AND_WHEN | QUALIFIERS


def is_serial_number(path: str) -> bool:
    own = set(parts(last_name(path)))
    return bool(own) and own - WHO_AND_WHEN <= SERIALS and not own.isdisjoint(SERIALS)


REQUESTS = _set("input in request req op operation f action command cmd call args params arguments")
ANSWERS = _set("output out response resp res result ret reply return answer outcome")
VALUES = _set("value val v")


@cached
def side(path: str) -> Literal["request", "answer", "entry"]:
    """Return whether a field lies in a request, in an answer, or beside them."""
    for name in map(plain, path.split(".")[:-1]):
        if name in ANSWERS or name in REQUESTS:
            return "answer" if name in ANSWERS else "request"
    return "entry"


KINDS = {
    "read": (*SYNONYMS[1], "dequeue", "pop", "poll", "peek"),
    "write": SYNONYMS[0],
    "cas": (*SYNONYMS[2], plain(PUT_IF_ABSENT)),
    "delete": SYNONYMS[3],
    "insert": ("append", "enqueue", "push", "insert"),
    "add": SYNONYMS[4],
    "lock": (*SYNONYMS[5], *SYNONYMS[6]),
    "other": ("txn", "transfer", "remove", "contains"),
}
"""Functions by what they do with a value."""
WRITES = ("write", "cas", "insert", "add")
"""The kinds that are given a value which reads may return."""
_KIND_OF = {name: kind for kind, names in KINDS.items() for name in names}
SHORT_FUNCTIONS = {
    "r": "read",
    "w": "write",
    "select": "read",
    "upsert": "write",
    "insertorupdate": "write",
    "enq": "enqueue",
    "offer": "enqueue",
    "deq": "dequeue",
    **dict.fromkeys(("putifabsent", "setnx", "setifabsent", "putifnotexists"), PUT_IF_ABSENT),
}
FILLERS = _set("op operation kv request req cmd command value key item type kind do register reg object rpc")
FAULTS = _set("nemesis fault partition heal kill restart pause resume isolate config meta metadata header")


def is_fault(word: str) -> bool:
    """Return whether a word in the place of a function names a step of the test itself."""
    own = set(parts(word)) - {"start", "stop", "node", "leader"}
    return bool(own) and own <= FAULTS


def kind_of(function: str) -> str | None:
    return _KIND_OF.get(plain(function))


@cached
def function_in(word: str) -> str | None:
    """Return the function that a word such as `OpPut` or `KV_GET` names."""
    name = "".join(part for part in parts(word) if part not in FILLERS)
    return SHORT_FUNCTIONS.get(name) or (name if name in _KIND_OF else None)


@cached
def is_tag(name: str, member: str) -> bool:
    """Return whether the only member of an object names a function, as in {"op": {"Put": ...}}."""
    holds_operation = plain(name) in ("op", "operation", "f", "action", "command", "cmd", "input", "request")
    is_variant = member[:1].isupper() and not any(each.fits(member) for each in (FUNCTION, KEY, VALUE))
    return (holds_operation and is_variant) or (plain(name) in REQUESTS and function_in(member) is not None)


def holds_arguments(name: str) -> bool:
    return plain(name) in REQUESTS


_WORDS = {
    "invoke": "invoke invocation invoked call request req start started begin send sent callevent",
    "ok": "ok return returned response resp reply end complete completed completion finish finished done"
    " success succeeded successful committed applied ack acked found hit swapped stored returnevent recv",
    "absent": "miss absent missing nil",
    "mismatch": "mismatch casfailed casfail casmismatch notswapped preconditionfailed errversion"
    " comparefailed conditionfailed versionmismatch conditionalcheckfailedexception",
    "fail": "fail failed failure rejected refused aborted abort",
    "info": "info unknown timeout timedout crash crashed indeterminate ambiguous maybe uncertain pending",
    "error": "error err exception",
}
WORDS = {word: meaning for meaning, words in _WORDS.items() for word in words.split()}
"""The outcome for each familiar value of a status field.

An error alone doesn't mean that nothing happened.
"""
NO_ERROR = _set("<nil> nil null none ok success noerror false 0")
TIMEOUT = re.compile(r"(?i)time.?out|timed.?out|deadline|^elapsed\b")
LOST_ANSWER = re.compile(
    rf"{TIMEOUT.pattern}|reset|closed|broken.?pipe|\beof\b|disconnect|lost|interrupt|cancel|indefinite"
    r"|indeterminate|ambiguous|maybe|crash|^unknown$|\b504\b"
)
"""Errors that say that no answer came, and so can't be refusals."""
NO_ANSWER = re.compile(
    rf"{LOST_ANSWER.pattern}|connect|unavailable|unreachable|leader|quorum|network|socket|i/o|ioexception"
    r"|\b5\d\d\b"
)
"""Errors that are about the connection or the cluster, and say nothing about the data."""
REFUSAL = re.compile(r"(?i)^429$|connection.?refused")
"""Errors that come before a server has looked at the request."""
NO_VALUE = re.compile(
    r"(?i)(.*[:.=] ?)?(err|http)?[ _]?(404 ?)?"
    r"((key|value|item|object|entry|record|row|document)( \S+)?[ _]?)?"
    r"(not.?found|does.?not.?exist|no.?such.?key|no.?key|keyerror|nonode|redis: nil|404)(error|exception)?"
    r"(: \S+)?"
)
"""Errors that certainly say that a key has no value."""
HTTP = {"404": "absent", "409": "mismatch", "412": "mismatch", "408": "error", "429": "error"}
USUAL_HTTP = _set("200 201 204 400 404 408 409 412 429 500 502 503 504")


def is_plainly_error(word: str) -> bool:
    """Return whether a text is an error, whatever field it stands in."""
    is_sentence = (
        re.search(r"(?i)connection (reset|refused|closed|lost)|broken pipe|\w\.\w+Exception\b", word)
        is not None
    )
    return (
        is_sentence
        or TIMEOUT.search(word) is not None
        or (NO_VALUE.fullmatch(word) is not None and word != "404")
    )


@cached
def meaning_of_status(word: str) -> str | None:
    """Return what a status says. The text after a colon is a reason."""
    if re.fullmatch(r"[1-5]\d\d", word):
        return HTTP.get(word) or {"2": "ok", "5": "error"}.get(word[0])
    known = WORDS.get(re.sub("(?<=.)operation$|^operation(?=.)", "", plain(word.partition(":")[0])))
    if known in (None, "error") and NO_VALUE.fullmatch(word):
        return "absent"
    return known or (SKIP if plain(word) in FAULTS else "error" if NO_ANSWER.search(word) else None)


def is_status(word: str) -> bool:
    """Return whether a word is a status as a whole, and doesn't merely contain one."""
    is_code = word.isdigit() and meaning_of_status(word) is not None
    return (
        is_code
        or event_in(word) is not None
        or plain(word.partition(":")[0]) in WORDS
        or is_plainly_error(word)
    )


def is_no_error(word: str) -> bool:
    return not word or word.lower().strip(" .") in NO_ERROR


@cached
def meaning_of_error(word: str) -> str | None:
    """Return what an error says, or None if it is unfamiliar."""
    if is_no_error(word):
        return "ok"
    if NO_ANSWER.search(word):
        return "error"
    said = meaning_of_status(word)
    return said if said in ("absent", "mismatch") else None


@cached
def event_in(word: str) -> tuple[str, str] | None:
    """Return the function and the meaning of a word such as `put_start`, which has both."""
    own = parts(word)
    for status, rest in ((own[-1:], own[:-1]), (own[:1], own[1:])):
        if status and status[0] in WORDS and (function := function_in("_".join(rest))):
            return function, WORDS[status[0]]
    return None


@cached
def means_something(name: str) -> bool:
    """Return whether a name is one that logs often give to a field of an operation."""
    hints = (CLIENT, ID, EVENT, FUNCTION, START, END, TIME, DURATION, KEY, VALUE, RESULT, ERROR)
    return any(hint.exactly(name) for hint in (*hints, FLAGS["success"]))


def is_part_of_operation(path: str) -> bool:
    """Return whether a field's name suggests any role but a duration, or it lies inside a value."""
    if not VALUES.isdisjoint(map(plain, path.split("."))):
        return True
    is_named = means_something(path) and not DURATION.exactly(path)
    return is_named or any(hint.exactly(path) for hint in (STATUS, EXPECTED, NEW, TRANSFER, *FLAGS.values()))
