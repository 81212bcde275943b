"""The recorded times of the tests balance the shards, and stay within the budget of a push."""

from tests.fixtures.times import (
    BUDGET_SECONDS,
    OTHERS,
    balanced,
    excess,
    first_half,
    recorded_times,
    slowness_of,
    times_in,
)


def test_the_cases_of_a_function_are_summed_and_a_repeated_test_counts_once():
    results = "9.00 s a.py::f[1]\n2.00 s a.py::f[1]\n3.00 s a.py::f[2]\n0.20 s a.py::g\n0.30 s a.py::h\n"
    assert times_in(results) == {"a.py::f": [5.0, 2], OTHERS: [0.5, 2]}


def test_the_times_of_a_slow_machine_are_scaled():
    assert times_in("9.00 s a.py::f\n1.50 s a.py::g\n", slowness=3) == {"a.py::f": [3.0, 1], OTHERS: [0.5, 1]}


def test_only_functions_with_as_many_cases_as_before_show_how_slow_a_machine_is():
    recorded = {"a.py::same": [10, 2], "a.py::grown": [10, 2], "a.py::gone": [10, 1], OTHERS: [5, 9]}
    times = {"a.py::same": [30, 2], "a.py::grown": [90, 3], "a.py::new": [70, 1], OTHERS: [50, 9]}
    assert slowness_of(times, recorded) == 3


def test_a_function_that_became_slower_does_not_pass_for_a_slow_machine():
    recorded = {name: [10, 1] for name in "abc"}
    assert slowness_of({"a": [20, 1], "b": [20, 1], "c": [900, 1]}, recorded) == 2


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
