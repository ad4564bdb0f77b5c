/* SPDX-License-Identifier: Apache-2.0 */
/* A file of sorted fixed-size entries, big-endian, that lead into a segment: what the offset, time
 * and line index share.
 *
 *   | entry | entry | ... | entry |   in the file      + entries pending in memory
 *
 * New entries wait in memory until a flush appends them by one write; one is due when
 * SPARSE_INDEX_PENDING_MAX wait. The file is opened when first needed and never preallocated. A key
 * is a big-endian integer at a fixed place of the entry that never falls from one entry to the
 * next. Inside the monitor, but for sparse_flush_run. */
#ifndef BROKER_LOG_SPARSE_INDEX_H
#define BROKER_LOG_SPARSE_INDEX_H

#include "log/check/sum.h"
#include "log/file_name.h"

enum { SPARSE_INDEX_PENDING_MAX = 64, SPARSE_INDEX_ENTRY_BYTES_MAX = 16 };

/* Which integer of an entry is compared: 4 or 8 bytes at `at`. */
struct sparse_key {
    uint8_t at;
    uint8_t bytes;
};

struct sparse_index {
    const char *suffix;
    struct storage_file *file; /* NULL while closed. */
    uint8_t *pending;          /* Entries not in the file yet; NULL while there are none. */
    uint32_t file_count;       /* Entries in the file; valid once loaded. */
    uint32_t pending_count;
    uint32_t pending_capacity;
    uint8_t entry_bytes;
    bool loaded; /* file_count and last are known. */
    bool unsynced;
    bool used;      /* Since the last sparse_index_rest. */
    struct sum sum; /* Of all entries. A search does without a file that has failed its check. */
    uint8_t last[SPARSE_INDEX_ENTRY_BYTES_MAX];
};

/* No I/O. The suffix is static. */
void sparse_index_init(struct sparse_index *index, const char *suffix, uint8_t entry_bytes);

/* Drops what is pending and closes the file. */
void sparse_index_done(struct sparse_index *index);

/* Makes the file, empty, whatever was there. */
enum error sparse_index_create(struct sparse_index *index, const struct file_place *place);

/* Reads the size and the last entry; nothing when loaded. NOT_FOUND without a file, MALFORMED when
 * the size is not a multiple of the entry size (an unclean Kafka's preallocated file may be so). */
enum error sparse_index_load(struct sparse_index *index, const struct file_place *place);

/* Keeps the file's first `file_count` entries, and adds the `later` ones in memory. The sum is then
 * unknown. NOT_FOUND; MALFORMED if the file has fewer. */
enum error sparse_index_resume(struct sparse_index *index, const struct file_place *place,
                               uint32_t file_count, struct slice later);

uint32_t sparse_index_count(const struct sparse_index *index);

/* False while the index is not loaded. */
static inline bool sparse_index_is_empty(const struct sparse_index *index)
{
    return index->loaded && sparse_index_count(index) == 0;
}

/* Reads the first entry, without a check of the file. Loads. */
enum error sparse_index_first(struct sparse_index *index, const struct file_place *place,
                              uint8_t *ret_entry, bool *ret_found);

/* The last entry, pending or not; NULL when there is none. Loaded only. */
const uint8_t *sparse_index_last(const struct sparse_index *index);

/* Makes room for `count` more entries, so that sparse_index_append cannot fail. Loads. */
enum error sparse_index_reserve(struct sparse_index *index, const struct file_place *place,
                                uint32_t count);
void sparse_index_append(struct sparse_index *index, const uint8_t *entry);

/* Finds the last entry whose key is <= target; *ret_found is false when there is none. Loads. */
enum error sparse_index_floor(struct sparse_index *index, const struct file_place *place,
                              struct sparse_key key, int64_t target, uint8_t *ret_entry,
                              bool *ret_found);

/* Reads the whole file, and sets sum.state. An error is the disk's or memory's. */
enum error sparse_index_check(struct sparse_index *index, const struct file_place *place);

/* A hash of the number of entries and of the last one. Loaded only. */
uint32_t sparse_index_end_sum(const struct sparse_index *index);

/* Drops the entries whose key is >= limit. */
enum error sparse_index_truncate(struct sparse_index *index, const struct file_place *place,
                                 struct sparse_key key, int64_t limit);

/* Appends what is pending to the file. */
enum error sparse_index_flush(struct sparse_index *index, const struct file_place *place);

static inline bool sparse_index_flush_due(const struct sparse_index *index)
{
    return index->pending_count >= SPARSE_INDEX_PENDING_MAX;
}

/* The same in three steps, of which the second runs in any thread: until the third the index is
 * only looked at. */
struct sparse_flush {
    const char *suffix;
    const uint8_t *entries; /* Borrowed from the index. */
    uint64_t at;
    size_t size;
    uint32_t count; /* 0: nothing is pending, or it could not be written. */
};
void sparse_flush_begin(const struct sparse_index *index, struct sparse_flush *ret_flush);
enum error sparse_flush_run(struct sparse_flush *flush, const struct file_place *place);
void sparse_flush_end(struct sparse_index *index, const struct sparse_flush *flush);

/* Flushes and syncs what was written since it was opened. Blocks for the disk. */
enum error sparse_index_sync(struct sparse_index *index, const struct file_place *place);

/* Closes the file when it was not used since the last call. */
void sparse_index_rest(struct sparse_index *index);

int64_t sparse_key_read(struct sparse_key key, const uint8_t *entry);

#endif
