"""Alterations of a system's code that avoid a failure point at its mistake."""

import importlib
import sys
from math import inf
from pathlib import Path
from types import FunctionType

import pytest
from msgspec.structs import replace

from splitbrain.diagnosis.cause import trials
from splitbrain.diagnosis.cause.alterations import Alteration, Way, alterations
from splitbrain.diagnosis.cause.locate import locate
from splitbrain.diagnosis.cause.probes import Probes
from splitbrain.diagnosis.cause.remedies import Background, candidates
from splitbrain.replay.file import read_replay
from splitbrain.report.source_lines import render_located
from splitbrain.systems import kv, paxos

REPLAYS = Path(__file__).parents[1] / "replays"
SAMPLE = """
from functools import cache

class Base:
    def size(self, items):
        return len(items)

class Box(Base):
    __limit = 2

    def size(self, items, *rest, **named):
        del rest
        match items:
            case [_, *more] if (count := super().size(more)) < self.__limit:
                return count
        return [each for each in items if each and named is not None] or f"{items!r:>4}"

    @property
    def all(self):
        self.seen, self.more = yield from range(2)

@cache
def quorum(nodes):
    return nodes // 2

def choose(own, accepted):
    return own
"""


def case_of(name):
    return read_replay(REPLAYS / f"{name}.json").case


@pytest.fixture
def importable(tmp_path, monkeypatch):
    """A folder for modules, which are forgotten afterwards."""
    monkeypatch.syspath_prepend(tmp_path)
    yield tmp_path
    for name in [each for each in sys.modules if each.startswith("edited")]:
        del sys.modules[name]


@pytest.fixture
def edited(importable):
    """Copy a reference system, as somebody's own, with one text replaced."""

    def edited(package, system, old, new):
        (importable / "edited").mkdir()
        for file in Path(package.__file__).parent.glob("*.py"):
            text = file.read_text().replace("from .. ", "from splitbrain.systems ")
            text = text.replace("from ..", "from splitbrain.systems.").replace(old, new)
            (importable / "edited" / file.name).write_text(text)
        importlib.invalidate_caches()
        return f"edited.system:{system}"

    return edited


@pytest.fixture
def sample(importable):
    (importable / "edited_sample.py").write_text(SAMPLE)
    importlib.invalidate_caches()
    module = importlib.import_module("edited_sample")
    functions = [module.Box.size, module.Box.all.fget, module.quorum.__wrapped__, module.choose]
    assert all(isinstance(each, FunctionType) for each in functions)
    return module, Probes([module], {each.__code__ for each in functions})


@pytest.mark.slow
def test_the_ranking_is_the_same_when_the_bug_is_written_into_the_class_itself(edited):
    seeded = case_of("paxos-count-stale-promise")
    system = edited(paxos, "Paxos", "return ballot == current", "return current is not None")
    one, other = (locate(each, seconds=inf) for each in (seeded, replace(seeded, system=system, bugs=())))
    assert [each.code.co_name for each in one.places] == [each.code.co_name for each in other.places]
    assert "Proposer.is_for" in [each.code.co_qualname for each in other.places[:3]]
    assert "if `current is not None` is false on proposer2 at 0.024 s." in render_located(other)


@pytest.mark.parametrize(
    ("name", "function", "words"),
    [
        ("kv-ack-before-sync", "reply", "the effect waits for the disk, instead of `after=None`"),
        ("clock-reserved-in-memory", "reserve", "the record of `self.wrote_reserved` is written to disk"),
    ],
)
def test_what_is_missing_is_put_in_and_cures_other_runs_too(name, function, words):
    first = locate(case_of(name), seconds=inf).places[0]
    trial = first.remedy.trial
    assert (first.code.co_name, trial.alteration.in_words(trial.site)) == (function, words)
    assert first.remedy.cured == (5, 5)


def test_a_change_that_keeps_the_system_from_working_is_not_called_a_cure():
    # Without elections there are no two leaders, and no neighbour of this run has an operation to serve.
    places = {each.code.co_name: each for each in locate(case_of("raft-forget-vote"), seconds=inf).places}
    assert [places[name].remedy.cured for name in ("when_election", "count_prevotes")] == [None, None]


def test_what_a_calm_run_never_does_is_tried_first(sample):
    (code, site), *_ = [each for each in sample[1].sites if each[0].co_name == "choose"]
    everyday, rare, once = (trials.Trial(number, code, site, Alteration(Way.FALSE)) for number in range(3))
    known = Background({}, [1, 1, 1], [False, True, False], {everyday: [1, 2], once: [1, 2]})
    found = candidates({everyday: [3], rare: [1], once: [2, 3]}, known)
    assert found[0].trial == rare
    single = [each.first for each in found if len(each.trial.steps) == 1]
    assert single == [2, 3]  # no calm run has a step like the second


def test_another_bug_that_only_fresh_operations_meet_does_not_stop_the_search(edited, monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_STEP_SECONDS", "1")
    loop = "while request.msg_id > 4: pass\n            "
    system = edited(kv, "KvSystem", 'self.persist("operation"', f'{loop}self.persist("operation"')
    located = locate(replace(case_of("kv-ack-before-sync"), system=system), seconds=inf)
    remedies = {each.code.co_name: each.remedy for each in located.places}
    assert remedies["reply"].cured == (5, 5)


def test_an_alteration_that_makes_a_loop_endless_is_given_up(edited):
    loop = "self.turns = 0\n            while not self.turns: self.turns += 1\n            "
    system = edited(kv, "KvSystem", 'self.persist("operation"', f'{loop}self.persist("operation"')
    seeded = case_of("kv-ack-before-sync")
    plain, looping = (locate(each, seconds=inf) for each in (seeded, replace(seeded, system=system)))
    assert looping.tried > plain.tried
    assert looping.places[0].code.co_name == "reply"


def test_nothing_is_concluded_from_alterations_if_the_run_no_longer_repeats(monkeypatch):
    monkeypatch.setattr(trials.Subject, "repeats", lambda _self: False)
    located = locate(case_of("kv-ack-before-sync"), seconds=inf)
    assert not any(each.remedy for each in located.places)


def test_idle_probes_change_nothing_and_are_taken_out_again(sample):
    module, probes = sample
    before, seen = module.Box.size.__code__, set()

    def results():
        box = module.Box()
        return [box.size(each) for each in ([1, 2], [0, 1, 2, 3], [])], next(box.all), module.quorum(5)

    expected = results()
    with probes.installed(lambda number, value, *_: seen.add(probes.sites[number][0].co_name) or value):
        assert results() == expected
    assert seen == {"size", "all", "quorum"}
    assert module.Box.size.__code__ is before


def test_a_cache_keeps_no_altered_result(sample):
    module, probes = sample
    with probes.installed(lambda _number, value, *_: value + 1):
        assert module.quorum(5) == 3
    assert module.quorum(5) == 2


def test_a_result_may_be_replaced_by_a_part_of_a_parameter_with_its_type(sample):
    site = next(site for code, site in sample[1].sites if code.co_name == "choose")
    found = alterations(site, "mine", [[[1, "theirs"], [0, None]]])
    assert {each.in_words(site): value for each, value in found.items()} == {
        "`own` is None": None,
        "`accepted[0][1]` takes the place of `own`": "theirs",
    }
