"""The recorded times of the tests balance the shards, and stay within the budget of a push."""

from tests.fixtures.times import (
    BUDGET_SECONDS,
    OTHERS,
    balanced,
    excess,
    first_half,
    recorded_times,
    times_in,
)


def test_the_cases_of_a_function_are_summed_and_a_repeated_test_counts_once():
    results = "9.00 s a.py::f[1]\n2.00 s a.py::f[1]\n3.00 s a.py::f[2]\n0.20 s a.py::g\n0.30 s a.py::h\n"
    assert times_in(results) == {"a.py::f": [5.0, 2], OTHERS: [0.5, 2]}


def test_the_times_of_a_slow_machine_are_scaled():
    assert times_in("9.00 s a.py::f\n1.50 s a.py::g\n", slowness=3) == {"a.py::f": [3.0, 1], OTHERS: [0.5, 1]}


def test_a_long_test_gets_a_shard_to_itself():
    tests = ["a.py::long", *(f"a.py::short[{case}]" for case in range(6))]
    part_of = balanced(tests, 2, {"a.py::long": [60, 1], "a.py::short": [60, 6]})
    assert [part_of[test] for test in tests] == [0, 1, 1, 1, 1, 1, 1]


def test_a_list_of_tests_is_halved_by_time():
    tests = ["a.py::long", *(f"a.py::short[{case}]" for case in range(6))]
    assert first_half(tests, {"a.py::long": [40, 1], "a.py::short": [60, 6]}) == 2
    assert first_half([], {}) == 0


def test_the_recorded_times_keep_to_the_budget():
    assert excess({"a.py::f": [BUDGET_SECONDS, 3], OTHERS: [7, 20]}) == 7
    assert not excess(recorded_times()), (
        "Leave seeds of the costliest tests in tests/times.json to the night."
    )
