/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the keys whose newest value differs between a copy and its source. Compaction also removes
 * aborted records, so a transaction's records count only at its commit marker. */
#include "mirror/copy/evidence.h"

#include "base/array.h"
#include "base/table.h"
#include "record/walk.h"

enum { WAITING_PER_KEY = 4 };

struct version {
    int64_t offset; /* -1: none. */
    bool has_value; /* False: a tombstone. */
};

struct tallied_key {
    UT_hash_handle hh;
    struct key_hash hash;
    struct version newest[2]; /* By side. */
    bool is_settled;
    /* Its last record that waits for a marker: a transaction keeps one record of a key. */
    uint32_t place;
    uint64_t serial;
};

struct waiting_record {
    struct tallied_key *key;
    struct version version;
};

struct open_transaction {
    UT_hash_handle hh;
    int64_t producer_id;
    uint64_t serial;
    struct waiting_record *records;
    uint32_t count, capacity;
};

struct tally {
    struct tally_options options;
    struct tallied_key *keys;
    struct open_transaction *open[2]; /* By side. */
    uint32_t unsettled_count, waiting_count;
    uint64_t serial;
    bool is_closed, has_unreadable;
};

struct tally *tally_new(const struct tally_options *options)
{
    struct tally *tally = memory_new(sizeof *tally);
    tally->options = *options;
    return tally;
}

static void key_note(struct tally *tally, struct tallied_key *key, enum tally_side side,
                     struct version version)
{
    if (version.offset >= tally->options.limit) {
        tally->unsettled_count -= !key->is_settled;
        key->is_settled = true;
    } else if (version.offset > key->newest[side].offset) {
        key->newest[side] = version;
    }
}

/* ---- transactions ---- */

static void transaction_end(struct tally *tally, enum tally_side side, int64_t producer_id,
                            bool commits)
{
    struct open_transaction *open;
    HASH_FIND(hh, tally->open[side], &producer_id, sizeof producer_id, open);
    if (open == NULL)
        return;
    for (uint32_t i = 0; commits && i < open->count; i++)
        key_note(tally, open->records[i].key, side, open->records[i].version);
    tally->waiting_count -= open->count;
    HASH_DEL(tally->open[side], open);
    memory_free(open->records);
    memory_free(open);
}

static void transactions_drop(struct tally *tally)
{
    for (enum tally_side side = TALLY_OWN; side <= TALLY_SOURCE; side++)
        while (tally->open[side] != NULL)
            transaction_end(tally, side, tally->open[side]->producer_id, false);
}

/* NULL: out of memory. */
static struct open_transaction *transaction_of(struct tally *tally, enum tally_side side,
                                               int64_t producer_id)
{
    struct open_transaction *open;
    HASH_FIND(hh, tally->open[side], &producer_id, sizeof producer_id, open);
    if (open != NULL)
        return open;
    open = memory_new(sizeof *open);
    open->producer_id = producer_id;
    open->serial = ++tally->serial;
    HASH_ADD(hh, tally->open[side], producer_id, sizeof producer_id, open);
    if (open->hh.tbl != NULL)
        return open;
    memory_free(open);
    return NULL;
}

static enum error record_defer(struct tally *tally, enum tally_side side, int64_t producer_id,
                               struct waiting_record record)
{
    struct open_transaction *open = transaction_of(tally, side, producer_id);
    if (open == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (record.key->serial == open->serial) {
        open->records[record.key->place] = record;
        return ERROR_NONE;
    }
    if (tally->waiting_count / WAITING_PER_KEY >= tally->options.keys_max)
        return ERROR_TOO_LARGE;
    if (!array_room(open->records, open->capacity, open->count, 1))
        return ERROR_OUT_OF_MEMORY;
    record.key->serial = open->serial;
    record.key->place = open->count;
    open->records[open->count++] = record;
    tally->waiting_count++;
    return ERROR_NONE;
}

static void marker_add(struct tally *tally, enum tally_side side, int64_t producer_id,
                       const struct record *record)
{
    struct control_record control;
    if (control_record_read(record, &control) != ERROR_NONE || !control.is_transaction_end)
        return;
    transaction_end(tally, side, producer_id, control.is_commit);
    if (side == TALLY_SOURCE && record->offset >= tally->options.limit) /* Not copied yet. */
        transaction_end(tally, TALLY_OWN, producer_id, control.is_commit);
}

/* ---- records ---- */

/* *ret_key is NULL if the record does not count. */
static enum error key_find(struct tally *tally, const struct record *record,
                           struct tallied_key **ret_key)
{
    const struct tally_options *options = &tally->options;
    struct tallied_key *key;
    *ret_key = NULL;
    if (slice_is_null(record->key) && options->is_compacted) /* Kafka's cleaner drops it. */
        return ERROR_NONE;
    struct key_hash hash = slice_is_null(record->key)
                               ? (struct key_hash){.low = (uint64_t)record->offset}
                               : key_hash_of(options->seed, record->key);
    if (hash.low % options->share_count != options->share)
        return ERROR_NONE;
    unsigned bucket = (unsigned)(hash.high ^ hash.low);
    HASH_FIND_BYHASHVALUE(hh, tally->keys, &hash, sizeof hash, bucket, key);
    if (key != NULL || tally->is_closed || record->offset >= options->limit) {
        *ret_key = key != NULL && !key->is_settled ? key : NULL;
        return ERROR_NONE;
    }
    if (HASH_COUNT(tally->keys) >= options->keys_max)
        return ERROR_TOO_LARGE;
    key = memory_new(sizeof *key);
    *key = (struct tallied_key){.hash = hash, .newest = {{.offset = -1}, {.offset = -1}}};
    HASH_ADD_BYHASHVALUE(hh, tally->keys, hash, sizeof hash, bucket, key);
    if (key->hh.tbl == NULL) {
        memory_free(key);
        return ERROR_OUT_OF_MEMORY;
    }
    tally->unsettled_count++;
    *ret_key = key;
    return ERROR_NONE;
}

static enum error record_add(struct tally *tally, enum tally_side side,
                             const struct batch_header *header, const struct record *record)
{
    struct waiting_record found = {
        .version = {record->offset, !slice_is_null(record->value) || slice_is_null(record->key)}};
    if (batch_is_control(header)) {
        marker_add(tally, side, header->producer_id, record);
        return ERROR_NONE;
    }
    enum error error = key_find(tally, record, &found.key);
    if (found.key == NULL)
        return error;
    if (batch_is_transactional(header))
        return record_defer(tally, side, header->producer_id, found);
    key_note(tally, found.key, side, found.version);
    return ERROR_NONE;
}

enum error tally_add(struct tally *tally, enum tally_side side, struct slice run, int64_t from,
                     int64_t until, struct codec_context *codecs)
{
    enum error error = ERROR_NONE;
    struct batch_header header;
    while (error == ERROR_NONE && run_next(&run, &header) && header.base_offset < until) {
        struct record_walk walk;
        struct record record;
        if (batch_last_offset(&header) < from || header.record_count == 0)
            continue;
        /* After an error the walk is over, and keeps the error. */
        (void)record_walk_init(&walk, &header, codecs, CODEC_DECOMPRESSED_BYTES_MAX);
        while (error == ERROR_NONE && record_walk_next(&walk, &record))
            if (record.offset >= from && record.offset < until)
                error = record_add(tally, side, &header, &record);
        if (walk.error == ERROR_OUT_OF_MEMORY)
            error = walk.error;
        tally->has_unreadable = tally->has_unreadable || walk.error != ERROR_NONE;
        record_walk_done(&walk);
    }
    return error;
}

/* ---- results ---- */

void tally_close(struct tally *tally)
{
    transactions_drop(tally);
    tally->is_closed = true;
}

bool tally_is_settled(const struct tally *tally)
{
    return tally->unsettled_count == 0;
}

static enum tally_result key_result(const struct tally *tally, const struct tallied_key *key)
{
    const struct version *own = &key->newest[TALLY_OWN], *theirs = &key->newest[TALLY_SOURCE];
    if (key->is_settled || own->offset == theirs->offset)
        return TALLY_AGREES;
    if (theirs->has_value)
        return TALLY_DIFFERS;
    if (own->has_value)
        return TALLY_KEEPS;
    return tally->is_closed ? TALLY_AGREES : TALLY_DELETES;
}

enum tally_result tally_result(const struct tally *tally)
{
    enum tally_result result = TALLY_AGREES;
    for (const struct tallied_key *key = tally->keys; key != NULL; key = key->hh.next)
        if (key_result(tally, key) > result)
            result = key_result(tally, key);
    return result != TALLY_AGREES && tally->has_unreadable ? TALLY_UNREADABLE : result;
}

void tally_free(struct tally *tally)
{
    if (tally == NULL)
        return;
    transactions_drop(tally);
    struct tallied_key *key = tally->keys;
    HASH_CLEAR(hh, tally->keys);
    while (key != NULL) {
        struct tallied_key *next = key->hh.next;
        memory_free(key);
        key = next;
    }
    memory_free(tally);
}
