/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what Linux says of this process in /proc/self. */
#include "page/process.h"

#include "base/account.h"
#include "base/series.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* The field at `number`, from 1, of a file of numbers; -1: not there. A program's name, in
 * parentheses, may hold spaces: counting begins behind it, with 3. */
static long long field_read(const char *path, int number)
{
    char line[1024];
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return -1;
    size_t size = fread(line, 1, sizeof line - 1, file);
    (void)fclose(file);
    line[size] = '\0';
    const char *at = strrchr(line, ')');
    int field = at == NULL ? 1 : 3;
    for (at = at == NULL ? line : at + 2; field < number && at != NULL; field++) {
        at = strchr(at, ' ');
        at = at == NULL ? NULL : at + 1;
    }
    return at == NULL ? -1 : strtoll(at, NULL, 10);
}

static long long files_open(void)
{
    DIR *directory = opendir("/proc/self/fd");
    long long count = -3; /* ".", ".." and the directory itself. */
    if (directory == NULL)
        return -1;
    while (readdir(directory) != NULL)
        count++;
    (void)closedir(directory);
    return count;
}

/* Seconds since 1970; -1: not known. */
static double started_at(void)
{
    enum { STAT_START_TICKS = 22 };
    long long ticks = field_read("/proc/self/stat", STAT_START_TICKS);
    struct timespec up, now;
    if (ticks < 0 || clock_gettime(CLOCK_BOOTTIME, &up) != 0 ||
        clock_gettime(CLOCK_REALTIME, &now) != 0)
        return -1;
    double up_seconds = (double)up.tv_sec + (double)up.tv_nsec / 1e9;
    double now_seconds = (double)now.tv_sec + (double)now.tv_nsec / 1e9;
    return now_seconds - up_seconds + (double)ticks / (double)sysconf(_SC_CLK_TCK);
}

static void add_seconds(struct text *text, const char *name, const char *type, const char *help,
                        double seconds)
{
    series_begin(text, name, type, help);
    text_add(text, "%s %.2f\n", name, seconds);
}

static void add_account(struct text *text)
{
    struct account_view view = account_look();
    series_one(text, "topicfs_memory_limit_bytes", "gauge",
               "The cgroup's memory limit, or else the machine's memory.", view.limit_bytes);
    series_begin(text, "topicfs_memory_used_bytes", "gauge",
                 "Memory that counts against that limit, by kind. The page cache is left out.");
    for (enum account_kind kind = 0; kind <= ACCOUNT_OTHER; kind++)
        text_add(text, "topicfs_memory_used_bytes{kind=\"%s\"} %lld\n", account_label(kind),
                 (long long)view.held_bytes[kind]);
}

void process_write(struct text *text)
{
    enum { STATM_RESIDENT = 2 };
    struct rusage usage;
    struct rlimit files;
    long long pages = field_read("/proc/self/statm", STATM_RESIDENT);
    long long open_files = files_open();
    double started = started_at();
    if (getrusage(RUSAGE_SELF, &usage) == 0)
        add_seconds(text, "process_cpu_seconds_total", "counter", "Processor time used.",
                    (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                        (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    if (started >= 0)
        add_seconds(text, "process_start_time_seconds", "gauge",
                    "When the process started, in seconds since 1970.", started);
    if (pages >= 0)
        series_one(text, "process_resident_memory_bytes", "gauge", "Memory in use.",
                   pages * sysconf(_SC_PAGESIZE));
    add_account(text);
    if (open_files >= 0)
        series_one(text, "process_open_fds", "gauge", "Open file descriptors.", open_files);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        series_one(text, "process_max_fds", "gauge", "The limit on open file descriptors.",
                   (int64_t)files.rlim_cur);
}
