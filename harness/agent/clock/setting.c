/* The clocks of one process, as `process_clocks.py` sets them. It is compiled in front of `shim.c` and `vdso.c`.

   With `now` as the true steady time, all in nanoseconds:

       steady = now + skipped + ahead + (rate - 1) * (now - since)  never goes back
       wall   = true wall time + (steady - now) + offset

   Clocks of processor time stay true. */

#define _GNU_SOURCE
#include <stdint.h>
#include <time.h>

#define SECOND 1000000000LL
#define PAGE 4096

struct setting {
    int64_t since, ahead, offset;
    double rate;
};

/* The one in force is settings[which]. The other one is written, so no reader sees half of a change. */
struct clocks {
    uint64_t which;
    struct setting settings[2];
    volatile int64_t skipped, mode; /* the controller writes these, for all nodes alike */
    /* Only where time may be skipped: how much had been, from each true wall time on. It is for `files.c`. */
    int64_t marks_used;
    struct mark {
        int64_t from, skipped;
    } marks[];
};

enum { NEVER_SKIPPED, SKIPPABLE, BEING_SKIPPED };

static const struct setting *in_force(const struct clocks *clocks) {
    return &clocks->settings[__atomic_load_n(&clocks->which, __ATOMIC_ACQUIRE) & 1];
}

static int is_wall(clockid_t clock) {
    return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI;
}

static int is_steady(clockid_t clock) {
    return clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_MONOTONIC_RAW ||
           clock == CLOCK_BOOTTIME;
}

static int64_t nanoseconds(const struct timespec *time) { return time->tv_sec * SECOND + time->tv_nsec; }

static struct timespec timespec_of(int64_t time) {
    if (time < 0)
        time = 0;
    return (struct timespec){time / SECOND, time % SECOND};
}

static int true_clock(clockid_t clock, struct timespec *time);
static int64_t skipped(void);

static int64_t true_now(clockid_t clock) {
    struct timespec time;
    true_clock(clock, &time);
    return nanoseconds(&time);
}

/* How far a clock of this process is ahead of the true one. */
static int64_t ahead(const struct setting *setting, clockid_t clock) {
    int64_t drift = setting->rate == 1.0 ? 0 : (setting->rate - 1.0) * (true_now(CLOCK_MONOTONIC) - setting->since);
    return skipped() + setting->ahead + drift + (is_wall(clock) ? setting->offset : 0);
}

/* Read a clock of this process. `read_under` gets the `since` of the setting: the evidence that the program saw it. */
static int read_clock(const struct setting *setting, int64_t *read_under, clockid_t clock, struct timespec *time) {
    int result = true_clock(clock, time);
    if (result == 0 && (is_wall(clock) || is_steady(clock))) {
        *time = timespec_of(nanoseconds(time) + ahead(setting, clock));
        if (read_under && *read_under != setting->since)
            *read_under = setting->since;
    }
    return result;
}
