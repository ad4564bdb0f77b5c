/* SPDX-License-Identifier: Apache-2.0 */
/* Two buffers: callers fill one while the thread writes the other. Global, as report.c is. */
#include "base/report_output.h"

#include "base/crash.h"
#include "base/thread.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

enum { FLUSH_SECONDS = 2 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static char buffers[2][REPORT_OUTPUT_WAITING_BYTES];
static int filling;
static size_t filled;
static bool has_thread;
static bool is_writing;
static bool uses_syslog;

/* Each line begins with its level, as "<4>". */
static void lines_log(const char *lines, size_t size)
{
    enum { PREFIX_BYTES = 3 };
    for (const char *end; (end = memchr(lines, '\n', size)) != NULL; lines = end + 1) {
        syslog(lines[1] - '0', "%.*s", (int)(end - lines - PREFIX_BYTES), lines + PREFIX_BYTES);
        size -= (size_t)(end + 1 - lines);
    }
}

/* Whole lines in one write, so that those of two processes do not mix. A stderr that refuses is
 * nobody's to tell. */
static void lines_write(const char *lines, size_t size)
{
    if (uses_syslog) {
        lines_log(lines, size);
        return;
    }
    for (size_t used = 0; used < size;) {
        ssize_t put = write(STDERR_FILENO, lines + used, size - used);
        if (put < 0 && errno == EINTR)
            continue;
        if (put <= 0)
            return;
        used += (size_t)put;
    }
}

static void *output_run(void *argument)
{
    (void)pthread_mutex_lock(&lock);
    for (;;) {
        while (filled == 0)
            (void)pthread_cond_wait(&changed, &lock);
        const char *lines = buffers[filling];
        size_t size = filled;
        filling = 1 - filling;
        filled = 0;
        is_writing = true;
        (void)pthread_mutex_unlock(&lock);
        lines_write(lines, size);
        (void)pthread_mutex_lock(&lock);
        is_writing = false;
        (void)pthread_cond_broadcast(&changed);
    }
    return argument;
}

bool report_output_put(const char *line, size_t size)
{
    (void)pthread_mutex_lock(&lock);
    bool fits = size <= sizeof buffers[0] - filled;
    if (!has_thread) {
        lines_write(line, size);
    } else if (fits) {
        memcpy(buffers[filling] + filled, line, size);
        filled += size;
    }
    (void)pthread_mutex_unlock(&lock);
    (void)pthread_cond_broadcast(&changed);
    return fits;
}

void report_output_use_syslog(const char *name)
{
    openlog(name, LOG_PID, LOG_USER);
    crash_copy_to_syslog(name);
    uses_syslog = true;
}

bool report_output_is_syslog(void)
{
    return uses_syslog;
}

void report_output_start(void)
{
    (void)pthread_mutex_lock(&lock);
    has_thread = has_thread || thread_start_spare(NULL, "report", output_run, NULL);
    (void)pthread_mutex_unlock(&lock);
}

void report_output_flush(void)
{
    struct timespec until;
    int refused = clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += FLUSH_SECONDS;
    (void)pthread_mutex_lock(&lock);
    while (refused == 0 && (filled > 0 || is_writing))
        refused = pthread_cond_timedwait(&changed, &lock, &until);
    (void)pthread_mutex_unlock(&lock);
}
