/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a repair which offsets of a log have no record, and whether damage or compaction took it.
 */
#ifndef BROKER_LOG_REPAIR_LOG_GAPS_H
#define BROKER_LOG_REPAIR_LOG_GAPS_H

#include "log/check/damage.h"
#include "record/batch.h"

/* The first offset from `from` up to `to` whose batch is lost; -1: none. Unlike log_damage_from, it
 * leaves out the sound batches that a hole puts in doubt. */
int64_t log_hole_first(const struct log *log, int64_t from, int64_t to);

/* The first lost offset from `from` on that the patch brings back; -1: none. */
int64_t log_patch_first(const struct log *log, const struct log_patch *patch, int64_t from);

/* Whether a patch has made this empty batch. Its offsets may span several batches of another log.
 */
bool log_batch_is_stand_in(const struct batch_header *header);

/* A search for removed records with offsets from `from` up to `to`. */
struct gap_search {
    int64_t from, to;
    bool is_found;
};

/* Takes the next batch. `expected` is the offset behind the last one. */
void gap_search_add(struct gap_search *search, int64_t expected, const struct batch_header *header);

/* Searches the log's batch headers (blocks). It steps over holes, and over the batch at `damage`,
 * which may be no hole yet. */
enum error log_gaps_search(struct log *log, const struct log_damage *damage,
                           struct gap_search *search);

/* The batches in `file` are to fill `hole` from `offset` on. */
struct log_splice {
    const struct log_damage *hole;
    int64_t offset;
    struct storage_file *file;
    uint64_t size;
};

/* Whether the log would then have a transaction that begins below `below`, and has no marker
 * (blocks). False if another hole may have that marker. */
enum error log_splice_leaves_open(struct log *log, const struct log_splice *splice, int64_t below,
                                  bool *ret_is_open);

#endif
