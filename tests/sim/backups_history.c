/* SPDX-License-Identifier: Apache-2.0 */
/* Every record that a simulated cluster has committed, read from the logs before compaction or
 * retention can touch it. Checkpoints, tiers and restored clusters are compared with it. */
#include "sim/backups.h"

#include "base/crc32c.h"
#include "partition/replica.h"
#include "record/walk.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { READ_BYTES = 1 << 16, KEYS_MAX = 128 };

/* ---- records ---- */

struct saved_record *saved_at(struct saved_log *log, int64_t offset)
{
    ASSERT(offset >= 0 && offset < 1 << 20);
    if (offset >= log->capacity) {
        int64_t capacity = 2 * offset + 64;
        log->records = simulation_resize(log->records, (size_t)capacity * sizeof *log->records);
        memset(log->records + log->capacity, 0,
               (size_t)(capacity - log->capacity) * sizeof *log->records);
        log->capacity = capacity;
    }
    return &log->records[offset];
}

/* Kafka's OffsetCommitKey 1 for the group "copies-N" and the topic "t". */
static void group_offset_read(const struct record *record, struct saved_record *saved)
{
    static const char before[] = "\0\1\0\10copies-";
    size_t size = sizeof before - 1;
    if (record->key.size != size + 8 || memcmp(record->key.data, before, size) != 0 ||
        record->value.size < 10)
        return;
    saved->group = (int8_t)(record->key.data[size] - '0');
    saved->source = (int32_t)load_be32(record->key.data + size + 4);
    saved->source_offset = (int64_t)load_be64(record->value.data + 2);
}

static struct saved_record saved_of(const struct history *history,
                                    const struct batch_header *header, const struct record *record)
{
    struct saved_record saved = {.kind = batch_is_transactional(header) ? SAVED_TRANSACTIONAL
                                                                        : SAVED_PLAIN,
                                 .is_tombstone = record->value.data == NULL,
                                 .is_covered = true,
                                 .group = -1,
                                 .leader_epoch = header->leader_epoch,
                                 .producer_id = saved_producer_id(header->producer_id),
                                 .key_hash = simulated_hash(1, record->key.data, record->key.size)};
    saved.hash = simulated_hash(saved.key_hash ^ (uint64_t)record->timestamp, record->value.data,
                                record->value.size);
    struct control_record control;
    if (batch_is_control(header) && control_record_read(record, &control) == ERROR_NONE)
        saved.kind = control.is_commit ? SAVED_COMMIT : SAVED_ABORT;
    else if (history->name[0] == '_')
        group_offset_read(record, &saved);
    else if (saved.kind == SAVED_TRANSACTIONAL)
        saved.group = (int8_t)(record->value.data[1] - '0');
    return saved;
}

int64_t saved_add(struct saved_log *log, const struct history *history, struct slice bytes,
                  int64_t from_offset, int64_t to_offset)
{
    struct codec_context context;
    struct batch_header header;
    int64_t end_offset = from_offset;
    codec_context_init(&context);
    for (size_t at = 0;
         at < bytes.size &&
         batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE &&
         batch_last_offset(&header) < to_offset && batch_crc_valid(header.bytes, header.size);
         at += header.size) {
        if (batch_last_offset(&header) < from_offset)
            continue;
        struct record_walk walk;
        struct record record;
        (void)record_walk_init(&walk, &header, &context, CODEC_DECOMPRESSED_BYTES_MAX);
        while (record_walk_next(&walk, &record))
            if (record.offset >= from_offset)
                *saved_at(log, record.offset) = saved_of(history, &header, &record);
        ASSERT(walk.error == ERROR_NONE);
        record_walk_done(&walk);
        end_offset = batch_last_offset(&header) + 1;
    }
    codec_context_done(&context);
    return end_offset;
}

enum saved_kind saved_fate(const struct saved_log *log, int64_t offset, int64_t end_offset)
{
    const struct saved_record *record = &log->records[offset];
    if (record->kind == SAVED_PLAIN)
        return SAVED_COMMIT;
    for (int64_t at = offset + 1; at < end_offset && at < log->capacity; at++)
        if (log->records[at].kind >= SAVED_COMMIT &&
            log->records[at].producer_id == record->producer_id)
            return log->records[at].kind;
    return SAVED_NONE;
}

/* ---- following the nodes ---- */

struct history *history_find(struct backups *backups, const struct uuid *topic_id,
                             int32_t partition)
{
    for (uint32_t i = 0; i < backups->history_count; i++)
        if (backups->histories[i].partition == partition &&
            uuid_equals(&backups->histories[i].topic_id, topic_id))
            return &backups->histories[i];
    return NULL;
}

static struct history *history_of(struct cluster_node *node, const struct partition *partition)
{
    struct backups *backups = node->cluster->backups;
    struct uuid id = partition_topic_id(partition);
    struct history *history = history_find(backups, &id, partition_index(partition));
    if (history != NULL)
        return history;
    ASSERT(backups->history_count < HISTORIES_MAX);
    history = &backups->histories[backups->history_count++];
    *history = (struct history){.topic_id = id,
                                .partition = partition_index(partition),
                                .is_compacted = partition_config(partition)->compacted};
    const char *name = partition_topic(partition);
    (void)snprintf(history->name, sizeof history->name, "%.*s", (int)strcspn(name, "@"), name);
    return history;
}

static bool history_extend(struct history *history, struct partition *partition)
{
    struct log_slice slice = {0};
    struct partition_offsets offsets;
    if (partition->log == NULL ||
        OUTSIDE(partition_read_local(partition, history->end_offset, READ_BYTES, true,
                                     PARTITION_READ_UNCOMMITTED, NULL, &slice, &offsets)) !=
            ERROR_NONE ||
        slice.size == 0)
        return false;
    uint8_t *bytes = simulation_allocate(slice.size);
    size_t size = 0;
    if (OUTSIDE(storage_read(slice.file, slice.position, bytes, slice.size, &size)) != ERROR_NONE)
        size = 0;
    int64_t before = history->end_offset;
    history->end_offset =
        saved_add(&history->log, history, slice_from(bytes, size), before, offsets.high_watermark);
    free(bytes);
    log_slice_release(&slice);
    return history->end_offset > before;
}

static void partition_follow(void *context, struct partition *partition)
{
    struct cluster_node *node = context;
    struct backups *backups = node->cluster->backups;
    if (partition->high_watermark <= 0 ||
        strcmp(partition_topic(partition), "__transaction_state") == 0)
        return;
    struct history *history = history_of(node, partition);
    while (history->end_offset < partition->high_watermark) {
        if (!history_extend(history, partition)) {
            backups->followed[node->number] = -1;
            return;
        }
    }
}

/* In a plain sum, a deleted partition could make up for another one's new records. */
static void high_watermark_add(void *context, struct partition *partition)
{
    *(int64_t *)context += crc32c(0, &partition->high_watermark, sizeof partition->high_watermark);
}

void history_extend_from(struct cluster_node *node)
{
    int64_t sum = 0, *followed = &node->cluster->backups->followed[node->number];
    partition_table_each(node->core.broker.partitions, high_watermark_add, &sum);
    if (sum == *followed)
        return;
    *followed = sum;
    partition_table_each(node->core.broker.partitions, partition_follow, node);
}

/* ---- comparing ---- */

void history_check_part(struct backups *backups, struct history *history, struct saved_log *log,
                        int64_t from_offset, int64_t to_offset, const char *where)
{
    if (to_offset > history->end_offset)
        cluster_fail(backups->cluster,
                     "%s: %s-%d ends at %" PRId64 ", and %" PRId64 " is committed", where,
                     history->name, history->partition, to_offset, history->end_offset);
    for (int64_t offset = from_offset; offset < to_offset; offset++) {
        const struct saved_record *got = saved_at(log, offset);
        const struct saved_record *known = saved_at(&history->log, offset);
        if (got->kind == SAVED_NONE && (history->is_compacted || offset < history->restored_start))
            continue;
        if (got->kind != known->kind || got->hash != known->hash ||
            got->leader_epoch != known->leader_epoch || got->producer_id != known->producer_id)
            cluster_fail(backups->cluster, "%s: %s-%d %s at offset %" PRId64, where, history->name,
                         history->partition,
                         got->kind == SAVED_NONE ? "lacks the record" : "has another record",
                         offset);
    }
}

/* The offsets of the newest committed record of each key that has a value, from the last on. */
static uint32_t state_of(struct saved_log *log, int64_t start_offset, int64_t end_offset,
                         int64_t ret_offsets[KEYS_MAX])
{
    uint64_t keys[KEYS_MAX];
    uint32_t key_count = 0, count = 0;
    for (int64_t offset = end_offset - 1; offset >= start_offset; offset--) {
        const struct saved_record *record = saved_at(log, offset);
        if (record->kind != SAVED_PLAIN && record->kind != SAVED_TRANSACTIONAL)
            continue;
        uint32_t at = 0;
        while (at < key_count && keys[at] != record->key_hash)
            at++;
        if (at < key_count || saved_fate(log, offset, end_offset) != SAVED_COMMIT)
            continue;
        ASSERT(key_count < KEYS_MAX);
        keys[key_count++] = record->key_hash;
        if (!record->is_tombstone)
            ret_offsets[count++] = offset;
    }
    return count;
}

void history_check_log(struct backups *backups, struct history *history, struct saved_log *log,
                       int64_t start_offset, int64_t end_offset, const char *where)
{
    if (start_offset > history->start_max)
        cluster_fail(backups->cluster, "%s: %s-%d begins at %" PRId64 ", and nobody deleted so far",
                     where, history->name, history->partition, start_offset);
    history_check_part(backups, history, log, start_offset, end_offset, where);
    /* A restored log is compacted already, so a part of it has no state. */
    if (!history->is_compacted || end_offset < history->restored_end)
        return;
    int64_t got[KEYS_MAX], known[KEYS_MAX];
    uint32_t got_count = state_of(log, start_offset, end_offset, got);
    uint32_t known_count = state_of(&history->log, start_offset, end_offset, known);
    for (uint32_t i = 0; i < got_count || i < known_count; i++) {
        if (i < got_count && i < known_count && got[i] == known[i])
            continue;
        bool lacks = i == got_count || (i < known_count && known[i] > got[i]);
        cluster_fail(backups->cluster, "%s: up to %" PRId64 " %s-%d %s at offset %" PRId64, where,
                     end_offset, history->name, history->partition,
                     lacks ? "lacks the newest record of a key" : "revives a replaced record",
                     lacks ? known[i] : got[i]);
    }
}
