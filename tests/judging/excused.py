"""Each rule by itself, with the excuses applied as the judge applies them."""

from dataclasses import replace

from splitbrain.judging.rules import exits, keys, rates, service, staying_up, workers
from splitbrain.judging.rules.excuses import apply_excuses
from splitbrain.judging.rules.objections import Doubt


def excused(rule):
    return lambda facts, *more: apply_excuses(facts, rule(facts, *more))


judge_keys = excused(keys.judge_keys)
judge_rates = excused(rates.judge_rates)
judge_staying_up = excused(staying_up.judge_staying_up)
judge_workers = excused(workers.judge_workers)


def judge_service(facts):
    """Return the one outage that a verdict would name."""
    found = apply_excuses(facts, service.judge_service(facts))
    return sorted(found, key=lambda objection: isinstance(objection, Doubt))[:1]


def judge_exits(facts):
    rulings = exits.judge_exits(facts)
    return replace(rulings, objections=apply_excuses(facts, rulings.objections))
