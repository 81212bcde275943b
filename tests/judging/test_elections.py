"""Two leaders in one term: a violation if the system claims one, and UNKNOWN if it doesn't say."""

import pytest

from splitbrain.judging.elections import check_elections, remarks_on_elections
from splitbrain.servers import Servers
from splitbrain.systems.contract import Member
from splitbrain.systems.properties import NodeNote
from splitbrain.systems.system import System

MEMBERS = [Member(name, name[0], "", {}) for name in ("n1", "n2", "m1")]


class Unsaid(Servers):
    def leads(self, db):
        return db.term


class Claimed(Unsaid):
    one_leader_per_term = True


class Denied(Unsaid):
    one_leader_per_term = False


class WithOtherTerms(Claimed):
    def leads(self, db):
        return db.timeline


def judged(system, kind="leads", **terms):
    notes = {
        node: [
            NodeNote(node, line, line, kind, {"leads": True, "term": term}) for line, term in enumerate(led)
        ]
        for node, led in terms.items()
    }
    checks = check_elections(system, MEMBERS, notes)
    violations = [violation for check in checks for violation in check.violations]
    doubts = [check.reason for check in checks if check.valid == "unknown"]
    remarks = [*doubts, *remarks_on_elections(system, MEMBERS, notes)]
    return [violation.summary for violation in violations], [remark.partition(". ")[0] for remark in remarks]


def test_two_leaders_of_a_term_are_a_violation_even_one_after_the_other():
    assert judged(Claimed, n1=[7, 9], n2=[6, 7]) == (["n1 and n2 were both leader in term 7."], [])


@pytest.mark.parametrize("system", [Unsaid, WithOtherTerms])
def test_without_a_claim_they_make_the_run_unknown(system):
    assert judged(system, n1=[7], n2=[7]) == ([], ["n1 and n2 were both leader in term 7"])


def test_numbers_that_are_no_terms_are_not_compared():
    assert judged(Denied, n1=[7], n2=[7]) == judged(Unsaid, n1=[True], n2=[True]) == ([], [])
    assert judged(Unsaid, n1=[1], n2=[1]) == ([], [])  # as earlier releases stored True


def test_a_node_may_repeat_its_claim_and_another_role_has_its_own_terms():
    assert judged(Claimed, n1=[7, 7], n2=[8], m1=[7]) == ([], [])


def test_a_claim_without_terms_is_named_as_not_tested():
    violations, [remark] = judged(Claimed, n1=[True], n2=[True])
    assert (violations, remark.startswith("Not tested")) == ([], True)


def test_nodes_that_note_their_election_need_no_leaders():
    class Noting(System):
        one_leader_per_term = True

    assert judged(Noting, "elected", n1=[3], n2=[3])[0] == ["n1 and n2 were both leader in term 3."]
