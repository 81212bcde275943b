"""A session's watch: an adapter's generator of events, read in the background and handed out by `poll`."""

from __future__ import annotations

from collections import deque
from contextlib import aclosing, closing
from threading import Thread
from typing import TYPE_CHECKING, Any

from .adapter import Failed

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
    from concurrent.futures import Future

MAX_EVENTS_PER_POLL = 2000


class Compacted(Exception):  # noqa: N818  the field's word
    """The server no longer has the revisions that a watch needs. `oldest` is the first that it does have."""

    def __init__(self, oldest: int | None = None) -> None:
        super().__init__(oldest)
        self.oldest = oldest


class Stream:
    """Reads a generator on a thread of its own, or an `async` one on the session's event loop."""

    def __init__(self, events: Any, submit: Callable[[Coroutine[Any, Any, None]], Future[None]]) -> None:
        self._events: deque[Any] = deque()
        self._end: BaseException | None = None
        self._closed = False
        self._task = submit(self._read_async(events)) if hasattr(events, "__anext__") else None
        if self._task is None:
            Thread(target=self._read, args=(events,), daemon=True).start()

    def poll(self) -> Any:
        """Return the events that have arrived, or after the last of them the compaction that ended them.

        Raises:
            Exception: whatever else ended the generator, once all its events are handed out.
        """
        end = self._end  # first, so that no event can arrive between an empty queue and the end
        events = [self._events.popleft() for _ in range(min(len(self._events), MAX_EVENTS_PER_POLL))]
        if events or end is None:
            return events
        if isinstance(end, Compacted):
            return {"compacted": end.oldest}
        raise end

    def close(self) -> None:
        """Stop reading. A thread can't be interrupted, so it closes its generator at the next event."""
        self._closed = True
        if self._task is not None:
            self._task.cancel()

    def _read(self, events: Generator[Any]) -> None:
        try:
            with closing(events):
                for event in events:
                    if self._closed:
                        break
                    self._events.append(event)
            self._end = Failed("the watch ended")
        except Exception as error:  # noqa: BLE001  `poll` raises it
            self._end = error

    async def _read_async(self, events: AsyncGenerator[Any]) -> None:
        try:
            async with aclosing(events):
                async for event in events:
                    self._events.append(event)
            self._end = Failed("the watch ended")
        except Exception as error:  # noqa: BLE001  as above
            self._end = error
