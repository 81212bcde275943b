/* A substitute for the kernel's vDSO, from which Go's runtime reads the time without the C library.

   It has no relocations, so it only has to be mapped. `shim.c` does that in a dynamically linked program, and
   `static_clocks.py` in a static one. Both then point AT_SYSINFO_EHDR at it. It takes four pages:

       0  this code      1  the clock file      2  the evidence file      3  the address of the kernel's vDSO

   KERNEL_CLOCK_GETTIME is where the kernel's vDSO has that function. */

#define HIDDEN __attribute__((visibility("hidden")))

extern HIDDEN const struct clocks clocks;
extern HIDDEN int64_t read_under;
extern HIDDEN const uintptr_t kernel_vdso;

static int true_clock(clockid_t clock, struct timespec *time) {
    return ((int (*)(clockid_t, struct timespec *))(kernel_vdso + KERNEL_CLOCK_GETTIME))(clock, time);
}

static int64_t skipped(void) { return clocks.skipped; }

int __vdso_clock_gettime(clockid_t clock, struct timespec *time) {
    return read_clock(in_force(&clocks), &read_under, clock, time);
}

int __vdso_gettimeofday(long *time, void *zone) {
    struct timespec now;
    (void)zone;
    read_clock(in_force(&clocks), &read_under, CLOCK_REALTIME, &now);
    if (time)
        time[0] = now.tv_sec, time[1] = now.tv_nsec / 1000;
    return 0;
}
