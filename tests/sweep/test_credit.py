"""A cell is credited by what its fault in fact struck. The programs run on the made-up wire."""

import base64
from itertools import count

import pytest

from splitbrain.sweep.grid import Result
from splitbrain.sweep.trials.log import Message, TrialRecord
from tests.sweep.test_traffic import NIL, resp

HEAD = b"HTTP/1.1 200 OK\r\n"


def in_one_write(body):
    return [HEAD + b"Content-Length: %d\r\n\r\n%s" % (len(body), body)]


def head_first(body):
    return [HEAD + b"Content-Length: %d\r\n\r\n" % len(body), *filter(None, [body])]


def until_closed(body):
    return [HEAD + b"\r\n", *filter(None, [body])]


def in_chunks(body):
    chunks = [b"%x\r\n%s\r\n" % (len(part), part) for part in (body[:3], body[3:]) if part]
    return [HEAD + b"Transfer-Encoding: chunked\r\n\r\n", *chunks, b"0\r\n\r\n"]


def in_a_header(body):
    return [HEAD + b"X-Job: %s\r\n" % body * bool(body) + b"Content-Length: 0\r\n\r\n"]


ENVELOPE = b'{"messages": [], "request": "SERIAL"}', b'{"messages": ["PAYLOAD"], "request": "SERIAL"}'


@pytest.mark.parametrize(
    ("writes", "empty", "full"),
    [
        *((writes, *ENVELOPE) for writes in (in_one_write, head_first, until_closed, in_chunks)),
        (until_closed, b"", b"PAYLOAD"),
        (head_first, b"none", b"PAYLOAD"),
        (in_a_header, b"", b"PAYLOAD"),
        (in_one_write, b"[SERIAL]", b"[SERIAL, SERIAL]"),
        (in_one_write, b'{"id":0}', b'{"id":SERIAL}'),
        (in_chunks, b"<Result/>", b"<Result><Body>PAYLOAD</Body></Result>"),
        (head_first, b"\x81\xa1m\x90", b"\x81\xa1m\x91\xb0PAYLOAD"),
    ],
)
@pytest.mark.slow
def test_an_empty_poll_never_stands_for_a_fetch(learn, writes, empty, full):
    serials = count(1)

    def poll(wire, body=empty):
        wire.post("/receive", *writes(body.replace(b"SERIAL", b"%d" % next(serials))))

    def program(wire, f, key):
        def work():
            poll(wire)
            fetched_at.append(wire.now())
            poll(wire, full.replace(b"PAYLOAD", base64.b64encode(key.encode())))
            poll(wire)

        wire.ask(f"SET {key} 1")
        wire.afterwards.append(work)

    fetched_at = []
    learned = learn(program, poll, "OnePerKey")
    fetched_at.clear()
    [seen], [record] = learned.attempt(learned.at("POST /receive"))
    [struck] = (message for message in record.messages if message.fault)
    assert seen.is_reached
    assert struck.sent == min(
        one.sent for one in record.messages if one.sent > min(at for at in fetched_at if at > record.began)
    )


@pytest.mark.parametrize(
    ("reply", "is_credited"), [(b":1\r\n", True), (b":0\r\n", False), (b"-BUSY x\r\n", False)]
)
def test_a_reply_of_another_kind_is_a_miss(learn, reply, is_credited):
    learned = learn(lambda wire, f, key: wire.ask(f"DEL {key}", b":1\r\n"))
    [seen], _ = learned.attempt(learned.at("DEL ?"), lambda wire, f, key: wire.ask(f"DEL {key}", reply))
    assert (seen.has_struck, seen.is_reached) == (True, is_credited)


@pytest.mark.parametrize("fault", ["lose-request", "lose-reply"])
def test_a_request_without_the_key_does_not_stand_for_one_with_it(learn, fault):
    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"), faults=(fault,))
    [seen], _ = learned.attempt(learned.at("SET ?"), lambda wire, f, key: wire.ask("SET k1 1"))
    assert (seen.has_struck, seen.is_reached) == (True, False)


def test_a_fault_that_the_operation_got_past_is_a_miss(learn):
    learned = learn(lambda wire, f, key: wire.ask("INCR total"), faults=("lose-request",))
    struck = Message(asker="app", asked="redis", label="INCR total", node="app", sent=1, fault="lose-request")
    records = [TrialRecord(began=1, struck=1, messages=[struck], was_bypassed=each) for each in (False, True)]
    assert [learned.observe(learned.at("INCR total"), one)[0].is_reached for one in records] == [True, False]


def test_a_pass_counts_the_kinds_that_were_struck_and_the_calls_on_a_key(learn):
    def program(wire, f, key):
        wire.ask(f"LPUSH jobs {key}")
        wire.afterwards.append(lambda: wire.ask("RPOP jobs", resp(key), "worker"))

    learned = learn(program, lambda wire: wire.ask("RPOP jobs", NIL, "worker"), faults=("lose-request",))
    assert learned.sweep.extent(learned.experiments).startswith("0 of 3 kinds")
    for experiment, seen in zip(learned.experiments, learned.attempt(learned.experiments)[0], strict=True):
        experiment.result = Result.OK
        experiment.struck_reply = seen.struck_reply
    assert learned.sweep.extent(learned.experiments) == (
        "1 of 3 kinds of message were hit by a fault, with at most 2 calls on a key. "
        "No fault was injected at 1 kind that the cluster also sends by itself."
    )


@pytest.mark.parametrize(("retries", "is_tentative"), [((0, 0), False), ((1, 0), True), ((1, 1), False)])
def test_a_lost_reply_that_may_have_met_a_spent_retry_budget_gets_a_fresh_cluster(
    learn, retries, is_tentative
):
    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"))
    write = {"asker": "app", "asked": "redis", "label": "SET ?", "node": "app", "sent": 1, "may_write": True}
    lost = Message(**write, fault="lose-reply")
    again = Message(**write, faults_before=1)
    first, second = learned.experiments
    records = [TrialRecord(began=1, struck=1, messages=[lost, *[again] * count]) for count in retries]
    assert [seen.is_tentative for seen in learned.observe([first, second], *records)] == [False, is_tentative]
    second.attempts = is_tentative
    assert learned.sweep.may_share_a_run(first, second) == (not is_tentative)
