/* SPDX-License-Identifier: Apache-2.0 */
/* The list of a log's pieces in memory, and beginning a log anew behind pieces. */
#include "log/tier_state.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"

#include <string.h>

/* ---- the list ---- */

/* Moves the list to the front of its blocks. */
static void dropped_reclaim(struct log_tier *tier)
{
    uint32_t dropped = tier->dropped_count;
    if (dropped == 0)
        return;
    tier->pieces =
        memmove(tier->pieces - dropped, tier->pieces, tier->count * sizeof *tier->pieces);
    tier->places =
        memmove(tier->places - dropped, tier->places, tier->count * sizeof *tier->places);
    tier->capacity += dropped;
    tier->dropped_count = 0;
}

enum error log_tier_reserve(struct log *log, uint32_t more)
{
    if (log->tier == NULL)
        log->tier = memory_new(sizeof *log->tier);
    struct log_tier *tier = log->tier;
    if (more > TIER_PIECES_MAX - tier->count)
        return ERROR_TOO_LARGE;
    if (tier->capacity - tier->count >= more)
        return ERROR_NONE;
    dropped_reclaim(tier);
    uint32_t capacity = tier->count + more + tier->count / 4;
    if (capacity <= tier->capacity)
        return ERROR_NONE;
    struct log_piece *pieces = memory_resize(tier->pieces, capacity * sizeof *pieces);
    if (pieces == NULL)
        return ERROR_OUT_OF_MEMORY;
    tier->pieces = pieces;
    struct tier_place *places = memory_resize(tier->places, capacity * sizeof *places);
    if (places == NULL)
        return ERROR_OUT_OF_MEMORY;
    tier->places = places;
    tier->capacity = capacity;
    account_set(ACCOUNT_PARTITIONS, &tier->counted_bytes,
                capacity * (sizeof *pieces + sizeof *places));
    return ERROR_NONE;
}

void log_tier_free(struct log *log)
{
    struct log_tier *tier = log->tier;
    if (tier == NULL)
        return;
    log_lookup_end(&tier->lookup);
    dropped_reclaim(tier);
    account_set(ACCOUNT_PARTITIONS, &tier->counted_bytes, 0);
    memory_free(tier->pieces);
    memory_free(tier->places);
    piece_array_unref(tier->offered_array);
    memory_free(tier);
    log->tier = NULL;
}

uint32_t tier_piece_index(const struct log_piece *pieces, uint32_t count, int64_t offset)
{
    return lower_bound(i, 0, count, pieces[i].end_offset <= offset);
}

uint32_t tier_piece_of_time(const struct log_tier *tier, int64_t timestamp)
{
    return lower_bound(i, 0, tier->count, tier->places[i].largest_timestamp < timestamp);
}

bool tier_pieces_follow(const struct log_piece *pieces, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!log_piece_is_sound(&pieces[i]) ||
            (i > 0 && pieces[i].base_offset != pieces[i - 1].end_offset))
            return false;
    }
    return true;
}

static bool sums_ascend(struct tier_sums low, struct tier_sums high)
{
    return low.bytes <= high.bytes && low.text <= high.text && low.left_out <= high.left_out &&
           high.left_out - low.left_out <= high.text - low.text;
}

bool tier_range_fits(const struct tier_range *range, const struct log_piece *pieces, uint32_t count)
{
    const struct tier_sums none = {0};
    const struct tier_mark *start = &range->start;
    if (count == 0)
        return false;
    const struct log_piece *last = &pieces[count - 1];
    return start->offset >= pieces->base_offset && start->offset < pieces->end_offset &&
           start->offset < range->local_start && range->local_start > last->base_offset &&
           range->local_start <= last->end_offset && sums_ascend(none, range->border) &&
           sums_ascend(range->border, tier_sums_of(last)) && sums_ascend(none, start->batch) &&
           sums_ascend(start->batch, start->record) &&
           sums_ascend(start->record, count == 1 ? range->border : tier_sums_of(pieces));
}

static int64_t largest_up_to(const struct log_tier *tier, uint32_t index)
{
    int64_t own = tier->pieces[index].largest_timestamp;
    int64_t before = index > 0 ? tier->places[index - 1].largest_timestamp : own;
    return own > before ? own : before;
}

void tier_extend(struct log_tier *tier, uint32_t more)
{
    ASSERT(more <= tier->capacity - tier->count);
    for (; more > 0; more--, tier->count++) {
        uint32_t i = tier->count;
        tier->places[i] = (struct tier_place){.largest_timestamp = largest_up_to(tier, i)};
        if (i > 0)
            tier->places[i].before =
                tier_sums_add(tier->places[i - 1].before, tier_sums_of(&tier->pieces[i - 1]));
    }
}

void tier_drop(struct log_tier *tier, uint32_t count)
{
    ASSERT(count <= tier->count);
    if (count == 0)
        return;
    tier->count -= count;
    tier->file_first += count;
    tier->is_lost = false;
    tier->is_stale = tier->is_stale && tier->count > 0;
    tier->is_appendable = tier->is_appendable && tier->count > 0;
    tier->pieces += count;
    tier->places += count;
    tier->capacity -= count;
    tier->dropped_count += count;
    if (tier->count == 0)
        dropped_reclaim(tier);
    for (uint32_t i = 0;
         i < tier->count && tier->places[i].largest_timestamp != largest_up_to(tier, i); i++)
        tier->places[i].largest_timestamp = largest_up_to(tier, i);
}

struct tier_sums tier_sums_from(const struct log_tier *tier, uint32_t index)
{
    struct tier_sums end = tier_sums_add(tier->places[tier->count - 1].before, tier->range.border);
    return tier_sums_subtract(end, tier->places[index].before);
}

void log_tier_start_move(struct log *log, int64_t offset)
{
    struct log_tier *tier = log->tier;
    if (!log_has_pieces(log) || offset <= tier->range.start.offset)
        return;
    uint32_t gone = offset >= tier->range.local_start
                        ? tier->count
                        : tier_piece_index(tier->pieces, tier->count, offset);
    tier_drop(tier, gone);
    if (gone > 0) /* Otherwise the sizes of the old start stay, since positions never shrink. */
        tier->range.start = (struct tier_mark){0};
    tier->range.start.offset = offset;
    tier->range.is_exact = tier->count > 0 && offset == tier->pieces->base_offset;
    tier->is_dirty = true;
    if (epoch_cache_truncate_start(&log->epochs, log_start_offset(log)))
        log->epochs_trimmed = true;
}

enum error log_mark_find(struct log *log, int64_t offset, struct log_lookup *lookup,
                         struct tier_mark *ret_mark)
{
    struct segment *segment = log->segments[log_segment_index(log, offset)];
    struct answer answer = {0};
    enum error error = offset <= segment->place.base_offset
                           ? ERROR_NONE
                           : log_ask_offset(log, QUESTION_TEXT, offset, lookup, &segment, &answer);
    if (error == ERROR_NOT_FOUND) {
        segment = log_active(log);
        answer = (struct answer){.position = segment->size_bytes,
                                 .text = segment->text_bytes,
                                 .batch_text = segment->text_bytes};
    } else if (error != ERROR_NONE) {
        return error;
    }
    int64_t bytes = (int64_t)answer.position +
                    log_bytes_between(log, 0, log_segment_index(log, segment->place.base_offset));
    int64_t batch = segment->text_position + answer.batch_text;
    int64_t record = segment->text_position + answer.text;
    *ret_mark = (struct tier_mark){offset,
                                   {bytes, batch, log_left_out_at(log, batch)},
                                   {bytes, record, log_left_out_at(log, record)}};
    return ERROR_NONE;
}

/* ---- what is there ---- */

int64_t log_local_start(const struct log *log)
{
    return log->start_offset;
}

int64_t log_local_bytes(const struct log *log)
{
    /* Segments below the local start are about to leave, and the pieces count for them. */
    uint32_t first = log_has_pieces(log) ? log_segment_index(log, log->start_offset) : 0;
    return log_bytes_between(log, first, log->segment_count);
}

bool log_pieces_are_lost(const struct log *log)
{
    return log->tier != NULL && log->tier->is_lost;
}

const struct log_piece *log_pieces(const struct log *log, uint32_t *ret_count)
{
    *ret_count = log->tier == NULL || log->tier->is_lost ? 0 : log->tier->count;
    return *ret_count == 0 ? NULL : log->tier->pieces;
}

/* Whether `pieces` have everything below the local start, but not in the listed objects. */
static bool list_is_stale(struct log *log, const struct log_piece *pieces, uint32_t count)
{
    uint32_t listed;
    const struct log_piece *own = log_pieces(log, &listed);
    if (listed == 0 || count == 0 || pieces->base_offset > log_start_offset(log) ||
        pieces[count - 1].end_offset < log->start_offset)
        return false;
    uint32_t at = tier_piece_index(pieces, count, log_start_offset(log));
    for (uint32_t i = tier_piece_index(own, listed, log->tier->agreed_offset); i < listed; i++) {
        if (at + i >= count || !uuid_equals(&own[i].id, &pieces[at + i].id))
            return true;
        log->tier->agreed_offset = own[i].end_offset;
    }
    return false;
}

enum error log_pieces_offer(struct log *log, struct piece_array *array,
                            const struct log_piece *pieces, uint32_t count)
{
    ASSERT(array != NULL || count == 0);
    if (log->tier == NULL && tier_piece_index(pieces, count, log_start_offset(log)) == count)
        return ERROR_NONE;
    if (log_tier_reserve(log, 0) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    struct log_tier *tier = log->tier;
    if (array != NULL && array != tier->offered_array) {
        piece_array_unref(tier->offered_array);
        tier->offered_array = piece_array_ref(array);
        tier->agreed_offset = 0;
        tier->differs = false;
    }
    uint32_t listed;
    const struct log_piece *own = log_pieces(log, &listed);
    tier->is_stale = list_is_stale(log, pieces, count);
    uint32_t first = tier_piece_index(pieces, count,
                                      listed > 0 && !tier->is_stale ? own[listed - 1].end_offset
                                                                    : log_start_offset(log));
    tier->offered = first < count ? pieces + first : NULL;
    tier->offered_count = count - first;
    tier->keeps = false;
    return ERROR_NONE;
}

void log_segments_keep(struct log *log, int64_t offset)
{
    if (log->tier == NULL)
        return;
    log->tier->keeps = true;
    log->tier->kept_offset = offset;
}

/* ---- beginning anew ---- */

enum error log_tier_clear(struct log *log)
{
    if (log->tier == NULL)
        return ERROR_NONE;
    tier_drop(log->tier, log->tier->count);
    enum error error = log->tier->is_marked ? log_tier_store(log, NULL, 0) : ERROR_NONE;
    if (error == ERROR_NONE)
        log_tier_free(log);
    return error;
}

/* What a log needs to begin behind pieces. */
struct beginning {
    const struct log_piece *pieces; /* Not the log's own array. */
    uint32_t count;                 /* 0: the log starts at the end of the pieces. */
    struct tier_range range;
    struct producer_state producers;
    struct epoch_cache epochs;
};

/* The log is empty, at its start. The new segment comes last: until it is there, log_open finds a
 * list that fits no segment, and drops it. So no crash raises the log start. */
static enum error beginning_store(struct log *log, struct beginning *beginning)
{
    int64_t end = beginning->range.local_start;
    (void)epoch_cache_truncate_end(&beginning->epochs, end);
    (void)epoch_cache_truncate_start(&beginning->epochs, log->start_offset);
    enum error error = log_snapshot_remember(log, end);
    if (error == ERROR_NONE)
        error = producer_state_save(&beginning->producers, log->storage, log->directory, end);
    if (error == ERROR_NONE)
        error = producer_snapshot_sync(log->storage, log->directory, end);
    if (error == ERROR_NONE)
        error = epoch_cache_store(&beginning->epochs, log->storage, log->directory, true);
    if (error == ERROR_NONE && beginning->count > 0)
        error = log_tier_reserve(log, beginning->count);
    if (error != ERROR_NONE || beginning->count == 0)
        return error;
    memcpy(log->tier->pieces, beginning->pieces, beginning->count * sizeof *beginning->pieces);
    return log_tier_store(log, &beginning->range, beginning->count);
}

static enum error log_begin_behind(struct log *log, struct beginning *beginning)
{
    struct tier_range *range = &beginning->range;
    struct tier_sums below = {0};
    for (uint32_t i = 0; i < beginning->count; i++) {
        range->border = tier_sums_of(&beginning->pieces[i]);
        below = tier_sums_add(below, range->border);
    }
    below = tier_sums_subtract(below, range->start.batch);
    enum error error = log_reset(log, range->start.offset);
    if (error != ERROR_NONE)
        return error;
    log->text_moves++; /* The records are there again, further up: readers go by offsets. */
    error = beginning_store(log, beginning);
    if (error == ERROR_NONE)
        error = log_empty_move(log, range->local_start, log->start_text + below.text);
    /* Also after an error: the log start must not rise with the local start. */
    if (beginning->count > 0 && log->start_offset == range->local_start) {
        log->committed.left_out += below.left_out;
        log->tier->range = *range;
        tier_extend(log->tier, beginning->count);
    }
    if (error == ERROR_NONE)
        error = log_names_sync(log);
    if (error != ERROR_NONE) {
        log->failed = log->is_half_changed = true;
        return error;
    }
    producer_state_done(&log->producers);
    epoch_cache_done(&log->epochs);
    log->producers = beginning->producers;
    log->epochs = beginning->epochs;
    *beginning = (struct beginning){0};
    log_check(log);
    return ERROR_NONE;
}

/* A full disk half way would cost the log its records for nothing. Its segments make room. */
static enum error room_check(struct log *log, uint32_t count, struct slice last_payload)
{
    enum { SMALL_FILES_BYTES = 64 << 10 };
    struct storage_space space;
    uint64_t needed =
        2 * (last_payload.size + (uint64_t)count * LOG_PIECE_BYTES) + SMALL_FILES_BYTES;
    enum error error = storage_space(log->storage, &space);
    if (error == ERROR_NONE && space.free_bytes + log_local_bytes(log) < needed)
        return ERROR_DISK_FULL;
    return error;
}

enum error log_pieces_adopt(struct log *log, const struct log_piece *pieces, uint32_t count,
                            int64_t start_offset, struct slice last_payload)
{
    ASSERT(count > 0);
    if (count > TIER_PIECES_MAX)
        return ERROR_TOO_LARGE;
    if (!tier_pieces_follow(pieces, count))
        return ERROR_CORRUPT_MESSAGE;
    int64_t end = pieces[count - 1].end_offset;
    int64_t start = start_offset < pieces->base_offset ? pieces->base_offset : start_offset;
    uint32_t first = tier_piece_index(pieces, count, start);
    struct beginning beginning = {
        .pieces = pieces + first,
        .count = count - first,
        .range = {.start.offset = start < end ? start : end, .local_start = end}};
    /* A manifest's first piece may begin inside a batch. */
    beginning.range.is_exact =
        first < count && start == pieces[first].base_offset && (first > 0 || start == 0);
    enum error error =
        piece_end_read(&pieces[count - 1], last_payload, &beginning.producers, &beginning.epochs);
    if (error == ERROR_NONE)
        error = room_check(log, count, last_payload);
    if (error == ERROR_NONE)
        error = log_begin_behind(log, &beginning);
    producer_state_done(&beginning.producers);
    epoch_cache_done(&beginning.epochs);
    return error;
}

enum error log_tier_untrust(struct log *log)
{
    if (log->tier == NULL)
        return ERROR_NONE;
    log->tier->offered_count = 0;
    log->tier->is_stale = false;
    return log_tier_store_due(log) && !log->tier->is_appendable ? log_tier_store(log, NULL, 0)
                                                                : ERROR_NONE;
}

/* A piece with an offset at or above the cut is no part of the leader's log, so it goes whole. */
int64_t log_tier_truncates_to(const struct log *log, int64_t offset)
{
    if (!log_has_pieces(log) || offset >= log->end_offset)
        return -1;
    const struct log_tier *tier = log->tier;
    uint32_t kept = tier_piece_index(tier->pieces, tier->count, offset);
    bool has_segment = offset >= log->segments[0]->place.base_offset &&
                       (offset > log->start_offset || offset >= log->visible_offset);
    if (kept == tier->count && has_segment)
        return -1;
    return kept == 0 || tier->is_lost ? tier->range.start.offset
                                      : tier->pieces[kept - 1].end_offset;
}

/* The producers as of `end` are in the bucket, and stay unknown. Transactions that are open there
 * need not be known: each piece lists its own aborted ones. */
enum error log_tier_truncate(struct log *log, int64_t end)
{
    const struct log_tier *tier = log->tier;
    uint32_t kept = tier_piece_index(tier->pieces, tier->count, end);
    if (kept == 0)
        return log_reset(log, end);
    struct log_piece *pieces = memory_allocate_array(kept, sizeof *pieces);
    if (pieces == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct beginning beginning = {.pieces = memcpy(pieces, tier->pieces, kept * sizeof *pieces),
                                  .count = kept,
                                  .range = tier->range};
    beginning.range.local_start = end;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < log->epochs.count; i++)
        error = epoch_cache_assign(&beginning.epochs, log->epochs.entries[i].epoch,
                                   log->epochs.entries[i].start_offset);
    if (error == ERROR_NONE)
        error = log_begin_behind(log, &beginning);
    epoch_cache_done(&beginning.epochs);
    memory_free(pieces);
    return error;
}
