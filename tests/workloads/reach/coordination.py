"""Locks, watches, leases, sessions and clocks."""

from .keys import CachesReads, Keys
from .stores import AbortedError, Store, under


@under("lock", defaults={"concurrency": 10})
class Locks(Keys):
    def is_free(self, key):
        return ("holder", key) not in self.data

    def acquire(self, key, _):
        if not self.is_free(key):
            raise AbortedError
        self.data["holder", key] = self.now
        return True

    def release(self, key, _):
        self.data.pop(("holder", key), None)


@under("lock", has="another holder's write", defaults={"concurrency": 10})
class ExpiresWithoutFencing(Locks):
    def is_free(self, key):
        return self.now - self.data.get(("holder", key), -1) > 0.1


@under("lock", has="a key that begins with another", defaults={"concurrency": 10})
class ReleasesByPrefix(Locks):
    def release(self, key, _):
        for held in [each for each in self.data if each[0] == "holder" and each[1].startswith(key)]:
            del self.data[held]
        self.data.pop(("holder", key[:2]), None)


@under("watch")
class Watches(Store):
    defaults = {"concurrency": 6}

    def log(self):
        return self.data.setdefault("log", [])

    def put(self, key, value):
        self.data[key] = value
        self.log().append([len(self.log()) + 1, key, value])
        return len(self.log())

    def delete(self, key, _):
        return None if self.data.get(key) is None else self.put(key, None)

    def watch(self, _key, start):
        self.data["next", self.client] = start or len(self.log()) + 1
        return start

    def events(self, start):
        return self.log()[start - 1 :]

    def poll(self, _key, _):
        if (start := self.data.get(("next", self.client))) is None:
            raise AbortedError
        self.data["next", self.client] = max(start, len(self.log()) + 1)
        return self.events(start)


@under("watch", has="missed events")
class SendsOnlyTheLatestOfAKey(Watches):
    def events(self, start):
        return sorted({event[1]: event for event in super().events(start)}.values())


@under("watch", has="repeated events")
class ResumesOneEarly(Watches):
    def watch(self, key, start):
        super().watch(key, start and max(1, start - 1))
        return start


@under("watch", has="reordered events")
class SortsByKey(Watches):
    def events(self, start):
        return sorted(super().events(start), key=lambda event: event[1])


@under("watch", has="invented events")
class DeletesByPrefix(Watches):
    def delete(self, key, _):
        for other in [each for each in self.data if str(each).startswith(key) and each != key]:
            super().delete(other, None)
        return super().delete(key, None)


@under("lease")
class Leases(Store):
    """A lease has the name of its key."""

    def is_alive(self, key):
        return key in self.data and self.now < sum(self.data[key])

    def grant(self, key, ttl):
        self.data[key] = self.now, ttl
        return key

    def renew(self, key, _):
        if is_alive := self.is_alive(key):
            self.data[key] = self.now, self.data[key][1]
        return is_alive

    def revoke(self, key, lease):
        self.data.pop(key, None)
        return lease

    def leased_keys(self, _key, _):
        return [key for key in self.data if self.is_alive(key)]


@under("lease", has="keys that go early")
class HasOneTtlForAll(Leases):
    def grant(self, key, ttl):
        return super().grant(key, next((first for _, first in self.data.values()), ttl))


@under("lease", has="keys that outlive their lease")
class RevokesNothing(Leases):
    def revoke(self, key, lease):
        return lease


@under("sessions", checked_properties=("session-guarantees", "convergence"))
class OneReplica(Keys):
    pass


@under("sessions", has="a session that misses its own write", checked_properties=("session-guarantees",))
class CachesForAll(CachesReads):
    pass


@under("sessions", has="replicas that never agree", checked_properties=("convergence",))
class NeverReplicates(Keys):
    nodes = 2


@under("timestamps")
class Clock(Store):
    checked_properties = ("timestamps",)

    def count(self, name):
        self.data[name] = self.data.get(name, 0) + 1
        return self.data[name]

    def id(self, _key, _):
        return self.count("ids")

    def stamp(self, _key, _):
        return {
            "node": self.name,
            "time": [self.clock.wall, self.count("ticks")],
            "error": 10**8,
        }


@under("timestamps", has="ids that repeat")
class WrapsIds(Clock):
    def id(self, _key, _):
        return super().id(None, None) % 256


@under("timestamps", has="timestamps that aren't later")
class TicksSeldom(Clock):
    def stamp(self, _key, _):
        return super().stamp(None, None) | {"time": [self.clock.wall // 10**7 * 10**7, 0]}
