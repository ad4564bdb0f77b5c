/* SPDX-License-Identifier: Apache-2.0 */
/* The latest record of each key in each partition of one topic, as a log-structured merge tree.
 *
 *   records --> rows in memory --> runs in the cache <-- the manifest names them, and says how
 *                                   '--> merged           far they reach in each partition
 *
 * One thread at a time, outside the monitor except where said. An error loses no row. STALE: a file
 * is damaged or gone, so clear the store. `failure` has the cache's reason. */
#ifndef FS_KEY_STORE_H
#define FS_KEY_STORE_H

#include "client/place.h"
#include "fs/formats/listing.h"
#include "fs/kinds/keys/key_name.h"
#include "fs/kinds/keys/key_run.h"
#include "record/record.h"

enum { KEY_RUNS_MAX = 48 };

/* How far the store reaches in one partition, as it lies in the manifest. */
struct key_reach {
    int64_t start_offset;   /* Rows below it do not count. */
    int64_t offset;         /* The next record. */
    int64_t last_end;       /* Behind the last record; 0: there was none. */
    uint64_t last_mark;     /* That record's key_record_mark. */
    int64_t checked_ms;     /* Wall clock: no tombstone had been missed by then. */
    int64_t checked_offset; /* `offset` at that time. */
    struct client_place place;
    uint32_t has_gap; /* Offsets without a record were passed since then. */
    uint16_t has_transactions;
    uint16_t is_doubted; /* A gap may hide a tombstone, so the log has to confirm each value. */
};

/* Zero it, and set the first four. */
struct key_store {
    struct derived_cache *cache;
    struct uuid topic_id;
    uint64_t last_id;       /* Random: other stores of the topic may use the same cache. */
    size_t memory_bytes;    /* So many bytes of rows become a run. */
    atomic_bool is_stopped; /* Any thread: merges and walks end with INTERRUPTED. */
    struct failure failure;

    struct key_reach *reaches;
    uint32_t partition_count;
    struct key_rows ahead;  /* The owner's rows beyond the reach. They are never saved. */
    uint64_t unsaved_bytes; /* About so much of the log was added since the last save. */

    struct key_rows fresh;
    struct key_run runs[KEY_RUNS_MAX]; /* The oldest comes first. */
    uint32_t run_count;
    uint64_t run_bytes, merged_bytes, value_room;
};

/* These two also inside the monitor. */
enum error key_store_grow(struct key_store *store, uint32_t partition_count);
void key_store_done(struct key_store *store);

/* Fills an empty store from the cache. It stays empty if any file is missing or damaged. */
void key_store_load(struct key_store *store);
enum error key_store_save(struct key_store *store);
/* Forgets all rows, and removes their files. */
void key_store_clear(struct key_store *store);

/* Takes the next record of a partition, with or without a key. */
enum error key_store_add(struct key_store *store, int32_t partition, const struct record *record);

/* Tells whether a log still has the same record at an offset. */
uint64_t key_record_mark(const struct record *record);

/* A zeroed one is empty. */
struct key_found {
    struct text key;
    struct key_version *versions; /* The last record in each partition that has one. */
    uint32_t version_count;
    struct key_version latest; /* The one with the highest timestamp. */
    bool has_bytes;            /* The index had its value. */
    struct text value;
    bool has_headers;
    struct text headers; /* Empty if the index lacks them. */
    bool is_doubted;     /* See key_reach. */
};

/* `name` has to pass key_name_read. `found` is empty before, and the caller frees it. */
enum error key_store_find(struct key_store *store, const char *name, struct key_found *found);
void key_found_done(struct key_found *found);

static inline bool key_found_has_value(const struct key_found *found)
{
    return found->version_count > 0 && found->latest.size >= 0;
}

/* Adds up to `count` names of keys with a value, whose positions lie behind `after`. */
enum error key_store_list(struct key_store *store, uint64_t after, uint32_t count,
                          struct listing *listing);

/* An empty text has no bytes, but stands for an empty key or value and not for a null one. */
static inline struct slice key_bytes(const struct text *text)
{
    return text->size == 0 ? SLICE_EMPTY : slice_from(text->bytes, text->size);
}

#endif
