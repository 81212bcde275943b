"""Every threshold by which a run is judged, each with its reason. Times are nanoseconds.

The *claim* is the time in which a system says that it recovers from a fault. The *patience* is the longer
time after which a system that still doesn't serve has a violation. The functions at the end compute it.
"""

from splitbrain.checkers.protocols import background_jobs
from splitbrain.systems.contract import SECOND

# Service.

LIVENESS_TIMEOUT_FACTOR = 3
"""A system gets this many times its claim to recover: a correct Raft misses that once in 10,000 runs."""
MIN_EXTRA_WAIT = 10 * SECOND
"""Real processes get at least this on top of the claim, because TCP and client libraries back off."""
MIN_REFUSALS = 3
"""Fewer failures in a row may be one broken connection for each of a node's clients."""
MIN_ABORTS = 30
"""Even if four transactions in five conflict, only one series in 800 is as long as this."""
MIN_JOBS_OF_OTHERS = background_jobs.MIN_JOBS_OF_OTHERS
"""The same as for `workers-recover`. A worker that got none of fewer jobs may just have had no turn."""
MAX_KEYS_CHANGED = 2_000
"""Of more keys, a run reads all at its end but changes only a sample. Those of an hour take minutes."""

# Rates of failure.

MIN_RISE = 0.05
"""A smaller rise may be a habit that the baseline was too short for, such as closing old connections."""
SUSPECTED_RISE = 0.1
"""If a rise of failures is less probable than this by chance, the run waits to see more."""
CLEAR_RISE = 0.001
"""Below this the run can't pass. It makes dozens of comparisons, so the usual levels would be too high."""
PROVED_RISE = 0.000_001
"""Below this the rise is a violation. Failures come in bursts, which makes them look less probable."""
FEW_SPANS = 10
"""A run with more spans divides `CLEAR_RISE` by their number, or each would add to its chance of failing."""
UNEXPLAINED_SHARE = 0.1
"""Where nothing failed before the faults, this share is no pass, however few operations there were then."""
USUAL_REFUSALS = 0.2
"""Nodes that refuse more than this before the faults may each own only some keys."""
RECENT_ATTEMPTS = 30
"""A failure is forgotten after so many successes in a row. If one in six fails, that happens once in 200."""
ATTEMPTS_AFTER_A_RETURN = 10
"""A node's first successes may be luck. One that refuses half of all has so many in a row once in 1,000."""
SUSPICION_FACTOR = 2
"""Failures that recur, but are too few to judge, are watched for this many times the patience."""
MIN_WINDOW = SECOND // 4
"""In less time, one burst of errors can't be told from a lasting rise."""

# Processes.

SETTLE = 2 * SECOND
"""The time in which a process fails on a wrong import or setting, or finishes an exit that it has begun."""
ATTEMPTS_FOR_A_TURN = 6
"""With so many attempts for each node, clients that choose at random miss a node once in 400 times."""
MAX_STAY_UP = 10 * SECOND
"""A node has to stay up for the system's `recovery`, but for no longer than Docker asks of a container."""
OUTLIVE_FACTOR = 2
"""A node that has exited by itself must then last this many times as long, to show that it is in no loop."""
MIN_EXITS_OF_A_LOOP = 3
"""A restart policy is there to cover an exit, and another while what the node depends on comes back."""
MIN_SHARE_OF_FIRST_INCARNATION = 0.5
"""A server that is recycled gets about as far each time, but may draw its limit at random."""

# Sanity checks.

SIGNIFICANCE_LEVEL = 0.01
"""A kind of operation that is missing from a span is put down to chance only if that is this probable."""
FAULTS_FOR_A_LATE_RECOVERY = 100
"""Among so many faults one recovery may be late, as after a few split votes."""
LATE_FACTOR = 2
"""That one may take this many times as long as the system claims."""
LONG_FAULT = SECOND
"""A fault that lasts this long has to meet every kind of operation. A shorter one may be one message wide."""
IN_FLIGHT = SECOND // 2
"""An operation that is sent less than this before a fault begins may be lost to it."""
MIN_HANG = SECOND // 2
"""An operation on a running system that takes less time has not been held up by a fault."""
HANG_FACTOR = 10
"""It must also take this many times as long as any operation without a fault."""
STALL_FACTOR = 3
"""While no other operation is served, it is enough to take so many times the typical time, and `MIN_HANG`
more than it."""
ANSWERS_BESIDE_A_HANG = 10
"""On a starved machine a hang counts only if other endpoints gave so many answers meanwhile."""

# A starved machine.

PROMPT = SECOND // 5
"""A refusal that comes sooner is the node's own answer, and no timeout of ours or of a client library."""
PARTS_OF_AN_OUTAGE = 8
"""Answers in each of so many equal parts of an outage show that the machine worked throughout."""
MIN_SHARE_OF_A_CORE = 0.1
"""With a tenth of a core, the wait for a recovery still has a second of work in it."""
MAX_STALL = 3 * SECOND
"""A controller that did not run for this long has let operations time out by itself."""
BUSY_SHARE_WAITING, STARVED_SHARE_WAITING = 0.6, 0.8
"""A controller that waits for a core for more of its working time than the first keeps neither its rate nor
its plan. Beyond the second, nodes that are always at work may miss their deadlines too."""
MAX_PRESSURE_PERCENT = 40.0
"""If all processes wait for memory or a disk for more of the time, a single sync can take seconds."""

# Bounds on waiting.

WAIT_FACTOR = 3
"""No wait lasts longer than this many times the longest patience, even if service comes and goes."""


def simulated_liveness_timeout(recovery: float) -> int:
    """Return how long a simulated system that claims to recover in so many seconds may fail to serve."""
    return round(LIVENESS_TIMEOUT_FACTOR * recovery * SECOND)


def real_liveness_timeout(recovery: float) -> int:
    """Return the same for real processes."""
    return max(simulated_liveness_timeout(recovery), round(recovery * SECOND) + MIN_EXTRA_WAIT)
