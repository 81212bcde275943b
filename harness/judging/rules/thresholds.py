"""Every threshold by which a run is judged, each with its reason. Times are nanoseconds.

A system's claim is its `recovery`: the time in which it says that it recovers from a fault. The liveness
timeout is the longer time after which a system that still doesn't serve has a violation. The functions at the
end compute it.
"""

from splitbrain.checkers.protocols import background_jobs
from splitbrain.systems.contract import SECOND

PROGRESS_INTERVAL = SECOND // 5
"""The interval at which a run reports its progress, and changes its clients' timeouts."""

# Service.

LIVENESS_TIMEOUT_FACTOR = 3
"""The liveness timeout as a multiple of `recovery`. A late election or two must fit into it."""
MIN_EXTRA_WAIT = 10 * SECOND
"""Real processes get at least this on top of `recovery`, because TCP and client libraries back off."""
MIN_REFUSALS = 3
"""The failures in a row that an outage needs. Fewer may be one broken connection for each client."""
MIN_ABORTS = 30
"""The aborts in a row that an outage needs. Even if four transactions in five conflict, only one series in
800 is as long as this."""
MIN_JOBS_OF_OTHERS = background_jobs.MIN_JOBS_OF_OTHERS
"""The jobs that other workers must have ended before an idle one is blamed, as in `workers-recover`. With
fewer, it may just have had no turn."""

MIN_RECOVERIES = 4
"""A control run lasts at least this many times the system's `recovery`. The first is for its start."""

# Rates of failure.

MIN_RISE = 0.05
"""The least rise in the share of failures that counts. A smaller one may be a habit that the time before the
faults was too short to show, such as closing old connections."""
SUSPECTED_RISE = 0.1
"""If a rise of failures is less probable than this by chance, the run waits to see more."""
CLEAR_RISE = 0.001
"""If a rise of failures is less probable than this by chance, the run can't pass. A run makes dozens of
comparisons, so the usual levels would be too high."""
PROVED_RISE = 0.000_001
"""If a rise of failures is less probable than this by chance, it is a violation. Failures come in bursts,
which makes them look less probable than they are."""
FEW_SPANS = 10
"""If more time spans than this are judged in a run, `CLEAR_RISE` is divided by their number.

Otherwise each span would add to the chance that a correct system fails.
"""
UNEXPLAINED_SHARE = 0.1
"""If nothing failed before the faults, this share of failures keeps a run from passing, however few
operations there were then."""
USUAL_REFUSALS = 0.2
"""Nodes that refuse more than this share of requests before the faults may each own only some keys."""
RECENT_ATTEMPTS = 30
"""A failure counts as recent at least until this many operations on its node have followed it.

If one operation in six fails, this many successes in a row come by chance once in 200 times.
"""
ATTEMPTS_AFTER_A_RETURN = 10
"""How many operations a node is sent after it serves again, since its first successes may be luck.

A node that refuses half of all requests serves this many in a row once in 1,000 times.
"""
SUSPICION_FACTOR = 2
"""Failures that recur, but are too few to judge, are watched for this many times the liveness timeout."""
MIN_WINDOW = SECOND // 4
"""The shortest span whose rate of failures is judged. In less, a burst can't be told from a lasting rise."""

# Processes.

SETTLE = 2 * SECOND
"""The time that a process gets to fail on a wrong import or setting, or to finish exiting."""
ATTEMPTS_FOR_A_TURN = 6
"""After this many operations per node, every node should have been asked.

Clients that choose nodes at random then miss a given node only once in 400 times.
"""
MAX_STAY_UP = 10 * SECOND
"""The longest that a node has to stay up at the end, even if `recovery` is longer. Docker asks no more."""
WATCHED_SHARE, MAX_WATCH = 0.2, 30 * SECOND
"""One restarted process of each role is watched for this share of a run's length, but for no longer."""
OUTLIVE_FACTOR = 2
"""A node that has exited by itself must then stay up this many times as long as it did before.

That shows that it is not in a crash loop.
"""
MIN_EXITS_OF_A_LOOP = 3
"""The exits that make a crash loop. A restart policy is there to cover one exit, and another while what the
node depends on comes back."""
MIN_SHARE_OF_FIRST_INCARNATION = 0.5
"""A server that restarts by design must last this share of its first process's time, or get this share of its
requests. It gets about as far each time, but may draw its limit at random."""

# Sanity checks.

SIGNIFICANCE_LEVEL = 0.01
"""A kind of operation may be missing from a time span by chance if that is at least this probable."""
NEARBY = SECOND
"""The operations of so long before and after a fault show which mix it met. The mix changes more slowly."""
MANY_FAULTS = 100
"""A system that is late only after this many faults may have more and more to read at each restart."""
LONG_FAULT = SECOND
"""Faults that last this long must overlap every kind of operation.

A shorter one may span just one message.
"""
IN_FLIGHT = SECOND // 2
"""An operation that is sent less than this before a fault begins may be lost to it."""
MIN_HANG = SECOND // 2
"""An operation on a running system that takes less time has not been held up by a fault."""
HANG_FACTOR = 10
"""To count as held up by a fault, an operation must also take this many times as long as any without one."""
STALL_FACTOR = 3
"""While no other operation is served, one counts as held up if it takes this many times the typical time, and
`MIN_HANG` more than that time."""
ANSWERS_BESIDE_A_HANG = 10
"""On an overloaded machine, a hang counts only if other endpoints gave this many answers during it."""

# An overloaded machine.

PROMPT = SECOND // 5
"""A failure that takes less time than this is the node's own answer, and not a client's timeout."""
PARTS_OF_AN_OUTAGE = 8
"""An outage is cut into this many equal parts. An answer in each shows that the machine kept working."""
MIN_SHARE_OF_A_CORE = 0.1
"""A machine that gives less than this share of a core is overloaded. With a tenth of a core, the wait for a
recovery still has a second of work in it."""
MAX_STALL = 3 * SECOND
"""If the controller did not run for longer than this, operations may have timed out for that reason."""
BUSY_SHARE_WAITING, STARVED_SHARE_WAITING = 0.6, 0.8
"""Limits on the share of its runnable time that splitbrain's own process spends waiting for a core.

Above the first, it can keep neither its rate of operations nor its fault plan. Above the second, nodes that
are always busy may miss deadlines too.
"""
MAX_PRESSURE_PERCENT = 40.0
"""If all processes wait for memory or a disk for more of the time than this, one sync can take seconds."""

# Bounds on waiting.

WAIT_FACTOR = 3
"""No wait lasts longer than this many times the longest liveness timeout, even if service comes and goes."""
MIN_WAIT_FOR_DATA = 60 * SECOND
"""A missing message or a taken lock is awaited at least this long.

A broker may hide a message that it has handed out, and a lock outlives its holder, commonly for 30 s. Neither
is an outage, so `recovery` need not cover it.
"""


def simulated_liveness_timeout(recovery: float) -> int:
    """Return how long a simulated system that claims to recover in `recovery` seconds may fail to serve."""
    return round(LIVENESS_TIMEOUT_FACTOR * recovery * SECOND)


def real_liveness_timeout(recovery: float) -> int:
    """Return how long real processes that claim to recover in `recovery` seconds may fail to serve."""
    return max(simulated_liveness_timeout(recovery), round(recovery * SECOND) + MIN_EXTRA_WAIT)
