/* SPDX-License-Identifier: Apache-2.0 */
/* ListGroups: by state (KIP-518) and by type (KIP-848). */
#include "group/group.h"
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "wire/api_list_groups.h"

#include <stdlib.h>
#include <strings.h>

struct listing {
    struct table_cursor cursor;
    bool sees_all; /* By the cluster's rules; otherwise each group's count. */
};

static bool passes(const struct slice *filter, uint32_t count, const char *name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (filter[i].size == strlen(name) &&
            strncasecmp((const char *)filter[i].data, name, filter[i].size) == 0)
            return true;
    }
    return count == 0;
}

static bool group_add(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct list_groups_request *body = request->body;
    struct list_groups_response *response = request->response;
    struct listing *listing = walk->context;
    struct group_view group;
    (void)index;
    if (!group_cursor_next(&listing->cursor, &group) ||
        (!listing->sees_all && !access_sees(request, ACL_GROUP, group.group_id)))
        return true;
    walk->spent += (body->states_filter_count + body->types_filter_count) / 64;
    if (!passes(body->states_filter, body->states_filter_count, group.state) ||
        !passes(body->types_filter, body->types_filter_count, group_type_name(group.type)))
        return true;
    struct list_groups_response_listed_group *answer = &response->groups[response->groups_count++];
    list_groups_response_listed_group_init(answer);
    answer->group_id = arena_copy(&request->arena, group.group_id);
    answer->protocol_type = arena_copy(&request->arena, group.protocol_type);
    answer->group_state = slice_of(group.state);
    answer->group_type = slice_of(group_type_name(group.type));
    return answer->group_id.data != NULL && answer->protocol_type.data != NULL;
}

static void refuse_incomplete(struct list_groups_response *response)
{
    response->error_code = error_to_kafka(ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    response->groups = WIRE_EMPTY;
    response->groups_count = 0;
}

static void listing_end(struct request_walk *walk)
{
    struct listing *listing = walk->context;
    table_cursor_end(&listing->cursor);
    if (listing->cursor.is_short)
        refuse_incomplete(walk->request->response);
}

static int by_id(const void *left, const void *right)
{
    const struct list_groups_response_listed_group *a = left, *b = right;
    return slice_compare(a->group_id, b->group_id);
}

static bool listing_sort(struct request *request)
{
    struct list_groups_response *response = request->response;
    qsort(response->groups, response->groups_count, sizeof *response->groups, by_id);
    return true;
}

void handle_list_groups(struct request *request)
{
    struct group_coordinator *groups = request->broker->groups;
    struct list_groups_response *response = request_response(request);
    struct listing *listing = arena_new(&request->arena, sizeof *listing);
    if (group_coordinator_loading(groups) || group_coordinator_incomplete(groups, -1) >= 0) {
        refuse_incomplete(response);
        request_complete(request);
        return;
    }
    listing->sees_all = access_sees(request, ACL_CLUSTER, SLICE_NULL);
    uint32_t count = group_cursor_start(groups, &listing->cursor);
    response->groups = arena_allocate_array(&request->arena, count, sizeof *response->groups);
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = 1,
                                             .step = group_add,
                                             .context = listing,
                                             .end = listing_end,
                                             .finish = listing_sort,
                                             .has_failed = response->groups == NULL});
}
