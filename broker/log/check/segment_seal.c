/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's sums: how they become its seal, and how long a check of them counts. */
#include "log/check/segment_check.h"

#include <string.h>

enum {
    INDEXES = 3,
    CHECKED_SUMS = SEAL_ABORTED,
    RECHECK_BYTES_PER_MS = 64, /* Repeated checks read no more of one file. */
};

/* In the order of enum seal_sum. */
#define SUMS_OF(segment)                                                                           \
    {                                                                                              \
        &(segment)->headers, &(segment)->offsets.sum, &(segment)->times.sum, &(segment)->lines.sum \
    }

static uint32_t index_ends_sum(const struct segment *segment)
{
    return sparse_index_end_sum(&segment->offsets) + sparse_index_end_sum(&segment->times) +
           sparse_index_end_sum(&segment->lines);
}

static bool is_finished(const struct segment *segment)
{
    const uint8_t *last = sparse_index_last(&segment->lines);
    return last != NULL && (uint64_t)line_entry_read(last).position == segment->size_bytes;
}

struct seal segment_seal_of(const struct segment *segment)
{
    int64_t base = segment->place.base_offset;
    struct seal seal = {.base_offset = base, .next_offset = base};
    if (segment->is_unsealed && !segment_has_holes(segment))
        return seal;
    if (segment_has_holes(segment)) {
        /* The first seal stays, so that a file that is restored from a copy passes. */
        if (segment->holes->seal.size > 0 && !segment->is_unsealed)
            seal = segment->holes->seal;
        seal.flags |= SEAL_DISTRUSTED | SEAL_REACHES_NEXT;
        return seal;
    }
    if (segment->size_bytes == 0 || (!segment->distrusted && !is_finished(segment)))
        return seal;
    return segment_seal_so_far(segment);
}

struct seal segment_seal_so_far(const struct segment *segment)
{
    struct seal seal = {.base_offset = segment->place.base_offset};
    seal.next_offset = segment->next_offset;
    seal.largest_timestamp = segment->largest_timestamp;
    seal.text_bytes = segment->text_bytes;
    seal.size = (uint32_t)segment->size_bytes;
    seal.flags =
        (segment->has_gaps ? SEAL_HAS_GAPS : 0) | (segment->distrusted ? SEAL_DISTRUSTED : 0);
    const struct sum *sums[] = SUMS_OF(segment);
    for (int i = 0; i < CHECKED_SUMS; i++) {
        seal.sums[i] = sums[i]->is_known ? sums[i]->value : 0;
        seal.flags |= (uint32_t)sums[i]->is_known << i;
    }
    seal.sums[SEAL_ABORTED] = segment->aborted.sum;
    seal.sums[SEAL_INDEX_ENDS] = index_ends_sum(segment);
    seal.sums[SEAL_FIRST_BATCH] = segment->first_crc;
    return seal;
}

bool seal_has_first_batch(const struct seal *seal, const struct batch_header *header)
{
    /* Compaction adds a delete horizon without changing the size, and the seal may be older. */
    return seal->sums[SEAL_FIRST_BATCH] == 0 || seal->sums[SEAL_FIRST_BATCH] == header->crc ||
           (header->attributes & BATCH_DELETE_HORIZON) != 0;
}

/* A header that cannot be read is left to the reader who meets it, so that the log opens. */
static bool begins_as_sealed(struct segment *segment, const struct seal *seal)
{
    uint8_t bytes[BATCH_HEADER_BYTES];
    size_t size;
    struct batch_header header;
    return seal->sums[SEAL_FIRST_BATCH] == 0 ||
           storage_read(segment->file, 0, bytes, sizeof bytes, &size) != ERROR_NONE ||
           batch_header_peek(bytes, size, &header) != ERROR_NONE ||
           seal_has_first_batch(seal, &header);
}

bool segment_seal_adopt(struct segment *segment, const struct seal *seal)
{
    if (seal->size != segment->size_bytes || seal->next_offset != segment->next_offset ||
        seal->sums[SEAL_INDEX_ENDS] != index_ends_sum(segment) ||
        seal->sums[SEAL_ABORTED] != segment->aborted.sum ||
        (seal->size > 0 && seal->largest_timestamp != segment->largest_timestamp) ||
        !begins_as_sealed(segment, seal))
        return false;
    segment->first_crc = seal->sums[SEAL_FIRST_BATCH];
    struct sum *sums[] = SUMS_OF(segment);
    for (int i = 0; i < CHECKED_SUMS; i++)
        *sums[i] = (struct sum){.value = seal->sums[i],
                                .is_known = seal->size == 0 || (seal->flags & 1U << i) != 0};
    segment->has_gaps = (seal->flags & SEAL_HAS_GAPS) != 0;
    return true;
}

void segment_sums_inherit(struct segment *segment, const struct segment *written)
{
    struct sparse_index *to[] = {&segment->offsets, &segment->times, &segment->lines};
    const struct sparse_index *from[] = {&written->offsets, &written->times, &written->lines};
    for (int i = 0; i < INDEXES; i++) {
        sparse_index_done(to[i]);
        to[i]->loaded = true;
        to[i]->file_count = from[i]->file_count;
        to[i]->sum = from[i]->sum;
        memcpy(to[i]->last, from[i]->last, sizeof to[i]->last);
    }
    segment->headers = written->headers;
    segment->first_crc = written->first_crc;
    segment->has_gaps = written->has_gaps || written->next_offset != segment->next_offset;
}

void segment_checks_expire(struct segment *segment, int64_t now_ms)
{
    struct sum *sums[] = SUMS_OF(segment);
    for (int i = 0; i < CHECKED_SUMS; i++) {
        if (sums[i]->state == SUM_PASSED && now_ms >= sums[i]->until_ms)
            sums[i]->state = SUM_UNCHECKED;
        if (sums[i]->state == SUM_UNCHECKED)
            sums[i]->until_ms = 0;
    }
}

bool segment_checks_learn(struct segment *segment, const struct segment *copy, int64_t now_ms)
{
    struct sum *sums[] = SUMS_OF(segment);
    const struct sum *found[] = SUMS_OF(copy);
    const uint64_t bytes[] = {copy->size_bytes,
                              (uint64_t)copy->offsets.file_count * OFFSET_ENTRY_BYTES,
                              (uint64_t)copy->times.file_count * TIME_ENTRY_BYTES,
                              (uint64_t)copy->lines.file_count * LINE_ENTRY_BYTES};
    bool has_adopted = false;
    for (int i = 0; i < CHECKED_SUMS; i++) {
        if (!sums[i]->is_known && found[i]->is_known) {
            sums[i]->value += found[i]->adopted; /* The segment may have grown meanwhile. */
            sums[i]->is_known = has_adopted = true;
        }
        if (found[i]->state == SUM_FAILED) {
            sums[i]->state = SUM_FAILED;
        } else if (found[i]->state == SUM_PASSED && found[i]->until_ms == 0 &&
                   sums[i]->state != SUM_FAILED) {
            sums[i]->state = SUM_PASSED;
            sums[i]->until_ms = now_ms;
            /* An entry of the offset index is also compared with its batch at each use. */
            if (bytes[i] > ALWAYS_CHECKED_BYTES || sums[i] == &segment->offsets.sum)
                sums[i]->until_ms += (int64_t)(bytes[i] / RECHECK_BYTES_PER_MS);
        }
    }
    segment->has_gaps = segment->has_gaps || copy->has_gaps;
    segment->aborted.has_failed = segment->aborted.has_failed || copy->aborted.has_failed;
    if (copy->is_suspect)
        (void)segment_suspect(segment, copy->suspect_position);
    return has_adopted;
}

bool segment_index_has_failed(const struct segment *segment)
{
    return segment->offsets.sum.state == SUM_FAILED || segment->times.sum.state == SUM_FAILED ||
           segment->lines.sum.state == SUM_FAILED || segment->aborted.has_failed;
}
