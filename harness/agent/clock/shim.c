/* Gives one process clocks of its own. It is preloaded (LD_PRELOAD), and answers in place of the C library.

   SPLITBRAIN_CLOCK names the file with the setting (`setting.c`), SPLITBRAIN_CLOCK_READ the evidence file, and
   SPLITBRAIN_CLOCK_VDSO the substitute vDSO for Go (`vdso.c`). The files on waits follow this one. */

#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

/* The ID of an unshifted monotonic clock. A process that knows of this library uses it to timestamp its reports. */
#define TRUE_STEADY 4242

#pragma weak dlvsym /* only glibc has it */

static const struct clocks *clocks;
static int64_t *read_under;

/* The evidence file, which all processes of a node share. All but its first word is for `sleepers.c`. */
enum { SLEEPERS = 2048, SIGNAL_COUNTERS = 512 };
enum { SOCKET_TIMEOUT = 1, KERNEL_TIMER, TOO_MANY_WAITS };
static struct evidence {
    int64_t read_under, changes, obstacle, used;
    struct sleeper {
        int64_t expires, due, slack, thread, doubt;
    } sleepers[SLEEPERS];
    int64_t signals[SIGNAL_COUNTERS];
} *evidence;

static int64_t skipped(void) { return clocks ? clocks->skipped : 0; }

/* glibc keeps obsolete versions of some functions, and an older dlsym returns those. */
static void *find_next(const char *name) {
    const char *version = !strncmp(name, "pthread_cond_", 13) ? "GLIBC_2.3.2"
                          : !strncmp(name, "timer_", 6)       ? "GLIBC_2.3.3"
                                                              : NULL;
    void *found = version && dlvsym ? dlvsym(RTLD_NEXT, name, version) : NULL;
    return found ? found : dlsym(RTLD_NEXT, name);
}

/* Declares `next`: the C library's own function. */
#define NEXT(name)                                                                                                     \
    static __typeof__(&name) next;                                                                                     \
    if (!next)                                                                                                         \
    next = (__typeof__(&name))find_next(#name)

/* The C library's `syscall`, once the kernel's vDSO gives the shifted time too (`one_clock.c`). */
static long (*kernel_call)(long, ...);

static int true_clock(clockid_t clock, struct timespec *time) {
    NEXT(clock_gettime);
    return kernel_call ? kernel_call(SYS_clock_gettime, clock, time) : next(clock, time);
}

static const struct setting *setting(void) {
    static const struct setting true_time = {0, 0, 0, 1.0};
    return clocks ? in_force(clocks) : &true_time;
}

/* Map the file that a variable names, or only its first page at an address. */
static void *map(const char *variable, char *address, int protection) {
    const char *path = getenv(variable);
    int file = path ? open(path, (protection & PROT_WRITE ? O_RDWR : O_RDONLY) | O_CLOEXEC) : -1;
    if (file < 0)
        return NULL;
    void *found = address ? mmap(address, PAGE, protection, MAP_SHARED | MAP_FIXED, file, 0)
                          : mmap(NULL, lseek(file, 0, SEEK_END), protection, MAP_SHARED, file, 0);
    close(file);
    return found == MAP_FAILED ? NULL : found;
}

/* Go looks for the vDSO in the auxiliary vector, which follows the environment on the first stack. The C library has
   found the kernel's by now, so no reading is shifted twice. */
static void substitute_vdso(void) {
    extern char **environ;
    if (!read_under || (char *)environ < (char *)__builtin_frame_address(0))
        return; /* the process is not a server, or an earlier constructor has moved the environment off the stack */
    true_now(CLOCK_MONOTONIC); /* musl finds it at the first reading */
    char **end = environ;
    while (*end)
        end++;
    uintptr_t *entry = (uintptr_t *)(end + 1);
    while (entry[0] != AT_NULL && entry[0] != AT_SYSINFO_EHDR)
        entry += 2;
    if (entry[0] == AT_NULL)
        return;
    char *pages = mmap(NULL, 4 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages != MAP_FAILED && map("SPLITBRAIN_CLOCK_VDSO", pages, PROT_READ | PROT_EXEC) &&
        map("SPLITBRAIN_CLOCK", pages + PAGE, PROT_READ) &&
        map("SPLITBRAIN_CLOCK_READ", pages + 2 * PAGE, PROT_READ | PROT_WRITE)) {
        *(uintptr_t *)(pages + 3 * PAGE) = entry[1];
        entry[1] = (uintptr_t)pages;
    }
}

static void take_over_vdso(void); /* in `one_clock.c` */
static void adopt_alarm(void);    /* in `timers.c` */

__attribute__((constructor)) static void find_clocks(void) {
    clocks = map("SPLITBRAIN_CLOCK", NULL, PROT_READ);
    evidence = map("SPLITBRAIN_CLOCK_READ", NULL, PROT_READ | PROT_WRITE);
    read_under = evidence ? &evidence->read_under : NULL;
    take_over_vdso();
    if (!kernel_call)
        substitute_vdso();
    adopt_alarm();
}

/* Whether this process has read each of its clocks here. A program may also get the true ones past this library. */
static int has_read_wall, has_read_steady;

static int own_clock(clockid_t clock, struct timespec *time) {
    if (!has_read_wall && is_wall(clock))
        has_read_wall = 1;
    if (!has_read_steady && is_steady(clock))
        has_read_steady = 1;
    return clock == TRUE_STEADY ? true_clock(CLOCK_MONOTONIC, time) : read_clock(setting(), read_under, clock, time);
}

int clock_gettime(clockid_t clock, struct timespec *time) { return own_clock(clock, time); }

int timespec_get(struct timespec *time, int base) {
    return base == TIME_UTC && own_clock(CLOCK_REALTIME, time) == 0 ? base : 0;
}

/* The header promises that the first argument isn't NULL, but the kernel accepts that. */
int own_gettimeofday(struct timeval *time, struct timezone *zone) __asm__("gettimeofday");
int own_gettimeofday(struct timeval *time, struct timezone *zone) {
    struct timespec now;
    own_clock(CLOCK_REALTIME, &now);
    if (time)
        *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    if (zone)
        *zone = (struct timezone){0, 0};
    return 0;
}

time_t time(time_t *result) {
    struct timespec now;
    own_clock(CLOCK_REALTIME, &now);
    if (result)
        *result = now.tv_sec;
    return now.tv_sec;
}
