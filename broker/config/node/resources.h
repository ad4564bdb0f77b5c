/* SPDX-License-Identifier: Apache-2.0 */
/* The cores and the memory that this process may use: its CPU affinity, which includes its cpuset,
 * and the lowest limits of its cgroup and of that group's ancestors, in cgroup v1 and v2. */
#ifndef BROKER_CONFIG_NODE_RESOURCES_H
#define BROKER_CONFIG_NODE_RESOURCES_H

#include <limits.h>
#include <stdint.h>

#define RESOURCES_UNLIMITED INT64_MAX

struct resources {
    int64_t cores; /* A part of a core counts as one. */
    int64_t memory_bytes;
};

/* A limit that cannot be read counts as none. */
struct resources resources_of_process(void);

/* Only the cgroups' limits. `proc` is a directory with the files cgroup and mountinfo. */
struct resources resources_of_cgroups(const char *proc);

/* The cgroups' memory limit, and the directory of the group that sets it. That is empty if none
 * does. */
int64_t resources_memory_group(const char *proc, char ret_group[PATH_MAX]);

/* The directory of the cgroup with the lowest CPU quota. Without a quota it is the process's own
 * group, or empty. */
void resources_cpu_group(const char *proc, char ret_group[PATH_MAX]);

/* The limit of processes and threads that leaves this process the fewest. */
struct task_limit {
    int64_t most;
    int64_t others; /* So many of them belong to other processes now. */
};

/* Of the cgroups, and of RLIMIT_NPROC. */
struct task_limit resources_task_limit(const char *proc);

/* So many threads of one kind: `each_core` for each core as far as the memory allows, and at least
 * `least`. */
int resources_threads(struct resources resources, int each_core, int least);

/* The threads that each class of the executor's work may have. Most of them wait for the disk. */
int resources_work_threads(struct resources resources);

#endif
