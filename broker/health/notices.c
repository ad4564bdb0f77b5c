/* SPDX-License-Identifier: Apache-2.0 */
/* Decides from the nodes' registrations whether a rolling change may be under way. */
#include "health/notices.h"

#include "handle/broker.h"

struct recent_start {
    int64_t now_ms;
    bool is_found;
};

/* A clock that was wrong at a start must not excuse a line for ever. */
static void start_find(void *context, const struct catalog_node *node)
{
    struct recent_start *start = context;
    start->is_found |= node->registered_ms > start->now_ms - HEALTH_NOTICE_MS &&
                       node->registered_ms < start->now_ms + HEALTH_NOTICE_MS;
}

struct text *health_notice_add(struct health_lines *lines, enum health_kind kind,
                               const struct broker *broker)
{
    struct recent_start start = {.now_ms = executor_wall_clock_ms(broker->executor)};
    uint32_t before = lines->count;
    catalog_node_each(broker->catalog, start_find, &start);
    struct text *finding = health_add(lines, kind);
    lines->notice_count += start.is_found && lines->count > before;
    return finding;
}
