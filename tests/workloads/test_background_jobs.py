"""The drain of `background-jobs` gives up only when old jobs have stopped ending."""

from random import Random

import pytest

from splitbrain.generators import Completion, Context, Invocation
from splitbrain.systems.contract import SECOND
from splitbrain.workloads.background_jobs import BackgroundJobs


@pytest.mark.parametrize(("job", "gives_up_after"), [("job-1{}", 13), ("job-1", 9), ("drain-1", 6)])
def test_old_jobs_make_the_drain_wait_longer_but_not_one_job_for_ever_nor_new_ones(job, gives_up_after):
    workload = BackgroundJobs()
    options = {"patience": 5}
    context = Context.start(1)
    submits = workload.generator(options, Random(0))
    submits.after(Completion(Invocation("submit", None, "job-2", 0, 0), "ok", None, 0))
    drain = workload.final_generator(options, Random(0))
    for second in range(1, 20):
        if second <= 8:
            workload.take_note("worker1", "job-end", {"job": job.format(second)})
        answer, drain = drain.next(context._replace(time=second * SECOND))
        if getattr(answer, "value", None) == "last":
            break
    assert second == gives_up_after


def drained(ends):
    """Return the drain's last answer and its jobs. `ends` says whether a job ends."""
    workload = BackgroundJobs()
    context = Context.start(1)
    submitted = []
    workload.take_note("worker1", "job-end", {"job": "job-1"})
    drain = workload.final_generator({"patience": 5}, Random(0))
    for second in range(1, 20):
        answer, drain = drain.next(context._replace(time=second * SECOND))
        if isinstance(answer, Invocation):
            submitted.append(answer.value)
            drain = drain.after(Completion(answer, "ok", None, 0))
            if ends(answer.value):
                workload.take_note("worker1", "job-end", {"job": answer.value})
    return answer, submitted


@pytest.mark.parametrize(("dropped", "last"), [(None, "drain-1"), ("drain-1", "very-last")])
def test_the_drain_waits_for_its_own_jobs(dropped, last):
    answer, submitted = drained(lambda job: job != dropped)
    assert (answer, submitted[-1]) == (None, last)


def test_a_drain_whose_jobs_never_end_waits_for_them_although_a_worker_is_missing():
    _, submitted = drained(lambda _job: False)
    assert [job for job in submitted if "last" in job] == ["last", "very-last"]
