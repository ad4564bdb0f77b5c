/* SPDX-License-Identifier: Apache-2.0 */
/* GroupTakeover: tells another node which groups this one stores in a partition of
 * __consumer_offsets to which they do not belong. */
#include "handle/groups/group_moves.h"
#include "handle/handlers.h"
#include "wire/api_group_takeover.h"

enum { GROUPS_AT_ONCE = 256 };

/* False without memory. */
static bool answer_group(struct arena *arena, const struct group_leaving *leaving,
                         struct group_takeover_response_leaving_group *group)
{
    group_takeover_response_leaving_group_init(group);
    group->group_id = leaving->group_id;
    group->made = leaving->made;
    group->offsets = arena_allocate_array(arena, leaving->offset_count, sizeof *group->offsets);
    if (group->offsets == NULL)
        return false;
    group->offsets_count = leaving->offset_count;
    for (uint32_t i = 0; i < leaving->offset_count; i++) {
        const struct group_offset *offset = &leaving->offsets[i];
        group->offsets[i] = (struct group_takeover_response_leaving_offset){
            .topic = offset->topic,
            .partition = offset->partition,
            .offset = offset->offset,
            .leader_epoch = offset->leader_epoch,
            .metadata = offset->metadata,
        };
    }
    return true;
}

enum group_rule group_rule_of(const struct broker *broker)
{
    switch (catalog_group_places(broker->catalog)) {
    case CATALOG_GROUPS_MOVING:
        return GROUP_RULE_MOVING;
    case CATALOG_GROUPS_AS_KAFKA:
        return GROUP_RULE_KAFKA;
    case CATALOG_GROUPS_OLD:
        break;
    }
    return GROUP_RULE_OLD;
}

/* The groups stored in `partition` that belong elsewhere, after the id `after`. */
static enum error group_moves_list(struct broker *broker, struct arena *arena, int32_t partition,
                                   struct slice after, struct group_takeover_response *response)
{
    struct group_leaving *leaving = arena_allocate_array(arena, GROUPS_AT_ONCE, sizeof *leaving);
    uint32_t count = 0;
    if (leaving == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = group_leaving_list(broker->groups, partition, after, arena, leaving,
                                          GROUPS_AT_ONCE, &count);
    if (error != ERROR_NONE)
        return error;
    response->groups = arena_allocate_array(arena, count, sizeof *response->groups);
    if (response->groups == NULL)
        return ERROR_OUT_OF_MEMORY;
    response->groups_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (!answer_group(arena, &leaving[i], &response->groups[i]))
            return ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

void handle_group_takeover(struct request *request)
{
    const struct group_takeover_request *body = request->body;
    struct group_takeover_response *response = request_response(request);
    enum error error = ERROR_NOT_COORDINATOR;
    if (request->broker->groups != NULL)
        error = group_moves_list(request->broker, &request->arena, body->partition, body->after,
                                 response);
    if (error == ERROR_OUT_OF_MEMORY) {
        request_fail(request);
        return;
    }
    response->error_code = error_to_kafka(error);
    request_complete(request);
}
