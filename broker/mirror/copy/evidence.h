/* SPDX-License-Identifier: Apache-2.0 */
/* What the batches of a copy and of its source prove, when each side has compacted by itself. A run
 * is a slice of whole batches in the order of their offsets. One thread at a time. */
#ifndef BROKER_MIRROR_COPY_EVIDENCE_H
#define BROKER_MIRROR_COPY_EVIDENCE_H

#include "log/key_map.h"
#include "record/batch.h"
#include "record/codec.h"

/* ---- records that both sides have (overlap.c) ---- */

/* Takes the first batch off a run. False: no whole batch is left. */
static inline bool run_next(struct slice *run, struct batch_header *ret_header)
{
    if (run->size < BATCH_HEADER_BYTES ||
        batch_header_read(run->data, run->size, ret_header) != ERROR_NONE)
        return false;
    *run = slice_from(run->data + ret_header->size, run->size - ret_header->size);
    return true;
}

/* Whether the headers alone prove that two batches hold the same records. */
bool batches_are_identical(const struct batch_header *own, const struct batch_header *theirs);

struct overlap {
    int64_t agreed;  /* Behind the last batch with a common record; -1: there is none. */
    int64_t differs; /* The first own batch that the source contradicts; -1: there is none. */
};

/* Compares the own batches that begin below `limit`, up to the first contradiction. A batch that is
 * missing, empty or unreadable on one side counts for nothing. OUT_OF_MEMORY. */
enum error overlap_find(struct slice own, struct slice theirs, int64_t limit,
                        struct codec_context *codecs, struct overlap *ret_overlap);

/* ---- records that only one side has (tally.c) ---- */

/* Compaction explains a missing record only if its key has a newer one. A tally holds each key's
 * newest committed record on both sides below `limit`, until one at or above `limit` settles it. */
struct tally;

struct tally_options {
    int64_t limit;
    uint32_t keys_max;
    uint32_t share, share_count; /* Only the keys of this share count. */
    bool is_compacted;           /* Otherwise a record without a key must not be missing either. */
    struct key_hash seed;
};

enum tally_side { TALLY_OWN, TALLY_SOURCE };

/* In the order of their weight. */
enum tally_result {
    TALLY_AGREES,
    TALLY_DELETES, /* One side has deleted a key, and no record of it was seen on the other. */
    TALLY_KEEPS, /* The copy has a key that the source lacks, perhaps after a tombstone's expiry. */
    TALLY_DIFFERS,   /* The source has a value that the copy lacks. */
    TALLY_UNREADABLE /* One of the last three, but a batch that might explain it was unreadable. */
};

struct tally *tally_new(const struct tally_options *options);
/* Accepts NULL. */
void tally_free(struct tally *tally);

/* Counts the records of a run from `from` up to `until`. For each range of offsets the own side
 * comes first. TOO_LARGE: more than `keys_max` keys. OUT_OF_MEMORY. */
enum error tally_add(struct tally *tally, enum tally_side side, struct slice run, int64_t from,
                     int64_t until, struct codec_context *codecs);

/* From now on no key is added. Earlier offsets may follow, to look for the deleted keys. */
void tally_close(struct tally *tally);

/* Whether a newer record has explained every key so far. */
bool tally_is_settled(const struct tally *tally);
enum tally_result tally_result(const struct tally *tally);

#endif
