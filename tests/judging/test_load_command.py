"""With `--load`, one operation is a whole run of the user's command, on a node of its own."""

from splitbrain.judging.rules import waiting
from splitbrain.judging.rules.hits import remarks_on_what_was_not_tested
from splitbrain.judging.rules.waiting import Next
from tests.judging.excused import judge_service
from tests.judging.stories import Store, asked, facts, node, ns, outcome


class Loaded(Store):
    workloads = ("load",)
    skipped_gates = ("served-after-faults",)

    @classmethod
    def served_by(cls, members):
        return ("load",)


def story(passes_until, fails_until, **more):
    runs = (
        asked("load", 0, passes_until, "ok", "load"),
        asked("load", passes_until, fails_until, "fail", "load"),
    )
    return facts(*runs, system=Loaded, functions=("load",), changed=[node("load")], **more)


def test_the_load_has_to_pass_again_within_the_startup_of_the_slowest_service():
    assert outcome(judge_service(story(5, 35.5))) == "did-not-serve?"
    (violation,) = judge_service(story(5, 36))
    assert violation.summary == (
        "The project did not recover: no run of the load passed after 5.0 s. 60 attempts failed over 30.0 s "
        "in which no fault was active."
    )
    assert violation.evidence["time"] == ns(5.5)


def test_the_first_fault_waits_that_long_for_a_pass():
    steps = [waiting.before_faults(story(0, now, faults=[])) for now in (29.5, 30, 31)]
    assert steps == [Next.WAIT, Next.GO_ON, Next.GO_ON]


def test_its_node_is_no_role_that_faults_should_have_hit():
    assert list(remarks_on_what_was_not_tested(story(20, 20))) == []
