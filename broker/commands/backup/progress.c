/* SPDX-License-Identifier: Apache-2.0 */
/* Progress, sizes and durations as text. */
#include "commands/backup/progress.h"

#include "base/clock.h"
#include "tools/tool.h"

#include <sys/ioctl.h>
#include <unistd.h>

enum { TERMINAL_MS = 200, LINES_MS = 5000, RATE_MS = 1000 };

const char *size_text(int64_t bytes, char out[AMOUNT_BYTES])
{
    static const char units[] = "KMGTPE";
    double amount = (double)bytes / 1024;
    const char *unit = units;
    for (; amount >= 1024; unit++)
        amount /= 1024;
    if (bytes < 1024)
        (void)snprintf(out, AMOUNT_BYTES, "%lld B", (long long)bytes);
    else
        (void)snprintf(out, AMOUNT_BYTES, "%.1f %ciB", amount, *unit);
    return out;
}

const char *duration_text(int64_t ms, char out[AMOUNT_BYTES])
{
    long long seconds = ms < 0 ? 0 : ms / 1000, minutes = seconds / 60, hours = minutes / 60;
    if (minutes == 0)
        (void)snprintf(out, AMOUNT_BYTES, "%lld s", seconds);
    else if (hours == 0)
        (void)snprintf(out, AMOUNT_BYTES, "%lld min %lld s", minutes, seconds % 60);
    else if (hours < 48)
        (void)snprintf(out, AMOUNT_BYTES, "%lld h %lld min", hours, minutes % 60);
    else
        (void)snprintf(out, AMOUNT_BYTES, "%lld days", hours / 24);
    return out;
}

const char *plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

int64_t wall_clock_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void progress_text(struct progress *progress, int64_t now_ms, const char *head, int64_t bytes,
                   int64_t total_bytes, char ret_line[PROGRESS_BYTES])
{
    char done[AMOUNT_BYTES], total[AMOUNT_BYTES], rest[2 * AMOUNT_BYTES + 16] = "";
    if (!progress->has_begun)
        progress->shown_ms = now_ms;
    /* The count goes back when a new leader begins a partition again. */
    if (!progress->has_begun || bytes < progress->first_bytes) {
        progress->first_ms = now_ms;
        progress->first_bytes = bytes;
    }
    progress->has_begun = true;
    total_bytes = total_bytes < bytes ? bytes : total_bytes;
    int64_t took_ms = now_ms - progress->first_ms;
    if (took_ms >= RATE_MS && bytes > progress->first_bytes) {
        double each_ms = (double)(bytes - progress->first_bytes) / (double)took_ms;
        double left_ms = (double)(total_bytes - bytes) / each_ms;
        (void)snprintf(rest, sizeof rest, ", %s/s, %s left",
                       size_text((int64_t)(each_ms * 1000), done),
                       duration_text(left_ms < 1e15 ? (int64_t)left_ms + 999 : INT64_MAX, total));
    }
    if (total_bytes <= 0)
        (void)snprintf(ret_line, PROGRESS_BYTES, "%s", head);
    else
        (void)snprintf(ret_line, PROGRESS_BYTES, "%.50s, %s of %s (%d%%)%s", head,
                       size_text(bytes, done), size_text(total_bytes, total),
                       (int)(100 * (double)bytes / (double)total_bytes), rest);
}

void progress_show(struct progress *progress, const char *head, int64_t bytes, int64_t total_bytes)
{
    char line[PROGRESS_BYTES];
    bool is_terminal = isatty(STDERR_FILENO);
    int64_t now_ms = clock_now_ms();
    progress_text(progress, now_ms, head, bytes, total_bytes, line);
    if (now_ms - progress->shown_ms < (is_terminal ? TERMINAL_MS : LINES_MS))
        return;
    progress->shown_ms = now_ms;
    progress_print(progress, line);
}

void progress_print(struct progress *progress, const char *line)
{
    struct winsize window = {0};
    bool is_terminal = ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0;
    progress->is_on_screen = is_terminal;
    (void)fflush(stdout);
    if (is_terminal) /* A line that wraps cannot be rewritten. */
        (void)fprintf(stderr, "\r%.*s\033[K", window.ws_col > 0 ? window.ws_col - 1 : 79, line);
    else
        (void)fprintf(stderr, "%s\n", line);
}

void progress_clear(struct progress *progress)
{
    if (progress->is_on_screen)
        (void)fputs("\r\033[K", stderr);
    progress->is_on_screen = false;
}
