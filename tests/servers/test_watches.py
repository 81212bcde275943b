"""A session reads an adapter's `watch` in the background, and answers `poll` from it."""

import asyncio
import queue
import threading
import time

import pytest

from splitbrain.servers import Compacted, ServerNode, Servers
from splitbrain.servers.checks import check_methods
from splitbrain.servers.sessions import Caller, Session


class Fed(Servers):
    """Its watches yield, or raise, what the test puts into `feeds[start]`."""

    workload = "watch"

    def __init__(self):
        self.feeds = {start: queue.Queue() for start in (None, 5)}
        self.closed = threading.Event()

    def start(self, node):
        return []

    def connect(self, node, timeout):
        return None

    def put(self, db, key, value):
        return 17

    def watch(self, db, start=None):
        try:
            while (event := self.feeds[start].get()) is not None:
                if isinstance(event, Exception):
                    raise event
                yield event
        finally:
            self.closed.set()


class AsyncFed(Fed):
    async def watch(self, db, start=None):
        events = super().watch(db, start)
        try:
            while True:
                if self.feeds[start].empty():
                    await asyncio.sleep(0.001)
                elif (event := next(events, None)) is None:
                    return
                else:
                    yield event
        finally:
            self.closed.set()


@pytest.fixture(params=[Fed, AsyncFed])
def adapter(request):
    return request.param()


@pytest.fixture
def session(adapter):
    call = Caller(adapter.timeout)
    opened = Session(adapter, ServerNode("n1", "server", 1, "", 1, None, None), call)
    yield opened
    opened.disconnect()
    for feed in adapter.feeds.values():
        feed.put(None)
    call.close()


def polled(session):
    """Return the events up to the first poll that is no list of events, and that poll."""
    events = []
    while isinstance((done := session.perform("poll", None, None)).value, list):
        events += done.value
        time.sleep(0.001)
    return events, done


@pytest.mark.parametrize(
    ("end", "outcome"),
    [
        (Compacted(9), ("ok", {"compacted": 9}, None)),
        (None, ("fail", None, "the watch ended")),
        (ConnectionResetError("gone"), ("fail", None, "ConnectionResetError: gone")),
    ],
)
def test_all_events_come_before_the_end_of_the_watch(adapter, session, end, outcome):
    sent = [(revision, "k", revision) for revision in range(5, 5000)]
    for each in (*sent, end):
        adapter.feeds[5].put(each)
    assert session.perform("watch", None, 5)[:2] == ("ok", 5)
    events, last = polled(session)
    assert events == sent
    assert last[:3] == outcome


def test_a_new_watch_closes_the_old_one_and_has_none_of_its_events(adapter, session):
    session.perform("watch", None, 5)
    adapter.feeds[5].put((5, "old", 1))
    while not adapter.feeds[5].empty():
        time.sleep(0.001)
    session.perform("watch", None, None)
    adapter.feeds[5].put((6, "old", 2))
    assert adapter.closed.wait(60)
    for each in ((7, "new", 3), None):
        adapter.feeds[None].put(each)
    assert polled(session)[0] == [(7, "new", 3)]


def test_a_put_records_its_revision_and_a_poll_needs_a_watch(session):
    assert session.perform("put", "k", 1)[:2] == ("ok", 17)
    assert session.perform("poll", None, None)[:3] == ("fail", None, "no watch is open")


def test_an_adapter_needs_no_method_poll():
    assert check_methods(Fed, "watch", ("put", "watch", "poll")) is None
