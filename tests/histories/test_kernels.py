"""Kernels mean the same compiled and uncompiled, never run stale, and can be stopped."""

import importlib
import os
import random
import signal
import subprocess
import sys
import textwrap
from array import array
from pathlib import Path

import pytest

from splitbrain.histories import columns
from splitbrain.kernels import runtime as kernels
from splitbrain.limits import resident_megabytes

ROOT = Path(__file__).parents[2]
FOLDERS = {
    "splitbrain": ROOT / "harness",
    "splitbrain.checkers": ROOT / "checkers",
    "splitbrain.histories": ROOT / "histories",
}

SAMPLE = """
from __future__ import annotations
from typing import NamedTuple
from splitbrain.histories.columns import Column, Text, eight_bytes, filled, shorter
from splitbrain.kernels.runtime import kernel, part

LARGE = 1 << 40

class Pair(NamedTuple):
    values: Column
    offset: int

@part
def shifted(pair: Pair, place: int) -> int:
    return pair.values[place] + pair.offset + LARGE

@kernel
def fetch(pair: Pair, place: int) -> int:
    return shifted(pair, place)

@kernel
def arithmetic(one: int, other: int, text: Text) -> tuple[int, int, int, int, bool]:
    bits = text[0] << 40 | (one < other) << 35
    return one // other, one % other, 1 << (one & 31) + 20, bits, 0 < one < other

@kernel
def swap(values: Column) -> None:
    values[0], values[values[0]] = values[1], values[0]

class Halves(NamedTuple):
    whole: Pair
    front: Column

@part
def paired(count: int, value: int) -> Pair:
    return Pair(filled(count, value), count)

@kernel
def halve(count: int, front: int) -> Halves:
    pair = paired(count, 7)
    view = shorter(pair.values, front)
    view[0] = shifted(pair, -1)
    return Halves(pair, view)

@kernel
def waste(count: int, place: int) -> int:
    values = filled(count, 1)
    return values[place]

@kernel
def word(text: Text, place: int) -> int:
    return eight_bytes(text, place)

@kernel
def spin(values: Column) -> None:
    while True:
        values[0] += 1

@kernel
def count_to(values: Column, last: int) -> None:
    while values[0] < last:
        values[0] += 1
"""


@pytest.fixture
def tree(monkeypatch):
    pytest.importorskip("Cython")
    monkeypatch.syspath_prepend(ROOT)
    return importlib.import_module("kernel_build.sources").Tree


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """Build the sample as the package is built, into a folder of its own."""
    pytest.importorskip("Cython")
    if not kernels.is_compiled(columns.largest):
        pytest.skip("the package was built without a C compiler")
    root = tmp_path_factory.mktemp("kernels")
    (root / "splitbrain_sample").mkdir()
    (root / "splitbrain_sample" / "__init__.py").touch()
    (root / "splitbrain_sample" / "loops.py").write_text(SAMPLE)
    (root / "setup.py").write_text(
        textwrap.dedent(f"""
        import sys; from pathlib import Path; from setuptools import setup
        sys.path.insert(0, {str(ROOT)!r})
        from kernel_build.command import BuildKernels, extensions
        folders = {{"splitbrain_sample": Path("splitbrain_sample")}}
        folders["splitbrain.histories"] = Path({str(ROOT / "histories")!r})
        folders["splitbrain.kernels"] = Path({str(ROOT / "harness/kernels")!r})
        ours = [each for each in extensions(folders) if "sample" in each.name]
        setup(name="sample", packages=[], ext_modules=ours, cmdclass={{"build_ext": BuildKernels}})
        """)
    )
    assert "-fwrapv" in build(root)
    return root


def build(root, **environment):
    command = [sys.executable, "setup.py", "build_ext", "--inplace"]
    environment = {**os.environ, "SPLITBRAIN_BUILD_CACHE": str(root / "cache"), **environment}
    done = subprocess.run(command, cwd=root, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


@pytest.fixture
def loops(project, monkeypatch):
    monkeypatch.syspath_prepend(project)
    module = importlib.import_module("splitbrain_sample.loops")
    assert kernels.is_compiled(module.fetch)
    return module


def both(function, *arguments):
    """Return what a kernel returns or raises, which must not depend on whether it is compiled."""

    def outcome():
        try:
            return function(*arguments)
        except (IndexError, ZeroDivisionError) as error:
            return type(error)

    compiled = outcome()
    with kernels.uncompiled():
        assert outcome() == compiled
    return compiled


@pytest.mark.costly
def test_every_kernel_of_the_package_is_compiled(tree):
    if not kernels.is_compiled(columns.largest):
        pytest.skip("the package was built without a C compiler")
    found = [kernel for of_package in tree(FOLDERS).kernels().values() for kernel in of_package]
    assert len(found) > 40
    installed = (getattr(importlib.import_module(module), name) for module, name in found)
    assert [each.__name__ for each in installed if not kernels.is_compiled(each)] == []


@pytest.mark.slow
def test_an_index_counts_from_the_end_if_negative_and_is_refused_outside_the_column(loops):
    pair = loops.Pair(array("q", [5, 6, 7]), 10)
    assert [both(loops.fetch, pair, place) - loops.LARGE for place in (0, 2, -1, -3)] == [15, 17, 17, 15]
    assert {both(loops.fetch, pair, place) for place in (3, -4, 2**62, -(2**63))} == {IndexError}
    assert both(loops.fetch, loops.Pair(array("q"), 0), 0) is IndexError


@pytest.mark.slow
def test_arithmetic_rounds_as_in_python_and_has_64_bits(loops):
    for one in (-7, -1, 0, 3, 31):
        for other in (-2, 0, 5):
            both(loops.arithmetic, one, other, b"\xff")
    assert both(loops.arithmetic, -7, 2, b"\x01") == (-4, 1, 1 << 45, 1 << 40 | 1 << 35, False)


@pytest.mark.slow
def test_a_parallel_assignment_goes_from_left_to_right(loops):
    compiled = array("q", [1, 2, 3])
    plain = array("q", [1, 2, 3])
    loops.swap(compiled)
    with kernels.uncompiled():
        loops.swap(plain)
    assert compiled == plain == array("q", [2, 2, 1])


@pytest.mark.slow
def test_a_kernel_makes_and_returns_columns_and_records(loops):
    changed = 10 + loops.LARGE
    expected = loops.Halves(loops.Pair(array("q", [changed, 7, 7]), 3), array("q", [changed, 7]))
    assert both(loops.halve, 3, 2) == expected
    assert isinstance(loops.halve(3, 2).whole, loops.Pair)
    assert {both(loops.halve, *sizes) for sizes in ((3, 4), (3, -1), (3, 0), (-1, 0))} == {IndexError}
    with pytest.raises(MemoryError):
        loops.halve(2**62, 1)


@pytest.mark.slow
def test_the_columns_of_a_kernel_are_freed_however_it_ends(loops):
    before = resident_megabytes()
    for _ in range(5):
        assert loops.waste(5_000_000, 0) == 1
        with pytest.raises(IndexError):
            loops.waste(5_000_000, 5_000_000)
    assert resident_megabytes() - before < 100  # all of them have 400 MB


@pytest.mark.slow
def test_a_kernel_that_runs_during_the_pause_of_another_leaves_its_columns_alone(loops):
    values = array("q", random.Random(1).randbytes(8 * 600_000))
    pauses = []

    def check():
        with kernels.checking(lambda: None):
            pauses.append(loops.waste(1000, 0))

    with kernels.checking(check):
        places = columns.places_in_order(values)
    assert len(pauses) > 2, "one for each kernel that begins, and some within"
    assert columns.picked(values, places) == array("q", sorted(values))


@pytest.mark.slow
def test_eight_bytes_are_read_up_to_the_end_of_a_text(loops):
    text = b"\x01\x02abcde\xffg"
    words = [both(loops.word, text, place) for place in (0, 7, -1, 9)]
    assert words == [int.from_bytes(text[:8], "little", signed=True), 0x67FF, 0x67, IndexError]


@pytest.mark.parametrize("wrong", [[1, 2], array("i", [1, 2]), array("d", [1, 2]), b"12345678", None])
@pytest.mark.slow
def test_what_is_not_a_column_is_refused(loops, wrong):
    with pytest.raises((TypeError, BufferError)):
        loops.swap(wrong)


@pytest.mark.slow
def test_a_check_stops_a_loop_that_never_ends(loops):
    turns = array("q", [0])

    def check():
        if turns[0]:
            raise TimeoutError

    with pytest.raises(TimeoutError), kernels.checking(check):
        loops.spin(turns)
    assert 0 < turns[0] < 10_000_000


@pytest.mark.slow
def test_where_a_kernel_is_checked_does_not_depend_on_what_ran_before(loops):
    def checked_at():
        turns = array("q", [0])
        seen = []
        with kernels.checking(lambda: seen.append(turns[0])):
            loops.count_to(turns, 9_000_000)
        return seen

    first = checked_at()
    assert len(first) > 2
    assert checked_at() == first


@pytest.mark.slow
def test_a_signal_stops_a_loop_that_never_ends(loops):
    before = signal.signal(signal.SIGVTALRM, signal.default_int_handler)
    signal.setitimer(signal.ITIMER_VIRTUAL, 0.05)
    try:
        with pytest.raises(KeyboardInterrupt):
            loops.spin(array("q", [0]))
    finally:
        signal.signal(signal.SIGVTALRM, before)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("LARGE = 1 << 40", "LARGE = 2", "False 3"),
        ("+ pair.offset + LARGE", "- 1", "False 0"),
        ("return shifted(pair, place)", "return 9", "False 9"),
        ("class Pair", "# A comment.\nclass Pair", f"True {1 + (1 << 40)}"),
    ],
    ids=["constant", "part", "kernel", "elsewhere"],
)
@pytest.mark.slow
def test_a_kernel_that_changed_after_the_build_runs_as_it_is_written(project, old, new, expected):
    (project / "splitbrain_sample" / "changed.py").write_text(SAMPLE.replace(old, new))
    code = (
        "from array import array; from splitbrain.kernels.runtime import is_compiled;"
        "from splitbrain_sample.changed import Pair, fetch;"
        "print(is_compiled(fetch), fetch(Pair(array('q', [1]), 0), 0))"
    )
    try:
        command = [sys.executable, "-B", "-c", code]
        done = subprocess.run(command, cwd=project, capture_output=True, text=True, check=True)
    finally:
        (project / "splitbrain_sample" / "changed.py").unlink()
    assert done.stdout.strip() == expected
    assert done.stderr.count(kernels.SLOWER) == expected.startswith("False")


@pytest.mark.slow
def test_a_build_is_not_repeated_and_succeeds_without_a_compiler(project):
    assert "-fwrapv" not in build(project)
    assert "the kernels stay uncompiled" in build(project, CC="/no/such/compiler")


@pytest.mark.parametrize(
    ("body", "why"),
    [
        ("return values[0] / 2", "Div"),
        ("return sum(values)", "neither a kernel nor a part"),
        ("return 1 << 70 | 18446744073709551616", "64 bits"),
        ("return len([1])", "List"),
        ("return values[0] + bump(values)", "use two statements"),
        ("return len(zeros(3))", "assigned to a variable first"),
    ],
)
def test_what_could_mean_something_else_compiled_is_refused_by_the_build(tree, tmp_path, body, why):
    from kernel_build.translate import KernelError, translate

    (tmp_path / "loops.py").write_text(
        "from splitbrain.histories.columns import zeros\n"
        "from splitbrain.kernels.runtime import kernel, part\n"
        "@part\ndef bump(values: Column) -> int:\n    values[0] += 1\n    return 1\n"
        f"@kernel\ndef wrong(values: Column) -> int:\n    {body}\n"
    )
    found = tree({**FOLDERS, "splitbrain.sample": tmp_path})
    with pytest.raises(KernelError, match=rf"loops\.wrong: .*{why}"):
        translate(found, [found.runtime.written(found.value("splitbrain.sample.loops", "wrong"))])


@pytest.mark.parametrize("bits", [1, 11, 12, 40, 63])
@pytest.mark.parametrize("count", [0, 64, 600])
def test_places_are_sorted_stably_by_signed_values(bits, count):
    rng = random.Random(bits)
    values = array("q", (rng.randrange(-(1 << bits), 1 << bits) for _ in range(count)))
    expected = sorted(range(len(values)), key=values.__getitem__)
    assert list(both(columns.places_in_order, values)) == expected


@pytest.mark.parametrize("numbers", [range(-3, 9), range(-(2**63), 2**63 - 1, 2**61)])
def test_values_are_numbered_as_they_appear_whether_they_are_small_or_not(numbers):
    values = array("q", random.Random(1).choices(numbers, k=30))
    distinct = list(dict.fromkeys(values))
    found, places = both(columns.number_rows, values)
    assert (list(found), list(places)) == ([*map(distinct.index, values)], [*map(values.index, distinct)])


def test_mapped_columns_are_copied_joined_and_extended_like_small_ones():
    large = columns.zeros(100_000)
    large[-1] = 7
    assert columns.column(large[-2:]) == array("q", [0, 7])
    assert columns.joined([array("q", [1]), large[-1:], large[:0]]) == array("q", [1, 7])
    assert columns.plain(columns.longer(large, 100_001))[-2:] == [7, 0]
