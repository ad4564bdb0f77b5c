/* SPDX-License-Identifier: Apache-2.0 */
/* Decides from the nodes' registrations whether a rolling change may be under way. */
#include "health/notices.h"

#include "handle/broker.h"

struct text *health_notice_add(struct health_lines *lines, enum health_kind kind,
                               const struct broker *broker)
{
    int64_t now_ms = executor_wall_clock_ms(broker->executor);
    bool has_recent_start = false;
    uint32_t before = lines->count;
    /* A clock that was wrong at a start must not excuse a line for ever. */
    catalog_for_nodes(node, broker->catalog)
        has_recent_start |= node->registered_ms > now_ms - HEALTH_NOTICE_MS &&
                            node->registered_ms < now_ms + HEALTH_NOTICE_MS;
    struct text *finding = health_add(lines, kind);
    lines->notice_count += has_recent_start && lines->count > before;
    return finding;
}
