/* SPDX-License-Identifier: Apache-2.0 */
/* Looking whether what was written is still what is there. */
#include "log/batch_check.h"
#include "log/log_state.h"

/* A batch at or before the one that holds `offset`, by the index: its own header may be damaged.
 * *ret_offset: what is before it ends there at the latest. */
static uint64_t position_before(struct segment *segment, int64_t offset, int64_t *ret_offset)
{
    uint8_t bytes[OFFSET_ENTRY_BYTES];
    bool found = false;
    int64_t relative = offset - segment->place.base_offset;
    *ret_offset = segment->place.base_offset;
    if (relative <= 0 || sparse_index_floor(&segment->offsets, &segment->place, OFFSET_KEY_OFFSET,
                                            relative, bytes, &found) != ERROR_NONE)
        return 0;
    struct offset_entry entry = {0};
    if (found)
        entry = offset_entry_read(bytes);
    if (entry.position <= 0 || (uint64_t)entry.position >= segment->size_bytes)
        return 0;
    *ret_offset += entry.last_offset;
    return (uint64_t)entry.position;
}

/* What a walk goes by. */
struct verify {
    struct log *log;
    struct batch_check check;
    int64_t offset; /* What is below is read only to get there. */
    size_t left;
    struct log_damage damage;
};

static enum error segment_verify(struct verify *verify, struct segment *segment)
{
    int64_t reached;
    uint64_t position = position_before(segment, verify->offset, &reached);
    uint64_t end = log_read_end(verify->log, segment, LOG_READ_END);
    while (position < end && verify->left > 0) {
        bool valid;
        enum error error = batch_check_at(&verify->check, segment, position, end, &valid);
        if (error != ERROR_NONE)
            return error;
        if (!valid) {
            verify->damage = (struct log_damage){reached, segment->place.base_offset, position, segment->next_offset};
            return ERROR_NONE;
        }
        const struct batch_header *header = &verify->check.facts.header;
        position += header->size;
        reached = batch_last_offset(header) + 1;
        if (reached > verify->offset)
            verify->left = verify->left > header->size ? verify->left - header->size : 0;
    }
    return ERROR_NONE;
}

enum error log_verify(struct log *log, int64_t offset, size_t max_bytes,
                      struct log_damage *ret_damage)
{
    struct verify verify = {.log = log,
                            .offset = offset > log->start_offset ? offset : log->start_offset,
                            .left = max_bytes,
                            .damage = {.offset = -1}};
    enum error error = ERROR_NONE;
    batch_check_init(&verify.check);
    for (uint32_t i = log_segment_index(log, verify.offset);
         error == ERROR_NONE && verify.damage.offset < 0 && verify.left > 0 &&
         i < log->segment_count;
         i++)
        error = segment_verify(&verify, log->segments[i]);
    batch_check_done(&verify.check);
    if (error == ERROR_NONE)
        *ret_damage = verify.damage;
    return error;
}

/* A line index that does not end with its segment makes the next open read the segment. */
enum error log_damage_remember(struct log *log, const struct log_damage *damage)
{
    struct segment *segment = log->segments[log_segment_index(log, damage->segment_base_offset)];
    if (segment->place.base_offset != damage->segment_base_offset)
        return ERROR_NONE; /* Deleted. */
    segment->distrusted = true;
    log->cuts++; /* A look-up may be reading the index. */
    enum error error = sparse_index_truncate(&segment->lines, &segment->place, LINE_KEY_POSITION,
                                             (int64_t)damage->position + 1);
    return error == ERROR_NONE ? sparse_index_sync(&segment->lines, &segment->place) : error;
}
