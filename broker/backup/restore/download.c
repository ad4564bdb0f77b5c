/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads pieces and tails side by side, and checks them on the pool.
 *
 * Each partition asks for its parts in the order of its offsets, so the oldest download can always
 * be appended and freed. Many partitions share a tail. They wait for each other and form a wave,
 * which reads each tail once, in merged ranges. */
#include "backup/restore/state.h"
#include "base/account.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "partition/mirrored.h"

#include <stdlib.h>

enum {
    AHEAD_BYTES = 256 << 20, /* Of objects. More would only wait for the disk. */
    REQUESTS_MAX = 12,
    DOWNLOADS_MAX = 256,
    OPENED_MAX = 32, /* Copies that hold a manifest. */
    RANGE_BYTES = 8 << 20,
    HOLE_BYTES = 256 << 10, /* Reading so much in vain is cheaper than a request. */
    STALL_MS = 5000,
    WAVE_ITEMS = 1 << 19
};

struct wave_item {
    uint64_t order;
    struct copy *copy;
    const struct checkpoint_extent *extent;
};

/* ---- on the pool ---- */

static void producers_hide(struct partition_batches *batches)
{
    for (uint32_t i = 0; i < batches->count; i++) {
        struct batch_header *header = &batches->facts[i].header;
        if (!batch_has_producer(header))
            continue;
        header->producer_id |= RESTORE_PRODUCER_BIT;
        batch_set_producer((uint8_t *)header->bytes, header->size, header->producer_id,
                           header->producer_epoch, header->base_sequence);
        header->crc = load_be32(header->bytes + BATCH_CRC_AT);
    }
}

static enum error part_check(struct download_part *part, struct codec_context *codec)
{
    const struct download *download = part->download;
    const struct buffer *body = download->request.body;
    enum error error = ERROR_NONE;
    if (download->is_piece)
        error = log_piece_check(&download->piece, slice_from(body->data, body->size));
    else if (crc32c(0, body->data + part->position, part->size) != part->crc)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        error =
            partition_batches_check(body->data + part->position, part->size, codec, &part->batches);
    if (error == ERROR_NONE && part->batches.size != part->size) {
        partition_batches_done(&part->batches);
        return ERROR_CORRUPT_MESSAGE;
    }
    if (error == ERROR_NONE && part->hides_producers)
        producers_hide(&part->batches);
    return error;
}

static void download_check(void *context)
{
    struct download *download = context;
    struct codec_context codec;
    codec_context_init(&codec);
    for (uint32_t i = 0; i < download->part_count; i++)
        download->parts[i].error = part_check(&download->parts[i], &codec);
    codec_context_done(&codec);
}

/* ---- one download ---- */

struct failure download_failure(const struct download_part *part)
{
    const struct bucket_request *request = &part->download->request;
    struct failure failure = {0};
    if (request->error != ERROR_NONE)
        return request->failure;
    if (restore_error_is_damage(part->error))
        (void)failure_because(&failure, part->error, "%s is damaged at offsets %lld to %lld",
                              request->key, (long long)part->from_offset,
                              (long long)part->to_offset - 1);
    return failure;
}

static void download_release(struct download *download)
{
    struct restorer *restorer = download->restorer;
    ASSERT(download->users > 0);
    if (--download->users == 1 && !download->is_ready)
        procedure_cancel(&download->procedure); /* Only the procedure itself is left. */
    if (download->users > 0)
        return;
    for (uint32_t i = 0; i < download->part_count; i++)
        partition_batches_done(&download->parts[i].batches);
    restorer->download_bytes -= download->request.size;
    account_give(ACCOUNT_COPIES, download->request.size);
    restorer->download_count--;
    bucket_request_done(&download->request);
    memory_free(download);
    restorer_pump_soon(restorer);
}

void download_part_release(struct download_part *part)
{
    list_remove(&part->link);
    part->copy = NULL;
    download_release(part->download);
}

static void download_run(struct procedure *self)
{
    struct download *download = container_of(self, struct download, procedure);
    enum error error = bucket_await(self, &download->request);
    download->restorer->downloads_running--;
    restorer_pump_soon(download->restorer);
    if (error == ERROR_NONE)
        error = work_await(self, WORK_UPKEEP, download_check, download);
    download->is_ready = true;
    for (uint32_t i = 0; i < download->part_count; i++) {
        struct download_part *part = &download->parts[i];
        if (error != ERROR_NONE)
            part->error = error;
        if (part->copy != NULL)
            procedure_signal(&part->copy->procedure);
    }
}

static void download_ended(struct procedure *procedure)
{
    download_release(container_of(procedure, struct download, procedure));
}

static struct download *download_new(struct restorer *restorer, size_t parts)
{
    struct download *download =
        memory_allocate(sizeof *download + parts * sizeof download->parts[0]);
    if (download != NULL)
        *download = (struct download){.restorer = restorer, .users = 1};
    return download;
}

static void part_add(struct download *download, struct download_part wanted)
{
    struct download_part *part = &download->parts[download->part_count++];
    *part = wanted;
    part->download = download;
    /* A mirror's batches stay as the source has them. Its switch forgets their producers. */
    part->hides_producers = part->copy->entry->hides_producers &&
                            !part->copy->entry->is_by_reference &&
                            !partition_is_mirrored(part->copy->partition);
    list_push(&part->copy->parts, &part->link);
    download->users++;
}

static void download_start(struct download *download, size_t size)
{
    struct restorer *restorer = download->restorer;
    restorer->download_count++;
    restorer->downloads_running++;
    restorer->download_bytes += size;
    account_add(ACCOUNT_COPIES, size);
    download->request.size = size;
    procedure_start(&download->procedure, restorer->broker->executor, download_run, download_ended);
}

/* ---- pieces ---- */

/* False: out of memory. */
static bool piece_next(struct copy *copy)
{
    const struct log_piece *piece = copy_next_piece(copy);
    if (piece == NULL)
        return true;
    struct download *download = download_new(copy->restorer, 1);
    if (download == NULL)
        return false;
    char key[BUCKET_KEY_BYTES];
    download->is_piece = true;
    download->piece = *piece;
    object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
    object_get_init(&download->request, copy->restorer->backup->bucket, key);
    part_add(download, (struct download_part){.copy = copy,
                                              .size = piece->batch_bytes,
                                              .from_offset = piece->base_offset,
                                              .to_offset = piece->end_offset});
    copy->restorer->piece_bytes = piece->object_bytes;
    download_start(download, piece->object_bytes);
    copy_piece_requested(copy);
    return true;
}

/* ---- tails ---- */

static struct copy *first_of(struct restorer *restorer, enum copy_stage stage)
{
    return container_of(restorer->stages[stage].next, struct copy, link);
}

static int item_compare(const void *a, const void *b)
{
    const struct wave_item *x = a, *y = b;
    return (x->order > y->order) - (x->order < y->order);
}

/* False: out of memory. */
static bool wave_join(struct restore_wave *wave, size_t *capacity, struct copy *copy)
{
    const struct checkpoint_extent *extents = NULL;
    uint32_t count;
    (void)copy_extents(copy, &extents, &count, NULL); /* The copy reports a damaged tail. */
    if (!array_room(wave->items, *capacity, wave->count, count))
        return false;
    uint64_t order = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t place = (uint64_t)copy->entry->is_of_origin << 63 |
                         (uint64_t)extents[i].tail << 32 | extents[i].extent.position;
        order = place > order ? place : order + 1;
        if (extents[i].to_offset <= copy->from_offset) {
            copy->bytes_done += extents[i].extent.size;
            continue;
        }
        ASSERT(wave->items != NULL);
        wave->items[wave->count++] = (struct wave_item){order, copy, &extents[i]};
        copy->planned++;
    }
    copy_wave_joined(copy);
    return true;
}

/* A copy may be waiting for a stack, which only the end of other copies frees. */
static bool is_opening_stalled(struct restorer *restorer)
{
    return restorer->counts[COPY_OPENING] > 0 &&
           restorer_now_ms(restorer) - restorer->copy_started_ms > STALL_MS &&
           restorer->download_count == 0;
}

/* A wave takes at least half of the copies that still need one, so there are few waves. */
static void wave_begin(struct restorer *restorer)
{
    struct restore_wave *wave = &restorer->wave;
    size_t capacity = 0;
    uint32_t earlier = 0;
    for (int stage = 0; stage < COPY_READY; stage++)
        earlier += restorer->counts[stage];
    if (wave->items != NULL ||
        (restorer->counts[COPY_READY] < earlier && !is_opening_stalled(restorer)))
        return;
    while (restorer->counts[COPY_READY] > 0 && wave->count < WAVE_ITEMS) {
        if (!wave_join(wave, &capacity, first_of(restorer, COPY_READY)))
            break;
    }
    if (wave->count > 0)
        qsort(wave->items, wave->count, sizeof *wave->items, item_compare);
}

static void item_pass(struct restore_wave *wave)
{
    struct copy *copy = wave->items[wave->next++].copy;
    copy->planned--;
    copy_free_if_unused(copy);
}

/* Drops the next items while their copies are over. False: no item is left. */
static bool wave_goes_on(struct restore_wave *wave)
{
    while (wave->next < wave->count && wave->items[wave->next].copy->stage == COPY_OVER)
        item_pass(wave);
    if (wave->next < wave->count)
        return true;
    memory_free(wave->items);
    *wave = (struct restore_wave){0};
    return false;
}

/* False: out of memory. */
static bool range_next(struct restorer *restorer)
{
    struct restore_wave *wave = &restorer->wave;
    const struct checkpoint_extents *source = wave->items[wave->next].copy->entry->extents;
    const struct checkpoint *checkpoint = source->checkpoint;
    const struct checkpoint_extent *first = wave->items[wave->next].extent;
    uint64_t begin = first->extent.position, end = begin + first->extent.size;
    size_t behind = wave->next + 1;
    for (; behind < wave->count; behind++) {
        const struct tail_extent *next = &wave->items[behind].extent->extent;
        if (wave->items[behind].copy->entry->extents != source ||
            wave->items[behind].extent->tail != first->tail || next->position < end ||
            next->position - end > HOLE_BYTES || next->position - begin + next->size > RANGE_BYTES)
            break;
        end = (uint64_t)next->position + next->size;
    }
    struct download *download = download_new(restorer, behind - wave->next);
    if (download == NULL)
        return false;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, &checkpoint->name.generation, &checkpoint->tails[first->tail].id, key);
    bucket_request_init(&download->request, restorer->backup->bucket, BUCKET_GET, key);
    download->request.is_range = true;
    download->request.position = begin;
    for (; wave->next < behind; item_pass(wave)) {
        const struct wave_item *item = &wave->items[wave->next];
        const struct tail_extent *extent = &item->extent->extent;
        if (item->copy->stage != COPY_OVER)
            part_add(download,
                     (struct download_part){.copy = item->copy,
                                            .position = (uint32_t)(extent->position - begin),
                                            .size = extent->size,
                                            .crc = extent->crc,
                                            .from_offset = item->extent->from_offset,
                                            .to_offset = item->extent->to_offset});
    }
    download_start(download, (size_t)(end - begin));
    return true;
}

/* ---- the limits ---- */

/* One download always runs, so a restore goes on in little memory. */
static bool has_room(const struct restorer *restorer, size_t bytes)
{
    return restorer->downloads_running < REQUESTS_MAX && restorer->download_count < DOWNLOADS_MAX &&
           restorer->download_bytes < AHEAD_BYTES &&
           (restorer->download_count == 0 || account_admits(ACCOUNT_COPIES, bytes));
}

void downloads_pump(struct restorer *restorer)
{
    const uint32_t *counts = restorer->counts;
    uint32_t queued_before = counts[COPY_QUEUED];
    while (counts[COPY_QUEUED] > 0 && counts[COPY_OPENING] + counts[COPY_PIECES] < OPENED_MAX)
        copy_start(first_of(restorer, COPY_QUEUED));
    /* The new copies run first, because those without pieces can join the next wave at once. */
    if (counts[COPY_QUEUED] < queued_before) {
        restorer->copy_started_ms = restorer_now_ms(restorer);
        list_remove(&restorer->pump.link);
        restorer_pump_soon(restorer);
        return;
    }
    /* Without memory the next look goes on. */
    for (bool has_memory = true; has_memory;) {
        (void)wave_goes_on(&restorer->wave);
        wave_begin(restorer);
        bool has_tails = wave_goes_on(&restorer->wave);
        if (!has_tails && counts[COPY_PIECES] == 0)
            return;
        if (!has_room(restorer, has_tails ? RANGE_BYTES : restorer->piece_bytes))
            return;
        has_memory = has_tails ? range_next(restorer) : piece_next(first_of(restorer, COPY_PIECES));
    }
}
