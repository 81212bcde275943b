/* Waits by the clocks of `shim.c`. The kernel knows only true time, so every timeout is converted.

   A process whose clocks run at twice the speed wakes after half the time. A wait for a deadline never ends before the
   process's own clock shows the deadline, even if that clock is set meanwhile. It can end late: a wait that has begun is
   not cut short by a jump forwards, unless time may be skipped (`sleepers.c`). */

#include <limits.h>
#include <mqueue.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/sem.h>
#include <sys/timerfd.h>
#include <threads.h>

/* 146 years. A longer timeout means "for ever", and isn't converted. */
#define LONGEST (1LL << 62)
/* How often a wait checks whether a wall clock that was set back has been restored. */
#define RECHECK (SECOND / 10)

/* From linux/futex.h, which not every host has. */
enum { WAIT = 0, WAKE = 1, LOCK_PI = 6, WAIT_BITSET = 9, WAIT_REQUEUE_PI = 11, LOCK_PI2 = 13, COMMAND = 127, BY_WALL = 256 };
enum { EPOLL_PWAIT2 = 441 }; /* the number of this system call on every architecture that we run on */

static void after_system_call(long number); /* in `timers.c` */

/* The C library rejects an invalid timeout itself. */
static int is_convertible(const struct timespec *time) {
    return time && time->tv_sec >= 0 && time->tv_sec < LONGEST / SECOND && time->tv_nsec >= 0 && time->tv_nsec < SECOND;
}

static int64_t scaled(int64_t duration, double factor) {
    return factor == 1.0 ? duration : duration * factor < LONGEST ? (int64_t)(duration * factor) + (duration > 0) : LONGEST;
}

/* Durations. */

static const struct timespec *true_duration(const struct timespec *wanted, struct timespec *buffer) {
    if (!is_convertible(wanted))
        return wanted;
    *buffer = timespec_of(scaled(nanoseconds(wanted), 1 / setting()->rate));
    return buffer;
}

#define TRUE_DURATION(wanted) true_duration(wanted, &(struct timespec){0})

static void to_own_duration(struct timespec *left) {
    if (is_convertible(left))
        *left = timespec_of(scaled(nanoseconds(left), setting()->rate));
}

static int true_milliseconds(int timeout) {
    int64_t converted = timeout <= 0 ? timeout : scaled(timeout, 1 / setting()->rate);
    return converted < INT_MAX ? converted : INT_MAX;
}

/* Whether a wait of this length is cut into slices, and when it then ends. */
static int is_sliced(const struct timespec *timeout) { return may_skip() && is_convertible(timeout) && nanoseconds(timeout); }
static int64_t end_of(const struct timespec *timeout) { return run_now() + nanoseconds(TRUE_DURATION(timeout)); }

#define MILLISECONDS(timeout) (&(struct timespec){timeout / 1000, timeout % 1000 * 1000000L})

/* Before Linux 5.11, epoll counts whole milliseconds. */
static int true_epoll(int file, struct epoll_event *events, int most, const struct timespec *timeout, const sigset_t *mask) {
    NEXT(epoll_pwait);
    int error = errno, result = true_syscall(EPOLL_PWAIT2, file, events, most, timeout, mask, _NSIG / 8);
    if (result >= 0 || (errno != ENOSYS && errno != EPERM))
        return result;
    errno = error;
    return next(file, events, most, timeout ? (nanoseconds(timeout) + 999999) / 1000000 : -1, mask);
}

int epoll_pwait2(int file, struct epoll_event *events, int most, const struct timespec *timeout, const sigset_t *mask) {
    if (!is_sliced(timeout))
        return true_epoll(file, events, most, TRUE_DURATION(timeout), mask);
    int64_t result, end = end_of(timeout);
    HOLD_SIGNALS;
    IN_SLICES(end, true_epoll(file, events, most, &slice, mask ? mask : &usual_mask), result == 0);
    return result;
}

int epoll_pwait(int file, struct epoll_event *events, int most, int timeout, const sigset_t *mask) {
    NEXT(epoll_pwait);
    if (is_sliced(MILLISECONDS(timeout)))
        return epoll_pwait2(file, events, most, MILLISECONDS(timeout), mask);
    return next(file, events, most, true_milliseconds(timeout), mask);
}

int epoll_wait(int file, struct epoll_event *events, int most, int timeout) {
    return epoll_pwait(file, events, most, timeout, NULL);
}

int ppoll(struct pollfd *files, nfds_t count, const struct timespec *timeout, const sigset_t *mask) {
    NEXT(ppoll);
    if (!is_sliced(timeout))
        return next(files, count, TRUE_DURATION(timeout), mask);
    int64_t result, end = end_of(timeout);
    HOLD_SIGNALS;
    IN_SLICES(end, next(files, count, &slice, mask ? mask : &usual_mask), result == 0);
    return result;
}

int poll(struct pollfd *files, nfds_t count, int timeout) {
    NEXT(poll);
    if (is_sliced(MILLISECONDS(timeout)))
        return ppoll(files, count, MILLISECONDS(timeout), NULL);
    return next(files, count, true_milliseconds(timeout));
}

/* What a program calls instead if it was built with _FORTIFY_SOURCE. */
int __poll_chk(struct pollfd *files, nfds_t count, int timeout, size_t size) {
    (void)size;
    return poll(files, count, timeout);
}

int __ppoll_chk(struct pollfd *files, nfds_t count, const struct timespec *timeout, const sigset_t *mask, size_t size) {
    (void)size;
    return ppoll(files, count, timeout, mask);
}

static void copy_sets(void *to[3], void *from[3], size_t size) {
    for (int i = 0; i < 3; i++)
        if (to[i] && from[i])
            memcpy(to[i], from[i], size);
}

int pselect(int count, fd_set *in, fd_set *out, fd_set *other, const struct timespec *timeout, const sigset_t *mask) {
    NEXT(pselect);
    if (!is_sliced(timeout) || count < 0)
        return next(count, in, out, other, TRUE_DURATION(timeout), mask);
    size_t size = (count + 7) / 8;
    char kept[3][size + 1]; /* each slice that times out empties the sets */
    void *sets[] = {in, out, other}, *wanted[] = {kept[0], kept[1], kept[2]};
    copy_sets(wanted, sets, size);
    int64_t result, end = end_of(timeout);
    HOLD_SIGNALS;
    mask = mask ? mask : &usual_mask;
    IN_SLICES(end, (copy_sets(sets, wanted, size), next(count, in, out, other, &slice, mask)), result == 0);
    return result;
}

int select(int count, fd_set *in, fd_set *out, fd_set *other, struct timeval *timeout) {
    NEXT(select);
    int is_true = setting()->rate == 1.0 && !may_skip();
    if (!timeout || is_true || (uint64_t)timeout->tv_sec >= LONGEST / SECOND || timeout->tv_usec < 0)
        return next(count, in, out, other, timeout);
    struct timespec left = timespec_of(timeout->tv_sec * SECOND + timeout->tv_usec * 1000LL);
    int64_t end = end_of(&left);
    int result = pselect(count, in, out, other, &left, NULL);
    left = timespec_of(end - run_now()); /* Linux reports the time that is left */
    to_own_duration(&left);
    *timeout = (struct timeval){left.tv_sec, left.tv_nsec / 1000};
    return result;
}

int sigtimedwait(const sigset_t *signals, siginfo_t *info, const struct timespec *timeout) {
    NEXT(sigtimedwait);
    if (!is_sliced(timeout))
        return next(signals, info, TRUE_DURATION(timeout));
    int64_t result, end = end_of(timeout);
    IN_SLICES(end, next(signals, info, &slice), result < 0 && errno == EAGAIN);
    return result;
}

int semtimedop(int set, struct sembuf *operations, size_t count, const struct timespec *timeout) {
    NEXT(semtimedop);
    if (!is_sliced(timeout) || !count || operations->sem_flg & IPC_NOWAIT)
        return next(set, operations, count, TRUE_DURATION(timeout));
    int64_t result, end = end_of(timeout);
    IN_SLICES(end, next(set, operations, count, &slice), result < 0 && errno == EAGAIN);
    return result;
}

int nanosleep(const struct timespec *wanted, struct timespec *left) {
    NEXT(nanosleep);
    int result;
    if (is_sliced(wanted)) {
        int64_t end = end_of(wanted);
        if ((result = ppoll(NULL, 0, wanted, NULL)) && left)
            *left = timespec_of(end - run_now());
    } else {
        result = next(TRUE_DURATION(wanted), left);
    }
    if (result && errno == EINTR)
        to_own_duration(left);
    return result;
}

int thrd_sleep(const struct timespec *wanted, struct timespec *left) { return nanosleep(wanted, left); }

int usleep(useconds_t microseconds) {
    struct timespec wanted = timespec_of(microseconds * 1000LL);
    return nanosleep(&wanted, NULL);
}

unsigned sleep(unsigned seconds) {
    struct timespec left = {seconds, 0};
    return nanosleep(&left, &left) ? left.tv_sec : 0;
}

/* Deadlines. */

static int is_shifted(clockid_t clock, const struct timespec *deadline) {
    return clocks && (is_wall(clock) || is_steady(clock)) && is_convertible(deadline);
}

static int64_t time_until(clockid_t clock, const struct timespec *deadline) {
    return nanoseconds(deadline) - true_now(clock) - ahead(setting(), clock);
}

static int is_early(clockid_t clock, const struct timespec *deadline) {
    return is_shifted(clock, deadline) && time_until(clock, deadline) > 0;
}

static struct timespec true_instant(clockid_t clock, const struct timespec *deadline) {
    if (setting()->rate == 1.0)
        return timespec_of(nanoseconds(deadline) - ahead(setting(), clock));
    int64_t left = time_until(clock, deadline);
    return timespec_of(true_now(clock) + (left > 0 ? scaled(left, 1 / setting()->rate) : 0));
}

/* A deadline comes from a reading. If none was made here, the deadline is by the true clock. */
static void doubt_deadline(struct wait *wait, clockid_t clock) {
    wait->doubt = (is_wall(clock) ? has_read_wall : has_read_steady) ? 0 : UNREAD_DEADLINE;
}

static const struct timespec *true_deadline(struct wait *wait, clockid_t clock, const struct timespec *deadline,
                                            struct timespec *buffer) {
    if (!is_shifted(clock, deadline))
        return deadline;
    if (may_skip()) {
        doubt_deadline(wait, clock);
        int64_t slice = next_slice(wait, scaled(time_until(clock, deadline), 1 / setting()->rate));
        *buffer = timespec_of(true_now(clock) + slice);
        return buffer;
    }
    /* A deadline from before a jump back is about as far away as the jump was long, but only until the fault ends. */
    int64_t behind = is_wall(clock) ? -setting()->offset : 0;
    int is_postponed = behind > SECOND && time_until(clock, deadline) > behind / 2;
    *buffer = is_postponed ? timespec_of(true_now(clock) + RECHECK) : true_instant(clock, deadline);
    return buffer;
}

#define TRUE_DEADLINE(clock) true_deadline(&wait, clock, deadline, &(struct timespec){0})

/* Some objects get their clock at creation. Guess it from the deadline: take the clock whose reading is nearer. */
static clockid_t clock_of(const struct timespec *deadline) {
    if (!is_convertible(deadline))
        return CLOCK_REALTIME;
    int is_date = llabs(time_until(CLOCK_REALTIME, deadline)) < llabs(time_until(CLOCK_MONOTONIC, deadline));
    return is_date ? CLOCK_REALTIME : CLOCK_MONOTONIC;
}

/* Defines a function that waits again if it timed out early. Its last parameter is the deadline. */
#define RETRIED(type, name, clock_id, timed_out, parameters, ...)                                                      \
    type name parameters {                                                                                             \
        NEXT(name);                                                                                                    \
        BEGIN_WAIT;                                                                                                    \
        type result;                                                                                                   \
        do                                                                                                             \
            result = next(__VA_ARGS__, TRUE_DEADLINE(clock_id));                                                       \
        while ((timed_out) && is_early(clock_id, deadline));                                                           \
        return result;                                                                                                 \
    }
#define DEADLINE const struct timespec *deadline
#define BY_RESULT result == ETIMEDOUT
#define BY_ERRNO result < 0 && errno == ETIMEDOUT

RETRIED(int, sem_timedwait, CLOCK_REALTIME, BY_ERRNO, (sem_t * it, DEADLINE), it)
RETRIED(int, sem_clockwait, clock, BY_ERRNO, (sem_t * it, clockid_t clock, DEADLINE), it, clock)
RETRIED(int, mtx_timedlock, CLOCK_REALTIME, result == thrd_timedout, (mtx_t * it, DEADLINE), it)
RETRIED(int, pthread_mutex_timedlock, CLOCK_REALTIME, BY_RESULT, (pthread_mutex_t * it, DEADLINE), it)
RETRIED(int, pthread_mutex_clocklock, clock, BY_RESULT, (pthread_mutex_t * it, clockid_t clock, DEADLINE), it, clock)
RETRIED(int, pthread_rwlock_timedrdlock, CLOCK_REALTIME, BY_RESULT, (pthread_rwlock_t * it, DEADLINE), it)
RETRIED(int, pthread_rwlock_timedwrlock, CLOCK_REALTIME, BY_RESULT, (pthread_rwlock_t * it, DEADLINE), it)
RETRIED(int, pthread_rwlock_clockrdlock, clock, BY_RESULT, (pthread_rwlock_t * it, clockid_t clock, DEADLINE), it, clock)
RETRIED(int, pthread_rwlock_clockwrlock, clock, BY_RESULT, (pthread_rwlock_t * it, clockid_t clock, DEADLINE), it, clock)
RETRIED(int, pthread_timedjoin_np, CLOCK_REALTIME, BY_RESULT, (pthread_t it, void **value, DEADLINE), it, value)
RETRIED(int, pthread_clockjoin_np, clock, BY_RESULT, (pthread_t it, void **value, clockid_t clock, DEADLINE), it, value,
        clock)
RETRIED(int, mq_timedsend, CLOCK_REALTIME, BY_ERRNO, (mqd_t it, const char *text, size_t size, unsigned rank, DEADLINE),
        it, text, size, rank)
RETRIED(ssize_t, mq_timedreceive, CLOCK_REALTIME, BY_ERRNO, (mqd_t it, char *text, size_t size, unsigned *rank, DEADLINE),
        it, text, size, rank)

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *deadline, struct timespec *left) {
    NEXT(clock_nanosleep);
    int result;
    if (!is_shifted(clock, deadline))
        return next(clock, flags, deadline, left);
    if (!(flags & TIMER_ABSTIME))
        return nanosleep(deadline, left) ? errno : 0;
    while (may_skip() && is_early(clock, deadline) && (is_wall(clock) ? has_read_wall : has_read_steady)) {
        struct timespec rest = timespec_of(time_until(clock, deadline));
        if (nanosleep(&rest, NULL))
            return errno;
    }
    BEGIN_WAIT;
    do
        result = next(clock, flags, TRUE_DEADLINE(clock), left);
    while (result == 0 && is_early(clock, deadline));
    return result;
}

/* Waiting for a condition again could miss a signal. So an early timeout is reported as a spurious wake-up. After each
   slice that would be too often, so signals are counted, by the place within a page, which all processes see alike. */

static int64_t *signals_of(const pthread_cond_t *condition) {
    return &evidence->signals[(uintptr_t)condition / sizeof(int64_t) % SIGNAL_COUNTERS];
}

#define COUNTED(name)                                                                                                  \
    int name(pthread_cond_t *condition) {                                                                              \
        NEXT(name);                                                                                                    \
        if (may_skip())                                                                                                \
            __atomic_add_fetch(signals_of(condition), 1, __ATOMIC_SEQ_CST);                                            \
        return next(condition);                                                                                        \
    }

COUNTED(pthread_cond_signal)
COUNTED(pthread_cond_broadcast)

#define WAIT_FOR_CONDITION(...)                                                                                        \
    BEGIN_WAIT;                                                                                                        \
    int64_t signals = may_skip() ? *signals_of(condition) : 0;                                                         \
    do {                                                                                                               \
        int result = next(__VA_ARGS__, TRUE_DEADLINE(clock));                                                          \
        if (!(BY_RESULT && is_early(clock, deadline)))                                                                 \
            return result;                                                                                             \
    } while (may_skip() && *signals_of(condition) == signals);                                                         \
    return 0

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, DEADLINE) {
    NEXT(pthread_cond_timedwait);
    clockid_t clock = clock_of(deadline);
    WAIT_FOR_CONDITION(condition, mutex);
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock, DEADLINE) {
    NEXT(pthread_cond_clockwait);
    WAIT_FOR_CONDITION(condition, mutex, clock);
}

int cnd_timedwait(cnd_t *condition, mtx_t *mutex, DEADLINE) {
    NEXT(cnd_timedwait);
    BEGIN_WAIT;
    int result = next(condition, mutex, TRUE_DEADLINE(CLOCK_REALTIME));
    return result == thrd_timedout && is_early(CLOCK_REALTIME, deadline) ? thrd_success : result;
}

/* Rust's standard library, C++ futures and Abseil wait on futexes, and some programs ask the kernel for the time. */
long syscall(long number, ...) {
    NEXT(syscall);
    long a[6];
    va_list arguments;
    va_start(arguments, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(arguments, long);
    va_end(arguments);
    if (number == SYS_clock_gettime && a[1] && (is_wall(a[0]) || is_steady(a[0])))
        return own_clock(a[0], (struct timespec *)a[1]);
    if (number == SYS_gettimeofday)
        return own_gettimeofday((struct timeval *)a[0], (struct timezone *)a[1]);
#ifdef SYS_time
    if (number == SYS_time)
        return time((time_t *)a[0]);
#endif
    int command = number == SYS_futex ? a[1] & COMMAND : -1;
    const struct timespec *deadline = (const struct timespec *)a[3];
    long result;
    if (command == WAIT && is_sliced(deadline)) {
        int64_t end = end_of(deadline);
        IN_SLICES(end, next(number, a[0], a[1], a[2], &slice, a[4], a[5]), BY_ERRNO);
        return result;
    }
    if (number == SYS_timerfd_settime)
        return timerfd_settime(a[0], a[1], (const struct itimerspec *)a[2], (struct itimerspec *)a[3]);
    if (number == STATX)
        return with_shifted_statx(next(number, a[0], a[1], a[2], a[3], a[4]), (void *)a[4]);
    if (number == EPOLL_PWAIT2)
        return epoll_pwait2(a[0], (struct epoll_event *)a[1], a[2], deadline, (const sigset_t *)a[4]);
    if (command == WAIT)
        return next(number, a[0], a[1], a[2], TRUE_DURATION(deadline), a[4], a[5]);
    if (command != WAIT_BITSET && command != WAIT_REQUEUE_PI && command != LOCK_PI && command != LOCK_PI2) {
        result = next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
        after_system_call(number);
        return result;
    }
    clockid_t clock = a[1] & BY_WALL || command == LOCK_PI ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    BEGIN_WAIT;
    do
        result = next(number, a[0], a[1], a[2], TRUE_DEADLINE(clock), a[4], a[5]);
    while (BY_ERRNO && is_early(clock, deadline));
    return result;
}
