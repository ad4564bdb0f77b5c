/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the batches that a copy and its source both have. Compaction removes records from a
 * batch, but keeps its offsets, its leader epoch and its producer. */
#include "mirror/copy/evidence.h"

#include "catalog/restoring.h"
#include "record/walk.h"

enum verdict { VERDICT_NONE, VERDICT_SAME, VERDICT_DIFFERS };

static bool headers_match(const struct batch_header *own, const struct batch_header *theirs)
{
    return own->base_offset == theirs->base_offset &&
           own->last_offset_delta == theirs->last_offset_delta &&
           own->leader_epoch == theirs->leader_epoch &&
           (own->producer_id | RESTORE_PRODUCER_BIT) ==
               (theirs->producer_id | RESTORE_PRODUCER_BIT) &&
           batch_is_control(own) == batch_is_control(theirs);
}

bool batches_are_identical(const struct batch_header *own, const struct batch_header *theirs)
{
    return own->record_count > 0 && own->crc == theirs->crc && headers_match(own, theirs);
}

static bool records_match(const struct record *own, const struct record *theirs)
{
    return own->timestamp == theirs->timestamp && slice_equals(own->key, theirs->key) &&
           slice_equals(own->value, theirs->value) && own->header_count == theirs->header_count &&
           (own->header_count == 0 || slice_equals(own->headers, theirs->headers));
}

static enum verdict walks_compare(struct record_walk *own, struct record_walk *theirs)
{
    enum verdict verdict = VERDICT_NONE;
    struct record a, b;
    bool has_a = record_walk_next(own, &a), has_b = record_walk_next(theirs, &b);
    while (has_a && has_b) {
        int64_t offset = a.offset < b.offset ? a.offset : b.offset;
        if (a.offset == b.offset && !records_match(&a, &b))
            return VERDICT_DIFFERS;
        if (a.offset == b.offset)
            verdict = VERDICT_SAME;
        if (a.offset == offset)
            has_a = record_walk_next(own, &a);
        if (b.offset == offset)
            has_b = record_walk_next(theirs, &b);
    }
    return verdict;
}

/* The two batches share an offset. An empty one may have been made to fill a gap. */
static enum error batches_compare(const struct batch_header *own, const struct batch_header *theirs,
                                  struct codec_context *codecs, enum verdict *ret_verdict)
{
    struct record_walk a, b;
    if (own->record_count == 0 || theirs->record_count == 0) {
        *ret_verdict = VERDICT_NONE;
        return ERROR_NONE;
    }
    if (!headers_match(own, theirs) || own->crc == theirs->crc) {
        *ret_verdict = headers_match(own, theirs) ? VERDICT_SAME : VERDICT_DIFFERS;
        return ERROR_NONE;
    }
    /* After an error a walk is over, and keeps the error. */
    (void)record_walk_init(&a, own, codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    (void)record_walk_init(&b, theirs, codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    *ret_verdict = walks_compare(&a, &b);
    bool lacks_memory = a.error == ERROR_OUT_OF_MEMORY || b.error == ERROR_OUT_OF_MEMORY;
    record_walk_done(&a);
    record_walk_done(&b);
    return lacks_memory ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error overlap_find(struct slice own, struct slice theirs, int64_t limit,
                        struct codec_context *codecs, struct overlap *ret_overlap)
{
    struct batch_header a, b;
    bool has_a = run_next(&own, &a), has_b = run_next(&theirs, &b);
    *ret_overlap = (struct overlap){.agreed = -1, .differs = -1};
    while (has_a && has_b && a.base_offset < limit) {
        enum verdict verdict = VERDICT_NONE;
        enum error error = ERROR_NONE;
        if (a.base_offset <= batch_last_offset(&b) && b.base_offset <= batch_last_offset(&a))
            error = batches_compare(&a, &b, codecs, &verdict);
        if (error != ERROR_NONE)
            return error;
        if (verdict == VERDICT_DIFFERS) {
            ret_overlap->differs = a.base_offset;
            break;
        }
        if (verdict == VERDICT_SAME)
            ret_overlap->agreed = batch_last_offset(&a) + 1;
        if (batch_last_offset(&a) <= batch_last_offset(&b))
            has_a = run_next(&own, &a);
        else
            has_b = run_next(&theirs, &b);
    }
    return ERROR_NONE;
}
