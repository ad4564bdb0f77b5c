/* SPDX-License-Identifier: Apache-2.0 */
/* One TextStat to each other node. A request ends with three series of the node itself. Every node
 * always has the disk's, so it shows when the node has measured. A point is a gap if fewer nodes
 * have measured it than were up then: a node takes its history along when it stops. Plots
 * then show the other nodes' part. */
#include "page/trends.h"

#include "base/assertion.h"
#include "page/remote.h"

enum { DISK, NODES_UP, GROUPS_MISSING, OWN_SERIES };

_Static_assert(TRENDS_MAX + OWN_SERIES == HISTORY_KEYS_MAX, "all keys fit into a request");

struct fetching {
    struct trends *trends;
    const struct picture *picture;
    int64_t keys[HISTORY_KEYS_MAX];
    uint32_t measuring_nodes[HISTORY_POINTS];
    struct trend nodes_up, groups_missing;
};

enum error trends_init(struct trends *trends, struct picture *picture, int32_t node_id,
                       uint32_t count)
{
    ASSERT(count <= TRENDS_MAX);
    *trends =
        (struct trends){.each = arena_allocate_array(&picture->arena, count, sizeof *trends->each),
                        .count = count,
                        .node_id = node_id,
                        .sources = arena_allocate_array(&picture->arena, picture->node_count,
                                                        sizeof *trends->sources)};
    if (trends->each == NULL || trends->sources == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < picture->node_count; i++) {
        if (node_id == TRENDS_ALL_NODES || node_id == picture->nodes[i].id)
            trends->sources[trends->source_count++] =
                (struct trend_source){.node_id = picture->nodes[i].id, .first = -1};
    }
    for (uint32_t i = 0; i < count; i++) {
        for (size_t k = 0; k < HISTORY_POINTS; k++)
            trends->each[i].points[k] = trends->each[i].known[k] = -1;
    }
    return ERROR_NONE;
}

static void trend_add(struct trend *trend, const float points[HISTORY_POINTS])
{
    for (size_t i = 0; i < HISTORY_POINTS; i++) {
        float *point = &trend->points[i];
        if (*point >= 0 && points[i] >= 0 && !trend->takes_most)
            *point += points[i];
        else if (points[i] > *point)
            *point = points[i];
        trend->known[i] = *point;
    }
}

static void node_add(struct fetching *fetching, int32_t node_id, struct slice encoded)
{
    struct trends *trends = fetching->trends;
    float points[HISTORY_POINTS];
    int32_t first = 0;
    if (encoded.size != (size_t)(trends->count + OWN_SERIES) * HISTORY_SERIES_BYTES) {
        /* An old release keeps no history. All points lack it alike, and the plot says so. */
        for (size_t i = 0; i < HISTORY_POINTS; i++)
            fetching->measuring_nodes[i]++;
        return;
    }
    const uint8_t *own = encoded.data + (size_t)trends->count * HISTORY_SERIES_BYTES;
    history_points(own + (size_t)NODES_UP * HISTORY_SERIES_BYTES, points);
    trend_add(&fetching->nodes_up, points);
    history_points(own + (size_t)GROUPS_MISSING * HISTORY_SERIES_BYTES, points);
    trend_add(&fetching->groups_missing, points);
    history_points(own + (size_t)DISK * HISTORY_SERIES_BYTES, points);
    for (size_t i = 0; i < HISTORY_POINTS; i++)
        fetching->measuring_nodes[i] += points[i] >= 0;
    while (first < HISTORY_POINTS && points[first] < 0)
        first++;
    for (uint32_t i = 0; i < trends->source_count; i++) {
        if (trends->sources[i].node_id == node_id)
            trends->sources[i].first = first;
    }
    for (uint32_t i = 0; i < trends->count; i++) {
        history_points(encoded.data + (size_t)i * HISTORY_SERIES_BYTES, points);
        trend_add(&trends->each[i], points);
        if (first < HISTORY_POINTS && points[HISTORY_POINTS - 1] < 0)
            trends->each[i].is_incomplete = true;
    }
}

static void gaps_mark(const struct fetching *fetching, struct trend *trend)
{
    bool is_of_group = history_kind_of(trend->key) == HISTORY_GROUP_LAG;
    bool is_lag = is_of_group || trend->key == HISTORY_LAG;
    for (size_t i = 0; i < HISTORY_POINTS; i++) {
        if (is_of_group && trend->points[i] > 0) /* One coordinator records a group's whole lag. */
            continue;
        if ((float)fetching->measuring_nodes[i] < fetching->nodes_up.points[i] ||
            (is_lag && fetching->groups_missing.points[i] > 0))
            trend->points[i] = -1;
        if (is_of_group) /* The zeros of other nodes say nothing about this group. */
            trend->known[i] = trend->points[i];
    }
}

static bool requests_send(struct client_gather *gather, void *context)
{
    struct fetching *fetching = context;
    const struct picture *picture = fetching->picture;
    for (uint32_t i = 0; i < fetching->trends->source_count; i++) {
        const struct picture_node *node =
            picture_node_find(picture, fetching->trends->sources[i].node_id);
        if (node->id == picture->node_id || node->is_silent ||
            node->view.state == CLUSTER_NODE_FENCED)
            continue;
        struct client_request *request = client_gather_add(gather, API_TEXT_STAT, 0);
        struct text_stat_request *body = request->body;
        body->history_keys = fetching->keys;
        body->history_keys_count = fetching->trends->count + OWN_SERIES;
        request->target = client_to_node(node->id);
        request->channel = CALL_READ;
        client_gather_send(request, REMOTE_WAIT_MS);
    }
    return true;
}

enum error trends_take(struct trends *trends, struct picture *picture, struct monitor *monitor,
                       struct broker *broker)
{
    struct fetching fetching = {.trends = trends, .picture = picture, .nodes_up.takes_most = true};
    struct remote_gather requests;
    if (trends->count == 0)
        return ERROR_NONE;
    for (uint32_t i = 0; i < trends->count; i++)
        fetching.keys[i] = trends->each[i].key;
    fetching.keys[trends->count + DISK] = HISTORY_DISK_PERCENT;
    fetching.keys[trends->count + NODES_UP] = HISTORY_NODES_UP;
    fetching.keys[trends->count + GROUPS_MISSING] = HISTORY_GROUPS_MISSING;
    if (broker->history != NULL &&
        (trends->node_id == TRENDS_ALL_NODES || trends->node_id == picture->node_id)) {
        struct slice own = history_copy(broker->history, fetching.keys, trends->count + OWN_SERIES,
                                        &picture->arena);
        if (slice_is_null(own))
            return ERROR_OUT_OF_MEMORY;
        node_add(&fetching, picture->node_id, own);
    }
    enum error error = remote_gather_take(&requests, monitor, broker, requests_send, &fetching);
    list_each(const struct client_request, request, &requests.gather.requests, link) {
        const struct text_stat_response *response = request->response;
        remote_note_failure(picture, request->target.node_id, request->error);
        if (error == ERROR_NONE && request->error == ERROR_NONE)
            node_add(&fetching, request->target.node_id, response->history);
    }
    client_gather_done(&requests.gather);
    for (uint32_t i = 0; trends->node_id == TRENDS_ALL_NODES && i < trends->count; i++)
        gaps_mark(&fetching, &trends->each[i]);
    return error;
}
