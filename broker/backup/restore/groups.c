/* SPDX-License-Identifier: Apache-2.0 */
/* The controller gives groups their offsets of one restored topic, while that is still closed.
 * Each partition of the checkpoint's __consumer_offsets gets a reader:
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
#include "client/await.h"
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

struct restore_groups {
    struct procedure procedure;
    struct restorer *restorer;
    const struct catalog_topic *source, *offsets; /* In the plan's image. */
    const struct catalog_topic *shares;           /* The same; may be NULL. */
    uint32_t refused_count;
    char refused[NAME_BYTES + sizeof ", "];
    struct failure damage;
    struct list readers;
};

struct groups_reader {
    struct list link;
    struct restore_groups *groups;
    const struct checkpoint_row *row;
    const struct catalog_topic *topic; /* The row's. */
    struct failure failure;            /* Why it begins its partition again. */
    struct positions positions;
    struct position *first; /* Of the next group. */
    struct client_request request;
};

/* ---- committing ---- */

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
    struct offset_commit_request_topic *topic = arena_new(&request->arena, sizeof *topic);
    struct offset_commit_request_partition *partitions =
        arena_allocate_array(&request->arena, count, sizeof *partitions);
    bool *has = arena_allocate_array(&request->arena, count, sizeof *has);
    if (partitions == NULL || has == NULL)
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
    client_request_switch(request, API_OFFSET_COMMIT, COMMIT_VERSION);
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
        client_request_init(request, restorer->broker, SLICE_NULL, API_OFFSET_FETCH,
                            OFFSET_FETCH_VERSION);
        bool is_made = client_group_offsets_fill(request, group, SLICE_NULL, 0);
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

/* A group that refuses its offsets is reported, and is no error. */
static enum error positions_commit_await(struct procedure *self, struct groups_reader *reader)
{
    struct client_request *request = &reader->request;
    int64_t wait_ms = COORDINATOR_WAIT_MS;
    for (reader->first = reader->positions.committed; reader->first != NULL; group_pass(reader)) {
        if (!group_is_wanted(reader))
            continue;
        enum error error = ERROR_OUT_OF_MEMORY;
        if (request_make(reader)) {
            request->should_retry = client_retry_patiently;
            error = client_request_await(self, request, wait_ms);
        }
        if (request->timed_out) /* The partition's other groups have the same coordinator. */
            wait_ms = COORDINATOR_SHORT_WAIT_MS;
        client_request_done(request);
        if (error == ERROR_OUT_OF_MEMORY || error == ERROR_CLOSING ||
            procedure_error(self) != ERROR_NONE)
            return error;
        if (error != ERROR_NONE)
            refusal_tell(reader, error);
    }
    return ERROR_NONE;
}

/* ---- reading ---- */

struct offsets_object {
    struct groups_reader *reader;
    const struct log_piece *piece; /* One of these two is set. */
    const struct checkpoint_extent *extent;
    struct bucket_request get;
    enum error error;
};

/* On the pool. */
static void object_parse(void *context)
{
    struct offsets_object *object = context;
    const struct checkpoint_row *row = object->reader->row;
    struct slice bytes = slice_from(object->get.body->data, object->get.body->size);
    int64_t from, to;
    if (object->piece != NULL) {
        object->error = log_piece_check(object->piece, bytes);
        bytes.size = object->piece->batch_bytes;
        from = object->piece->base_offset;
        to = object->piece->end_offset;
    } else {
        if (crc32c(0, bytes.data, bytes.size) != object->extent->extent.crc)
            object->error = ERROR_CORRUPT_MESSAGE;
        from = object->extent->from_offset;
        to = object->extent->to_offset;
    }
    if (object->error == ERROR_NONE)
        object->error = positions_read(&object->reader->positions, bytes,
                                       from > row->start_offset ? from : row->start_offset,
                                       to < row->end_offset ? to : row->end_offset);
}

static enum error object_read_await(struct procedure *self, struct offsets_object *object,
                                    struct failure *failure)
{
    const struct restorer *restorer = object->reader->groups->restorer;
    const struct checkpoint *checkpoint = restorer->plan.checkpoint;
    struct bucket_request *get = &object->get;
    char key[BUCKET_KEY_BYTES];
    if (object->extent != NULL) {
        object_key(OBJECT_TAIL, &checkpoint->name.generation,
                   &checkpoint->tails[object->extent->tail].id, key);
        bucket_request_init(get, restorer->backup->bucket, BUCKET_GET, key);
        get->is_range = true;
        get->position = object->extent->extent.position;
        get->size = object->extent->extent.size;
    } else {
        object_key(OBJECT_PIECE, &object->piece->generation, &object->piece->id, key);
        object_get_init(get, restorer->backup->bucket, key);
        get->size = object->piece->object_bytes;
    }
    enum error error = bucket_await(self, get);
    *failure = get->failure;
    if (error == ERROR_NONE)
        error = work_await(self, WORK_UPKEEP, object_parse, object);
    if (error == ERROR_NONE && object->error != ERROR_NONE)
        error = failure_at(failure, object->error, "read %s", key);
    bucket_request_done(get);
    return error;
}

/* On the pool. */
static void reader_sort(void *context)
{
    struct groups_reader *reader = context;
    positions_sort(&reader->positions);
}

static enum error positions_load_await(struct procedure *self, struct groups_reader *reader,
                                       struct failure *failure)
{
    const struct restorer *restorer = reader->groups->restorer;
    struct manifest_load load = {.bucket = restorer->backup->bucket, .head = reader->row->manifest};
    const struct checkpoint_extent *extents = NULL;
    uint32_t extent_count = 0;
    enum error error = manifest_load_await(self, &load, failure);
    if (error == ERROR_NONE)
        error = checkpoint_extents_of(&restorer->plan.extents, reader->row, &extents, &extent_count,
                                      failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < load.manifest->piece_count; i++) {
        struct offsets_object object = {.reader = reader, .piece = &load.manifest->pieces[i]};
        error = object_read_await(self, &object, failure);
    }
    for (uint32_t i = 0; error == ERROR_NONE && i < extent_count; i++) {
        struct offsets_object object = {.reader = reader, .extent = &extents[i]};
        error = object_read_await(self, &object, failure);
    }
    manifest_free(load.manifest);
    if (error == ERROR_NONE && reader->positions.committed != NULL)
        error = work_await(self, WORK_UPKEEP, reader_sort, reader);
    return error;
}

/* ---- all partitions ---- */

static void damage_tell(const struct groups_reader *reader)
{
    const char *why = reader->failure.where;
    char text[2 * sizeof reader->failure.where];
    if (reader->groups->damage.code == ERROR_NONE)
        reader->groups->damage = reader->failure;
    restorer_report(reader->groups->restorer, REPORT_ERROR, "restore_damaged", reader->topic->name,
                    reader->row->partition,
                    "why=\"%s\" lost=\"the offsets of its groups\" do=\"see RESTORING in "
                    "topicfs-backup(7)\"",
                    report_escape(why, strlen(why), text, sizeof text));
}

/* The indexes of the share state's partitions follow those of the offsets. */
static enum error partition_restore_await(struct procedure *self, void *context, size_t index)
{
    struct restore_groups *groups = context;
    bool is_shared = index >= groups->offsets->partition_count;
    int32_t partition = (int32_t)(is_shared ? index - groups->offsets->partition_count : index);
    struct groups_reader reader = {.groups = groups,
                                   .topic = is_shared ? groups->shares : groups->offsets};
    reader.row =
        checkpoint_row_find(groups->restorer->plan.checkpoint, &reader.topic->id, partition);
    if (reader.row == NULL)
        return ERROR_NONE;
    positions_init(&reader.positions, groups->source->directory);
    reader.positions.shared_id = is_shared ? groups->source->id : UUID_ZERO;
    list_push(&groups->readers, &reader.link);
    /* Damage costs the offsets of this partition, but not the topic. Other errors pass. */
    enum error error;
    do {
        struct failure failure = {0};
        error = positions_load_await(self, &reader, &failure);
        if (error == ERROR_NONE)
            error = positions_commit_await(self, &reader);
        if (error != ERROR_NONE && failure.code == ERROR_NONE)
            (void)failure_because(&failure, error, "%s", error_text(error));
        positions_clear(&reader.positions);
        reader.failure = failure;
    } while (error != ERROR_NONE && !restore_error_is_damage(error) &&
             pause_await(self, RESTORE_RETRY_MS) == ERROR_NONE);
    if (restore_error_is_damage(error))
        damage_tell(&reader);
    list_remove(&reader.link);
    return procedure_error(self);
}

static void groups_run(struct procedure *self)
{
    struct restore_groups *groups = container_of(self, struct restore_groups, procedure);
    size_t count = groups->offsets->partition_count;
    if (groups->shares != NULL)
        count += groups->shares->partition_count;
    while (each_await(self, count, READERS, partition_restore_await, groups) == ERROR_OUT_OF_MEMORY)
        (void)pause_await(self, RESTORE_RETRY_MS);
    restorer_wake(groups->restorer);
}

bool groups_restore(struct restorer *restorer, struct failure *ret_remark)
{
    const struct catalog *image = restorer->plan.image;
    const struct catalog_topic *offsets = catalog_topic_find(image, slice_of("__consumer_offsets"));
    struct restore_groups *groups = restorer->groups;
    *ret_remark = (struct failure){0};
    if (restore_job_is_whole(&restorer->job) || offsets == NULL || restorer->plan.entry_count == 0)
        return true;
    if (groups == NULL) {
        groups = restorer->groups = memory_new(sizeof *groups);
        groups->restorer = restorer;
        groups->offsets = offsets;
        groups->shares = catalog_topic_find(image, slice_of("__share_group_state"));
        groups->source = catalog_held_find_id(image, &restorer->job.source);
        list_init(&groups->readers);
        procedure_start(&groups->procedure, restorer->broker->executor, groups_run, NULL);
    }
    if (procedure_is_running(&groups->procedure) ||
        procedure_error(&groups->procedure) != ERROR_NONE)
        return false;
    if (groups->damage.code != ERROR_NONE)
        (void)failure_because(ret_remark, groups->damage.code,
                              "some groups did not get their offsets: %.200s",
                              groups->damage.where);
    else if (groups->refused_count > 0)
        (void)failure_because(ret_remark, ERROR_NON_EMPTY_GROUP,
                              "%u of the groups did not get their offsets, among them %s: see "
                              "RESTORING in topicfs-backup(7)",
                              groups->refused_count, groups->refused);
    return true;
}

struct failure groups_failure(const struct restorer *restorer)
{
    if (restorer->groups == NULL)
        return (struct failure){0};
    list_each(const struct groups_reader, reader, &restorer->groups->readers, link)
        if (reader->failure.code != ERROR_NONE)
            return reader->failure;
    return (struct failure){0};
}

void groups_keep(struct restorer *restorer)
{
    struct restore_groups *groups = restorer->groups;
    if (groups == NULL)
        return;
    bool is_wanted = !restorer->backup->is_stopped && restorer->job.state == RESTORE_PREPARING &&
                     plan_is_of(&restorer->plan, &restorer->job) &&
                     broker_controller_id(restorer->broker) == restorer->broker->node_id;
    if (is_wanted && procedure_error(&groups->procedure) == ERROR_NONE)
        return;
    procedure_cancel(&groups->procedure);
    if (groups_idle(restorer)) {
        memory_free(groups);
        restorer->groups = NULL;
    }
}

bool groups_idle(const struct restorer *restorer)
{
    return restorer->groups == NULL || !procedure_is_running(&restorer->groups->procedure);
}
