/* Lets the controller skip idle time (`backends/idle/`). It follows `shim.c`.

   The kernel doesn't know when time is skipped, so in such a run every timed wait is cut into slices, and looks at the
   clock after each. Meanwhile it has a slot in the evidence file, which tells the controller how far it may skip. Times
   in slots are the true steady time plus all that was skipped. The controller skips nothing while a thread is in a
   timed wait without a slot, or has a doubt in its slot. */

#include <errno.h>
#include <signal.h>

/* While time is skipped, it passes at most this many times as fast as the true one. */
#define MAX_SPEED 500
#define MIN_SLICE (SECOND / 5000)
/* At other times a wait looks this often whether skipping has begun. */
#define MAX_SLICE (SECOND / 10)
/* A wait may end later by this part of its length, so that one step can end several. */
#define SLACK_PART 8

struct wait {
    struct sleeper *slot;
    int64_t expires, slack, doubt;
};

/* Why a waiting process may be going by the true time. */
enum { UNREAD_DEADLINE = 1, NEVER_READ };
/* `sleep 5` needs no clock. A process that waits again and again probably has one. */
#define WAITS_WITHOUT_A_CLOCK 3
static int waits_ended;

static __typeof__(&syscall) find_syscall(void) {
    NEXT(syscall);
    return next;
}
#define true_syscall find_syscall()

static int may_skip(void) { return evidence && clocks && clocks->mode != NEVER_SKIPPED; }

/* Java up to 11, and other programs from when the clocks were in librt, look them up in a handle of that library. Such
   a lookup would pass this one by, so they get the handle of the whole program instead. The C library searches the paths
   of the code that called `dlopen`, so the last call here has to be compiled as a jump. */
void *dlopen(const char *file, int mode) {
    NEXT(dlopen);
    const char *slash = file ? strrchr(file, '/') : NULL;
    int is_librt = file && !strncmp(slash ? slash + 1 : file, "librt.so", strlen("librt.so"));
    if (is_librt && may_skip() && next(file, mode | RTLD_GLOBAL))
        file = NULL;
    return next(file, mode);
}

static int64_t run_now(void) { return true_now(CLOCK_MONOTONIC) + skipped(); }

static int exchange(int64_t *place, int64_t expected, int64_t value) {
    return __atomic_compare_exchange_n(place, &expected, value, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

static void count_change(void) { __atomic_add_fetch(&evidence->changes, 1, __ATOMIC_SEQ_CST); }

/* A slot that expired long ago is of a thread that was killed or stopped, or has left by a long jump. */
static struct sleeper *claim_slot(int64_t now, int64_t expires) {
    for (int64_t i = 0; i < SLEEPERS; i++) {
        struct sleeper *slot = &evidence->sleepers[i];
        int64_t former = slot->expires, used;
        if (former > now - SECOND || !exchange(&slot->expires, former, expires))
            continue;
        while ((used = evidence->used) <= i && !exchange(&evidence->used, used, i + 1))
            ;
        slot->thread = true_syscall(SYS_gettid);
        count_change();
        return slot;
    }
    evidence->obstacle = TOO_MANY_WAITS;
    return NULL;
}

/* Announce that a wait has so much left, and return for how long to ask the kernel now. */
static int64_t next_slice(struct wait *wait, int64_t left) {
    if (left <= 0)
        return 0;
    int64_t slice = clocks->mode == BEING_SKIPPED ? left / MAX_SPEED : MAX_SLICE;
    if (slice < MIN_SLICE)
        slice = MIN_SLICE;
    if (slice > MAX_SLICE)
        slice = MAX_SLICE;
    if (slice > left)
        slice = left;
    int64_t now = true_now(CLOCK_MONOTONIC);
    if (!wait->slack)
        wait->slack = left / SLACK_PART;
    if (!wait->slot || !exchange(&wait->slot->expires, wait->expires, now + slice))
        wait->slot = claim_slot(now, now + slice);
    wait->expires = now + slice;
    if (wait->slot) {
        wait->slot->due = now + skipped() + left;
        wait->slot->slack = wait->slack;
        int has_no_clock = !has_read_wall && !has_read_steady && waits_ended >= WAITS_WITHOUT_A_CLOCK;
        wait->slot->doubt = has_no_clock ? NEVER_READ : wait->doubt;
    }
    return slice;
}

static void end_wait(struct wait *wait) {
    if (wait->slot) {
        exchange(&wait->slot->expires, wait->expires, 0);
        waits_ended += waits_ended < WAITS_WITHOUT_A_CLOCK;
        count_change();
    }
}

/* Declares `wait`, whose slot is given up at the end of the block. */
#define BEGIN_WAIT struct wait wait __attribute__((cleanup(end_wait))) = {0}

static sigset_t block_signals(void) {
    sigset_t all, former;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &former);
    return former;
}

static void restore_signals(const sigset_t *former) {
    int error = errno;
    sigprocmask(SIG_SETMASK, former, NULL);
    errno = error;
}

/* Declares `usual_mask`. A signal between two slices would interrupt neither, so it is held back until the next. */
#define HOLD_SIGNALS sigset_t usual_mask __attribute__((cleanup(restore_signals))) = block_signals()

/* Sets `result` to `call`, which waits for `slice`, again and again while it `timed_out` and `end` has not come. */
#define IN_SLICES(end, call, timed_out)                                                                                \
    BEGIN_WAIT;                                                                                                        \
    do {                                                                                                               \
        struct timespec slice = timespec_of(next_slice(&wait, (end)-run_now()));                                       \
        result = call;                                                                                                 \
    } while ((timed_out) && run_now() < (end))
