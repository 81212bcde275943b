"""Keys that are used often and keys that rest, and a last look at all of them from every side."""

from collections import Counter
from random import Random

import pytest

from splitbrain.checkers.protocols.convergence import CONVERGENCE_NS
from splitbrain.generators import Completion, Invocation, limit
from splitbrain.generators.dry_run import LATENCY_NS, simulate
from splitbrain.workloads.sessions import SessionsWorkload


def invoked(generator, *, concurrency=4, most=5000):
    def answer(invocation, _number):
        return Completion(invocation, "ok", invocation.value, invocation.time + LATENCY_NS)

    events = simulate(limit(most, generator), answer, concurrency=concurrency, limit=most)
    return [event for event in events if isinstance(event, Invocation)]


def stream(seed=1, **options):
    return SessionsWorkload().generator(SessionsWorkload().settle(options), Random(seed))


@pytest.mark.costly
def test_no_two_puts_write_the_same_value():
    values = [each.value for each in invoked(stream()) if each.f == "put"]
    assert len(set(values)) == len(values) > 300


@pytest.mark.costly
def test_each_key_is_used_less_than_the_one_before():
    counts = Counter(each.key for each in invoked(stream(keys=4)))
    assert [key for key, _ in counts.most_common()] == ["k0", "k1", "k2", "k3"]


def test_in_the_end_each_thread_reads_all_keys_when_replicas_had_time_to_agree():
    last = invoked(SessionsWorkload().final_generator(SessionsWorkload().settle({"keys": 3}), Random(1)))
    assert Counter((each.f, each.key, each.process) for each in last) == Counter(
        ("get", f"k{key}", process) for key in range(3) for process in range(4)
    )
    assert min(each.time for each in last) >= CONVERGENCE_NS


@pytest.mark.costly
def test_a_seed_repeats_the_operations_and_another_one_does_not():
    assert invoked(stream()) == invoked(stream()) != invoked(stream(seed=2))
