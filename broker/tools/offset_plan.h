/* SPDX-License-Identifier: Apache-2.0 */
/* A list of offsets of groups, and its CSV form for --export and --from-file. */
#ifndef BROKER_TOOLS_OFFSET_PLAN_H
#define BROKER_TOOLS_OFFSET_PLAN_H

#include "tools/tool.h"

struct plan_row {
    struct slice group, topic;
    int32_t partition; /* -1: the topic does not exist. */
    int64_t offset;
    uint32_t number; /* plan_add numbers the rows. */
};

struct plan {
    struct plan_row *rows;
    uint32_t count, room;
};

void plan_add(struct tool *tool, struct plan *plan, struct plan_row row);

/* Sorts by group, topic and partition. The last of several rows for one partition stays. */
void plan_sort(struct plan *plan);

/* Finds the row for the same partition in a sorted plan. NULL: there is none. */
const struct plan_row *plan_find(const struct plan *plan, const struct plan_row *row);

/* Reads lines of GROUP,TOPIC,PARTITION,OFFSET. A line without a group belongs to `only_group`,
 * which is null if the command names several. */
struct plan plan_read(struct tool *tool, const char *path, struct slice only_group);

void plan_print_csv(const struct plan *plan, bool with_groups);
void plan_print_table(const struct plan *plan, int group_width);

#endif
