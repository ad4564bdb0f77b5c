/* SPDX-License-Identifier: Apache-2.0 */
/* Limits of attempts, the list of lanes, and repeated refreshes. */
#include "client/afar.h"

#include "client/request.h"
#include "handle/broker.h"

enum {
    NODE_ANSWER_WAIT_MS = 3000,
    FOREIGN_ANSWER_WAIT_MS = 8000, /* Less than a classic member's session. */
    LANE_FIRST = 1 << 16,          /* Lower numbers are those of broker/foreign. */
    TOPIC_UPKEEP_MS = 10000,
    OTHER_UPKEEP_MS = 60000,
};

int64_t client_answer_wait_ms(const struct broker *broker)
{
    return broker->foreign == NULL ? NODE_ANSWER_WAIT_MS : FOREIGN_ANSWER_WAIT_MS;
}

void client_request_spare(struct client_request *request)
{
    if (request->broker->foreign == NULL)
        return;
    request->channel = CALL_CONTROL;
    request->attempt_ms = client_answer_wait_ms(request->broker);
}

/* ---- lanes ---- */

void client_lane_take(struct broker *broker, struct client_lane *lane)
{
    if (broker->foreign == NULL || lane->number != 0)
        return;
    struct client_lane **at = &broker->foreign->lanes;
    for (lane->number = LANE_FIRST; *at != NULL && (*at)->number == lane->number; at = &(*at)->next)
        lane->number++;
    lane->next = *at;
    *at = lane;
}

void client_lane_give(struct broker *broker, struct client_lane *lane)
{
    if (lane->number == 0)
        return;
    struct client_lane **at = &broker->foreign->lanes;
    while (*at != lane)
        at = &(*at)->next;
    *at = lane->next;
    *lane = (struct client_lane){0};
}

uint32_t client_lanes_count(const struct broker *broker, struct slice group)
{
    uint32_t count = 0;
    const struct client_lane *lane = broker->foreign == NULL ? NULL : broker->foreign->lanes;
    for (; lane != NULL; lane = lane->next)
        count += !slice_is_null(lane->group) && slice_equals(lane->group, group);
    return count;
}

/* ---- refreshes ---- */

void client_upkeep(struct broker *broker, int64_t *due_ms, enum foreign_subject subject,
                   struct slice name)
{
    int64_t now_ms = executor_monotonic_ms(broker->executor);
    if (broker->foreign == NULL) {
        *due_ms = INT64_MAX;
    } else if (now_ms >= *due_ms) {
        *due_ms = now_ms + (subject == FOREIGN_TOPIC ? TOPIC_UPKEEP_MS : OTHER_UPKEEP_MS);
        broker->foreign->ops->refresh_soon(broker->foreign, subject, name);
    }
}
