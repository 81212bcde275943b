"""A claim that a system's author never made convicts nobody, or says that it is a default."""

import pytest

from splitbrain.judging.rules.default_claims import BY_DEFAULT
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.timeline import claimed_reach
from splitbrain.systems.system import System
from tests.judging.stories import Store, ending, facts, fault, ns, worker
from tests.judging.test_rates import ALL, busy


class Undeclared(System):
    name = "undeclared"
    recovery = Store.recovery
    tolerates = Store.tolerates
    skipped_gates = Store.skipped_gates
    served_by = Store.served_by


def blocked(system, *, has_roles, until=30, recovers=True):
    """Nothing succeeds while n2 is down."""
    after = busy(ALL, until, until + 20, 0 if recovers else 1)
    return facts(
        busy(ALL, 0, 5),
        busy(ALL, 5, until, 1),
        after,
        system=system,
        faults=[fault(cleared=until)],
        ending=ending(healed=until),
        changed=[worker()] if has_roles else [],
    )


def failures(judgement):
    reasons = [check.reason for check in judgement.checks if check.valid is not True]
    return reasons + [sanity_check.gate for sanity_check in judgement.gates if not sanity_check.held]


def test_several_roles_without_serves_may_block_during_a_fault_and_the_pass_says_so():
    judgement = judge_facts(blocked(Undeclared, has_roles=True))
    assert failures(judgement) == []
    assert any("Not tested" in remark and "`serves`" in remark for remark in judgement.remarks)


def test_the_certificate_of_a_stall_goes_by_the_same_claim():
    during = next(
        reach for reach in claimed_reach(blocked(Undeclared, has_roles=True)) if reach.time == ns(5)
    )
    assert during.silent == {"n1", "n2", "n3", "w1"}


def test_they_still_have_to_serve_after_the_fault():
    judgement = judge_facts(blocked(Undeclared, has_roles=True, recovers=False))
    assert [violation.kind for check in judgement.checks for violation in check.violations] == ["LIVE"]


@pytest.mark.parametrize("has_roles", [False, True])
def test_a_stated_claim_convicts_and_is_not_called_a_default(has_roles):
    judgement = judge_facts(blocked(Store, has_roles=has_roles))
    assert "as it claims to be" in failures(judgement)[0]
    assert BY_DEFAULT not in failures(judgement)[0]


@pytest.mark.parametrize("until", [11, 30])
def test_with_one_role_the_majority_is_the_default_and_the_verdict_names_serves(until):
    reason = failures(judge_facts(blocked(Undeclared, has_roles=False, until=until)))[0]
    assert reason.endswith(BY_DEFAULT)
    assert "claims" not in reason
