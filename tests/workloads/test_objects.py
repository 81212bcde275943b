"""What the workloads of object stores ask for, and when `register` compares with an absent key."""

from random import Random

from splitbrain import generators as gen
from splitbrain.generators.dry_run import simulate
from splitbrain.workloads.objects import ObjectsWorkload, PlainObjectsWorkload
from splitbrain.workloads.register import RegisterWorkload


def invoked(workload, count, **options):
    operations = gen.limit(count, workload.generator(workload.settle(options), Random(1)))
    return [event for event in simulate(operations, concurrency=1) if isinstance(event, gen.Invocation)]


def test_objects_have_unique_values_of_all_sizes_on_hot_and_cold_keys():
    calls = invoked(ObjectsWorkload(), 2000)
    values = [call.value if call.f == "put" else call.value[1] for call in calls if call.f in ("put", "cas")]
    sizes = [int(value.partition(":")[2]) for value in values]
    assert len(set(values)) == len(values)
    assert min(sizes) < 10 < 5 << 20 < max(sizes)
    assert {call.key.partition("/")[0] for call in calls} == {"hot", "cold"}


def test_a_deleted_key_gets_conditional_puts_of_both_kinds():
    last = {}
    conditions = set()
    for call in invoked(ObjectsWorkload(), 2000):
        if call.f == "cas" and last.get(call.key) == "delete":
            conditions.add(call.value[0] is None)
        last[call.key] = call.f
    assert conditions == {True, False}
    assert "cas" not in {call.f for call in invoked(PlainObjectsWorkload(), 300)}


def test_a_register_compares_with_null_only_if_asked_to():
    for is_asked in (True, False):
        calls = invoked(RegisterWorkload(), 400, operations_per_key=5, cas_absent=is_asked)
        assert any(call.f == "cas" and call.value[0] is None for call in calls) == is_asked
