"""The names of checks, kinds of violation and sanity checks in a verdict, with what each means."""

from __future__ import annotations

CHECKS = {
    "administration": "each change of members or shards that a node confirmed was made",
    "bounded-log": "no log grew beyond the system's `bounded_log`",
    "closing": "the system served again after a scenario, and its data could be read back",
    "crash": "no node exited by itself",
    "kept-words": "in simulation, each message of a node met the rules in its `checked_invariants`",
    "liveness": "in simulation, operations made progress whenever enough nodes were up and connected",
    "members-catch-up": "no member stayed behind its peers, if the system claims `catches_up`",
    "one-leader-per-term": "no term had two leaders, if the adapter claims `one_leader_per_term`",
    "readable": "each key could be read and written after the faults",
    "recovery": "the system and each of its nodes served again after the faults",
    "replies": "each reply of a Maelstrom program was well-formed",
    "run": "the simulator could carry the run out to its end",
}
"""The checks that are not named after a property, a level or a model, and when each passes."""


def name_of_check(stored: str) -> str:
    """Return the name under which a check is shown to users, given the name that stored verdicts have."""
    return "invariants" if stored == "kept-words" else stored


KINDS = {
    "ADMIN": "a node confirmed a change of members or shards that was not made",
    "AGR": "agreement: two different values were chosen",
    "ASSERT": "an assertion inside a node failed",
    "ATOM": "atomic commitment: participants decided differently, or against a vote",
    "BALANCE": "load was not balanced as claimed",
    "BALLOT": "two values were proposed with one ballot",
    "BOUND": "a clock was further from true time than it claimed",
    "CAUSAL": "an effect was dated before its cause",
    "COMMAND": "a test command that failed",
    "CONV": "replicas still differ after all faults ended",
    "CRASH": "a node exited unexpectedly",
    "DUP": "an effect that happened twice",
    "ES": "election safety: two leaders in one term",
    "LAG": "a member stayed behind its peers, although the system claims that it catches up",
    "GROWTH": "a log grew beyond the limit that the system claims",
    "IDLE": "a worker that took no more jobs after the faults",
    "ISO": "transaction isolation was violated",
    "LC": "leader completeness: a committed entry was lost",
    "LIN": "not linearizable",
    "LIVE": "liveness: no progress although the cluster was healthy",
    "LM": "log matching",
    "LOST": "a request that was accepted and never carried out",
    "MONO": "a clock or a timestamp that went backwards",
    "MUTEX": "mutual exclusion: a lock with two holders",
    "OUTPUT": "a job's output is wrong for its input",
    "OWNER": "a shard that two groups served at the same time",
    "PHANTOM": "a job ran that was never submitted, or was refused",
    "SESSION": "a session saw an older state than before, or missed its own write",
    "SMS": "state-machine safety",
    "UNHEALTHY": "a service that fails its health check after the faults",
    "UNREADABLE": "a key that was written can't be read any more",
    "UNWRITABLE": "a key that was written can't be written any more",
    "VALIDITY": "a value was chosen that was never proposed",
    "WORD": "a node broke an invariant, whether or not a client was hurt",
}
"""Descriptions of the kinds of violations. User-defined properties may add other kinds."""


def kind_in_words(kind: str, summary: str = "") -> str:
    """Return the code of a violation with its meaning, or only the code if `summary` says the same."""
    words = KINDS.get(kind, "")
    return f"{kind} ({words})" if words and words not in summary else kind


SANITY_CHECKS = {
    "operations-completed": (
        "each kind of operation that was tried succeeded, bad luck aside, "
        "and a write did if the workload has any"
    ),
    "operations-overlapped": "at least two operations were concurrent",
    "protocol-moved": "the nodes emitted each note that the system lists in `progress`",
    "faults-took-effect": "a fault of each kind that the run claims to test was seen to take effect",
    "faults-ended": "each fault that began was seen to end",
    "triggers-fired": "the trigger of each triggered fault fired",
    "trials-ran": "each trial of the plan reached its steps, and the system answered afterwards",
    "attempted-during-faults": (
        "each kind of fault met all kinds of operation, or lacked some only by chance or because it was brief"
    ),
    "served-during-faults": "the system served again in time during the faults that it claims to tolerate",
    "served-after-faults": "the system served again in time after each fault",
    "served-while-healthy": "most operations were served while there was no fault",
    "requests-answered": "every type of request succeeded once",
    "final-reads-answered": "every key was read at the end, and every node that serves answered a final read",
    "final-phase-completed": "the workload's final operations ran to their end",
    "harness-sound": "the harness itself had no error",
    "trace-repeats": "the simulation produced the same trace in another process",
    "ran-to-its-end": "the run was not cut short",
    "seeded-bug-found": "the seeded bug has any effect",
    "built-program-ran": "the nodes ran the program that the adapter built",
    "files-complete": "the run's files are complete and unchanged",
}
"""The condition of each sanity check. All must hold for a run to be valid.

Each sentence has an example and a counter-example in `tests/judging/test_conditions.py`.
"""
