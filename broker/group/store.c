/* SPDX-License-Identifier: Apache-2.0 */
/* Groups as records of __consumer_offsets, in Kafka's own schemas (OffsetCommitKey/Value 1/3,
 * GroupMetadataKey/Value 2/3), both ways. */
#include "group/state.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "group/epochs/inside.h"
#include "group/trash.h"
#include "record/walk.h"
#include "wire/group_records.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    OFFSET_VALUE_VERSION = 3,
    METADATA_VALUE_VERSION = 3,
    STORE_ARENA_BYTES = 64 << 20,
    STAMP_BYTES = 12,
    STAMP_WITH_FORK_BYTES = 24,
    STAMP_WITH_AUTHOR_BYTES = 29,
};

static const char offsets_topic[] = "__consumer_offsets";
/* A stamp is a header of the record, so that every reader of Kafka's schemas still reads ours. */
static const char stamp_key[] = "topicfs";

struct group_write *group_write_new(struct group *group)
{
    struct group_write *write = memory_new(sizeof *write);
    state_log_write_init(&write->log);
    write->coordinator = group->coordinator;
    write->group = group;
    arena_init(&write->scratch, STORE_ARENA_BYTES);
    list_init(&write->link);
    list_init(&write->calls);
    list_init(&write->task.link);
    group->writes++;
    group->coordinator->writes++;
    return write;
}

void group_write_free(struct group_write *write)
{
    struct group *group = write->group;
    ASSERT(group->writes > 0);
    group->writes--;
    write->coordinator->writes--;
    state_log_write_done(&write->log);
    arena_done(&write->scratch);
    counted_free(write->trashed);
    memory_free(write);
    group_drop_if_unused(group);
}

void group_write_in_transaction(struct group_write *write, int64_t producer_id,
                                int16_t producer_epoch)
{
    write->log.builder.options.is_transactional = true;
    write->log.builder.options.producer_id = producer_id;
    write->log.builder.options.producer_epoch = producer_epoch;
    write->log.builder.options.base_sequence = 0; /* As Apache Kafka's coordinator writes it. */
}

struct slice offset_stamp_write(const struct offset_stamp *stamp, uint8_t out[STAMP_HEADER_BYTES])
{
    uint8_t bytes[STAMP_WITH_AUTHOR_BYTES];
    store_be64(bytes, stamp->topic);
    store_be32(bytes + 8, (uint32_t)stamp->epoch);
    store_be32(bytes + 12, (uint32_t)stamp->fork.epoch);
    store_be64(bytes + 16, (uint64_t)stamp->fork.offset);
    bytes[24] = (uint8_t)stamp->author;
    store_be32(bytes + 25, stamp->mirror_turn);
    size_t size = stamp->fork.epoch > 0 ? STAMP_WITH_FORK_BYTES : STAMP_BYTES;
    struct slice value = slice_from(bytes, stamp->author == STAMP_PLAIN ? size : sizeof bytes);
    return slice_from(out, record_header_write(out, slice_of(stamp_key), value));
}

struct offset_stamp offset_stamp_read(struct slice headers)
{
    struct offset_stamp stamp = {0};
    struct slice key, value;
    if (!record_header_next(&headers, &key, &value) || !slice_equals_text(key, stamp_key) ||
        value.size < STAMP_BYTES)
        return stamp;
    stamp.topic = load_be64(value.data);
    stamp.epoch = (int32_t)load_be32(value.data + 8);
    if (value.size >= STAMP_WITH_FORK_BYTES) {
        stamp.fork.epoch = (int32_t)load_be32(value.data + 12);
        stamp.fork.offset = (int64_t)load_be64(value.data + 16);
    }
    if (value.size >= STAMP_WITH_AUTHOR_BYTES && value.data[24] <= STAMP_LOCAL) {
        stamp.author = value.data[24];
        stamp.mirror_turn = load_be32(value.data + 25);
    }
    return stamp.epoch < 0 || stamp.fork.offset < 0 ? (struct offset_stamp){0} : stamp;
}

/* Both sides of a record are small messages behind an int16. `header` may be empty. */
static enum error record_add(struct group_write *write, struct arena *arena, struct writer *key,
                             struct writer *value, struct slice header)
{
    struct slice key_bytes = SLICE_NULL;
    struct slice value_bytes = SLICE_NULL;
    enum error error = writer_finish_slice(key, arena, &key_bytes);
    if (value != NULL) {
        enum error value_error = writer_finish_slice(value, arena, &value_bytes);
        if (error == ERROR_NONE)
            error = value_error;
    }
    if (error != ERROR_NONE)
        return error;
    struct record record = {.offset = write->log.builder.record_count,
                            .timestamp =
                                executor_wall_clock_ms(write->coordinator->options.executor),
                            .key = key_bytes,
                            .value = value_bytes,
                            .headers = header,
                            .header_count = header.size > 0};
    return batch_builder_append(&write->log.builder, &record);
}

enum error group_write_record(struct group_write *write, struct arena *arena, struct writer *key,
                              struct writer *value)
{
    return record_add(write, arena, key, value, SLICE_EMPTY);
}

enum error group_write_offset(struct group_write *write, const struct group_offset *offset,
                              bool tombstone)
{
    struct writer key;
    writer_init(&key);
    write_int16(&key, RECORD_OFFSET_COMMIT);
    struct offset_commit_key key_body = {
        .group = group_id_of(write->group), .topic = offset->topic, .partition = offset->partition};
    offset_commit_key_encode(&key, 0, &key_body);
    struct writer value;
    if (!tombstone) {
        writer_init(&value);
        write_int16(&value, OFFSET_VALUE_VERSION);
        struct offset_commit_value body;
        offset_commit_value_init(&body);
        body.offset = offset->offset;
        body.leader_epoch = offset->leader_epoch;
        body.metadata = offset->metadata.data == NULL ? SLICE_EMPTY : offset->metadata;
        body.commit_timestamp = offset->commit_timestamp_ms;
        offset_commit_value_encode(&value, OFFSET_VALUE_VERSION, &body);
    }
    uint8_t bytes[STAMP_HEADER_BYTES];
    struct slice header = tombstone || offset->stamp.topic == 0
                              ? SLICE_EMPTY
                              : offset_stamp_write(&offset->stamp, bytes);
    enum error error = record_add(write, &write->scratch, &key, tombstone ? NULL : &value, header);
    arena_reset(&write->scratch);
    return error;
}

static enum error fill_value(const struct group *group, struct arena *arena,
                             struct group_metadata_value *value)
{
    group_metadata_value_init(value);
    value->protocol_type = slice_of(group->protocol_type == NULL ? "" : group->protocol_type);
    value->generation = group->generation_id;
    value->protocol = slice_of(group->protocol_name);
    value->leader = slice_of(group->leader_id);
    value->current_state_timestamp = group->state_timestamp_ms;
    value->members = arena_allocate_array(arena, group->member_count, sizeof *value->members);
    if (value->members == NULL)
        return ERROR_OUT_OF_MEMORY;
    list_each(const struct group_member, member, &group->members, link) {
        const struct group_protocol *protocol =
            member_protocol(member, slice_of(group->protocol_name));
        struct group_metadata_value_member_metadata *stored =
            &value->members[value->members_count++];
        group_metadata_value_member_metadata_init(stored);
        stored->member_id = slice_of(member->id);
        stored->group_instance_id = slice_of(member->instance_id);
        stored->client_id = slice_of(member->client_id);
        stored->client_host = slice_of(member->client_host);
        stored->rebalance_timeout = member->rebalance_timeout_ms;
        stored->session_timeout = member->session_timeout_ms;
        stored->subscription = protocol != NULL ? protocol->metadata : SLICE_EMPTY;
        stored->assignment = member->assignment == NULL
                                 ? SLICE_EMPTY
                                 : slice_from(member->assignment, member->assignment_size);
    }
    return ERROR_NONE;
}

enum error group_write_metadata(struct group_write *write, bool tombstone)
{
    struct group *group = write->group;
    struct arena arena;
    arena_init(&arena, STORE_ARENA_BYTES);
    struct group_metadata_value body;
    enum error error = tombstone ? ERROR_NONE : fill_value(group, &arena, &body);
    if (error == ERROR_NONE) {
        struct writer key;
        struct writer value;
        writer_init(&key);
        write_int16(&key, RECORD_GROUP_METADATA);
        struct group_metadata_key key_body = {.group = group_id_of(group)};
        group_metadata_key_encode(&key, 0, &key_body);
        if (!tombstone) {
            writer_init(&value);
            write_int16(&value, METADATA_VALUE_VERSION);
            group_metadata_value_encode(&value, METADATA_VALUE_VERSION, &body);
        }
        error = group_write_record(write, &arena, &key, tombstone ? NULL : &value);
    }
    arena_done(&arena);
    return error;
}

static void write_done(struct state_log_write *log, enum error error)
{
    struct group_write *write = container_of(log, struct group_write, log);
    const struct state_shards *shards = &write->coordinator->shards;
    /* It was committed, and then this node resigned: the next coordinator has read it. */
    if (error == ERROR_NONE && state_shards_look(shards, write->group->shard) != SHARD_ACTIVE)
        error = ERROR_NOT_COORDINATOR;
    if (error == ERROR_NONE && write->trashed != NULL)
        group_trash_stored(write);
    write->done(write, error);
    group_write_free(write);
}

void group_write_append(struct group_write *write, bool is_wanted)
{
    const struct group_coordinator_options *options = &write->coordinator->options;
    struct partition *partition =
        partition_table_find(options->partitions, slice_of(offsets_topic), write->group->shard);
    write->log.done = write_done;
    write->is_submitted = true;
    state_log_write_submit(&write->log, options->executor, is_wanted ? partition : NULL,
                           options->config.commit_timeout_ms);
}

/* ---- from the log ---- */

static enum error apply_offset(struct group_coordinator *coordinator, int32_t shard,
                               struct reader *key_reader, struct arena *arena,
                               const struct record *record, struct offset_origin *origin)
{
    struct slice value = record->value;
    struct offset_commit_key key;
    enum error error = offset_commit_key_decode(key_reader, 0, arena, &key);
    if (error != ERROR_NONE)
        return error;
    struct group *group = group_stored_find(coordinator, shard, key.group);
    if (value.data == NULL) {
        struct group_offset_entry *entry =
            group == NULL ? NULL : offset_find(group, key.topic, key.partition);
        if (entry != NULL) {
            offset_remove(group, entry);
            group_drop_if_unused(group);
        }
        return ERROR_NONE;
    }
    struct reader reader;
    reader_init(&reader, value);
    int16_t version = read_int16(&reader);
    struct offset_commit_value body;
    if (version < 0 || version > 4)
        return ERROR_UNSUPPORTED_VERSION;
    error = offset_commit_value_decode(&reader, version, arena, &body);
    if (error != ERROR_NONE)
        return error;
    if (group == NULL)
        group = group_stored_make(coordinator, shard, key.group);
    if (group == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct group_offset offset = {.topic = key.topic,
                                  .partition = key.partition,
                                  .offset = body.offset,
                                  .leader_epoch = body.leader_epoch,
                                  .metadata = body.metadata,
                                  .commit_timestamp_ms = body.commit_timestamp,
                                  .stamp = offset_stamp_read(record->headers)};
    if (version == 1)
        origin->expire_timestamp_ms = body.expire_timestamp;
    return offset_put(group, &offset, origin);
}

/* Writes end in the log's order, so memory holds exactly the records before this batch. Nothing
 * here needs memory: the batch is not compressed, and a key's texts point into it. */
void group_write_forget_offsets(const struct group_write *write)
{
    struct batch_header header;
    enum error error = batch_header_read(write->log.batch->data, write->log.batch->size, &header);
    ASSERT(error == ERROR_NONE);
    struct record_walk walk;
    struct record record;
    struct arena arena;
    arena_init(&arena, STORE_ARENA_BYTES);
    (void)record_walk_init(&walk, &header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
    while (record_walk_next(&walk, &record)) {
        struct reader key;
        reader_init(&key, record.key);
        if (read_int16(&key) == RECORD_OFFSET_COMMIT && slice_is_null(record.value))
            (void)apply_offset(write->coordinator, write->group->shard, &key, &arena, &record,
                               NULL);
    }
    record_walk_done(&walk);
    arena_done(&arena);
}

static enum error load_member(struct group *group,
                              const struct group_metadata_value_member_metadata *stored)
{
    struct group_protocol protocol = {.name = slice_of(group->protocol_name),
                                      .metadata = stored->subscription};
    struct group_join join = {
        .instance_id = stored->group_instance_id,
        .client_id = stored->client_id,
        .client_host = stored->client_host,
        .session_timeout_ms = stored->session_timeout,
        .rebalance_timeout_ms =
            stored->rebalance_timeout > 0 ? stored->rebalance_timeout : stored->session_timeout,
        .protocols = &protocol,
        .protocol_count = group->protocol_name != NULL,
    };
    struct group_member *member = member_new(group, stored->member_id, &join);
    if (member == NULL)
        return ERROR_OUT_OF_MEMORY;
    return member_set_assignment(member, stored->assignment);
}

static void forget_members(struct group *group)
{
    while (!list_empty(&group->members))
        member_free(container_of(group->members.next, struct group_member, link));
}

static bool set_text(char **text, struct slice value)
{
    char *copy = value.data == NULL ? NULL : counted_copy_text(value.data, value.size);
    counted_free(*text);
    *text = copy;
    return copy != NULL || value.data == NULL;
}

void group_forget_classic(struct group *group)
{
    forget_members(group);
    group->generation_id = 0;
    group->made = false;
    (void)set_text(&group->protocol_type, SLICE_NULL);
    (void)set_text(&group->protocol_name, SLICE_NULL);
    (void)set_text(&group->leader_id, SLICE_NULL);
}

static enum error apply_metadata(struct group_coordinator *coordinator, int32_t shard,
                                 struct reader *key_reader, struct arena *arena, struct slice value)
{
    struct group_metadata_key key;
    enum error error = group_metadata_key_decode(key_reader, 0, arena, &key);
    if (error != ERROR_NONE)
        return error;
    struct group *group = group_stored_find(coordinator, shard, key.group);
    /* A release that skipped the records of another type has used the group as a classic one. */
    if (group != NULL)
        epoch_group_free(group->epochs);
    if (value.data == NULL) {
        if (group != NULL) {
            group_forget_classic(group);
            group_drop_if_unused(group);
        }
        return ERROR_NONE;
    }
    struct reader reader;
    reader_init(&reader, value);
    int16_t version = read_int16(&reader);
    struct group_metadata_value body;
    if (version < 0 || version > METADATA_VALUE_VERSION_MAX)
        return ERROR_UNSUPPORTED_VERSION;
    error = group_metadata_value_decode(&reader, version, arena, &body);
    if (error != ERROR_NONE)
        return error;
    if (group == NULL)
        group = group_stored_make(coordinator, shard, key.group);
    if (group == NULL)
        return ERROR_OUT_OF_MEMORY;
    forget_members(group);
    group->generation_id = body.generation;
    group->made = body.generation == 0 && body.members_count == 0;
    group->state_timestamp_ms = body.current_state_timestamp;
    /* "": nobody ever joined. */
    struct slice type = body.protocol_type.size == 0 ? SLICE_NULL : body.protocol_type;
    if (!set_text(&group->protocol_type, type) || !set_text(&group->protocol_name, body.protocol) ||
        !set_text(&group->leader_id, body.leader))
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < body.members_count && error == ERROR_NONE; i++)
        error = load_member(group, &body.members[i]);
    return error;
}

enum error group_store_apply(struct group_coordinator *coordinator, int32_t shard,
                             const struct record *record, const struct batch_header *header)
{
    struct arena arena;
    arena_init(&arena, STORE_ARENA_BYTES);
    struct reader reader;
    reader_init(&reader, record->key);
    int16_t kind = read_int16(&reader);
    enum error error;
    if (kind == RECORD_OFFSET_COMMIT || kind == RECORD_OFFSET_COMMIT_OLD) {
        struct offset_origin origin = {.log_offset = record->offset,
                                       .expire_timestamp_ms = -1,
                                       .is_transactional = batch_is_transactional(header),
                                       .producer_id = header->producer_id};
        error = apply_offset(coordinator, shard, &reader, &arena, record, &origin);
    } else if (kind == RECORD_GROUP_METADATA) {
        error = apply_metadata(coordinator, shard, &reader, &arena, record->value);
    } else if (kind == RECORD_DELETED_OFFSETS) {
        error = group_trash_apply(coordinator, shard, &reader, &arena, record->value);
    } else {
        error = epoch_record_apply(coordinator, shard, kind, &reader, &arena, record->value);
    }
    arena_done(&arena);
    return error;
}
