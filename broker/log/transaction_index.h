/* SPDX-License-Identifier: Apache-2.0 */
/* The aborted transactions whose marker lies in a segment, in marker order (Kafka:
 * TransactionIndex, AbortedTxn). They go to the file before entries of the line index do, and when
 * the segment is sealed. They stay in memory, packed, so the file is read only at the opening.
 *
 *   .txnindex  | int16 version 0 | int64 producer id | int64 first offset | int64 last offset
 *              | int64 last stable offset |  = 34 bytes an entry
 *
 * Inside the monitor, but for transaction_flush_run. */
#ifndef BROKER_LOG_TRANSACTION_INDEX_H
#define BROKER_LOG_TRANSACTION_INDEX_H

#include "log/file_name.h"
#include "log/packed_table.h"

enum { TRANSACTION_ENTRY_BYTES = 34 };

#define TRANSACTION_INDEX_SUFFIX ".txnindex"

struct transaction_entry {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* Of the abort marker. */
    int64_t last_stable_offset;
};

struct transaction_index {
    struct packed_table entries; /* By last_offset. A look-up's copy has only their count. */
    const char *suffix;          /* Of the file; NULL: TRANSACTION_INDEX_SUFFIX. */
    uint32_t count;
    uint32_t file_count; /* So many of them are in the file. */
    uint32_t sum;        /* Of all entries: see sum.h. */
    bool is_stale;       /* The file may hold others, and is written anew. */
    bool has_failed;     /* The file has failed a check. */
};

void transaction_index_done(struct transaction_index *index);

/* Forgets all entries, to take them from the batches again. The file stays until then: a power cut
 * may bring back the index that says that the segment is sealed. */
void transaction_index_reset(struct transaction_index *index);

/* Replaces what is in memory by the file; a file that is not there is empty. MALFORMED when it is
 * no whole number of sound entries. */
enum error transaction_index_load(struct transaction_index *index, const struct file_place *place);

/* Loads only the file's first `count` entries. MALFORMED also if it has fewer. */
enum error transaction_index_resume(struct transaction_index *index, const struct file_place *place,
                                    uint32_t count);

/* Compares the file with the counts and the sum, and sets has_failed (blocks). */
enum error transaction_index_check(struct transaction_index *index, const struct file_place *place);
/* Writes a file anew that has failed (blocks). */
enum error transaction_index_rewrite(struct transaction_index *index,
                                     const struct file_place *place);

/* Room for `count` more. */
enum error transaction_index_reserve(struct transaction_index *index, uint32_t count);
/* Room is reserved; the marker lies behind all others. */
void transaction_index_append(struct transaction_index *index,
                              const struct transaction_entry *entry);

/* Both at once. */
enum error transaction_index_add(struct transaction_index *index,
                                 const struct transaction_entry *entry);

/* Makes an empty index a copy of one whose file becomes its own. */
enum error transaction_index_copy(struct transaction_index *index,
                                  const struct transaction_index *from);

struct transaction_entry transaction_index_at(const struct transaction_index *index, uint32_t at);

/* An entry's part of the sum. */
uint32_t transaction_entry_term(const struct transaction_entry *entry);

/* The first entry whose marker is at `offset` or above; count: none. */
uint32_t transaction_index_find(const struct transaction_index *index, int64_t offset);

/* An entry at or behind `at`. None of those that it skips begins below `offset`. */
uint32_t transaction_index_skip(const struct transaction_index *index, uint32_t at, int64_t offset);

/* Drops the entries whose marker is at `offset` or above, from the file too (blocks). */
enum error transaction_index_truncate(struct transaction_index *index,
                                      const struct file_place *place, int64_t offset);

/* Writes and syncs what is not in the file, in three steps, of which the second runs in any thread:
 * until the third the index is only looked at. A segment whose line index ends where its .log file
 * does is trusted without a scan, so this file must be on stable storage before any entry there. */
struct transaction_flush {
    const struct transaction_index *index; /* Borrowed. */
    uint32_t first;
    uint32_t count;
    bool is_due; /* False also when it could not be written. */
};
/* Whether so many entries wait that they are written without waiting for the line index. */
bool transaction_flush_is_urgent(const struct transaction_index *index);
void transaction_flush_begin(const struct transaction_index *index,
                             struct transaction_flush *ret_flush);
enum error transaction_flush_run(struct transaction_flush *flush, const struct file_place *place);
void transaction_flush_end(struct transaction_index *index, const struct transaction_flush *flush);

#endif
