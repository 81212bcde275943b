"""Lines in a log fail a run if its adapter forbids them, and otherwise a sign of a crash gets a remark."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.judging.logs import check_logs, logged_lines, patterns_of, remarks_on_logs
from splitbrain.runner.prepare import RunOptions, prepare
from tests.servers.test_administration import TOML
from tests.servers.test_runs import plan, variant

PANICS_AFTER_A_RESTART = """def start(self, node):
        script = 'test -e log && echo "panic: the index is stale"; exec "$@"'
        return ["sh", "-c", script, "sh", *super().start(node)]
"""


class Strict:
    forbidden_in_logs = ("panic:", r"assertion \d+ failed")


def logged(folder, system, **logs):
    for node, text in logs.items():
        (folder / node).mkdir()
        (folder / node / "node.log").write_bytes(text)
    return logged_lines(folder, patterns_of(system))


def test_each_forbidden_pattern_is_one_violation_with_its_line(tmp_path):
    first = b"up\n\xff\n\x1b[31mpanic\x1b[0m: lost\npanic: again\n"
    lines = logged(tmp_path, Strict, n1=first, n2=b"panic: too\nassertion 7 failed")
    [check] = check_logs(Strict, lines, Strict.forbidden_in_logs)
    assert check.valid is False
    assert [violation.summary.split(" The adapter")[0] for violation in check.violations] == [
        "n1 logged `panic: lost` (line 3 of nodes/n1/node.log).",
        "n2 logged `assertion 7 failed` (line 2 of nodes/n2/node.log).",
    ]


def test_an_adapter_with_patterns_is_held_to_those_alone(tmp_path):
    lines = logged(tmp_path, Strict, n1=b"Traceback (most recent call last):\n")
    [check] = check_logs(Strict, lines, Strict.forbidden_in_logs)
    assert (check.valid, [*remarks_on_logs(lines)]) == (True, [])


def test_a_pattern_that_was_added_after_the_run_does_not_pass_unseen():
    [check] = check_logs(Strict, (), searched=("panic:",))
    assert check.valid == "unknown"
    assert r"`assertion \d+ failed`" in check.reason


@pytest.mark.parametrize(
    ("line", "remarks"),
    [
        (b"panic: runtime error: index out of range", 1),
        (b"thread 'main' panicked at src/log.rs:7:5:", 1),
        (b"Traceback (most recent call last):", 1),
        (b'Exception in thread "sync" java.lang.NullPointerException', 1),
        (b"log levels: debug, info, panic: using info", 0),
    ],
)
def test_without_patterns_a_sign_of_a_crash_is_only_a_remark(tmp_path, line, remarks):
    lines = logged(tmp_path, object, n1=line, n2=line)
    assert (check_logs(object, lines, ()), len([*remarks_on_logs(lines)])) == ([], remarks)


def test_an_adapter_in_toml_names_patterns_too(tmp_path):
    (tmp_path / "mine.toml").write_text(f'forbidden_in_logs = ["panic:"]\n{TOML}')
    assert patterns_of(prepare(RunOptions(f"{tmp_path}/mine.toml")).resolved.system) == ("panic:",)


@pytest.mark.parametrize("patterns", ['"panic:"', '("(",)', '("a*",)'])
def test_a_lone_text_a_broken_pattern_and_one_that_matches_any_line_are_refused(tmp_path, patterns):
    with pytest.raises(UsageError, match=r"forbidden_in_logs.*a tuple of regular expressions"):
        prepare(RunOptions(variant(tmp_path, f"forbidden_in_logs = {patterns}")))


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.parametrize("forbids", [False, True])
def test_a_logged_panic_is_a_remark_or_a_violation_that_replays(judged, tmp_path, forbids):
    adapter = variant(tmp_path, 'forbidden_in_logs = ("panic:",)\n\n    ' * forbids + PANICS_AFTER_A_RESTART)
    kill = plan(tmp_path, {"fault": "kill", "at": 0.5, "for": 0.2})
    ended = judged("run", adapter, "--on", "local", "--plan", kill, "--rate", 40)
    assert (ended.code, ended.kinds) == ((1, {"LOG"}) if forbids else (0, set()))
    assert "n1 logged `panic: the index is stale`" in ended.out
    if forbids:
        assert judged("replay", ended.run).kinds == {"LOG"}
