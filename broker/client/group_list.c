/* SPDX-License-Identifier: Apache-2.0 */
/* Requests the groups of each coordinator, and merges the answers. */
#include "client/group_list.h"

#include "base/memory.h"
#include "handle/ask/backend.h"
#include "wire/api_list_groups.h"

#include <stdlib.h>

enum { LIST_GROUPS_VERSION = 5 };

/* ---- merging ---- */

/* NULL unless the request is a ListGroups that succeeded. */
static const struct list_groups_response *listing_of(const struct client_request *request)
{
    bool is_listing = request->api->key == API_LIST_GROUPS && request->error == ERROR_NONE;
    return is_listing ? request->response : NULL;
}

/* `fetch` is the OffsetFetch that followed the listing, or NULL. */
static const group_offsets *offsets_at(const struct client_request *fetch, uint32_t at,
                                       struct slice group_id)
{
    const struct offset_fetch_response *response = fetch == NULL ? NULL : fetch->response;
    if (response == NULL || at >= response->groups_count)
        return NULL;
    const group_offsets *offsets = &response->groups[at];
    return offsets->error_code == 0 && slice_equals(offsets->group_id, group_id) ? offsets : NULL;
}

static enum group_type type_named(struct slice name)
{
    enum group_type type = GROUP_STREAMS;
    while (type != GROUP_CLASSIC && !slice_equals_text(name, group_type_name(type)))
        type--;
    return type;
}

static int compare_groups(const void *left, const void *right)
{
    const struct client_group *a = left;
    const struct client_group *b = right;
    return slice_compare(a->id, b->id);
}

static enum error answers_merge(struct client_group_list *list)
{
    size_t count = 0;
    list_each(struct client_request, client_request, &list->gather.requests, link) {
        const struct list_groups_response *listing = listing_of(client_request);
        count += listing == NULL ? 0 : listing->groups_count;
    }
    list->groups = memory_allocate_array(count, sizeof *list->groups);
    if (list->groups == NULL)
        return ERROR_OUT_OF_MEMORY;
    count = 0;
    list_each(const struct client_request, request, &list->gather.requests, link) {
        const struct list_groups_response *listing = listing_of(request);
        for (uint32_t i = 0; listing != NULL && i < listing->groups_count; i++) {
            struct slice id = listing->groups[i].group_id;
            list->groups[count++] = (struct client_group){
                id, listing->groups[i].group_state, type_named(listing->groups[i].group_type),
                offsets_at(request->context, i, id), request->target.node_id};
        }
    }
    qsort(list->groups, count, sizeof *list->groups, compare_groups);
    for (size_t i = 0; i < count; i++) { /* A group that moved meanwhile is listed twice. */
        if (i == 0 || !slice_equals(list->groups[i].id, list->groups[i - 1].id))
            list->groups[list->count++] = list->groups[i];
    }
    return ERROR_NONE;
}

/* ---- requests ---- */

static void node_answered(struct client_gather *gather, struct client_request *request)
{
    struct client_group_list *list = container_of(gather, struct client_group_list, gather);
    const struct list_groups_response *listing = listing_of(request);
    if (request->error == ERROR_OUT_OF_MEMORY)
        list->error = ERROR_OUT_OF_MEMORY;
    if (!list->with_offsets || listing == NULL || listing->groups_count == 0)
        return;
    struct client_request *fetch =
        client_gather_add(gather, API_OFFSET_FETCH, OFFSET_FETCH_VERSION);
    struct offset_fetch_request_group *groups =
        arena_allocate_array(&fetch->arena, listing->groups_count, sizeof *groups);
    if (groups == NULL) {
        list->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    for (uint32_t i = 0; i < listing->groups_count; i++) {
        offset_fetch_request_group_init(&groups[i]);
        groups[i].group_id = listing->groups[i].group_id;
        groups[i].topics = NULL; /* All of them. */
    }
    struct offset_fetch_request *body = fetch->body;
    body->groups = groups;
    body->groups_count = listing->groups_count;
    fetch->target = request->target;
    fetch->channel = CALL_READ;
    request->context = fetch;
    client_gather_send(fetch, list->timeout_ms);
}

static enum error listing_error(struct client_request *request)
{
    const struct list_groups_response *response = request->response;
    return error_from_kafka(response->error_code);
}

/* Kafka drops a broker that is away from its metadata, and gives its groups to others. */
static bool broker_should_retry(struct client_request *request, enum error error)
{
    return error_is_retriable(error) &&
           catalog_node_find(request->broker->catalog, request->target.node_id) != NULL;
}

static void node_request(struct client_group_list *list, int32_t node_id)
{
    list_each(struct client_request, client_request, &list->gather.requests, link)
        if (client_request->target.node_id == node_id)
            return;
    struct client_request *request =
        client_gather_add(&list->gather, API_LIST_GROUPS, LIST_GROUPS_VERSION);
    request->target = client_to_node(node_id);
    request->channel = CALL_READ;
    request->error_of = listing_error;
    if (!client_backend(request->broker)->sees_internal_topics)
        request->should_retry = broker_should_retry;
    client_gather_send(request, list->timeout_ms);
}

/* A client may lack the right to describe __consumer_offsets, so it asks every broker. */
static int64_t brokers_visit(struct client_group_list *list, bool sends)
{
    int64_t sum = 0;
    catalog_for_nodes(node, list->gather.broker->catalog) {
        sum += (int64_t)node->id + 1;
        if (sends)
            node_request(list, node->id);
    }
    return sum;
}

/* NONE if a broker has answered. */
static enum error brokers_error(const struct client_group_list *list)
{
    enum error error = ERROR_COORDINATOR_NOT_AVAILABLE;
    list_each(struct client_request, request, &list->gather.requests, link)
        if (error != ERROR_NONE)
            error = request->error;
    return error;
}

/* Sends a request to each coordinator if `sends`. The result changes with every election. */
static int64_t coordinators_visit(struct client_group_list *list, bool sends)
{
    const struct broker *broker = list->gather.broker;
    if (!client_backend(broker)->sees_internal_topics)
        return brokers_visit(list, sends);
    const struct catalog_topic *topic =
        catalog_topic_find(broker->catalog, slice_of("__consumer_offsets"));
    int64_t epochs = 0;
    list->leaderless = 0;
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct catalog_partition partition = {.leader = -1};
        (void)catalog_partition_find(broker->catalog, topic, (int32_t)i, &partition);
        epochs += partition.leader_epoch;
        if (partition.leader < 0)
            list->leaderless++;
        else if (sends && (!list->skips_own_node || partition.leader != broker->node_id))
            node_request(list, partition.leader);
    }
    return epochs;
}

/* Groups that moved between two answers may be in neither, so the nodes are asked once more. */
static void all_ended(struct client_gather *gather)
{
    struct client_group_list *list = container_of(gather, struct client_group_list, gather);
    if (gather->is_cancelled)
        list->error = ERROR_INTERRUPTED;
    if (list->error == ERROR_NONE && !list->is_repeated && !gather->broker->stopping &&
        coordinators_visit(list, false) != list->epochs) {
        list->is_repeated = true;
        client_gather_done(gather);
        (void)coordinators_visit(list, true);
        client_gather_wait(gather, all_ended);
        return;
    }
    if (list->error == ERROR_NONE && !client_backend(gather->broker)->sees_internal_topics)
        list->error = brokers_error(list);
    if (list->error == ERROR_NONE)
        list->error = answers_merge(list);
    list->done(list->context);
}

void client_group_list_start(struct client_group_list *list, struct broker *broker,
                             struct slice user, int64_t timeout_ms)
{
    client_gather_init(&list->gather, broker, user);
    list->gather.answered = node_answered;
    list->timeout_ms = timeout_ms;
    list->epochs = coordinators_visit(list, true);
    client_gather_wait(&list->gather, all_ended);
}

bool client_group_list_has(const struct client_group_list *list, struct slice id)
{
    struct client_group wanted = {.id = id};
    return list->count > 0 &&
           bsearch(&wanted, list->groups, list->count, sizeof wanted, compare_groups) != NULL;
}

void client_group_list_cancel(struct client_group_list *list)
{
    client_gather_cancel(&list->gather);
}

void client_group_list_done(struct client_group_list *list)
{
    client_gather_done(&list->gather);
    memory_free(list->groups);
    list->groups = NULL;
    list->count = 0;
}
