/* SPDX-License-Identifier: Apache-2.0 */
/* Both sides of MirrorProgress, and the controller's table of closed partitions. */
#include "base/table.h"
#include "mirror/control/job.h"
#include "mirror/copy/copier.h"
#include "wire/api_mirror_progress.h"

enum { ROUND_MS = 1000, ROUND_GAP_MS = 20, PLACES_PER_MS = 10, ANSWER_MS = 2000 };

typedef struct mirror_progress_response_partition reported_partition;

struct place_entry {
    UT_hash_handle hh;
    struct catalog_partition_name name;
    struct mirror_place place;
};

static const struct mirror_place unknown = {
    .node_id = -1, .end_offset = -1, .source_end_offset = -1};

/* ---- a node's answer ---- */

struct answering {
    struct request *request;
    uint32_t room;
    bool is_whole;
};

static struct slice text_keep(struct answering *answering, const char *text)
{
    struct slice copy = arena_copy(&answering->request->arena, slice_of(text));
    answering->is_whole = answering->is_whole && (text == NULL || !slice_is_null(copy));
    return copy;
}

static void partition_count(void *context, const struct mirror_progress *progress)
{
    (void)progress;
    ((struct answering *)context)->room++;
}

static void partition_add(void *context, const struct mirror_progress *progress)
{
    struct answering *answering = context;
    struct mirror_progress_response *response = answering->request->response;
    response->partitions[response->partitions_count++] =
        (reported_partition){.topic_id = progress->topic_id,
                             .index = progress->partition,
                             .end_offset = progress->end_offset,
                             .source_end_offset = progress->source_end_offset,
                             .heard_ago_ms = progress->heard_ago_ms,
                             .lag_ms = progress->lag_ms,
                             .trouble = text_keep(answering, progress->trouble),
                             .warning = text_keep(answering, progress->warning)};
}

static void partitions_each(struct mirrors *mirrors, struct answering *answering,
                            void (*each)(void *, const struct mirror_progress *))
{
    struct mirror_definition definition = {0};
    while (mirror_definition_next(mirrors->broker->catalog, definition.name, &definition))
        mirror_copier_each(mirrors, definition.name, each, answering);
}

static void source_probe(struct mirrors *mirrors, struct answering *answering)
{
    const struct mirror_progress_request *body = answering->request->body;
    struct mirror_progress_response *response = answering->request->response;
    char client[MIRROR_CLIENT_BYTES], cluster_id[MIRROR_CLUSTER_ID_BYTES];
    struct mirror_source *source = NULL;
    struct failure failure = {0};
    (void)snprintf(client, sizeof client, "%.*s", SLICE_PRINT(body->client));
    (void)snprintf(cluster_id, sizeof cluster_id, "%.*s", SLICE_PRINT(body->cluster_id));
    if (body->is_first_probe)
        mirror_source_retry(mirrors, client);
    enum error error = mirror_source_take(mirrors, client, cluster_id, &source, &failure);
    mirror_source_release(source);
    if (body->is_first_probe && error == ERROR_INCONSISTENT_CLUSTER_ID) {
        mirror_source_redial(mirrors, client); /* The copies still hold the former cluster. */
        error = ERROR_PENDING;
    }
    response->is_connecting = error == ERROR_PENDING;
    if (error != ERROR_NONE && error != ERROR_PENDING)
        response->source_trouble = text_keep(answering, failure.where);
}

void mirror_progress_handle(struct mirror_service *service, struct request *request)
{
    struct mirrors *mirrors = container_of(service, struct mirrors, service);
    const struct mirror_progress_request *body = request->body;
    struct mirror_progress_response *response = request->response;
    struct answering answering = {.request = request, .is_whole = true};
    response->applied_index = catalog_applied_index(mirrors->broker->catalog);
    if (body->client.size > 0) {
        source_probe(mirrors, &answering);
        request_end(request, answering.is_whole);
        return;
    }
    if (!mirror_control_leads(mirrors->control))
        mirror_summaries_read(mirrors->control, body);
    partitions_each(mirrors, &answering, partition_count);
    response->partitions =
        arena_allocate_array(&request->arena, answering.room, sizeof *response->partitions);
    if (response->partitions != NULL)
        partitions_each(mirrors, &answering, partition_add);
    request_end(request, response->partitions != NULL && answering.is_whole);
}

/* ---- the table ---- */

static struct place_entry *entry_find(const struct mirror_rounds *rounds,
                                      const struct uuid *topic_id, int32_t index)
{
    struct catalog_partition_name name = {*topic_id, index};
    struct place_entry *entry;
    HASH_FIND(hh, rounds->places, &name, sizeof name, entry);
    return entry;
}

const struct mirror_place *mirror_place_of(const struct mirror_control *control,
                                           const struct uuid *topic_id, int32_t partition)
{
    const struct place_entry *entry = entry_find(&control->rounds, topic_id, partition);
    return entry != NULL ? &entry->place : &unknown;
}

/* NULL: out of memory. */
static struct mirror_place *place_get(struct mirror_rounds *rounds, const reported_partition *told)
{
    struct place_entry *entry = entry_find(rounds, &told->topic_id, told->index);
    if (entry != NULL)
        return &entry->place;
    entry = memory_new(sizeof *entry);
    *entry = (struct place_entry){.name = {told->topic_id, told->index}, .place = unknown};
    HASH_ADD(hh, rounds->places, name, sizeof entry->name, entry);
    if (entry->hh.tbl != NULL)
        return &entry->place;
    memory_free(entry);
    return NULL;
}

static void places_drop(struct mirror_control *control, bool keeps_closed)
{
    struct mirror_rounds *rounds = &control->rounds;
    struct place_entry *entry, *next;
    HASH_ITER(hh, rounds->places, entry, next)
    {
        if (keeps_closed &&
            mirrored_is_closed(control->broker->catalog, &entry->name.topic_id, entry->name.index))
            continue;
        HASH_DEL(rounds->places, entry);
        memory_free(entry->place.trouble);
        memory_free(entry->place.warning);
        memory_free(entry);
    }
}

void mirror_rounds_forget(struct mirror_control *control)
{
    places_drop(control, false);
}

static bool text_set(char **text, struct slice value)
{
    memory_free(*text);
    *text = slice_is_null(value) ? NULL : memory_copy_text(value.data, value.size);
    return *text != NULL || slice_is_null(value);
}

/* The lag of a copy that has never caught up is only an estimate. */
static int64_t records_ms_of(const struct mirror_control *control, const reported_partition *told)
{
    const struct catalog_topic *topic =
        catalog_topic_find_id(control->broker->catalog, &told->topic_id);
    int64_t whole_ms = mirror_wall_ms(control) -
                       (told->lag_ms > told->heard_ago_ms ? told->lag_ms : told->heard_ago_ms);
    bool is_first_copy =
        told->end_offset < told->source_end_offset && whole_ms <= topic->created_ms + ANSWER_MS;
    return is_first_copy ? 0 : whole_ms;
}

/* A new leader may not reach the source, so the table keeps what the former one knew of it. */
static void place_update(struct mirror_control *control, int32_t node_id,
                         const reported_partition *told)
{
    struct client_target target = client_to_leader(told->topic_id, told->index);
    struct client_route route;
    if (client_target_find(control->broker, &target, &route) != ERROR_NONE ||
        route.node_id != node_id)
        return;
    struct mirror_place *place = place_get(&control->rounds, told);
    if (place == NULL || !text_set(&place->trouble, told->trouble) ||
        !text_set(&place->warning, told->warning))
        return;
    if ((told->end_offset >= 0 && told->end_offset < place->end_offset) ||
        place->records_ms > mirror_wall_ms(control))
        place->records_ms = 0; /* The log may have been cut, or the clock was set back. */
    place->round = control->rounds.begun;
    place->node_id = node_id;
    place->reported_ms = mirror_now_ms(control);
    place->is_verified = told->heard_ago_ms >= 0 && told->end_offset >= 0;
    place->lag_ms = told->lag_ms;
    if (told->end_offset >= 0)
        place->end_offset = told->end_offset;
    if (told->source_end_offset >= 0)
        place->source_end_offset = told->source_end_offset;
    place->heard_ms = place->reported_ms - told->heard_ago_ms;
    /* A new leader only estimates its lag, and errs on the long side. */
    if (place->is_verified && records_ms_of(control, told) > place->records_ms)
        place->records_ms = records_ms_of(control, told);
}

/* ---- rounds ---- */

static enum error answer_error(struct client_request *request)
{
    const struct mirror_progress_response *response = request->response;
    return error_from_kafka(response->error_code);
}

void mirror_nodes_gather(struct broker *broker, struct client_gather *gather)
{
    client_gather_init(gather, broker, SLICE_NULL);
    catalog_for_nodes(node, broker->catalog) {
        if (node->fenced && node->id != broker->node_id)
            continue;
        struct client_request *request = client_gather_add(gather, API_MIRROR_PROGRESS, 0);
        request->target = client_to_node(node->id);
        request->channel = CALL_READ;
        request->error_of = answer_error;
        request->should_retry = client_never_retry;
    }
}

static void node_answered(struct client_gather *gather, struct client_request *request)
{
    struct mirror_control *control = container_of(gather, struct mirror_control, rounds.gather);
    const struct mirror_progress_response *response = request->response;
    for (uint32_t i = 0; request->error == ERROR_NONE && i < response->partitions_count; i++)
        place_update(control, request->target.node_id, &response->partitions[i]);
}

/* A node that gets no request for want of memory counts as one that has not answered. */
static void round_run(struct procedure *self)
{
    struct mirror_control *control = container_of(self, struct mirror_control, rounds.procedure);
    struct mirror_rounds *rounds = &control->rounds;
    struct client_gather *gather = &rounds->gather;
    mirror_nodes_gather(control->broker, gather);
    gather->answered = node_answered;
    list_each(struct client_request, request, &gather->requests, link)
        if (mirror_control_leads(control) &&
            mirror_summaries_write(control, &request->arena, request->body))
            client_gather_send(request, ANSWER_MS);
    (void)client_gather_await(self, gather);
    rounds->applied_index = catalog_applied_index(control->broker->catalog);
    list_each(const struct client_request, request, &gather->requests, link) {
        const struct mirror_progress_response *response = request->response;
        if (response != NULL && request->error == ERROR_NONE &&
            response->applied_index < rounds->applied_index)
            rounds->applied_index = response->applied_index;
    }
    client_gather_done(gather);
    places_drop(control, true);
    rounds->ended = rounds->begun;
    rounds->ended_ms = mirror_now_ms(control);
    if (mirror_control_leads(control))
        mirror_summaries_make(control);
    mirror_control_wake(control);
}

uint64_t mirror_round_want(struct mirror_control *control)
{
    mirror_control_wake(control);
    return control->rounds.wanted = control->rounds.begun + 1;
}

void mirror_rounds_advance(struct mirror_control *control)
{
    struct mirror_rounds *rounds = &control->rounds;
    bool is_wanted = rounds->wanted > rounds->begun;
    int64_t gap_ms =
        (is_wanted ? ROUND_GAP_MS : ROUND_MS) + HASH_COUNT(rounds->places) / PLACES_PER_MS;
    if (!mirror_control_leads(control) || list_empty(&control->jobs)) {
        procedure_cancel(&rounds->procedure);
        mirror_rounds_forget(control);
    } else if (rounds->begun == rounds->ended &&
               mirror_now_ms(control) - rounds->ended_ms >= gap_ms) {
        if (++rounds->begun <= rounds->wanted) /* An order may have changed them. */
            mirror_summaries_make(control);
        procedure_start(&rounds->procedure, control->broker->executor, round_run, NULL);
    }
}
