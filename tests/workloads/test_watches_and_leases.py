"""The workloads `watch` and `lease` pass a correct store and expose each seeded bug, in virtual time."""

from random import Random

import pytest

from splitbrain import generators as gen
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models.workloads import Leases, Watches
from splitbrain.checkers.verifier import verify
from splitbrain.generators.dry_run import simulate
from splitbrain.histories import build_history
from splitbrain.workloads.leases import LeaseWorkload
from splitbrain.workloads.watches import WatchWorkload

SECOND = 10**9


class Store:
    """Answers within 20 ms. One operation in fifty has an unknown outcome, and may have taken effect."""

    def __init__(self, bug):
        self.bug = bug

    def __call__(self, call, number):
        lost = number % 50 == 0
        end = call.time + (number >> 8) % (SECOND // 50)
        self.now = call.time / SECOND
        result = None if lost and number >> 40 & 1 else getattr(self, call.f.replace("-", "_"))(call)
        if lost or result is ConnectionError:
            return gen.Completion(call, "info" if lost else "fail", call.value, end)
        return gen.Completion(call, "ok", result, end)


class Revisions(Store):
    """Compacts every second, and installs a snapshot after three."""

    def __init__(self, bug):
        super().__init__(bug)
        self.log = []
        self.values = {}
        self.watches = {}
        self.oldest = 1
        self.compacted_at = 0

    def put(self, call):
        self.values[call.key] = call.value
        self.log.append([len(self.log) + 1, call.key, call.value])
        if self.now > self.compacted_at + 1 and self.bug != "replays after a snapshot":
            self.oldest = len(self.log)
            self.compacted_at = self.now
        return len(self.log)

    def delete(self, call):
        return None if self.values.get(call.key) is None else self.put(call)

    def watch(self, call):
        start = call.value or len(self.log) + 1
        skips = self.bug == "starts after its revision"
        self.watches[call.process] = {"start": start, "next": start + skips, "opened": self.now}
        return call.value

    def poll(self, call):
        if (watch := self.watches.get(call.process)) is None:
            return ConnectionError
        if self.bug == "replays after a snapshot" and watch["opened"] < 1 and self.now > 3:
            watch.update(next=watch["start"], opened=self.now)
        if watch["next"] < self.oldest and self.bug != "hides a compaction":
            return {"compacted": self.oldest}
        events = self.log[max(watch["next"], self.oldest) - 1 :]
        watch["next"] = max(watch["next"], len(self.log) + 1)
        if self.bug == "compacts the last deletion":
            return [each for each in events if each[0] != self.oldest or each[2] is not None]
        return events


class Expiring(Store):
    """Deletes a key once its time is up."""

    def __init__(self, bug):
        super().__init__(bug)
        self.ends = {}

    def grant(self, call):
        self.ttl = call.value
        self.ends[call.key] = self.now + self.ttl
        return "id"

    def renew(self, call):
        alive = self.ends[call.key] > self.now
        if alive and self.bug != "ignores renewals":
            self.ends[call.key] = self.now + self.ttl * (0.75 if self.bug == "renews for less" else 1)
        return alive

    def revoke(self, call):
        if self.bug != "ignores revocations":
            self.ends[call.key] = 0

    def leased_keys(self, call):
        if self.bug == "revokes all after a stall" and 5 < self.now < 5.2:
            self.ends = dict.fromkeys(self.ends, 0)
        return [
            key for key, end in self.ends.items() if end > self.now or (end and self.bug == "never expires")
        ]


def judged(workload, model, store, seed, concurrency=6):
    options = workload.settle({})
    random = Random(seed)
    main = gen.time_limit(8, gen.stagger(1 / 200, workload.generator(options, random), random))
    events = simulate(
        gen.then(main, workload.final_generator(options, random)), store, concurrency=concurrency, seed=seed
    )
    lines = []
    for event in events:
        call, kind = (event, "invoke") if isinstance(event, gen.Invocation) else event[:2]
        line = {"process": call.process, "type": kind, "f": call.f, "value": event.value, "time": event.time}
        lines.append(line if call.key is None else {**line, "key": call.key})
    history = build_history(lines)
    result = check_history(history, model)
    assert result.certificate is None or verify(result.certificate, history).holds is True
    return result.violations[0].kind if result.violations else result.valid


@pytest.mark.parametrize(
    ("bug", "verdict"),
    [
        (None, True),
        ("replays after a snapshot", "duplicate-event"),
        ("compacts the last deletion", "missed-event"),
        ("starts after its revision", "missed-event"),
        ("hides a compaction", "missed-event"),
    ],
)
@pytest.mark.slow
def test_the_watch_workload_exposes_each_bug_and_no_other(bug, verdict):
    assert {judged(WatchWorkload(), Watches, Revisions(bug), seed) for seed in range(2)} == {verdict}


@pytest.mark.parametrize(
    ("bug", "verdict"),
    [
        (None, True),
        ("ignores renewals", "early-expiry"),
        ("renews for less", "early-expiry"),
        ("revokes all after a stall", "early-expiry"),
        ("ignores revocations", "surviving-key"),
        ("never expires", "unknown"),
    ],
)
def test_the_lease_workload_exposes_each_bug_and_no_other(bug, verdict):
    assert {judged(LeaseWorkload(), Leases, Expiring(bug), seed) for seed in range(2)} == {verdict}


@pytest.mark.slow
@pytest.mark.parametrize("concurrency", [1, 2, 3, 20])
def test_any_number_of_clients_will_do(concurrency):
    assert judged(WatchWorkload(), Watches, Revisions(None), 0, concurrency) is True
    assert judged(LeaseWorkload(), Leases, Expiring(None), 0, concurrency) is True
