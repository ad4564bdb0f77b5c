/* SPDX-License-Identifier: Apache-2.0 */
/* A preloaded library that lets days pass in an instant. It adds the seconds in the file $LATER to
 * the wall clock. With $LATER_BOOT it adds them to the time since boot too, because a node doubts a
 * wall clock that jumps alone. Timers keep their pace. */
#include <assert.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* No monotonic clock gets this far. */
#define WALL_SECONDS_MIN 1000000000

static const volatile int64_t *seconds;
static bool moves_boot;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
static int (*real_timedlock)(pthread_mutex_t *, const struct timespec *);
static int (*real_renameat)(int, const char *, int, const char *);

__attribute__((constructor)) static void load(void)
{
    const char *path = getenv("LATER");
    assert(path != NULL);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    seconds = mmap(NULL, sizeof *seconds, PROT_READ, MAP_SHARED, file, 0);
    assert(seconds != MAP_FAILED);
    (void)close(file);
    moves_boot = getenv("LATER_BOOT") != NULL;
    real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    real_timedlock = dlsym(RTLD_NEXT, "pthread_mutex_timedlock");
    real_renameat = dlsym(RTLD_NEXT, "renameat");
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    if (real_gettime == NULL) /* The constructor of another library may ask first. */
        load();
    int result = real_gettime(clock, now);
    if (clock == CLOCK_REALTIME || (clock == CLOCK_BOOTTIME && moves_boot))
        now->tv_sec += *seconds;
    return result;
}

time_t time(time_t *copy)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (copy != NULL)
        *copy = now.tv_sec;
    return now.tv_sec;
}

static struct timespec for_kernel(struct timespec deadline)
{
    if (deadline.tv_sec > WALL_SECONDS_MIN)
        deadline.tv_sec -= *seconds;
    return deadline;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *deadline)
{
    struct timespec until = for_kernel(*deadline);
    return real_timedwait(condition, mutex, &until);
}

int pthread_mutex_timedlock(pthread_mutex_t *mutex, const struct timespec *deadline)
{
    struct timespec until = for_kernel(*deadline);
    return real_timedlock(mutex, &until);
}

/* The backup takes the age of an object from the time of its file. */
int renameat(int from_directory, const char *from, int to_directory, const char *to)
{
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};
    (void)clock_gettime(CLOCK_REALTIME, &times[1]);
    if (*seconds != 0)
        (void)utimensat(from_directory, from, times, 0);
    return real_renameat(from_directory, from, to_directory, to);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
