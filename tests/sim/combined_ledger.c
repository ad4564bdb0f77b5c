/* SPDX-License-Identifier: Apache-2.0 */
/* Every record of a combined seed, and who holds it. Checked:
 *
 *   a committed record that a disk or the newest checkpoint holds stays in its log, at its offset,
 *     but for retention, compaction and an order that named the loss
 *   where a log goes on without it all the same, it is set aside or stays in a checkpoint, and the
 *     cluster says so
 *   a log loses only its end, and a commit holds unless its marker was there
 *   aborted records are never shown */
#include "sim/combined.h"

#include "client/aborted.h"
#include "log/set_aside.h"
#include "record/walk.h"
#include "sim/simulated_disk.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define MARK "record_"
#define records_for_each(record, all)                                                              \
    for (struct combined_record *record = (all)->records;                                          \
         record < (all)->records + (all)->record_count; record++)

/* ---- records ---- */

struct combined_record *combined_record_new(struct combined *all, struct combined_log *log,
                                            char ret_mark[COMBINED_MARK_BYTES])
{
    if (all->record_count == COMBINED_RECORDS_MAX)
        cluster_fail(all->cluster, "writes to %s-%d fail again and again", log->topic,
                     log->partition);
    (void)snprintf(ret_mark, COMBINED_MARK_BYTES, MARK "%04u",
                   all->record_count % COMBINED_RECORDS_MAX);
    struct combined_record *record = &all->records[all->record_count++];
    *record = (struct combined_record){
        .log = log, .offset = -1, .sent_ms = combined_wall_ms(all), .held = HELD_BY_PROMISE};
    return record;
}

void combined_record_fail(const struct combined *all, const struct combined_record *record,
                          const char *what, const char *more)
{
    cluster_fail(all->cluster, "record %td at offset %" PRId64 " of %s-%d (holders %#x) %s%s",
                 record - all->records, record->offset, record->log->topic, record->log->partition,
                 record->held, what, more);
}

void combined_record_place(struct combined *all, struct combined_record *record, int64_t offset)
{
    if (record->offset >= 0 && record->offset != offset)
        combined_record_fail(all, record, "is read at another offset", "");
    record->offset = offset;
    record->is_live = true;
    record->owed = 0;
    int64_t facts[] = {record - all->records, offset, all->cluster->clock->now_ns};
    all->cluster->trace = simulated_hash(all->cluster->trace, facts, sizeof facts);
}

void combined_start_note(struct combined *all, struct combined_log *log, int64_t offset)
{
    log->start_offset = offset;
    for (uint32_t i = 0; offset > 0 && i < all->record_count; i++) {
        struct combined_record *record = &all->records[i];
        record->has_expired |= record->log == log && record->is_live && record->offset < offset;
    }
}

static void record_note(struct combined *all, const struct record *stored,
                        const struct combined_sight *sight, bool is_hidden)
{
    const char *mark = stored->value.size == 0
                           ? NULL
                           : memmem(stored->value.data, stored->value.size, MARK, strlen(MARK));
    if (mark == NULL || stored->offset < sight->from_offset || stored->offset >= sight->to_offset)
        return;
    unsigned long serial = strtoul(mark + strlen(MARK), NULL, 10);
    ASSERT(serial < all->record_count);
    struct combined_record *record = &all->records[serial];
    record->found |= sight->holder;
    if (sight->holder != 0)
        return;
    combined_record_place(all, record, stored->offset);
    record->got |= sight->groups;
    if (sight->groups != 0 && record->log->position_max < stored->offset + 2)
        record->log->position_max = stored->offset + 2; /* A marker may follow. */
    record->is_read = true;
    record->is_hidden = is_hidden;
}

void combined_batches_note(struct combined *all, struct slice bytes, struct combined_sight *sight)
{
    struct batch_header header;
    for (size_t at = 0;
         at < bytes.size &&
         batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE &&
         batch_crc_valid(header.bytes, header.size);
         at += header.size) {
        bool is_hidden = sight->aborted != NULL && client_aborted_has(sight->aborted, &header);
        struct record_walk walk;
        struct record stored;
        (void)record_walk_init(&walk, &header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
        while (record_walk_next(&walk, &stored))
            record_note(all, &stored, sight, is_hidden);
        record_walk_done(&walk);
        sight->end_offset = batch_last_offset(&header) + 1;
        sight->leader_epoch = header.leader_epoch;
    }
}

/* ---- holders ---- */

static void file_search(void *context, const char *path, const uint8_t *bytes, uint64_t size)
{
    /* `topicfs set-aside` also finds a replica that was reassigned while its node was away. */
    bool is_aside = strstr(path, SET_ASIDE_DIRECTORY) != NULL || strstr(path, "-stray/") != NULL;
    const struct cluster_node *node = context;
    const char *suffix = strrchr(path, '.');
    if (bytes == NULL || suffix == NULL || strcmp(suffix, ".log") != 0 || path[1] == '_' ||
        strstr(path, "-delete/") != NULL)
        return;
    struct combined_sight sight = {.to_offset = INT64_MAX,
                                   .holder = is_aside ? HELD_ASIDE : 1U << node->number};
    combined_batches_note(node->cluster->combined, slice_from(bytes, size), &sight);
}

void combined_search(struct combined *all, const struct checkpoint_name *name)
{
    records_for_each(record, all)
    {
        record->found = 0;
    }
    for (uint32_t i = 0; i < COMBINED_NODES; i++)
        simulated_disk_walk(all->cluster->nodes[i].disk, file_search, &all->cluster->nodes[i]);
    combined_bucket_search(all, name);
}

void combined_features_note(struct combined *all)
{
    struct checkpoint_name name;
    combined_search(all, combined_newest(all, false, &name) ? &name : NULL);
    all->features = all->positioned << FEATURE_CLASSIC | (uint32_t)all->is_in_transaction
                                                             << FEATURE_TRANSACTION;
    records_for_each(record, all)
    {
        if (!record->is_live)
            continue;
        bool is_saved = (record->found & HELD_BY_CHECKPOINT) != 0;
        all->features |= (uint32_t)is_saved << FEATURE_BACKUP | (uint32_t)(record->schema_id != 0)
                                                                    << FEATURE_SCHEMAS;
        if ((record->found & HELD_ON_DISKS) != 0)
            continue;
        if (record->log == &all->logs[LOG_TIERED])
            all->features |= 1U << FEATURE_TIERING;
        else if (record->log == &all->logs[LOG_TABLE])
            all->features |= 1U << FEATURE_COMPACTION;
        else if (record->log == &all->logs[LOG_EXPIRING] && !is_saved)
            all->features |= 1U << FEATURE_RETENTION;
    }
}

void combined_holders_note(struct combined *all, const struct checkpoint_name *name)
{
    cluster_say(all->cluster, "combined: it has struck; the checkpoint is %s",
                name == NULL ? "none" : name->text);
    combined_search(all, name);
    records_for_each(record, all)
    {
        record->held = record->found & (HELD_ON_DISKS | HELD_BY_CHECKPOINT);
        record->owed = 0;
    }
    bool is_halted = name != NULL && all->cluster->old_disk.may_fork &&
                     uuid_equals(&name->generation, &all->halted);
    for (int i = 0; i < COMBINED_LOGS; i++) {
        all->logs[i].given_up = is_halted ? HELD_BY_CHECKPOINT : 0;
        all->logs[i].is_reported = is_halted;
        all->logs[i].may_go_back = all->logs[i].is_elected = false;
    }
    /* The manual has transactional producers restarted. */
    all->is_in_transaction = false;
    all->producer_id = -1;
}

/* A power cut may bring a deleted segment back, but the log then still begins behind it. */
static void retention_note(struct combined *all, const struct combined_log *log, const char *detail)
{
    const char *start = strstr(detail, "log_start_offset=");
    ASSERT(start != NULL);
    int64_t offset = strtoll(strchr(start, '=') + 1, NULL, 10);
    records_for_each(record, all)
    {
        record->was_deleted |= record->log == log && record->is_live && record->offset < offset;
    }
}

void cluster_combined_reported(struct combined *all, const char *event, const char *topic,
                               int32_t partition, const char *detail)
{
    /* The backup says that it cannot go on in the generation, and leaves it as it is. */
    bool is_halted =
        all->cluster->old_disk.may_fork && (strstr(detail, "this cluster did not write") != NULL ||
                                            strcmp(event, "backup_generation_unknown") == 0);
    struct checkpoint_name name;
    combined_seen(SEEN_ABORTED, strcmp(event, "transaction_aborted") == 0);
    if (is_halted && combined_newest(all, false, &name))
        all->halted = name.generation;
    for (struct combined_log *log = all->logs; log < all->logs + COMBINED_LOGS; log++) {
        bool names_it = strcmp(topic, log->topic) == 0 &&
                        (strcmp(event, "backup_topic_missing") == 0 ||
                         (strcmp(event, "backup_ahead") == 0 && partition == log->partition));
        log->is_reported |= names_it || is_halted;
        if (strcmp(event, "retention") == 0 && strcmp(topic, log->topic) == 0 &&
            partition == log->partition)
            retention_note(all, log, detail);
        log->given_up |= is_halted ? HELD_BY_CHECKPOINT : 0;
    }
}

void combined_owed_check(struct combined *all, uint32_t holder)
{
    bool has_searched = false;
    records_for_each(record, all)
    {
        if ((record->owed & holder) == 0)
            continue;
        if (!has_searched)
            combined_search(all, NULL);
        struct checkpoint_name name;
        for (const struct simulated_object *object = NULL;
             !has_searched &&
             (object = simulated_store_next(all->store, "/checkpoints/", object)) != NULL;)
            if (checkpoint_key_read(object->key, &name))
                combined_checkpoint_search(all, &name);
        has_searched = true;
        if ((record->found & holder) == 0)
            combined_record_fail(all, record, "has left its log, and is not ",
                                 holder == HELD_ASIDE ? "set aside" : "kept in a checkpoint");
        if (holder == HELD_BY_CHECKPOINT && !record->log->is_reported)
            combined_record_fail(all, record, "is only in the backup, which does not say so", "");
        combined_seen(holder == HELD_ASIDE ? SEEN_SET_ASIDE : SEEN_REPORTED, true);
        record->owed &= ~(uint32_t)HELD_ASIDE;
    }
}

/* ---- comparing ---- */

/* What came behind a record in its log. */
struct sequel {
    uint32_t count;
    bool has_any; /* These were read. */
    bool has_key;
    bool has_transaction;
    bool had_key; /* Whoever held the record held such a successor too. */
};

static struct sequel sequel_of(const struct combined *all, const struct combined_record *record)
{
    struct sequel sequel = {0};
    for (const struct combined_record *later = record + 1; later < all->records + all->record_count;
         later++) {
        if (later->log != record->log || (later->offset >= 0 && later->offset <= record->offset))
            continue;
        sequel.count++;
        sequel.had_key |= later->key == record->key && (record->held & ~later->held) == 0;
        if (!later->is_read)
            continue;
        sequel.has_key |= later->key == record->key;
        /* A record from after the disaster may lie behind the lost ones. */
        if (later->held == HELD_BY_PROMISE && record->held != HELD_BY_PROMISE)
            continue;
        sequel.has_any = true;
        sequel.has_transaction |= later->transaction > record->transaction;
    }
    return sequel;
}

static bool is_cleaned(const struct combined *all, const struct combined_record *record,
                       const struct sequel *sequel)
{
    if (record->log == &all->logs[LOG_TABLE])
        return sequel->has_key ||
               (sequel->had_key && (record->held & ~(uint32_t)HELD_BY_CHECKPOINT) == 0);
    return record->log == &all->logs[LOG_EXPIRING] && record->offset < record->log->start_offset &&
           sequel->count >= COMBINED_RETAINED;
}

/* The metadata has gone back too, so no running node can tell that the record's offset was given,
 * and only the backup can tell that of its id. Whoever still has the record must report it. */
static void fork_note(struct combined_record *record)
{
    struct combined_log *log = record->log;
    if ((record->held & HELD_BY_CHECKPOINT) == 0)
        record->schema_id = 0;
    if (record->got == 0 || record->owed == 0)
        return;
    if (log->reused_to == 0 || log->end_offset < log->reused_from)
        log->reused_from = log->end_offset;
    log->reused_to = log->position_max;
}

static void loss_judge(struct combined *all, struct combined_record *record)
{
    struct sequel sequel = sequel_of(all, record);
    uint32_t held = record->held & ~record->log->given_up;
    if (record->log->may_go_back)
        held &= ~(uint32_t)HELD_BY_CHECKPOINT;
    record->is_live = false;
    combined_seen(SEEN_GAP, record->is_named);
    if (record->is_named || is_cleaned(all, record, &sequel))
        return;
    cluster_say(all->cluster, "combined: record %td at %" PRId64 " of %s-%d is lost, holders %#x",
                record - all->records, record->offset, record->log->topic, record->log->partition,
                record->held);
    if (sequel.has_any)
        combined_record_fail(all, record, "is missing before the log's end", "");
    if ((held & ~all->away) != 0)
        combined_record_fail(all, record, "is given up without an order", "");
    bool is_cut = held != 0 || (record->log->is_elected && (record->held & all->away) != 0);
    is_cut &= !record->was_deleted || sequel.count < COMBINED_RETAINED;
    record->owed = (record->held & HELD_BY_CHECKPOINT) | (is_cut ? HELD_ASIDE : 0);
    combined_seen(record->held == 0 ? SEEN_DESTROYED : SEEN_GIVEN_UP,
                  (record->held & ~record->log->given_up) == 0);
    combined_seen(SEEN_READ_LOST, record->got != 0);
    combined_seen(SEEN_SCHEMA_LOST, record->schema_id != 0);
    if (record->log->may_go_back && all->cluster->old_disk.may_fork)
        fork_note(record);
}

/* A later transaction in the log proves that the marker has survived. */
static void fate_judge(struct combined *all, struct combined_record *record)
{
    enum combined_fate fate = record->is_hidden ? ENDS_ABORTED : ENDS_COMMITTED;
    if (record->fate != ENDS_UNKNOWN && record->fate != fate &&
        (record->fate == ENDS_ABORTED || record->held == HELD_BY_PROMISE ||
         record->transaction == 0 || sequel_of(all, record).has_transaction))
        combined_record_fail(
            all, record,
            record->is_hidden ? "was committed, and is hidden" : "was aborted, and is shown", "");
    record->fate = fate == record->fate ? fate : ENDS_UNKNOWN;
}

void combined_compare(struct combined *all)
{
    int64_t since_ms = cluster_now_ms(all->cluster);
    combined_await_service(all);
    (void)combined_transaction_end(all);
    records_for_each(record, all)
    {
        record->is_read = false;
    }
    for (struct combined_log *log = all->logs; log < all->logs + COMBINED_LOGS; log++) {
        struct combined_reading reading = {.offset = 0};
        while (combined_log_is_there(all, log) &&
               (!combined_read(all, log, &reading) || reading.offset < log->end_offset)) {
            combined_wait(all, since_ms, "a log cannot be read to its end");
            combined_operate(all);
            combined_await_service(all);
        }
        cluster_say(all->cluster, "combined: %s-%d has %" PRId64 " to %" PRId64, log->topic,
                    log->partition, log->start_offset, reading.offset);
    }
    records_for_each(record, all)
    {
        if (record->log->is_away)
            continue;
        if (record->is_read)
            fate_judge(all, record);
        else if (record->is_live)
            loss_judge(all, record);
        combined_seen(SEEN_FROM_BUCKET, record->is_read && record->held == HELD_BY_CHECKPOINT &&
                                            !record->log->is_tiered &&
                                            all->cluster->predecessors == 0);
        record->is_named = false;
        record->held = HELD_BY_PROMISE;
    }
}
