"""Hypothesis draws the operations and a setting of quorum-kv, together with the faults."""

from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from splitbrain.testing import cases, simulate_case

keys = st.sampled_from(["x", "y"])
reads = st.fixed_dictionaries({"f": st.just("read"), "key": keys})
writes = st.fixed_dictionaries({"f": st.just("write"), "key": keys, "value": st.integers(1, 99)})
retries = st.fixed_dictionaries({"retry": st.sampled_from([0.1, 0.02, 0.5])})


@given(cases("quorum-kv", operations=reads | writes, settings=retries))
@settings(deadline=None, phases=set(Phase) - {Phase.explain})  # that phase traces every line, and is slow
def test_reads_see_the_last_write(case):
    """A hundred runs, each with faults and operations of its own."""
    simulate_case(case)
