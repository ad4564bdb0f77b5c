/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a copy and its source side by side, in the order of their offsets. The comparison fetches
 * the source's batches. In each round a pool thread reads the own ones, and weighs both. */
#ifndef BROKER_MIRROR_COPY_SCAN_H
#define BROKER_MIRROR_COPY_SCAN_H

#include "mirror/copy/copying.h"
#include "mirror/copy/evidence.h"

enum { SCAN_BYTES = 1 << 20 };

struct scan {
    struct copying *copying;
    int64_t from, position; /* The offsets between these have been read. */
    int64_t limit;          /* Of a search for common records. */
    struct tally *tally;    /* NULL: it is such a search. */
    struct tally_options options;
    enum { SCAN_READS, SCAN_CONFIRMS_END, SCAN_LOOKS_BACK } stage; /* Of a tally. */

    struct buffer *theirs; /* NULL: the source has no batch below `theirs_end`. */
    int64_t theirs_end;

    /* During a round the pool thread owns all but `is_running`. */
    bool is_running;
    struct work work;
    struct log_slice own;
    struct overlap overlap; /* The results of the round. */
    enum tally_result result;
    bool is_complete;    /* The tally needs no further record. */
    int64_t last_offset; /* The tally is complete there at the latest. */
    enum error error;
    void (*done)(struct scan *scan);
};

struct scan *scan_new(struct copying *copying, int64_t from, void (*done)(struct scan *scan));
/* Accepts NULL. Not during a round. */
void scan_free(struct scan *scan);

/* Goes back or forward to `offset`, and forgets the source's batches. */
void scan_seek(struct scan *scan, int64_t offset);
/* Copies the source's batches from the position on. Without any, it has none below `end`. */
enum error scan_take(struct scan *scan, const struct partition_batches *batches, int64_t end);

static inline bool scan_needs_source(const struct scan *scan)
{
    return scan->position >= scan->theirs_end;
}

/* Makes the copying busy until `done`. PENDING: the copying's lookup waits. */
enum error scan_round(struct scan *scan);

#endif
