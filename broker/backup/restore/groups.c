/* SPDX-License-Identifier: Apache-2.0 */
/* The controller gives groups their offsets of one restored topic, while that is still closed. A
 * reader takes one partition of the checkpoint's __consumer_offsets after the other:
 *
 *   manifest --> pieces --> extents --> for each group: OffsetFetch --> OffsetCommit
 *
 * The partitions of __share_group_state follow, with an AlterShareGroupOffsets for each group.
 * Nothing is noted on the way. Only missing offsets are committed, so the next controller begins
 * again. */
#include "client/groups.h"
#include "backup/restore/positions.h"
#include "backup/restore/starts.h"
#include "backup/restore/state.h"
#include "base/crc32c.h"
#include "base/report.h"
#include "group/group.h"
#include "wire/api_offset_commit.h"

#include <stdio.h>

enum {
    READERS = 8,
    COMMIT_VERSION = 10, /* It names the topic by its id. */
    COORDINATOR_WAIT_MS = 30000,
    COORDINATOR_SHORT_WAIT_MS = 500,
    NAME_BYTES = 100
};

struct groups_reader {
    struct restore_groups *groups;
    const struct checkpoint_row *row;  /* NULL: it is free. */
    const struct catalog_topic *topic; /* The row's. */
    bool is_busy;
    int64_t retry_ms;
    struct failure failure; /* Why it begins its partition again. */
    struct manifest_load load;
    const struct checkpoint_extent *extents;
    uint32_t extent_count;
    uint32_t next_object; /* The pieces come first, and then the extents. */
    struct bucket_request object;
    struct work work;
    enum error error; /* Of the work. */
    struct positions positions;
    struct position *first; /* Of the next group. */
    struct client_request request;
    int64_t wait_ms;
};

struct restore_groups {
    struct restorer *restorer;
    const struct catalog_topic *source, *offsets; /* In the plan's image. */
    const struct catalog_topic *shares;           /* The same; may be NULL. */
    uint32_t next_partition; /* Those of `shares` count on from those of `offsets`. */
    bool is_dropped;
    uint32_t refused_count;
    char refused[NAME_BYTES + sizeof ", "];
    struct failure damage;
    struct groups_reader readers[READERS];
};

static void reader_rewind(struct groups_reader *reader)
{
    manifest_free(reader->load.manifest);
    reader->load.manifest = NULL;
    positions_clear(&reader->positions);
    reader->next_object = 0;
    reader->is_busy = false;
}

/* Damage costs the offsets of this partition, but not the topic. Other errors pass. */
static void reader_end(struct groups_reader *reader, enum error error, const char *why)
{
    struct restore_groups *groups = reader->groups;
    char text[2 * sizeof reader->failure.where];
    bool is_damage = restore_error_is_damage(error);
    reader->failure = (struct failure){0};
    if (error != ERROR_NONE)
        (void)failure_because(is_damage && groups->damage.code == ERROR_NONE ? &groups->damage
                                                                             : &reader->failure,
                              error, "%s", why);
    if (is_damage)
        restorer_report(groups->restorer, REPORT_ERROR, "restore_damaged", reader->topic->name,
                        reader->row->partition,
                        "why=\"%s\" lost=\"the offsets of its groups\" do=\"see RESTORING in "
                        "topicfs-backup(7)\"",
                        report_escape(why, strlen(why), text, sizeof text));
    reader_rewind(reader);
    if (error == ERROR_NONE || is_damage)
        reader->row = NULL;
    else
        reader->retry_ms = restorer_now_ms(groups->restorer) + RESTORE_RETRY_MS;
    restorer_wake(groups->restorer);
}

static bool reader_is_dropped(struct groups_reader *reader)
{
    if (!reader->groups->is_dropped)
        return false;
    reader_rewind(reader);
    restorer_wake(reader->groups->restorer);
    return true;
}

/* ---- committing ---- */

static void group_next(struct groups_reader *reader);

static struct position *next_in_group(const struct position *position)
{
    struct position *next = position->hh.next;
    return next != NULL && slice_equals(next->group, position->group) ? next : NULL;
}

static void group_pass(struct groups_reader *reader)
{
    while (next_in_group(reader->first) != NULL)
        reader->first = reader->first->hh.next;
    reader->first = reader->first->hh.next;
}

/* A share group comes once for each partition of the state topic that has some of its state. */
static bool is_named(const char *list, const char *name)
{
    struct slice each;
    while (config_list_next(&list, &each))
        if (slice_equals_text(each, name))
            return true;
    return false;
}

static void refusal_tell(struct groups_reader *reader, enum error error)
{
    struct restore_groups *groups = reader->groups;
    struct slice group = reader->first->group;
    char name[NAME_BYTES];
    size_t size = strlen(groups->refused);
    (void)report_escape(group.data, group.size, name, sizeof name);
    restorer_report(groups->restorer, REPORT_WARNING, "restored_without_offsets",
                    groups->restorer->job.topic, -1,
                    "group=\"%s\" why=\"%s\" lost=\"its place in the topic\" do=\"see RESTORING in "
                    "topicfs-backup(7)\"",
                    name,
                    error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_NON_EMPTY_GROUP
                        ? "it has members"
                        : error_text(error));
    if (is_named(groups->refused, name))
        return;
    groups->refused_count++;
    if (size + strlen(name) < NAME_BYTES)
        (void)snprintf(groups->refused + size, sizeof groups->refused - size, "%s%s",
                       size > 0 ? ", " : "", name);
}

static void group_end(struct groups_reader *reader, enum error error)
{
    if (reader->request.timed_out) /* The partition's other groups have the same coordinator. */
        reader->wait_ms = COORDINATOR_SHORT_WAIT_MS;
    client_request_done(&reader->request);
    if (reader_is_dropped(reader))
        return;
    if (error == ERROR_OUT_OF_MEMORY || error == ERROR_CLOSING) {
        reader_end(reader, error, error_text(error));
        return;
    }
    if (error != ERROR_NONE)
        refusal_tell(reader, error);
    group_pass(reader);
    group_next(reader);
}

static void answered(struct client_request *request)
{
    group_end(container_of(request, struct groups_reader, request), request->error);
}

static enum error commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    if (response->topics_count != 1)
        return ERROR_NETWORK;
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        enum error error = error_from_kafka(response->topics[0].partitions[i].error_code);
        if (error != ERROR_NONE) /* The coordinator may not know the new topic yet. */
            return error == ERROR_UNKNOWN_TOPIC_ID ? ERROR_COORDINATOR_NOT_AVAILABLE : error;
    }
    return ERROR_NONE;
}

static bool position_is_usable(const struct restore_groups *groups, const struct position *position)
{
    return position->offset >= 0 && position->partition >= 0 &&
           (uint32_t)position->partition < groups->source->partition_count;
}

/* A checkpoint that is torn or behind may have an offset beyond the end. The group would skip the
 * next records that are written. */
static struct offset_commit_request_partition commit_of(const struct restore_groups *groups,
                                                        const struct position *position)
{
    int64_t end = groups->restorer->plan.entries[position->partition].row->end_offset;
    return (struct offset_commit_request_partition){
        .partition_index = position->partition,
        .committed_offset = position->offset < end ? position->offset : end,
        .committed_leader_epoch = position->offset <= end ? position->leader_epoch : -1,
        .committed_metadata = position->metadata};
}

/* Turns the answered OffsetFetch into the commit of what the group lacks. */
static enum error commit_fill(struct groups_reader *reader, const group_offsets *present)
{
    const struct restore_groups *groups = reader->groups;
    const struct restore_job *job = &groups->restorer->plan.job;
    struct client_request *request = &reader->request;
    uint32_t count = groups->source->partition_count;
    struct offset_commit_request_topic *topic = arena_allocate(&request->arena, sizeof *topic);
    struct offset_commit_request_partition *partitions =
        arena_allocate_array(&request->arena, count, sizeof *partitions);
    bool *has = arena_allocate_array(&request->arena, count, sizeof *has);
    if (topic == NULL || partitions == NULL || has == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < present->topics_count; i++) {
        const struct offset_fetch_response_topics *told = &present->topics[i];
        for (uint32_t k = 0; k < told->partitions_count; k++)
            if (slice_equals_text(told->name, job->topic) &&
                (uint32_t)told->partitions[k].partition_index < count)
                has[told->partitions[k].partition_index] =
                    told->partitions[k].committed_offset >= 0;
    }
    *topic = (struct offset_commit_request_topic){
        .name = SLICE_EMPTY, .topic_id = job->target, .partitions = partitions};
    for (const struct position *each = reader->first; each != NULL; each = next_in_group(each))
        if (position_is_usable(groups, each) && !has[each->partition])
            partitions[topic->partitions_count++] = commit_of(groups, each);
    if (topic->partitions_count == 0)
        return ERROR_NONE;
    enum error error = client_request_switch(request, API_OFFSET_COMMIT, COMMIT_VERSION);
    if (error != ERROR_NONE)
        return error;
    struct offset_commit_request *body = request->body;
    body->group_id = request->target.key;
    body->topics = topic;
    body->topics_count = 1;
    request->error_of = commit_error;
    return ERROR_NONE;
}

static enum error fetch_error(struct client_request *request)
{
    const group_offsets *present = client_group_offsets(request);
    enum error error = present == NULL ? ERROR_NETWORK : error_from_kafka(present->error_code);
    if (error != ERROR_NONE && error != ERROR_GROUP_ID_NOT_FOUND)
        return error;
    return commit_fill(container_of(request, struct groups_reader, request), present);
}

/* A group that has moved leaves outdated offsets in its old partition. */
static bool group_is_wanted(const struct groups_reader *reader)
{
    const struct restore_groups *groups = reader->groups;
    if (reader->topic == groups->offsets &&
        group_partition_of(reader->first->group, groups->offsets->partition_count,
                           GROUP_RULE_KAFKA) != reader->row->partition)
        return false;
    for (const struct position *each = reader->first; each != NULL; each = next_in_group(each))
        if (position_is_usable(groups, each))
            return true;
    return false;
}

/* False: out of memory. */
static bool request_make(struct groups_reader *reader)
{
    const struct restore_groups *groups = reader->groups;
    const struct restorer *restorer = groups->restorer;
    struct client_request *request = &reader->request;
    struct slice group = reader->first->group;
    if (reader->topic == groups->offsets) {
        bool is_made = client_request_init(request, restorer->broker, SLICE_NULL, API_OFFSET_FETCH,
                                           OFFSET_FETCH_VERSION) == ERROR_NONE &&
                       client_group_offsets_fill(request, group, SLICE_NULL, 0);
        request->error_of = fetch_error;
        return is_made;
    }
    if (starts_request_init(request, restorer->broker, group, restorer->plan.job.topic,
                            groups->source->partition_count) != ERROR_NONE)
        return false;
    for (const struct position *each = reader->first; each != NULL; each = next_in_group(each))
        if (position_is_usable(groups, each))
            starts_request_add(request, each->partition, commit_of(groups, each).committed_offset);
    return true;
}

static void group_next(struct groups_reader *reader)
{
    struct client_request *request = &reader->request;
    while (reader->first != NULL && !group_is_wanted(reader))
        group_pass(reader);
    if (reader->first == NULL) {
        reader_end(reader, ERROR_NONE, NULL);
        return;
    }
    if (!request_make(reader)) {
        client_request_done(request);
        reader_end(reader, ERROR_OUT_OF_MEMORY, error_text(ERROR_OUT_OF_MEMORY));
        return;
    }
    request->should_retry = client_retry_patiently;
    request->done = answered;
    client_request_start(request, reader->wait_ms);
}

/* ---- reading ---- */

static void object_next(struct groups_reader *reader);

static uint32_t object_count(const struct groups_reader *reader)
{
    return reader->load.manifest->piece_count + reader->extent_count;
}

/* On the pool. */
static void object_read(struct work *work)
{
    struct groups_reader *reader = container_of(work, struct groups_reader, work);
    const struct manifest *manifest = reader->load.manifest;
    struct slice bytes = slice_from(reader->object.body->data, reader->object.body->size);
    int64_t from, to;
    if (reader->next_object < manifest->piece_count) {
        const struct log_piece *piece = &manifest->pieces[reader->next_object];
        reader->error = log_piece_check(piece, bytes);
        bytes.size = piece->batch_bytes;
        from = piece->base_offset;
        to = piece->end_offset;
    } else {
        const struct checkpoint_extent *extent =
            &reader->extents[reader->next_object - manifest->piece_count];
        reader->error = crc32c(0, bytes.data, bytes.size) == extent->extent.crc
                            ? ERROR_NONE
                            : ERROR_CORRUPT_MESSAGE;
        from = extent->from_offset;
        to = extent->to_offset;
    }
    if (reader->error == ERROR_NONE)
        reader->error =
            positions_read(&reader->positions, bytes,
                           from > reader->row->start_offset ? from : reader->row->start_offset,
                           to < reader->row->end_offset ? to : reader->row->end_offset);
    if (++reader->next_object == object_count(reader))
        positions_sort(&reader->positions);
}

static void object_done(struct work *work)
{
    struct groups_reader *reader = container_of(work, struct groups_reader, work);
    struct failure failure = reader->object.failure;
    enum error error = reader->object.error;
    if (error == ERROR_NONE && reader->error != ERROR_NONE)
        error = failure_at(&failure, reader->error, "read %s", reader->object.key);
    bucket_request_done(&reader->object);
    if (reader_is_dropped(reader))
        return;
    if (error != ERROR_NONE)
        reader_end(reader, error, failure.where);
    else
        object_next(reader);
}

static void object_arrived(struct bucket_request *request)
{
    struct groups_reader *reader = container_of(request, struct groups_reader, object);
    reader->work = (struct work){.run = object_read, .done = object_done};
    if (request->error == ERROR_NONE)
        executor_work_as(reader->groups->restorer->broker->executor, WORK_UPKEEP, &reader->work);
    else
        object_done(&reader->work);
}

static void object_next(struct groups_reader *reader)
{
    const struct restorer *restorer = reader->groups->restorer;
    const struct checkpoint *checkpoint = restorer->plan.load.checkpoint;
    const struct manifest *manifest = reader->load.manifest;
    char key[BUCKET_KEY_BYTES];
    if (reader->next_object == object_count(reader)) {
        reader->first = reader->positions.committed;
        group_next(reader);
        return;
    }
    if (reader->next_object < manifest->piece_count) {
        const struct log_piece *piece = &manifest->pieces[reader->next_object];
        object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
        object_get_init(&reader->object, restorer->backup->bucket, key);
        reader->object.size = piece->object_bytes;
    } else {
        const struct checkpoint_extent *extent =
            &reader->extents[reader->next_object - manifest->piece_count];
        object_key(OBJECT_TAIL, &checkpoint->name.generation, &checkpoint->tails[extent->tail].id,
                   key);
        bucket_request_init(&reader->object, restorer->backup->bucket, BUCKET_GET, key);
        reader->object.is_range = true;
        reader->object.position = extent->extent.position;
        reader->object.size = extent->extent.size;
    }
    reader->object.done = object_arrived;
    bucket_start(&reader->object);
}

static void manifest_loaded(struct manifest_load *load)
{
    struct groups_reader *reader = container_of(load, struct groups_reader, load);
    struct failure failure = load->failure;
    enum error error = load->error;
    if (reader_is_dropped(reader))
        return;
    if (error == ERROR_NONE)
        error = checkpoint_extents_of(&reader->groups->restorer->plan.extents, reader->row,
                                      &reader->extents, &reader->extent_count, &failure);
    if (error != ERROR_NONE)
        reader_end(reader, error, failure.where);
    else
        object_next(reader);
}

/* False: no partition is left. The row is NULL if the checkpoint has none. */
static bool partition_take(struct groups_reader *reader)
{
    struct restore_groups *groups = reader->groups;
    bool is_shared = groups->next_partition >= groups->offsets->partition_count;
    uint32_t index = groups->next_partition - (is_shared ? groups->offsets->partition_count : 0);
    reader->topic = is_shared ? groups->shares : groups->offsets;
    if (reader->topic == NULL || index >= reader->topic->partition_count)
        return false;
    groups->next_partition++;
    reader->positions.shared_id = is_shared ? groups->source->id : UUID_ZERO;
    reader->row = checkpoint_row_find(groups->restorer->plan.load.checkpoint, &reader->topic->id,
                                      (int32_t)index);
    return true;
}

/* False: it has nothing left to do. */
static bool reader_keep(struct groups_reader *reader)
{
    struct restore_groups *groups = reader->groups;
    struct restorer *restorer = groups->restorer;
    while (reader->row == NULL)
        if (!partition_take(reader))
            return false;
    if (reader->is_busy || reader->retry_ms > restorer_now_ms(restorer))
        return true;
    reader->is_busy = true;
    reader->wait_ms = COORDINATOR_WAIT_MS;
    reader->load = (struct manifest_load){
        .bucket = restorer->backup->bucket, .head = reader->row->manifest, .done = manifest_loaded};
    manifest_load_start(&reader->load);
    return true;
}

/* ---- all readers ---- */

bool groups_restore(struct restorer *restorer, struct failure *ret_remark)
{
    const struct catalog *image = restorer->plan.image;
    const struct catalog_topic *offsets = catalog_topic_find(image, slice_of("__consumer_offsets"));
    struct restore_groups *groups = restorer->groups;
    *ret_remark = (struct failure){0};
    if (restore_job_is_whole(&restorer->job) || offsets == NULL || restorer->plan.entry_count == 0)
        return true;
    if (groups == NULL && (groups = restorer->groups = memory_allocate(sizeof *groups)) != NULL) {
        groups->restorer = restorer;
        groups->offsets = offsets;
        groups->shares = catalog_topic_find(image, slice_of("__share_group_state"));
        groups->source = catalog_held_find_id(image, &restorer->job.source);
        for (int i = 0; i < READERS; i++) {
            groups->readers[i].groups = groups;
            positions_init(&groups->readers[i].positions, groups->source->directory);
        }
    }
    if (groups == NULL || groups->is_dropped)
        return false;
    bool is_done = true;
    for (int i = 0; i < READERS; i++)
        is_done = !reader_keep(&groups->readers[i]) && is_done;
    if (groups->damage.code != ERROR_NONE)
        (void)failure_because(ret_remark, groups->damage.code,
                              "some groups did not get their offsets: %.200s",
                              groups->damage.where);
    else if (groups->refused_count > 0)
        (void)failure_because(ret_remark, ERROR_NON_EMPTY_GROUP,
                              "%u of the groups did not get their offsets, among them %s: see "
                              "RESTORING in topicfs-backup(7)",
                              groups->refused_count, groups->refused);
    return is_done;
}

struct failure groups_failure(const struct restorer *restorer)
{
    for (int i = 0; restorer->groups != NULL && i < READERS; i++) {
        const struct groups_reader *reader = &restorer->groups->readers[i];
        if (reader->row != NULL && reader->failure.code != ERROR_NONE)
            return reader->failure;
    }
    return (struct failure){0};
}

void groups_keep(struct restorer *restorer)
{
    struct restore_groups *groups = restorer->groups;
    bool is_busy = false;
    if (groups == NULL)
        return;
    groups->is_dropped = groups->is_dropped || restorer->backup->is_stopped ||
                         restorer->job.state != RESTORE_PREPARING ||
                         !plan_is_of(&restorer->plan, &restorer->job) ||
                         broker_controller_id(restorer->broker) != restorer->broker->node_id;
    for (int i = 0; groups->is_dropped && i < READERS; i++) {
        struct groups_reader *reader = &groups->readers[i];
        manifest_load_cancel(&reader->load);
        bucket_cancel(&reader->object);
        client_request_cancel(&reader->request);
        is_busy = is_busy || reader->is_busy;
    }
    if (groups->is_dropped && !is_busy) {
        memory_free(groups);
        restorer->groups = NULL;
    }
}

bool groups_idle(const struct restorer *restorer)
{
    for (int i = 0; restorer->groups != NULL && i < READERS; i++)
        if (restorer->groups->readers[i].is_busy)
            return false;
    return true;
}
