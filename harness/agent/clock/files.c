/* The times of files follow skipped time. It follows `sleepers.c`.

   The kernel stamps a file with the true time, so a heartbeat file would seem as old as all that was skipped. Each stamp
   is moved by what had been skipped when it was made. So it reads the same each time, and in every process.

   A time that a program has set is by its own clock already. That shows: it lies after the change that set it. */

#include <sys/stat.h>

#ifdef SYS_statx
#define STATX SYS_statx
#else
#define STATX -1
#endif

static int64_t skipped_by(int64_t true_wall) {
    int64_t low = 0, high = __atomic_load_n(&clocks->marks_used, __ATOMIC_ACQUIRE);
    while (low < high) {
        int64_t middle = (low + high) / 2;
        if (clocks->marks[middle].from <= true_wall)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? clocks->marks[low - 1].skipped : 0;
}

/* Move a time unless it lies after `latest`, the last one that the kernel can have stamped. */
static struct timespec shifted_stamp(struct timespec stamp, int64_t latest) {
    if (stamp.tv_sec < 0 || stamp.tv_sec > latest / SECOND || nanoseconds(&stamp) > latest)
        return stamp;
    return timespec_of(nanoseconds(&stamp) + skipped_by(nanoseconds(&stamp)));
}

static int with_shifted_stat(int result, struct stat *file) {
    if (result || !may_skip() || !skipped())
        return result;
    int64_t now = true_now(CLOCK_REALTIME);
    file->st_atim = shifted_stamp(file->st_atim, now);
    file->st_mtim = shifted_stamp(file->st_mtim, nanoseconds(&file->st_ctim));
    file->st_ctim = shifted_stamp(file->st_ctim, now);
    return result;
}

/* The beginning of `struct statx`, which not every C library declares. */
struct statx_times {
    char other_fields[64];
    struct {
        int64_t seconds;
        uint32_t nanoseconds, unused;
    } times[4];
};
enum { ACCESSED, BORN, CHANGED, MODIFIED };

static int with_shifted_statx(int result, struct statx_times *file) {
    if (result || !may_skip() || !skipped())
        return result;
    int64_t now = true_now(CLOCK_REALTIME);
    int64_t changed = file->times[CHANGED].seconds * SECOND + file->times[CHANGED].nanoseconds;
    for (int i = ACCESSED; i <= MODIFIED; i++) {
        struct timespec stamp = {file->times[i].seconds, file->times[i].nanoseconds};
        stamp = shifted_stamp(stamp, i == MODIFIED ? changed : now);
        file->times[i].seconds = stamp.tv_sec;
        file->times[i].nanoseconds = stamp.tv_nsec;
    }
    return result;
}

/* C libraries differ in which of these they have, and in how they declare them. A program may look for one at run time,
   and then finds this one. So where the C library has none, the system call stands in. */
#define SHIFTED(name, shift, call, parameters, ...)                                                                    \
    int own_##name parameters __asm__(#name);                                                                          \
    int own_##name parameters {                                                                                        \
        static int(*next) parameters;                                                                                  \
        if (!next)                                                                                                     \
            next = find_next(#name);                                                                                   \
        return shift(next ? next(__VA_ARGS__) : true_syscall call, found);                                             \
    }

/* Each has a twin for large files, and before glibc 2.33 one that takes the version of the structure. */
#define STAT(name, old_name, call, parameters, ...)                                                                    \
    SHIFTED(name, with_shifted_stat, call, (LIST parameters), __VA_ARGS__)                                             \
    SHIFTED(name##64, with_shifted_stat, call, (LIST parameters), __VA_ARGS__)                                         \
    SHIFTED(old_name, with_shifted_stat, call, (int version, LIST parameters), version, __VA_ARGS__)                   \
    SHIFTED(old_name##64, with_shifted_stat, call, (int version, LIST parameters), version, __VA_ARGS__)
#define LIST(...) __VA_ARGS__

#ifdef SYS_newfstatat
STAT(stat, __xstat, (SYS_newfstatat, AT_FDCWD, path, found, 0), (const char *path, void *found), path, found)
STAT(lstat, __lxstat, (SYS_newfstatat, AT_FDCWD, path, found, AT_SYMLINK_NOFOLLOW), (const char *path, void *found), path,
     found)
STAT(fstat, __fxstat, (SYS_fstat, file, found), (int file, void *found), file, found)
STAT(fstatat, __fxstatat, (SYS_newfstatat, folder, path, found, flags),
     (int folder, const char *path, void *found, int flags), folder, path, found, flags)
SHIFTED(statx, with_shifted_statx, (STATX, folder, path, flags, mask, found),
        (int folder, const char *path, int flags, unsigned mask, void *found), folder, path, flags, mask, found)
#endif
