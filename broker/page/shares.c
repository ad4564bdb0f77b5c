/* SPDX-License-Identifier: Apache-2.0 */
/* One DescribeShareGroupOffsets to each node that coordinates share groups. */
#include "page/shares.h"

#include "base/memory.h"
#include "client/groups.h"
#include "page/remote.h"
#include "wire/api_describe_share_group_offsets.h"

static bool is_share_of(const struct picture_group *group, int32_t node_id)
{
    return group->type == GROUP_SHARE && group->coordinator == node_id;
}

static bool node_ask(struct client_gather *gather, const struct picture *picture, int32_t node_id)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < picture->group_count; i++)
        count += is_share_of(&picture->groups[i], node_id);
    if (count == 0)
        return true;
    struct client_request *request =
        client_gather_add(gather, API_DESCRIBE_SHARE_GROUP_OFFSETS, DESCRIBE_SHARE_OFFSETS_VERSION);
    struct describe_share_group_offsets_request *body = request->body;
    body->groups = arena_allocate_array(&request->arena, count, sizeof *body->groups);
    if (body->groups == NULL)
        return false;
    for (uint32_t i = 0; i < picture->group_count; i++) {
        if (is_share_of(&picture->groups[i], node_id))
            body->groups[body->groups_count++].group_id = picture->groups[i].name;
    }
    body->with_counts = true;
    request->target = client_to_node(node_id);
    request->channel = CALL_READ;
    client_gather_send(request, REMOTE_WAIT_MS);
    return true;
}

static bool nodes_ask(struct client_gather *gather, void *context)
{
    const struct picture *picture = context;
    for (uint32_t i = 0; i < picture->node_count; i++) {
        if (!picture->nodes[i].is_silent && !node_ask(gather, picture, picture->nodes[i].id))
            return false;
    }
    return true;
}

static enum error group_copy(struct picture *picture, struct picture_group *group,
                             const struct describe_share_group_offsets_response_group *told)
{
    if (told->error_code != 0 || !slice_equals(told->group_id, group->name))
        return ERROR_NONE;
    for (uint32_t i = 0; i < told->topics_count; i++)
        group->offset_room += told->topics[i].partitions_count;
    group->offsets = memory_allocate_array(group->offset_room, sizeof *group->offsets);
    if (group->offsets == NULL)
        return ERROR_OUT_OF_MEMORY;
    group->lacks_offsets = false;
    for (uint32_t i = 0; i < told->topics_count; i++) {
        struct slice name = arena_copy(&picture->arena, told->topics[i].topic_name);
        if (slice_is_null(name))
            return ERROR_OUT_OF_MEMORY;
        for (uint32_t k = 0; k < told->topics[i].partitions_count; k++) {
            const struct describe_share_group_offsets_response_partition *one =
                &told->topics[i].partitions[k];
            group->lacks_offsets = group->lacks_offsets || one->error_code != 0;
            if (one->error_code == 0 && one->start_offset >= 0)
                group->offsets[group->offset_count++] =
                    (struct picture_offset){.topic = name,
                                            .partition = one->partition_index,
                                            .committed = one->start_offset,
                                            .lag = one->lag < 0 ? -1 : one->lag,
                                            .is_lag_given = one->lag >= 0,
                                            .has_counts = one->waiting_count >= 0,
                                            .waiting = one->waiting_count,
                                            .dropped = one->dropped_count};
        }
    }
    return ERROR_NONE;
}

static enum error answer_copy(struct picture *picture, const struct client_request *request)
{
    const struct describe_share_group_offsets_response *response = request->response;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0, at = 0; i < picture->group_count && error == ERROR_NONE; i++) {
        if (at < response->groups_count &&
            is_share_of(&picture->groups[i], request->target.node_id))
            error = group_copy(picture, &picture->groups[i], &response->groups[at++]);
    }
    return error;
}

enum error shares_take(struct picture *picture, struct monitor *monitor, struct broker *broker)
{
    struct remote_gather requests;
    bool is_needed = false;
    for (uint32_t i = 0; i < picture->group_count; i++)
        is_needed = is_needed || picture->groups[i].type == GROUP_SHARE;
    if (!is_needed)
        return ERROR_NONE;
    enum error error = remote_gather_take(&requests, monitor, broker, nodes_ask, picture);
    list_each(const struct client_request, request, &requests.gather.requests, link) {
        /* A time-out does not mark the node as silent: it may have waited for a third one. */
        if (error == ERROR_NONE && request->error == ERROR_NONE)
            error = answer_copy(picture, request);
    }
    client_gather_done(&requests.gather);
    return error;
}

struct share_sums shares_sum(const struct picture_offset *offsets, uint32_t count)
{
    struct share_sums sums = {.is_whole = true};
    for (uint32_t i = 0; i < count; i++) {
        sums.is_whole = sums.is_whole && offsets[i].has_counts;
        if (!offsets[i].has_counts)
            continue;
        sums.waiting = saturated_sum(sums.waiting, offsets[i].waiting);
        sums.dropped = saturated_sum(sums.dropped, offsets[i].dropped);
    }
    return sums;
}
