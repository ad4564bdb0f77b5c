/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps deleted offsets. Their record is in the batch of their tombstones, so no crash or change of
 * the coordinator separates the two. Memory has each record as its bytes. */
#include "group/trash.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/ids.h"
#include "group/room.h"
#include "wire/group_trash_records.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    VALUE_VERSION = 0,
    KEY_HEAD_BYTES = 4, /* The record's type and the size of the group's id. */
    KEY_TIME_BYTES = 8,
    ARENA_BYTES = 64 << 20,
    EXPIRY_BATCH_BYTES = 256 << 10,
};

struct trashed {
    UT_hash_handle hh; /* By the record's key. */
    int32_t shard;
    struct future_stamps future;
    struct slice key, value; /* Both lie in `bytes`. */
    uint8_t bytes[];
};

static struct slice id_of(const struct trashed *entry)
{
    return slice_from(entry->key.data + KEY_HEAD_BYTES,
                      entry->key.size - KEY_HEAD_BYTES - KEY_TIME_BYTES);
}

static int64_t deleted_ms_of(const struct trashed *entry)
{
    return (int64_t)load_be64(entry->key.data + entry->key.size - KEY_TIME_BYTES);
}

static enum error key_make(struct slice group_id, int64_t deleted_ms, struct arena *arena,
                           struct slice *ret_key)
{
    struct writer key;
    writer_init(&key);
    write_int16(&key, RECORD_DELETED_OFFSETS);
    deleted_offsets_key_encode(
        &key, 0, &(struct deleted_offsets_key){.group = group_id, .deleted_ms = deleted_ms});
    return writer_finish_slice(&key, arena, ret_key);
}

/* ---- the table ---- */

static struct trashed *entry_new(int32_t shard, struct slice key, struct slice value)
{
    struct trashed *entry = counted_allocate(sizeof *entry + key.size + value.size);
    if (entry == NULL)
        return NULL;
    memcpy(entry->bytes, key.data, key.size);
    memcpy(entry->bytes + key.size, value.data, value.size);
    entry->shard = shard;
    entry->key = slice_from(entry->bytes, key.size);
    entry->value = slice_from(entry->bytes + key.size, value.size);
    return entry;
}

static struct trashed *entry_find(struct group_coordinator *coordinator, struct slice key)
{
    struct trashed *entry = NULL;
    HASH_FIND(hh, coordinator->trash, key.data, key.size, entry);
    return entry;
}

static void entry_remove(struct group_coordinator *coordinator, struct trashed *entry)
{
    if (entry == NULL)
        return;
    ASSERT(coordinator->trash != NULL && (entry->hh.prev != NULL || coordinator->trash == entry));
    HASH_DELETE(hh, coordinator->trash, entry);
    counted_free(entry);
}

/* Takes the entry, which may be NULL. */
static enum error entry_add(struct group_coordinator *coordinator, struct trashed *entry)
{
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    entry_remove(coordinator, entry_find(coordinator, entry->key));
    HASH_ADD_KEYPTR(hh, coordinator->trash, entry->key.data, entry->key.size, entry);
    if (entry->hh.tbl != NULL)
        return ERROR_NONE;
    counted_free(entry);
    return ERROR_OUT_OF_MEMORY;
}

void group_trash_forget(struct group_coordinator *coordinator, int32_t shard)
{
    for (struct trashed *entry = coordinator->trash, *next; entry != NULL; entry = next) {
        next = entry->hh.next;
        if (shard < 0 || entry->shard == shard)
            entry_remove(coordinator, entry);
    }
}

enum error group_trash_apply(struct group_coordinator *coordinator, int32_t shard,
                             struct reader *key, struct arena *arena, struct slice value)
{
    struct deleted_offsets_key body;
    struct slice bytes;
    enum error error = deleted_offsets_key_decode(key, 0, arena, &body);
    if (error == ERROR_NONE)
        error = key_make(body.group, body.deleted_ms, arena, &bytes);
    if (error != ERROR_NONE)
        return error;
    if (!slice_is_null(value))
        return entry_add(coordinator, entry_new(shard, bytes, value));
    entry_remove(coordinator, entry_find(coordinator, bytes));
    return ERROR_NONE;
}

/* ---- deleting ---- */

static int64_t retention_ms(const struct group_coordinator *coordinator)
{
    const struct group_coordinator_options *options = &coordinator->options;
    return options->trash_retention_ms == NULL ? 0 : options->trash_retention_ms(options->context);
}

/* An entry would not follow its group to the partition where Kafka has it. */
bool group_trash_takes(const struct group_coordinator *coordinator)
{
    return !coordinator->old_places && retention_ms(coordinator) > 0;
}

/* Each deletion of a group gets a millisecond of its own, which names it. */
static enum error free_key_make(struct group *group, struct arena *arena, struct slice *ret_key)
{
    int64_t now_ms = executor_wall_clock_ms(group->coordinator->options.executor);
    enum error error;
    do {
        group->trashed_ms = now_ms > group->trashed_ms ? now_ms : group->trashed_ms + 1;
        error = key_make(group_id_of(group), group->trashed_ms, arena, ret_key);
    } while (error == ERROR_NONE && entry_find(group->coordinator, *ret_key) != NULL);
    return error;
}

static enum error record_append(struct group_coordinator *coordinator, struct state_log_write *log,
                                struct slice key, struct slice value)
{
    struct record record = {.offset = log->builder.record_count,
                            .timestamp = executor_wall_clock_ms(coordinator->options.executor),
                            .key = key,
                            .value = value,
                            .headers = SLICE_EMPTY};
    return batch_builder_append(&log->builder, &record);
}

enum error group_trash_write(struct group_write *write, const struct deleted_offsets_value *value)
{
    struct slice key, bytes;
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, VALUE_VERSION);
    deleted_offsets_value_encode(&writer, VALUE_VERSION, value);
    enum error error = writer_finish_slice(&writer, &write->scratch, &bytes);
    if (error == ERROR_NONE)
        error = free_key_make(write->group, &write->scratch, &key);
    if (error == ERROR_NONE &&
        (write->trashed = entry_new(write->group->shard, key, bytes)) == NULL)
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        error = record_append(write->coordinator, &write->log, key, bytes);
    arena_reset(&write->scratch);
    return error;
}

/* False: out of memory. `entry` may be NULL. */
static bool offset_keep(const struct group_offset_entry *entry, struct arena *arena,
                        struct deleted_offsets_value *value)
{
    uint8_t header[STAMP_HEADER_BYTES];
    if (entry == NULL || !offset_is_committed(entry))
        return true;
    const struct stored_offset *offset = &entry->committed;
    struct slice stamp = offset->stamp.topic == 0
                             ? SLICE_EMPTY
                             : arena_copy(arena, offset_stamp_write(&offset->stamp, header));
    value->offsets[value->offsets_count++] = (struct deleted_offsets_value_deleted_offset){
        .topic = slice_of(entry->topic),
        .partition = entry->partition,
        .offset = offset->offset,
        .leader_epoch = offset->leader_epoch,
        .metadata = slice_from(offset->metadata, offset->metadata_size),
        .stamp = stamp};
    return !slice_is_null(stamp);
}

static bool offsets_keep(struct group *group, const struct group_commit *removal,
                         struct arena *arena, struct deleted_offsets_value *value)
{
    uint32_t most = removal != NULL ? removal->offset_count : HASH_COUNT(group->offsets);
    value->offsets = arena_allocate_array(arena, most, sizeof *value->offsets);
    bool is_kept = value->offsets != NULL;
    for (uint32_t i = 0; is_kept && removal != NULL && i < most; i++) {
        const struct group_offset *offset = &removal->offsets[i];
        if (offset->error == ERROR_NONE)
            is_kept =
                offset_keep(offset_find(group, offset->topic, offset->partition), arena, value);
    }
    for (const struct group_offset_entry *entry = group->offsets;
         is_kept && removal == NULL && entry != NULL; entry = entry->hh.next)
        is_kept = offset_keep(entry, arena, value);
    return is_kept;
}

enum error group_trash_write_offsets(struct group_write *write, const struct group_commit *removal,
                                     struct slice deleted_by)
{
    if (write->group->offsets == NULL || !group_trash_takes(write->coordinator))
        return ERROR_NONE;
    struct deleted_offsets_value value = {.deleted_by =
                                              slice_is_null(deleted_by) ? SLICE_EMPTY : deleted_by};
    if (!offsets_keep(write->group, removal, &write->scratch, &value))
        return ERROR_OUT_OF_MEMORY;
    return value.offsets_count == 0 ? ERROR_NONE : group_trash_write(write, &value);
}

void group_trash_stored(struct group_write *write)
{
    struct trashed *entry = write->trashed;
    write->trashed = NULL;
    if (entry_add(write->coordinator, entry) != ERROR_NONE)
        group_fail(write->group);
    group_room_relieve(write->coordinator);
}

/* ---- reading ---- */

static bool is_over(const struct group_coordinator *coordinator, struct trashed *entry,
                    int64_t kept_ms)
{
    struct executor *executor = coordinator->options.executor;
    int64_t limit_ms = future_stamps_limit_ms(executor), deleted_ms = deleted_ms_of(entry);
    future_stamps_update(&entry->future, executor, limit_ms,
                         future_stamps_mark(limit_ms, deleted_ms));
    return kept_ms == 0 || future_stamps_correct(&entry->future, executor, deleted_ms) <=
                               executor_expiry_clock_ms(executor) - kept_ms;
}

enum error group_trash_decode(struct slice offsets, struct arena *arena,
                              struct deleted_offsets_value *ret_value)
{
    struct reader reader;
    reader_init(&reader, offsets);
    if (read_int16(&reader) != VALUE_VERSION)
        return ERROR_UNSUPPORTED_VERSION;
    return deleted_offsets_value_decode(&reader, VALUE_VERSION, arena, ret_value);
}

static struct group_trash_view view_of(const struct trashed *entry, int64_t kept_ms)
{
    struct group_trash_view view = {
        .group_id = id_of(entry), .deleted_ms = deleted_ms_of(entry), .offsets = entry->value};
    struct reader reader; /* DeletedBy is the first field, so a listing decodes no offsets. */
    reader_init(&reader, entry->value);
    (void)read_int16(&reader);
    view.deleted_by = read_string(&reader, true, false);
    if (!reader_good(&reader))
        view.deleted_by = SLICE_EMPTY;
    if (__builtin_add_overflow(view.deleted_ms, kept_ms, &view.until_ms))
        view.until_ms = INT64_MAX;
    return view;
}

enum error group_trash_each(struct group_coordinator *coordinator, const int32_t *partitions,
                            uint32_t count,
                            void (*each)(void *context, const struct group_trash_view *view),
                            void *context)
{
    if (coordinator->stopping || !partition_table_is_leased(coordinator->options.partitions))
        return ERROR_NOT_COORDINATOR;
    for (uint32_t i = 0; i < count; i++) {
        if ((uint32_t)partitions[i] >= coordinator->shards.count)
            return ERROR_NOT_COORDINATOR;
        if (state_shards_look(&coordinator->shards, partitions[i]) != SHARD_ACTIVE)
            return ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    int64_t kept_ms = retention_ms(coordinator);
    for (struct trashed *entry = coordinator->trash; entry != NULL; entry = entry->hh.next) {
        if (!ids_contain(partitions, count, entry->shard) || is_over(coordinator, entry, kept_ms))
            continue;
        struct group_trash_view view = view_of(entry, kept_ms);
        each(context, &view);
    }
    return ERROR_NONE;
}

/* ---- deleting for good ---- */

/* A batch of tombstones. It is no group_write, because that would make the group exist again. */
struct discard {
    struct state_log_write log;
    struct group_coordinator *coordinator;
    struct arena arena;
    struct slice key; /* Of a user's one entry. Null: this is the expiry. */
    void (*done)(void *context, enum error error);
    void *context;
};

static struct discard *discard_new(struct group_coordinator *coordinator)
{
    struct discard *discard = memory_new(sizeof *discard);
    discard->coordinator = coordinator;
    state_log_write_init(&discard->log);
    arena_init(&discard->arena, ARENA_BYTES);
    coordinator->writes++;
    return discard;
}

static void discard_free(struct discard *discard)
{
    discard->coordinator->writes--;
    state_log_write_done(&discard->log);
    arena_done(&discard->arena);
    memory_free(discard);
}

static void discard_stored(struct state_log_write *log, enum error error)
{
    struct discard *discard = container_of(log, struct discard, log);
    if (error == ERROR_NONE && !slice_is_null(discard->key))
        entry_remove(discard->coordinator, entry_find(discard->coordinator, discard->key));
    if (discard->done != NULL)
        discard->done(discard->context, error);
    discard_free(discard);
}

static void discard_submit(struct discard *discard, int32_t shard)
{
    const struct group_coordinator_options *options = &discard->coordinator->options;
    discard->log.done = discard_stored;
    state_log_write_submit(
        &discard->log, options->executor,
        partition_table_find(options->partitions, slice_of("__consumer_offsets"), shard),
        options->config.commit_timeout_ms);
}

enum error group_trash_discard_start(struct group_coordinator *coordinator, struct slice group_id,
                                     int64_t deleted_ms,
                                     void (*done)(void *context, enum error error), void *context)
{
    enum error error = group_coordinator_check(coordinator, group_id);
    if (error != ERROR_NONE)
        return error;
    struct discard *discard = discard_new(coordinator);
    discard->done = done;
    discard->context = context;
    if (key_make(group_id, deleted_ms, &discard->arena, &discard->key) != ERROR_NONE ||
        record_append(coordinator, &discard->log, discard->key, SLICE_NULL) != ERROR_NONE)
        error = ERROR_COORDINATOR_NOT_AVAILABLE;
    else if (entry_find(coordinator, discard->key) == NULL)
        error = ERROR_GROUP_ID_NOT_FOUND;
    if (error == ERROR_NONE)
        discard_submit(discard, group_place(coordinator, group_id));
    else
        discard_free(discard);
    return error;
}

/* The entries leave the memory at once. If the write fails, they expire again after the next load.
 */
static void shard_expire(struct group_coordinator *coordinator, int32_t shard, int64_t kept_ms)
{
    struct discard *discard = NULL;
    for (struct trashed *entry = coordinator->trash, *next; entry != NULL; entry = next) {
        next = entry->hh.next;
        if (entry->shard != shard || !is_over(coordinator, entry, kept_ms))
            continue;
        if (discard == NULL)
            discard = discard_new(coordinator);
        if (batch_builder_size(&discard->log.builder) >= EXPIRY_BATCH_BYTES ||
            record_append(coordinator, &discard->log, entry->key, SLICE_NULL) != ERROR_NONE)
            break;
        entry_remove(coordinator, entry);
    }
    if (discard != NULL && discard->log.builder.record_count > 0)
        discard_submit(discard, shard);
    else if (discard != NULL)
        discard_free(discard);
}

static size_t bytes_kept(struct group_coordinator *coordinator, int64_t kept_ms)
{
    size_t bytes = 0;
    for (struct trashed *entry = coordinator->trash; entry != NULL; entry = entry->hh.next)
        bytes += is_over(coordinator, entry, kept_ms) ? 0 : memory_block_bytes(entry);
    return bytes;
}

/* When memory is short the oldest entries go early, so that a deletion gives memory back. */
void group_trash_expire(struct group_coordinator *coordinator)
{
    int64_t kept_ms = retention_ms(coordinator);
    size_t most = group_room_of_trash(coordinator);
    while (most != SIZE_MAX && bytes_kept(coordinator, kept_ms) > most)
        kept_ms /= 2;
    for (int32_t i = 0; coordinator->trash != NULL && i < (int32_t)coordinator->shards.count; i++)
        if (state_shards_look(&coordinator->shards, i) == SHARD_ACTIVE)
            shard_expire(coordinator, i, kept_ms);
}
