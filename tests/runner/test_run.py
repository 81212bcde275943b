"""How a run is asked to end."""

import signal

import pytest

from splitbrain.runner.signals import interrupts


@pytest.fixture
def background_job():
    """Ignore SIGINT, as a shell lets a script's background job do."""
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    yield
    signal.signal(signal.SIGINT, before)


def test_a_background_job_goes_on_after_sigint_and_ends_after_sigterm(background_job):
    with interrupts() as asked:
        signal.raise_signal(signal.SIGINT)
        assert not asked()
        signal.raise_signal(signal.SIGTERM)
        assert asked()


def test_the_second_interrupt_ends_a_run_at_once():
    with interrupts() as asked:
        signal.raise_signal(signal.SIGINT)
        assert asked()
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)


def test_the_two_signals_of_timeout_are_one_request():
    with interrupts() as interrupted:
        signal.raise_signal(signal.SIGTERM)
        try:
            signal.raise_signal(signal.SIGTERM)
        except KeyboardInterrupt:
            pytest.fail("the second signal cut the run short")
        assert interrupted()
