"""Stores of single keys: registers, strings, objects and decisions."""

from splitbrain.systems.errors import CRASH, KEY_DOES_NOT_EXIST

from .stores import A_MOMENT, Store, Unequal, under

REGISTERS = ("register", "read-write")
OBJECTS = ("objects", "plain-objects")
WITH_CAS = ("register", "kv", "objects")


@under(*REGISTERS, "kv", *OBJECTS, "consensus")
class Keys(Store):
    def load(self, key):
        return self.data.get(key)

    def save(self, key, value):
        self.data[key] = value

    def get(self, key, _):
        return self.load(key)

    def put(self, key, value):
        self.save(key, value)
        return value

    def append(self, key, value):
        self.save(key, (self.load(key) or "") + value)
        return value

    def delete(self, key, _):
        self.save(key, None)

    def is_equal(self, found, expected):
        return found == expected

    def cas(self, key, value):
        if not self.is_equal(self.load(key), value[0]):
            return Unequal
        self.save(key, value[1])
        return value

    def propose(self, key, value):
        if self.load(key) is None:
            self.save(key, value)
        return self.load(key)

    def read(self, key, value):
        return self.get(key, value)

    def write(self, key, value):
        return self.put(key, value)

    def list(self, key, _):
        return self.load(key)


@under(*REGISTERS, "kv", *OBJECTS, has="stale reads")
class CachesReads(Keys):
    def get(self, key, _):
        at, value = self.data.get(("cache", key), (-1, None))
        if self.now - at > 0.02:
            self.data["cache", key] = at, value = self.now, self.load(key)
        return value


@under(*REGISTERS, "kv", *OBJECTS, has="lost writes")
class ForgetsOldKeys(Keys):
    def save(self, key, value):
        self.data.pop(key, None)
        self.data[key] = value
        if len(self.data) > 12:
            del self.data[next(iter(self.data))]


@under(*WITH_CAS, has="a cas that isn't atomic")
class ComparesThenSets(Keys):
    def cas(self, key, value):
        if self.load(key) != value[0]:
            return Unequal
        yield 3 * A_MOMENT
        self.save(key, value[1])
        return value


@under(*WITH_CAS, has="a cas on an absent key")
class AbsentEqualsAnything(Keys):
    def is_equal(self, found, expected):
        return found is None or found == expected


@under("kv", has="a cas with a wrong guess")
class ComparesPrefixes(Keys):
    def is_equal(self, found, expected):
        return found.startswith(expected) if found and expected else found == expected


@under(*REGISTERS, "kv", has="a key that begins with another")
class WritesByPrefix(Keys):
    def save(self, key, value):
        self.data.update({other: value for other in self.data if other.startswith(key)} | {key: value})


@under(*REGISTERS, "kv", has="a value that is sent again")
class TakesRepeatsForRetries(Keys):
    def put(self, key, value):
        if ("seen", key, value) not in self.data:
            self.data["seen", key, value] = True
            self.save(key, value)
        return value


@under(*REGISTERS, has="zero")
class ZeroIsAbsent(Keys):
    def save(self, key, value):
        super().save(key, value or None)


@under(*REGISTERS, has="int64")
class WrapsAt32Bits(Keys):
    def save(self, key, value):
        super().save(key, (value + 2**31) % 2**32 - 2**31)


@under(*REGISTERS, has="negative")
class Unsigned(Keys):
    def save(self, key, value):
        super().save(key, abs(value))


@under("kv", "consensus", has="empty")
class EmptyIsAbsent(ZeroIsAbsent):
    pass


@under("kv", "consensus", has="unicode")
class KeepsOnlyLatin1(Keys):
    def save(self, key, value):
        super().save(key, value and value.encode("latin-1", "replace").decode("latin-1"))


@under("kv", has="long")
class CutsLongValues(Keys):
    def save(self, key, value):
        super().save(key, value and value[:8192])


@under("kv", has="punctuation")
class DoublesQuotes(Keys):
    def put(self, key, value):
        self.save(key, value.replace("'", "''").replace("\\", "\\\\").strip())
        return value


@under("register", "kv", has="odd-keys")
class FoldsKeys(Keys):
    """Keeps 64 characters of a key, in lower case, and only its letters and digits."""

    def load(self, key):
        return super().load(self._folded(key))

    def save(self, key, value):
        super().save(self._folded(key), value)

    def _folded(self, key):
        return "".join(filter(str.isalnum, key.lower()))[:64]


@under(*OBJECTS, has="stale listings")
class ListsDeletedObjects(Keys):
    def put(self, key, value):
        self.data["listed", key] = value
        return super().put(key, value)

    def list(self, key, _):
        return self.load(key) or self.data.get(("listed", key))


@under(*OBJECTS, has="corrupt bodies")
class DamagesLargeObjects(Keys):
    def save(self, key, value):
        is_large = value and int(value.partition(":")[2]) > 5_000_000
        super().save(key, "corrupt bytes" if is_large else value)


@under("consensus", has="two decisions")
class DecidesInTwoSteps(Keys):
    def propose(self, key, value):
        if self.load(key) is None:
            yield 3 * A_MOMENT
            self.save(key, value)
        return self.load(key)


@under("consensus", has="a forgotten decision")
class ForgetsOldDecisions(ForgetsOldKeys):
    pass


@under(*REGISTERS, has="a key that can't be read any more")
class DamagesOneKey(Keys):
    def serve_any(self, request, operation):
        if operation["type"] == "read" and operation["key"] == "k0" and len(self.data) > 6:
            self.refuse(request, CRASH, "bad checksum")
        else:
            super().serve_any(request, operation)


@under("read-write")
class RefusesAbsentKeys(Keys):
    def serve_any(self, request, operation):
        if operation["type"] == "read" and operation["key"] not in self.data:
            self.refuse(request, KEY_DOES_NOT_EXIST, "absent")
        else:
            super().serve_any(request, operation)
