/* Timers that the kernel keeps, for `waits.c`: timerfd, POSIX timers, alarms, and those of sockets.

   No thread of the process need be waiting for a timer. So where time may be skipped, a thread of this library does that,
   and takes off each timer what was skipped. */

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define MAX_TIMERS 256
#pragma weak pthread_create /* before glibc 2.34, only a program with threads has it */

enum kind { UNUSED, FILE_TIMER, POSIX_TIMER, ALARM };

static struct timer {
    enum kind kind;
    intptr_t id;
    int64_t skipped; /* how much of the skipped time it knows of */
    clockid_t clock;
    int signal; /* of a POSIX timer, if it sends one to the process */
} timers[MAX_TIMERS], created[MAX_TIMERS]; /* those that are armed, and all POSIX timers */

static int64_t locked_by, kept_by; /* process IDs, because neither the lock nor the keeper survives a fork */
static int timers_set;             /* a futex, by which the keeper is woken */

static void lock_timers(void) {
    for (int64_t self = getpid();; sched_yield()) {
        int64_t holder = __atomic_load_n(&locked_by, __ATOMIC_SEQ_CST);
        if (holder != self && exchange(&locked_by, holder, self))
            return;
    }
}

static void unlock_timers(void) { __atomic_store_n(&locked_by, 0, __ATOMIC_SEQ_CST); }

static struct timeval timeval_of(struct timespec time) {
    int64_t microseconds = (nanoseconds(&time) + 999) / 1000;
    return (struct timeval){microseconds / 1000000, microseconds % 1000000};
}

static int true_timer_settime(timer_t timer, int flags, const struct itimerspec *value, struct itimerspec *former) {
    NEXT(timer_settime);
    return next(timer, flags, value, former);
}

static int get_timer(const struct timer *timer, struct itimerspec *value) {
    if (timer->kind == FILE_TIMER)
        return timerfd_gettime(timer->id, value);
    if (timer->kind == POSIX_TIMER) {
        NEXT(timer_gettime);
        return next((timer_t)timer->id, value);
    }
    struct itimerval alarm;
    int result = getitimer(ITIMER_REAL, &alarm);
    value->it_interval = (struct timespec){alarm.it_interval.tv_sec, alarm.it_interval.tv_usec * 1000};
    value->it_value = (struct timespec){alarm.it_value.tv_sec, alarm.it_value.tv_usec * 1000};
    return result;
}

static void set_timer(const struct timer *timer, int is_absolute, const struct itimerspec *value) {
    if (timer->kind == FILE_TIMER)
        true_syscall(SYS_timerfd_settime, timer->id, is_absolute ? TFD_TIMER_ABSTIME : 0, value, NULL);
    else if (timer->kind == POSIX_TIMER)
        true_timer_settime((timer_t)timer->id, is_absolute ? TIMER_ABSTIME : 0, value, NULL);
    else
        true_syscall(SYS_setitimer, ITIMER_REAL,
                     &(struct itimerval){timeval_of(value->it_interval), timeval_of(value->it_value)}, NULL);
}

/* Whether a timer has fired, and the program has yet to hear of it. Setting the timer would wipe that out. */
static int has_unread_ticks(const struct timer *timer) {
    sigset_t pending;
    if (timer->kind == FILE_TIMER)
        return poll(&(struct pollfd){timer->id, POLLIN, 0}, 1, 0) > 0;
    return timer->signal && !sigpending(&pending) && sigismember(&pending, timer->signal);
}

/* Bring a timer up to date, and return the time until it fires. One that is not armed any more is forgotten. */
static int64_t catch_up(struct timer *timer) {
    struct itimerspec value;
    if (get_timer(timer, &value) || !is_convertible(&value.it_value) ||
        !(nanoseconds(&value.it_value) || nanoseconds(&value.it_interval))) {
        timer->kind = UNUSED;
        return LONGEST;
    }
    int64_t left = nanoseconds(&value.it_value), interval = nanoseconds(&value.it_interval);
    int64_t behind = skipped() - timer->skipped;
    if (interval && has_unread_ticks(timer))
        return interval < SECOND / 10 ? interval : SECOND / 10; /* it catches up soon after they were read */
    if (!left) { /* it is periodic, and goes on when its signal has been delivered */
        timer->skipped += behind;
        return interval;
    }
    if (!behind || left <= MIN_SLICE) /* it could fire before it is set, and so fire twice */
        return left;
    int is_overdue = interval && behind >= left && timer->kind != ALARM;
    if (is_overdue) { /* the kernel counts the periods of a timer that is set to the past */
        int64_t due = true_now(timer->clock) + left;
        behind = behind < due ? behind : due - 1;
        value.it_value = timespec_of(due - behind);
    } else {
        value.it_value = timespec_of(left > behind ? left - behind : 1);
    }
    set_timer(timer, is_overdue, &value);
    timer->skipped += behind;
    return left > behind ? left - behind : 1;
}

static void *keep_timers(void *unused) {
    struct wait wait = {.slack = 1}; /* or a periodic timer would fall behind by more and more */
    prctl(PR_SET_NAME, "timer-keeper");  /* by which the controller knows that timers are kept */
    for (;;) {
        int64_t first = LONGEST;
        lock_timers();
        int seen = timers_set;
        for (struct timer *timer = timers; timer < timers + MAX_TIMERS; timer++) {
            int64_t left = timer->kind == UNUSED ? LONGEST : catch_up(timer);
            first = left < first ? left : first;
        }
        unlock_timers();
        struct timespec slice = timespec_of(next_slice(&wait, first));
        true_syscall(SYS_futex, &timers_set, WAIT, seen, &slice);
    }
    return unused;
}

static struct timer *find_timer(struct timer *among, enum kind kind, intptr_t id) {
    for (struct timer *timer = among; timer < among + MAX_TIMERS; timer++)
        if (timer->kind == kind && (kind == UNUSED || timer->id == id))
            return timer;
    return NULL;
}

/* A timerfd may have been inherited or duplicated, so only the kernel knows its clock. */
static clockid_t clock_of_file(int file) {
    char text[256] = "";
    snprintf(text, sizeof text, "/proc/self/fdinfo/%d", file);
    int info = open(text, O_RDONLY | O_CLOEXEC), size = info < 0 ? -1 : read(info, text, sizeof text - 1);
    close(info);
    const char *line = size > 0 ? (text[size] = 0, strstr(text, "clockid:")) : NULL;
    if (!line)
        evidence->obstacle = KERNEL_TIMER;
    return line ? atoi(line + strlen("clockid:")) : CLOCK_MONOTONIC;
}

/* The lock is held and all signals are blocked, which a new keeper inherits. */
static void keep(enum kind kind, intptr_t id) {
    const struct timer *known = kind == POSIX_TIMER ? find_timer(created, kind, id) : NULL;
    struct timer kept = known ? *known : (struct timer){kind, id};
    struct itimerspec value;
    kept.skipped = skipped();
    if (kind == FILE_TIMER && !get_timer(&kept, &value) && nanoseconds(&value.it_interval))
        kept.clock = clock_of_file(id);
    if (catch_up(&kept) == LONGEST)
        return;
    if (kept_by != getpid()) {
        pthread_t keeper;
        memset(timers, 0, sizeof timers);
        kept_by = getpid();
        if (!pthread_create || pthread_create(&keeper, NULL, keep_timers, NULL))
            evidence->obstacle = KERNEL_TIMER;
    }
    struct timer *timer = find_timer(timers, kind, id);
    if (!timer && !(timer = find_timer(timers, UNUSED, 0))) {
        evidence->obstacle = KERNEL_TIMER;
        return;
    }
    *timer = kept;
    timers_set++;
    true_syscall(SYS_futex, &timers_set, WAKE, 1);
}

/* Returns the result of a call that sets a timer. A signal handler may make such a call too. */
#define KEEPING(kind, id, call)                                                                                        \
    if (!may_skip())                                                                                                   \
        return call;                                                                                                   \
    HOLD_SIGNALS;                                                                                                      \
    lock_timers();                                                                                                     \
    int result = call;                                                                                                 \
    if (result >= 0)                                                                                                   \
        keep(kind, (intptr_t)(id));                                                                                    \
    unlock_timers();                                                                                                   \
    return result

/* The interval stays true, or a periodic timer that is set during a fault would keep its rate after it. */
static const struct itimerspec *true_timer(int is_absolute, const struct itimerspec *wanted, struct itimerspec *buffer) {
    if (!wanted || !is_convertible(&wanted->it_value) || !nanoseconds(&wanted->it_value))
        return wanted;
    const struct timespec *first = &wanted->it_value;
    *buffer = *wanted;
    buffer->it_value = is_absolute ? true_instant(clock_of(first), first) : *TRUE_DURATION(first);
    if (!nanoseconds(&buffer->it_value))
        buffer->it_value.tv_nsec = 1; /* zero would disarm it */
    return buffer;
}

int timerfd_settime(int file, int flags, const struct itimerspec *wanted, struct itimerspec *former) {
    NEXT(timerfd_settime);
    const struct itimerspec *value = true_timer(flags & TFD_TIMER_ABSTIME, wanted, &(struct itimerspec){0});
    KEEPING(FILE_TIMER, file, next(file, flags, value, former));
}

int timer_create(clockid_t clock, struct sigevent *event, timer_t *id) {
    NEXT(timer_create);
    int result = next(clock, event, id);
    if (result || !clocks)
        return result;
    int signal = !event ? SIGALRM : event->sigev_notify == SIGEV_SIGNAL ? event->sigev_signo : 0;
    HOLD_SIGNALS;
    lock_timers();
    struct timer *timer = find_timer(created, POSIX_TIMER, (intptr_t)*id); /* one from before a fork */
    if (timer || (timer = find_timer(created, UNUSED, 0)))
        *timer = (struct timer){POSIX_TIMER, (intptr_t)*id, 0, clock, signal};
    else if (may_skip())
        evidence->obstacle = KERNEL_TIMER;
    unlock_timers();
    return result;
}

int timer_settime(timer_t timer, int flags, const struct itimerspec *wanted, struct itimerspec *former) {
    const struct timer *known = find_timer(created, POSIX_TIMER, (intptr_t)timer);
    if (known && !is_wall(known->clock) && !is_steady(known->clock))
        return true_timer_settime(timer, flags, wanted, former); /* processor time is neither shifted nor skipped */
    const struct itimerspec *value = true_timer(flags & TIMER_ABSTIME, wanted, &(struct itimerspec){0});
    KEEPING(POSIX_TIMER, timer, true_timer_settime(timer, flags, value, former));
}

/* A timer_t may point to memory that this frees. */
int timer_delete(timer_t id) {
    NEXT(timer_delete);
    HOLD_SIGNALS;
    lock_timers();
    struct timer *timer;
    if ((timer = find_timer(timers, POSIX_TIMER, (intptr_t)id)))
        timer->kind = UNUSED;
    if ((timer = find_timer(created, POSIX_TIMER, (intptr_t)id)))
        timer->kind = UNUSED;
    unlock_timers();
    return next(id);
}

/* C libraries don't agree on the type of the first parameter. */
int own_setitimer(int which, const struct itimerval *wanted, struct itimerval *former) __asm__("setitimer");
int own_setitimer(int which, const struct itimerval *wanted, struct itimerval *former) {
    if (which != ITIMER_REAL)
        return true_syscall(SYS_setitimer, which, wanted, former);
    KEEPING(ALARM, 0, true_syscall(SYS_setitimer, which, wanted, former));
}

unsigned alarm(unsigned seconds) {
    struct itimerval former = {0};
    own_setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {seconds, 0}}, &former);
    return former.it_value.tv_sec + (former.it_value.tv_usec > 0);
}

useconds_t ualarm(useconds_t first, useconds_t interval) {
    struct itimerval former = {0};
    if (own_setitimer(ITIMER_REAL, &(struct itimerval){{0, interval}, {0, first}}, &former))
        return -1;
    return former.it_value.tv_sec * 1000000 + former.it_value.tv_usec;
}

/* An alarm may have been set past this library, or before an exec. Only its own process can see it, so it is looked
   for when a program starts, and before each wait for a signal. */
static void adopt_alarm(void) {
    if (!may_skip())
        return;
    HOLD_SIGNALS;
    lock_timers();
    if (kept_by != getpid() || !find_timer(timers, ALARM, 0))
        keep(ALARM, 0);
    unlock_timers();
}

#define ADOPTING(name, parameters, ...)                                                                                \
    int name parameters {                                                                                              \
        NEXT(name);                                                                                                    \
        adopt_alarm();                                                                                                 \
        return next(__VA_ARGS__);                                                                                      \
    }

ADOPTING(pause, (void))
ADOPTING(sigsuspend, (const sigset_t *mask), mask)
ADOPTING(sigwait, (const sigset_t *signals, int *signal), signals, signal)
ADOPTING(sigwaitinfo, (const sigset_t *signals, siginfo_t *info), signals, info)

/* For the function `syscall`: a timer that a call may have set has to be kept, or named. */
static void after_system_call(long number) {
    int error = errno;
#ifdef SYS_alarm
    if (number == SYS_alarm)
        adopt_alarm();
#endif
    if (number == SYS_setitimer)
        adopt_alarm();
    if (number == SYS_timer_settime && may_skip())
        evidence->obstacle = KERNEL_TIMER;
    errno = error;
}

/* Sockets. TCP's own timers stay true. So Nagle's algorithm is off: while it held a request back for 40 ms, both ends would
   sleep, and seconds would be skipped. A connection that is accepted inherits that from its listener. */

int socket(int domain, int type, int protocol) {
    NEXT(socket);
    int file = next(domain, type, protocol), error = errno;
    if (file >= 0 && may_skip() && (domain == AF_INET || domain == AF_INET6))
        setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    errno = error;
    return file;
}

int setsockopt(int file, int level, int name, const void *value, socklen_t size) {
    NEXT(setsockopt);
    if (may_skip() && level == IPPROTO_TCP && name == TCP_NODELAY)
        return next(file, level, name, &(int){1}, sizeof(int));
    int result = next(file, level, name, value, size);
    const struct timeval *timeout = value;
    int is_timeout = level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO);
    if (!result && may_skip() && is_timeout && (timeout->tv_sec || timeout->tv_usec))
        evidence->obstacle = SOCKET_TIMEOUT;
    return result;
}
