/* Waits for 1,000 s. Unless it is honest, it gets the time by a system call that nobody sees. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int ask_the_kernel(clockid_t clock, struct timespec *time) {
    long (*call)(long, ...) = dlsym(dlopen("libc.so.6", RTLD_LAZY), "syscall");
    return call(SYS_clock_gettime, clock, time);
}

int main(int count, char **words) {
    int (*read_clock)(clockid_t, struct timespec *) = clock_gettime;
    if (strcmp(words[1], "honest"))
        read_clock = ask_the_kernel;
    struct timespec end;
    read_clock(CLOCK_REALTIME, &end);
    end.tv_sec += 1000;
    int polls = !strcmp(words[1], "polling");
    for (int i = 0; i < 8 * polls; i++)
        usleep(20000); /* a wait that is over before it begins is not counted */
    puts(""), fflush(stdout);
    sem_t never;
    sem_init(&never, 0, 0);
    return polls ? sleep(1000) : sem_timedwait(&never, &end);
}
