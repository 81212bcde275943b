/* waits NAME MILLISECONDS: wait until a deadline in one way. Prints "waiting", then the nanoseconds by which its own clock
   is past the deadline. */
#define _GNU_SOURCE
#include <errno.h>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <threads.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t held = PTHREAD_MUTEX_INITIALIZER, mine = PTHREAD_MUTEX_INITIALIZER;
static pthread_rwlock_t written = PTHREAD_RWLOCK_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
static sem_t locked;

static void *hold(void *unused) {
    pthread_mutex_lock(&held), pthread_rwlock_wrlock(&written), sem_post(&locked);
    pause();
    return unused;
}

static long long now(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}

#define IS(text) (!strcmp(words[1] + 2, text))

int main(int count, char **words) {
    clockid_t clock = words[1][0] == 'w' ? CLOCK_REALTIME : CLOCK_MONOTONIC; /* "w:NAME" or "s:NAME" */
    pthread_t holder;
    sem_init(&locked, 0, 0), pthread_create(&holder, NULL, hold, NULL), sem_wait(&locked), pthread_mutex_lock(&mine);
    long long deadline = now(clock) + atoll(words[2]) * 1000000, word = 0;
    struct timespec until = {deadline / 1000000000, deadline % 1000000000};
    struct itimerspec once = {.it_value = until};
    puts("waiting"), fflush(stdout);
    if (count > 3)
        getchar(); /* the test sets the clock between the reading and the wait */

    if IS("futex")
        syscall(SYS_futex, &word, FUTEX_WAIT_BITSET | (clock ? 0 : FUTEX_CLOCK_REALTIME), 0, &until, NULL, -1);
    else if IS("mutex")
        clock ? pthread_mutex_clocklock(&held, clock, &until) : pthread_mutex_timedlock(&held, &until);
    else if IS("rwlock")
        clock ? pthread_rwlock_clockrdlock(&written, clock, &until) : pthread_rwlock_timedwrlock(&written, &until);
    else if IS("join")
        clock ? pthread_clockjoin_np(holder, NULL, clock, &until) : pthread_timedjoin_np(holder, NULL, &until);
    else if IS("semaphore")
        clock ? sem_clockwait(&locked, clock, &until) : sem_timedwait(&locked, &until);
    else if IS("condition")
        while (!(clock ? pthread_cond_clockwait(&condition, &mine, clock, &until)
                       : pthread_cond_timedwait(&condition, &mine, &until)))
            ;
    else if IS("c11") {
        cnd_t never;
        mtx_t mutex;
        cnd_init(&never), mtx_init(&mutex, mtx_plain), mtx_lock(&mutex);
        while (cnd_timedwait(&never, &mutex, &until) == thrd_success)
            ;
    } else if IS("sleep")
        clock_nanosleep(clock, TIMER_ABSTIME, &until, NULL);
    else if IS("timerfd") {
        int file = timerfd_create(clock, 0);
        timerfd_settime(file, TFD_TIMER_ABSTIME, &once, NULL);
        read(file, &word, sizeof word);
    } else if IS("timer") {
        timer_t timer;
        sigset_t signals;
        sigemptyset(&signals), sigaddset(&signals, SIGUSR1), pthread_sigmask(SIG_BLOCK, &signals, NULL);
        struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGUSR1, ._sigev_un._tid = gettid()};
        timer_create(clock, &event, &timer), timer_settime(timer, TIMER_ABSTIME, &once, NULL);
        sigwaitinfo(&signals, NULL);
    } else
        return 64;
    printf("%lld\n", now(clock) - deadline);
}
