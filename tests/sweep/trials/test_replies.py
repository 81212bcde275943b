"""A request is answered when it has taken effect, however either side's bytes are split into writes."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sweep.trials.labels import resp as wire_format
from splitbrain.sweep.trials.labels.connection import ConnectionReader
from tests.sweep.trials.test_labels import SECRET, SSL_REQUEST, STARTUP, postgres, resp

READY = postgres(b"Z", b"I")
SYNC = postgres(b"S", b"")
FLUSH = postgres(b"H", b"")
LOGIN = [(">", SSL_REQUEST), ("<", b"N"), (">", STARTUP), ("<", postgres(b"R", bytes(4)) + READY)]
ROW = postgres(b"D", b"\0\1" + len(SECRET).to_bytes(4) + SECRET)
PARSED = postgres(b"1", b"") + postgres(b"2", b"")
COPY_IN = postgres(b"G", bytes(3))
ROWS = postgres(b"d", b"a\n") + postgres(b"c", b"")
GET = b"GET /a HTTP/1.1\r\nHost: a\r\n"


def query(text):
    return postgres(b"Q", text + b"\0")


def execute(text):
    return postgres(b"P", b"\0" + text + bytes(3)) + postgres(b"B", bytes(8)) + postgres(b"E", bytes(5))


def complete(tag):
    return postgres(b"C", tag + b"\0")


EXCHANGES = {
    "copy": [
        *LOGIN,
        (">", query(b"COPY t FROM STDIN"), "COPY t FROM STDIN"),
        ("<", COPY_IN),
        (">", ROWS),
        ("<", complete(b"COPY 1") + READY, "1 row"),
    ],
    "a prepared copy, whose first Sync is ignored": [
        *LOGIN,
        (">", execute(b"COPY t FROM STDIN") + SYNC, "COPY t FROM STDIN"),
        ("<", PARSED + COPY_IN),
        (">", ROWS + SYNC),
        ("<", complete(b"COPY 1") + READY, "1 row"),
        (">", query(b"SELECT 1"), "SELECT ?"),
        ("<", ROW + complete(b"SELECT 1") + READY, "1 row"),
    ],
    "a notice and rows come before the commit": [
        *LOGIN,
        (">", execute(b"SELECT f()") + SYNC, "SELECT f()"),
        ("<", PARSED + postgres(b"N", b"Mhello\0\0") + ROW + complete(b"SELECT 1")),
        ("<", postgres(b"E", b"SERROR\0C40001\0M" + SECRET + b"\0\0")),
        ("<", READY, "error 40001"),
    ],
    "a flush, and the Sync that commits": [
        *LOGIN,
        (">", execute(b"DELETE FROM t") + FLUSH, "DELETE FROM t"),
        ("<", PARSED + complete(b"DELETE 2"), "2 rows"),
        (">", SYNC, "SYNC"),
        ("<", READY, ""),
    ],
    "a Sync that does not wait for what was flushed": [
        *LOGIN,
        (">", execute(b"DELETE FROM t") + FLUSH, "DELETE FROM t"),
        (">", SYNC),
        ("<", PARSED + complete(b"DELETE 2")),
        ("<", READY, "2 rows"),
    ],
    "an error skips the rest of a pipeline": [
        *LOGIN,
        (">", execute(b"DELETE FROM a"), "DELETE FROM a"),
        (">", execute(b"DELETE FROM b") + SYNC, "DELETE FROM b"),
        ("<", postgres(b"E", b"SERROR\0C42P01\0\0") + READY, "error 42P01", ""),
    ],
    "a pipeline of Redis": [
        (">", resp(b"SELECT", b"1")),
        (">", resp(b"LPUSH", b"a", b"1"), "LPUSH a"),
        (">", resp(b"BRPOP", b"b", b"0"), "BRPOP b"),
        ("<", b"+OK\r\n-ERR " + SECRET + b"\r\n", "ERR"),
        ("<", b">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n"),
        ("<", b"|1\r\n+ttl\r\n:1\r\n" + resp(b"b", SECRET), "data"),
    ],
    "a subscription": [
        (">", resp(b"SUBSCRIBE", b"a", b"b"), "SUBSCRIBE a"),
        (">", resp(b"UNSUBSCRIBE", b"a"), "UNSUBSCRIBE a"),
        ("<", resp(b"subscribe", b"a", b"1"), "data"),
        ("<", resp(b"subscribe", b"b", b"2") + resp(b"message", b"a", b"hi")),
        ("<", resp(b"unsubscribe", b"a", b"1"), "data"),
    ],
    "100 Continue, HEAD and a body that looks like a response": [
        (">", b"PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n", "PUT /a"),
        ("<", b"HTTP/1.1 100 Continue\r\n\r\n"),
        (">", b"x" + GET.replace(b"GET", b"HEAD") + b"\r\n", "HEAD /a"),
        ("<", b"HTTP/1.1 201 Created\r\nContent-Length: 19\r\n\r\n", "201"),
        ("<", b"HTTP/1.1 500 No\r\n\r\n"),
        ("<", b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n", "200"),
        (">", GET + b"\r\n", "GET /a"),
        ("<", b"HTTP/1.1 404 No\r\n\r\n", "404"),
    ],
}
"""What the client (>) and the server (<) write, with the labels and the replies that this completes."""


def play(exchange, size=10_000):
    """Return the reader, and for each write the requests or replies, without those of the set-up."""
    reader = ConnectionReader()
    is_step = []
    results = []
    for direction, data, *_ in exchange:
        results.append([])
        for piece in (data[start : start + size] for start in range(0, len(data), size)):
            if direction == "<":
                results[-1] += [reply for reply in reader.replies(piece) if is_step.pop(0)]
            elif request := reader.request(piece):
                is_step.append(not request.sets_up)
                results[-1] += [request] * is_step[-1]
    return reader, results


@pytest.mark.parametrize("size", [1, 7, 10_000])
@pytest.mark.parametrize("name", EXCHANGES)
def test_each_request_gets_its_own_reply_and_no_sooner(name, size):
    reader, results = play(EXCHANGES[name], size)
    assert [[each[0] for each in result] for result in results] == [told for _, _, *told in EXCHANGES[name]]
    assert (reader.unreadable, reader.unfinished_bytes) == ("", 0)


@pytest.mark.costly
@given(st.sampled_from(list(EXCHANGES)), st.integers(0, 9), st.integers(0, 60), st.binary(max_size=9))
def test_a_damaged_exchange_raises_nothing(name, write, position, inserted):
    exchange = list(EXCHANGES[name])
    direction, data, *_ = exchange[write % len(exchange)]
    exchange[write % len(exchange)] = direction, data[:position] + inserted + data[position + 1 :]
    assert all(each[0].isprintable() for result in play(exchange)[1] for each in result)


def test_an_upgraded_connection_is_named():
    upgrade = b"Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
    reader, _ = play([(">", GET + upgrade), ("<", b"HTTP/1.1 101 Switching\r\n" + upgrade)])
    assert reader.unreadable == "WebSocket"


@pytest.mark.parametrize(("rest", "proves"), [(b"", False), (b" ON CONFLICT DO NOTHING", True)])
def test_an_insert_of_no_rows_changed_nothing_only_if_it_has_a_condition(rest, proves):
    exchange = [(">", query(b"INSERT INTO t VALUES (1)" + rest)), ("<", complete(b"INSERT 0 0") + READY)]
    *_, [reply] = play([*LOGIN, *exchange])[1]
    assert reply.changed_nothing is proves


@pytest.mark.parametrize(("tag", "writes"), [(b"UPDATE 0", False), (b"UPDATE 1", True)])
def test_a_commit_may_write_only_if_its_transaction_did(tag, writes):
    open_ = postgres(b"Z", b"T")
    exchange = [(">", query(b"BEGIN")), ("<", complete(b"BEGIN") + open_)]
    exchange += [(">", query(b"UPDATE t SET a = 1")), ("<", complete(tag) + open_), (">", query(b"COMMIT"))]
    *_, [reply], [commit] = play([*LOGIN, *exchange])[1]
    assert (not reply.changed_nothing, commit.may_write, commit.continues) == (writes, writes, True)


@pytest.mark.parametrize(
    ("words", "data", "changed_nothing"),
    [
        ("BRPOP jobs 1", b"*-1\r\n", True),
        ("DEL a", b":0\r\n", True),
        ("DECR a", b":0\r\n", False),
        ("SET a 1 NX", b"_\r\n", True),
        ("SET a 1 GET", b"$-1\r\n", False),
        ("EVAL script 0", b"$-1\r\n", False),
    ],
)
def test_only_some_empty_replies_prove_that_nothing_changed(words, data, changed_nothing):
    _, [_, [reply]] = play([(">", resp(*words.encode().split())), ("<", data)])
    assert reply.changed_nothing == changed_nothing


def test_a_long_command_that_comes_in_pieces_is_parsed_once(monkeypatch):
    take = wire_format.RespReader._take_element
    calls = []
    monkeypatch.setattr(wire_format.RespReader, "_take_element", lambda self: calls.append(1) or take(self))
    _, [[request]] = play([(">", resp(b"MSET", *[b"key"] * 2000))], size=90)
    assert request.label == "MSET key"
    assert len(calls) < 2 * 2000
