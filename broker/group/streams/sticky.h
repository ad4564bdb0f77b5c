/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor of tasks. Pure.
 *
 * - Each task is active on one member. The members' counts of active tasks differ by at most one,
 *   and as many as that allows stay where they were.
 * - A task that moves goes to a process that has its state, if that process has room. A running
 *   copy is preferred to one that is only on a disk, and among those the newest.
 * - A stateful task has standbys, as many as are wanted and as there are other processes. No
 *   process has two copies of a task.
 * - A standby moves only to a member that has at least two tasks fewer. */
#ifndef BROKER_GROUP_STREAMS_STICKY_H
#define BROKER_GROUP_STREAMS_STICKY_H

#include "group/epochs/units.h"

enum { STICKY_STANDBYS_MAX = 15 }; /* For one task. */

struct sticky_subtopology {
    struct uuid source;
    uint32_t task_count;
    bool is_stateful;
};

/* The sum of the offsets in a task's changelogs, as a member has reported it. */
struct task_offset {
    struct unit task;
    int64_t offset;
};

struct task_offsets {
    struct task_offset *items;
    uint32_t count;
};

struct sticky_member {
    uint32_t process; /* Below the input's process_count. */
    /* The target so far. It may name tasks that are gone, or that other members have too. */
    const struct units *previous;
    struct units target; /* The result, in any order. Empty at first; the caller frees it. */
    struct task_offsets on_disk; /* It may name tasks that are gone. */
};

struct sticky_input {
    const struct sticky_subtopology *subtopologies; /* Sorted by source. */
    uint32_t subtopology_count;
    struct sticky_member *members; /* There may be none. */
    uint32_t member_count;
    uint32_t process_count; /* Each has a member. */
    uint32_t standby_replicas;
};

/* NONE or OUT_OF_MEMORY. */
enum error sticky_assign(const struct sticky_input *input);

#endif
