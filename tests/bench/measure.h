/* SPDX-License-Identifier: Apache-2.0 */
/* What every driver needs: time passed, processor time of a process, numbers from its command line.
 */
#ifndef TESTS_BENCH_MEASURE_H
#define TESTS_BENCH_MEASURE_H

#include <stddef.h>
#include <stdint.h>

/* On the monotonic clock. */
uint64_t measure_now_ns(void);

/* User and system time of all threads of these processes so far, living and ended. Ends the
 * program when there is no such process. */
double measure_cpu_seconds(const int *pids, size_t count);

/* A word of the command line; ends the program when it is no number, or below 0. */
long measure_number(const char *text);

/* Ends the program with a line that says what failed, and errno's text when it is not 0. */
_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
