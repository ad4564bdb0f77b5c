/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the cgroup's CPU quota holds the process back, in cgroup v1 and v2. The files stay open,
 * so it notices a quota that changes later. */
#ifndef BROKER_DAEMON_CPU_GAUGE_H
#define BROKER_DAEMON_CPU_GAUGE_H

#include <stdbool.h>
#include <stdint.h>

struct cpu_gauge {
    int quota, period, counts; /* Descriptors, or -1. In v2 the first file has the period too. */
    int64_t millicores;        /* At the last reading. INT64_MAX: there is no quota. */
    int64_t read_ms;
    int64_t throttled_periods;
};

/* `group` is from resources_cpu_group. */
void cpu_gauge_open(struct cpu_gauge *gauge, const char *group);
void cpu_gauge_close(struct cpu_gauge *gauge);

/* The share of the periods since the last call in which the quota was used up, in percent. */
int cpu_gauge_read(struct cpu_gauge *gauge, int64_t now_ms);

#endif
