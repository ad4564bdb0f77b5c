/* SPDX-License-Identifier: Apache-2.0 */
/* How a log finds stored bytes that are lost or changed, and how it gets rid of the damage.
 *
 *   log_open compares the files with the list of segments --> holes: log_damage
 *   a read or log_segment_check fails --> the watcher --> log_verify --> an index is rebuilt, or
 *                                                              '--> log_damage_remember
 *
 * A read of damaged records fails with CORRUPT_MESSAGE, whether the damage is known or not. The
 * records before and behind it stay readable. Damage moves neither the start nor the end. */
#ifndef BROKER_LOG_CHECK_DAMAGE_H
#define BROKER_LOG_CHECK_DAMAGE_H

#include "log/log.h"

/* The first hole that ends above `offset`; offset -1: none. Only log_open makes holes. A hole
 * begins with the oldest transaction whose abort marker it may have taken. */
struct log_damage log_damage_from(const struct log *log, int64_t offset);

/* Whether a transaction is open whose marker may lie in a hole. A read of committed records then
 * fails at the stable offset, because that is not their end. */
bool log_damage_holds_stable(const struct log *log);

/* A log with holes refuses appends, unless its owner allows them here. */
void log_damage_tolerate(struct log *log, bool tolerates);

/* `suspects` runs inside the monitor, from within a call that takes a lookup, and must not use the
 * log. Its task is to schedule log_verify for that offset. */
void log_watch(struct log *log, void (*suspects)(void *context, int64_t offset), void *context);

/* The same for calls without a lookup: ask after the opening and after a loan. -1: no suspicion. */
int64_t log_suspicion_take(struct log *log);

/* How many derived files have failed their check and were rebuilt since the last call. */
uint32_t log_rebuilt_take(struct log *log);

/* The list of segments has a second copy of the last rewind that a mirrored log has followed,
 * because losing that would cut the log. Raises it to `epoch`, and returns it (blocks). */
int32_t log_rewind_keep(struct log *log, int32_t epoch);

enum log_check_depth {
    LOG_CHECK_SIZES, /* The files are there and have their sizes. */
    LOG_CHECK_SUMS,  /* Also the checksums of the indexes and of the batch headers. */
};

/* Checks the files of the segment that holds `offset`, but not its records, which log_read checks.
 * A finding goes to the watcher. *ret_next is the base of the next segment; -1: there is none. */
enum error log_segment_check(struct log *log, int64_t offset, enum log_check_depth depth,
                             struct log_lookup *lookup, int64_t *ret_next);

/* log_read without its check, for callers that check the batches themselves. */
enum error log_slice_find(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                          enum log_read_limit limit, struct log_lookup *lookup,
                          struct log_slice *ret_slice);

/* That check, also for the slice of a text location. It may shorten the slice to whole batches, and
 * releases it after an error. With a lookup, another reader's check of the last seconds counts. */
enum error log_slice_check(struct log *log, struct log_lookup *lookup, struct log_slice *slice);
/* The same without other readers' checks, for a caller who looks for damage. */
enum error log_slice_check_anew(struct log *log, struct log_lookup *lookup,
                                struct log_slice *slice);

/* The offsets and the epoch that a slice's batches must have. A batch's CRC covers neither. */
struct log_places {
    int64_t offset;     /* The next batch begins here at the earliest. */
    int64_t end_offset; /* All end before this. */
    int32_t epoch;
    bool is_exact; /* Each begins right at `offset`, and has `epoch`. */
};

/* In place of log_slice_check, for a reader that copies the batches and checks their CRCs anyway.
 * It must also give each header to log_places_take. Releases the slice after an error. */
enum error log_slice_hand_over(struct log *log, struct log_lookup *lookup, struct log_slice *slice,
                               struct log_places *ret_places);

/* Any thread. False: the reader must stop before this batch, and ask for it anew. If it was the
 * first, only log_slice_check_anew can tell whether it is damaged. */
bool log_places_take(struct log_places *places, const struct batch_header *header);

/* Whether each batch must begin at the offset behind the last: for a reader with its own checks. */
bool log_slice_is_dense(const struct log_slice *slice);

enum { LOG_PATCH_MISSING_MAX = 16 };

struct log_missing {
    int64_t offset;
    int64_t end_offset;
};

/* Replaces the damaged offsets from `offset` up to `end_offset`. */
struct log_patch {
    int64_t offset;
    int64_t end_offset;
    /* A file in the same storage with another replica's batches for these offsets, back to back.
     * NULL accepts the loss: empty batches then keep the offsets. */
    const char *path;
    /* No replica has the batches of these ranges, so they stay holes. They ascend, and do not
     * touch. */
    struct log_missing missing[LOG_PATCH_MISSING_MAX];
    uint32_t missing_count;
    bool may_have_gaps;    /* One of the logs is compacted, or has lost these records before. */
    bool has_transactions; /* Among the batches. */
    int64_t purged_offset; /* Of the sources: see log/purges.h. */
    /* The log must equal that replica's. A loss that it has accepted may have taken earlier
     * records of a transaction too, so behind an open one it is refused with CORRUPT_MESSAGE. */
    bool is_from_replica;
};

/* Rewrites the holes of a closed log that lie within the patch, on stable storage (blocks). That
 * includes remembered damage. The log must have no entries in the journal, as after
 * log_damage_remember. A crash leaves each segment as it was, or patched. */
enum error log_patch(const struct log_open_options *options, const struct log_patch *patch,
                     struct failure *failure);

#endif
