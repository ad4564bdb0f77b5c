/* SPDX-License-Identifier: Apache-2.0 */
/* Reads cpu.stat and the quota: the kernel's documents sched-bwc and cgroup-v2. */
#include "daemon/cpu_gauge.h"

#include "base/numbers.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int file_open(const char *group, const char *name)
{
    char path[PATH_MAX + 32];
    (void)snprintf(path, sizeof path, "%s/%s", group, name);
    return group[0] == '\0' ? -1 : open(path, O_RDONLY | O_CLOEXEC);
}

/* The number behind `start`. 0: there is none. */
static int64_t number_read(int file, const char *start)
{
    char text[1024] = "";
    const char *found = pread(file, text, sizeof text - 1, 0) > 0 ? strstr(text, start) : NULL;
    return found == NULL ? 0 : strtoll(found + strlen(start), NULL, 10);
}

void cpu_gauge_open(struct cpu_gauge *gauge, const char *group)
{
    *gauge = (struct cpu_gauge){0};
    gauge->period = file_open(group, "cpu.cfs_period_us");
    gauge->quota = file_open(group, gauge->period >= 0 ? "cpu.cfs_quota_us" : "cpu.max");
    gauge->counts = file_open(group, "cpu.stat");
    (void)cpu_gauge_read(gauge, 0);
}

void cpu_gauge_close(struct cpu_gauge *gauge)
{
    const int files[] = {gauge->quota, gauge->period, gauge->counts};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (files[i] >= 0)
            (void)close(files[i]);
    gauge->quota = gauge->period = gauge->counts = -1;
}

int cpu_gauge_read(struct cpu_gauge *gauge, int64_t now_ms)
{
    int64_t quota_us = gauge->quota < 0 ? 0 : number_read(gauge->quota, "");
    int64_t period_us = 0;
    if (quota_us > 0)
        period_us =
            gauge->period >= 0 ? number_read(gauge->period, "") : number_read(gauge->quota, " ");
    if (period_us <= 0) {
        gauge->millicores = INT64_MAX;
        gauge->read_ms = 0;
        return 0;
    }
    int64_t throttled = number_read(gauge->counts, "nr_throttled ");
    int64_t percent = 0;
    if (gauge->read_ms != 0 && now_ms > gauge->read_ms)
        percent =
            (throttled - gauge->throttled_periods) * period_us / 10 / (now_ms - gauge->read_ms);
    gauge->millicores = (quota_us * 1000 + period_us - 1) / period_us;
    gauge->read_ms = now_ms;
    gauge->throttled_periods = throttled;
    return (int)clamp(percent, 0, 100);
}
