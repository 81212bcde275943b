"""Sets and queues."""

from .stores import AbortedError, Store, under

SETS, QUEUES = ("set", "set-full"), ("queue", "fifo-queue")


@under(*SETS, *QUEUES)
class Lists(Store):
    def items(self, key):
        return self.data.setdefault(key, [])

    def add(self, key, value):
        return value if value in self.items(key) else self.enqueue(key, value)

    def read(self, key, _):
        return list(self.items(key))

    def enqueue(self, key, value):
        self.items(key).append(value)
        return value

    def dequeue(self, key, _):
        return self.items(key).pop(0) if self.items(key) else None


@under(*SETS, *QUEUES, has="lost writes")
class HoldsAtMost256(Lists):
    def enqueue(self, key, value):
        return value if len(self.items(key)) >= 256 else super().enqueue(key, value)


@under(*SETS, *QUEUES, has="invented elements")
class InventsOne(Lists):
    def enqueue(self, key, value):
        if len(self.items(key)) == 20:
            super().enqueue(key, 987_654)
        return super().enqueue(key, value)


@under(*SETS, *QUEUES, has="int64")
class KeepsDoubles(Lists):
    def enqueue(self, key, value):
        super().enqueue(key, int(float(value)))
        return value


@under(*SETS, has="an element that is sent again")
class Toggles(Lists):
    def add(self, key, value):
        (self.items(key).remove if value in self.items(key) else self.items(key).append)(value)
        return value


@under("set-full", has="elements whose add failed")
class KeepsAbortedAdds(Lists):
    def add(self, key, value):
        super().add(key, value)
        if value % 50 == 7:
            raise AbortedError
        return value


@under("set-full", has="elements that were read and then vanished")
class RollsBackUnansweredAdds(Lists):
    def add(self, key, value):
        super().add(key, value)
        if value == 100:
            yield 1.5  # its client has given up by then
            self.items(key).remove(value)
        return value


@under(*QUEUES, has="an empty queue")
class SkipsOneAfterEmpty(Lists):
    def dequeue(self, key, _):
        self.data["was empty"] = self.now > 0.5 and not self.items(key)
        return super().dequeue(key, None)

    def enqueue(self, key, value):
        is_skipped = self.data.pop("was empty", False) and value < 10**9
        return value if is_skipped else super().enqueue(key, value)


@under("queue", has="equal messages")
class DropsEqualMessages(Lists):
    def enqueue(self, key, value):
        return value if value in self.items(key) else super().enqueue(key, value)


@under("fifo-queue", has="messages out of order")
class ReordersWhenLong(Lists):
    def enqueue(self, key, value):
        self.items(key).insert(100, value)
        return value


@under("fifo-queue", has="messages that come twice")
class DeliversOneTwice(Lists):
    def dequeue(self, key, _):
        if (
            self.items(key)
            and len(self.items(key)) == 20
            and self.data.setdefault("twice", self.now) == self.now
        ):
            return self.items(key)[0]
        return super().dequeue(key, None)
