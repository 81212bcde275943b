/* Leaves a process no way to ask the kernel for the true time, while idle time may be skipped (x86-64).

   A program can pass this library by: it looks a function up in the C library's own handle, as Python's ctypes and
   Java's JNA do, or it finds the kernel's vDSO by itself, as Rust's rustix does. It would then have two clocks that are
   hours apart, and could fail for that alone. All those ways end in the kernel's vDSO. So each function there gets a
   jump to ours, in this process's own copy of the page, and this library asks for the true time by a system call. */

#ifdef __x86_64__

/* The kernel aligns its functions, so each has at least this much room. */
#define FUNCTION_ALIGNMENT 16

/* The vDSO returns an error in place of setting errno. */
static int clock_gettime_of_vdso(clockid_t clock, struct timespec *time) {
    int former = errno, result = own_clock(clock, time) ? -errno : 0;
    errno = former;
    return result;
}

static int gettimeofday_of_vdso(struct timeval *time, struct timezone *zone) { return own_gettimeofday(time, zone); }

static time_t time_of_vdso(time_t *result) { return time(result); }

static int redirect(int memory, void *vdso, const char *name, void *ours) {
    uintptr_t function = (uintptr_t)dlsym(vdso, name);
    unsigned char jump[] = {0x48, 0xB8, [10] = 0xFF, 0xE0}; /* mov $ours, %rax; jmp *%rax */
    memcpy(jump + 2, &ours, sizeof ours);
    return function && function % FUNCTION_ALIGNMENT == 0 && pwrite(memory, jump, sizeof jump, function) == sizeof jump;
}

static void take_over_vdso(void) {
    const char *name = dlvsym ? "linux-vdso.so.1" : "linux-gate.so.1"; /* as glibc and musl call it */
    void *vdso = may_skip() ? dlopen(name, RTLD_LAZY | RTLD_NOLOAD) : NULL;
    int memory = vdso ? open("/proc/self/mem", O_WRONLY | O_CLOEXEC) : -1;
    if (memory < 0)
        return;
    kernel_call = find_syscall(); /* first, since the C library's function is about to lead here */
    if (redirect(memory, vdso, "__vdso_clock_gettime", clock_gettime_of_vdso)) {
        redirect(memory, vdso, "__vdso_gettimeofday", gettimeofday_of_vdso);
        redirect(memory, vdso, "__vdso_time", time_of_vdso);
    } else {
        kernel_call = NULL;
    }
    close(memory);
}

#else

static void take_over_vdso(void) {}

#endif
