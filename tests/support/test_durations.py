"""Every option that takes a duration takes it as people type it."""

from datetime import UTC, datetime

import click
import pytest

from splitbrain.analysis.options import CheckOptions
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.cli import command
from splitbrain.cli.options import Duration
from splitbrain.cli.runs import moment
from splitbrain.errors import UsageError
from splitbrain.judging.measurements import parse_requirements
from splitbrain.plugins import registry
from splitbrain.spec.keywords import run_options
from splitbrain.support.durations import seconds_in


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("90", 90), ("5m", 300), ("2h", 7200), ("1h 30min", 5400), (" 1.5S", 1.5), ("250ms", 0.25)],
)
def test_a_duration_is_read(text, seconds):
    assert seconds_in(text) == seconds


@pytest.mark.parametrize("text", ["", "m", "5x", "-5m", "5m3", "1,5m", "soon"])
def test_anything_else_is_no_duration(text):
    assert seconds_in(text) is None


def options_of(group):
    context = click.Context(group)
    for name in group.list_commands(context):
        found = group.get_command(context, name)
        yield from ((name, each) for each in found.params if isinstance(each, click.Option))
        yield from options_of(found) if isinstance(found, click.Group) else ()


def test_each_flag_in_seconds_takes_minutes():
    in_seconds = [(name, each) for name, each in options_of(command) if each.metavar in ("S", "SECONDS")]
    plain = [(name, each.opts[0]) for name, each in in_seconds if not isinstance(each.type, Duration)]
    assert plain == []
    assert in_seconds[0][1].type.convert("2m", None, None) == 120
    with pytest.raises(click.BadParameter, match="such as 90, 5m or 2h"):
        in_seconds[0][1].type.convert("2 weeks", None, None)


def test_keywords_take_minutes_too():
    assert (
        run_options("raft", {"time_limit": "5m"}).time_limit == CheckOptions.of(timeout="5m").timeout == 300
    )
    with pytest.raises(UsageError, match="`time_limit` takes a duration"):
        run_options("raft", {"time_limit": "long"})


def test_2pc_names_two_phase_commit():
    assert registry.find("systems", "2pc") == registry.find("systems", "two-phase-commit")


def test_a_campaign_file_takes_durations(tmp_path):
    file = tmp_path / "night.toml"
    file.write_text(
        'hours = "90m"\nshrink = "2m"\n[[tests]]\nsystem = "kv"\non = "local"\ntime-limit = "1m"\n'
    )
    plan, tests = read_plan(file)
    assert (plan.hours, plan.shrink, tests[0].time_limit) == (1.5, 120, 60)


@pytest.mark.parametrize(
    ("text", "seconds"), [("90s", 90), ("1h 30m", 5400), ("1.5d", 129_600), ("2w", 1_209_600)]
)
def test_a_span_of_the_past_and_a_requirement_take_the_same_durations(text, seconds):
    ago = datetime.now(UTC) - datetime.fromisoformat(moment(None, None, text))
    assert ago.total_seconds() == pytest.approx(seconds, abs=30)
    assert [each.bound for each in parse_requirements(f"recovery<={text},p99<={text}")] == [
        seconds,
        1000 * seconds,
    ]


def test_a_bare_number_is_no_span_of_the_past_since_it_may_mean_days():
    with pytest.raises(click.BadParameter, match="neither a date"):
        moment(None, None, "30")
