/* SPDX-License-Identifier: Apache-2.0 */
/* Clocks, and how a driver gives up. */
#include "measure.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

uint64_t measure_now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static double cpu_seconds_of(int pid)
{
    clockid_t clock;
    struct timespec used;
    errno = clock_getcpuclockid(pid, &clock);
    if (errno != 0 || clock_gettime(clock, &used) != 0)
        fail("read the processor time of process %d", pid);
    return (double)used.tv_sec + (double)used.tv_nsec / 1e9;
}

double measure_cpu_seconds(const int *pids, size_t count)
{
    double seconds = 0;
    for (size_t i = 0; i < count; i++)
        seconds += cpu_seconds_of(pids[i]);
    return seconds;
}

long measure_number(const char *text)
{
    char *end;
    long number = strtol(text, &end, 10);
    errno = 0;
    if (end == text || *end != '\0' || number < 0)
        fail("%s: a number is wanted", text);
    return number;
}

void fail(const char *format, ...)
{
    int saved = errno;
    va_list arguments;
    (void)fputs("bench: ", stderr);
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    if (saved != 0)
        (void)fprintf(stderr, ": %s", strerror(saved));
    (void)fputc('\n', stderr);
    exit(1);
}
