/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the marked records into tails and uploads them, one tail at a time.
 *
 *   measure each mark --> sort by size --> copy --> seal --> put --> answer
 *                                            ^----------------' */
#include "backup/rounds/state.h"

#include "backup/uploader.h"
#include "base/account.h"
#include "base/memory.h"
#include "base/numbers.h"
#include "log/check/damage.h"
#include "log/lookup_await.h"
#include "record/batch.h"

#include <stdlib.h>

enum {
    TAIL_BYTES = 32 << 20,
    SHORT_TAIL_BYTES = 1 << 20, /* When memory is short. */
    TAIL_EXTENTS = 16384,
    TAILS_MAX = 1024,        /* Of one node in one round. */
    LIGHT_BYTES = 256 << 10, /* A tail up to this size holds any extents. */
    SMALL_EXTENT_BYTES = 16 << 10,
    BACKLOG_BYTES_MIN = 4 << 20,
    UPLOAD_MS_MAX = 60000,
    /* All nodes' checkpoints wait for a tail, so its time goes by its size. */
    PUT_MS_MIN = 10000,
    PUT_BYTES_PER_MS = 256,
    PUT_TIMES_MAX = 3 /* For a transfer that still moves. */
};

struct tails {
    struct rounds *rounds;
    struct failure failure; /* It is set if a PUT has failed. */
    int64_t deadline_ms;
    int64_t left_bytes; /* Of the marks that go into tails. */
    struct tail_name names[TAILS_MAX];
    uint32_t count;
    /* The tail that is being filled. */
    struct buffer *object;
    size_t room; /* For batches. */
    size_t counted;
    uint32_t lane;
    struct tail_extent *extents;
    uint32_t extent_count, extent_capacity;
};

/* One read of a mark's records into the open tail. */
struct copying {
    const struct mark *mark;
    bool is_second; /* The first read got nothing, so the log checks the slice before this one. */
    struct log_slice slice;
    struct log_places places;
    uint8_t *bytes;
    /* The pool thread sets the rest. */
    enum error error;
    size_t size;
    int64_t end;
    int32_t epoch;
    bool has_gaps;
};

/* ---- the answer ---- */

static bool answer_fill(const struct tails *tails, struct request *request)
{
    const struct marking *marking = &tails->rounds->marking;
    struct backup_round_response *response = request->response;
    struct arena *arena = &request->arena;
    response->tails = arena_allocate_array(arena, tails->count + 1, sizeof *response->tails);
    response->rows = arena_allocate_array(arena, marking->count + 1, sizeof *response->rows);
    uint8_t *heads = arena_allocate_array(arena, marking->count + 1, MANIFEST_HEAD_BYTES);
    if (response->tails == NULL || response->rows == NULL || heads == NULL)
        return false;
    for (const struct tail_name *name = tails->names; name < tails->names + tails->count; name++)
        response->tails[response->tails_count++] =
            (struct backup_round_response_tail){.id = name->id,
                                                .object_bytes = (int32_t)name->object_bytes,
                                                .index_bytes = (int32_t)name->index_bytes};
    for (uint32_t i = 0; i < marking->count; i++, heads += MANIFEST_HEAD_BYTES) {
        const struct mark *mark = &marking->marks[i];
        bool has_pieces = !uuid_is_zero(&mark->row.manifest.id);
        if (!mark->is_made)
            continue;
        if (has_pieces)
            manifest_head_encode(&mark->row.manifest, heads);
        response->rows[response->rows_count++] = (struct backup_round_response_row){
            .topic_id = mark->row.topic_id,
            .partition_index = mark->row.partition,
            .start_offset = mark->row.start_offset,
            .from_offset = mark->from,
            .end_offset = mark->row.end_offset,
            .last_epoch = mark->row.last_epoch,
            .manifest = slice_from(heads, has_pieces ? MANIFEST_HEAD_BYTES : 0),
            .restarts = mark->restarts,
            .lacks_witness = mark->lacks_witness,
            .has_lost = mark->has_lost,
            .is_behind = mark->row.end_offset < mark->end,
            .first_tail = (int32_t)mark->first_tail,
            .tail_count = (int32_t)mark->tail_count};
    }
    return true;
}

/* The next round measures a backlog against these marks. */
static void marks_keep(struct marking *marking)
{
    qsort(marking->marks, marking->count, sizeof *marking->marks, checkpoint_row_compare);
    memory_free(marking->previous);
    marking->previous = marking->marks;
    marking->previous_count = marking->count;
    marking->marks = NULL;
    marking->count = 0;
}

/* ---- uploading ---- */

static void seal(void *context)
{
    struct tails *tails = context;
    struct tail_name *name = &tails->names[tails->count];
    struct uuid id = name->id;
    *name = tail_seal(tails->object, &tails->rounds->marking.generation, &id, tails->extents,
                      tails->extent_count);
}

static enum error tail_upload_await(struct procedure *self, struct tails *tails)
{
    struct marking *marking = &tails->rounds->marking;
    struct uuid *id = &tails->names[tails->count].id;
    /* A process counts up from a random number, so a checkpoint's list of tails compresses. */
    if (marking->tail_number == 0)
        marking->tail_number = executor_random(self->executor);
    *id = tail_id_make(marking->base_ms, tails->object->size <= LIGHT_BYTES ? 0 : tails->lane,
                       ++marking->tail_number);
    enum error error = work_await(self, WORK_UPKEEP, seal, tails);
    if (error != ERROR_NONE)
        return error;

    char key[BUCKET_KEY_BYTES];
    struct bucket_request put;
    object_key(OBJECT_TAIL, &marking->generation, id, key);
    bucket_request_init(&put, tails->rounds->backup->bucket, BUCKET_PUT, key);
    put.body = tails->object;
    tails->object = NULL;
    tails->extent_count = 0;
    int64_t time_ms = PUT_MS_MIN + (int64_t)put.body->size / PUT_BYTES_PER_MS;
    if (time_ms < put.timeout_ms)
        put.timeout_ms = time_ms;
    procedure_set_deadline(self, PUT_TIMES_MAX * time_ms);
    error = transfer_await(self, &put, &tails->failure);
    procedure_set_deadline(self, PROCEDURE_FOREVER);
    if (procedure_error(self) == ERROR_REQUEST_TIMED_OUT) {
        tails->failure = (struct failure){0};
        (void)failure_because(&tails->failure, error, "the upload of %s was too slow", key);
    }
    if (error != ERROR_NONE)
        return error;
    marking->sent_bytes += tails->names[tails->count++].object_bytes;
    return ERROR_NONE;
}

/* ---- copying ---- */

static bool has_records_left(const struct mark *mark)
{
    return mark->is_made && !mark->row.is_behind && mark->row.end_offset != mark->end;
}

/* The mark's row ends where it is now, and is behind. */
static void mark_leave(struct tails *tails, struct mark *mark, enum error error, const char *why)
{
    marking_behind(tails->rounds, mark, error, why);
    tails->left_bytes -= mark->bytes;
    mark->bytes = 0;
    mark->row.is_behind = true;
}

static struct partition *partition_of(const struct tails *tails, const struct mark *mark)
{
    return partition_table_find_id(tails->rounds->broker->partitions, &mark->row.topic_id,
                                   mark->row.partition);
}

/* Keeps the whole and sound batches below the mark. */
static void copy(void *context)
{
    struct copying *copying = context;
    const struct mark *mark = copying->mark;
    uint8_t *bytes = copying->bytes;
    size_t size = 0, at = 0;
    copying->end = mark->row.end_offset;
    copying->error = storage_read(copying->slice.file, copying->slice.position, bytes,
                                  copying->slice.size, &size);
    while (copying->error == ERROR_NONE && copying->end < mark->end &&
           size - at >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        if (batch_header_peek(bytes + at, size - at, &header) != ERROR_NONE ||
            header.size > size - at || !batch_crc_valid(bytes + at, header.size) ||
            !log_places_take(&copying->places, &header) ||
            batch_last_offset(&header) < copying->end)
            break; /* The next read begins here, and fails if that was no slice's end. */
        copying->has_gaps |= header.base_offset > copying->end ||
                             header.record_count <= batch_last_offset(&header) - header.base_offset;
        if (header.base_offset >= mark->end) {
            copying->end = mark->end;
            break;
        }
        at += header.size;
        copying->end = batch_last_offset(&header) + 1;
        copying->epoch = header.leader_epoch;
    }
    if (copying->error == ERROR_NONE && copying->end == mark->row.end_offset)
        copying->error = ERROR_CORRUPT_MESSAGE;
    copying->size = at;
}

/* The open tail has the mark's records up to `end` now, in `size` more bytes. */
static void extent_grow(struct tails *tails, struct mark *mark, int64_t end, int32_t epoch,
                        size_t size)
{
    struct marking *marking = &tails->rounds->marking;
    if (mark->tail_count == 0)
        mark->first_tail = tails->count;
    if (mark->first_tail + mark->tail_count == tails->count) {
        mark->tail_count++;
        tails->extents[tails->extent_count++] =
            (struct tail_extent){.topic_id = mark->row.topic_id,
                                 .partition = mark->row.partition,
                                 .base_offset = mark->row.end_offset,
                                 .position = (uint32_t)tails->object->size};
    }
    struct tail_extent *extent = &tails->extents[tails->extent_count - 1];
    extent->end_offset = mark->row.end_offset = end < mark->end ? end : mark->end;
    extent->size += (uint32_t)size;
    mark->row.last_epoch = end < mark->end ? epoch : mark->end_epoch;
    tails->object->size += size;
    tails->room -= size;
    int64_t counted = (int64_t)size < mark->bytes ? (int64_t)size : mark->bytes;
    mark->bytes -= counted;
    tails->left_bytes -= counted;
    marking->left_bytes -= counted;
}

/* Adds the copied records to the mark's extent, or leaves the mark behind. */
static void copy_accept(struct tails *tails, struct mark *mark, const struct copying *copying)
{
    struct partition *partition = partition_of(tails, mark);
    if (copying->error == ERROR_CORRUPT_MESSAGE && partition != NULL)
        partition_suspect(partition, mark->row.end_offset, copying->slice.size);
    /* A node that has lost the lead may have cut its log under the read. */
    if (partition == NULL || partition_leader_epoch(partition) != mark->leader_epoch)
        mark_leave(tails, mark, ERROR_FENCED_LEADER_EPOCH, "its leader is changing");
    else if (copying->error != ERROR_NONE)
        mark_leave(tails, mark, copying->error, NULL);
    /* A gap may have held the tombstone of a key that older pieces or tails still have. */
    else if (copying->has_gaps && mark->from > mark->row.start_offset &&
             uploader_takes_gap(tails->rounds->backup, partition, mark->row.end_offset))
        mark_leave(tails, mark, ERROR_INVALID_UPDATE_VERSION,
                   "it was compacted, and is uploaded again");
    else
        extent_grow(tails, mark, copying->end, copying->epoch, copying->size);
}

static enum error log_of(const struct tails *tails, const struct mark *mark,
                         struct log_lookup *lookup, struct log **ret_log)
{
    struct partition *partition = partition_of(tails, mark);
    if (partition == NULL || partition_leader_epoch(partition) != mark->leader_epoch)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    enum error error = partition_need_log(partition, lookup);
    if (error == ERROR_NONE)
        error = partition_log(partition, ret_log);
    if (error == ERROR_NONE && log_visible_offset(*ret_log) < mark->end)
        error = ERROR_NOT_LEADER_OR_FOLLOWER;
    /* Compaction may have removed records for the sake of ones beyond the mark. */
    if (error == ERROR_NONE && partition_config(partition)->compacted &&
        log_generation(*ret_log) != mark->log_generation)
        error = ERROR_OFFSET_OUT_OF_RANGE;
    return error;
}

static uint32_t lane_of(int64_t bytes)
{
    uint32_t lane = 0;
    for (int64_t limit = SMALL_EXTENT_BYTES; bytes >= limit && lane < TAIL_LANES - 1; limit *= 16)
        lane++;
    return lane;
}

static int64_t tail_bytes_max(void)
{
    return clamp((int64_t)account_share(ACCOUNT_COPIES) / 4, SHORT_TAIL_BYTES, TAIL_BYTES);
}

static enum error tail_open(struct tails *tails, size_t least_bytes)
{
    size_t room = (size_t)smaller(tails->left_bytes, tail_bytes_max());
    tails->room = room > least_bytes ? room : least_bytes;
    buffer_unref(tails->object);
    account_set(ACCOUNT_COPIES, &tails->counted, tails->room);
    tails->object =
        buffer_new(tails->room + tail_index_bytes(tails->extent_capacity) + OBJECT_TRAILER_BYTES);
    return tails->object == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* The copy checks the batches, which saves a read. But only the log's own check can tell what is
 * damaged. */
static enum error slice_vouch(struct log *log, struct log_lookup *lookup, struct copying *copying)
{
    if (!copying->is_second)
        return log_slice_hand_over(log, lookup, &copying->slice, &copying->places);
    copying->places = (struct log_places){.end_offset = INT64_MAX};
    return log_slice_check_anew(log, lookup, &copying->slice);
}

static enum error slice_find_await(struct procedure *self, const struct tails *tails,
                                   struct copying *copying)
{
    const struct mark *mark = copying->mark;
    int64_t most = tails->extent_count > 0 ? (int64_t)tails->room : tail_bytes_max();
    most = mark->bytes < most ? mark->bytes : most;
    struct awaited_lookup awaited = {0};
    enum error error;
    do {
        struct log *log;
        error = log_of(tails, mark, &awaited.lookup, &log);
        if (error == ERROR_NONE)
            error = log_slice_find(log, mark->row.end_offset, most > 0 ? (size_t)most : 1, true,
                                   LOG_READ_VISIBLE, &awaited.lookup, &copying->slice);
        if (error == ERROR_NONE)
            error = slice_vouch(log, &awaited.lookup, copying);
    } while (log_lookup_await(self, &awaited));
    return error;
}

/* Copies the mark's next records, or uploads the open tail if they do not fit. An error of the log
 * only leaves the mark behind. *is_second is for the next call: see struct copying. */
static enum error slice_copy_await(struct procedure *self, struct tails *tails, struct mark *mark,
                                   bool *is_second)
{
    struct copying copying = {.mark = mark, .is_second = *is_second};
    enum error error = slice_find_await(self, tails, &copying);
    if (error != ERROR_NONE) {
        mark_leave(tails, mark, error,
                   error == ERROR_OFFSET_OUT_OF_RANGE
                       ? "retention or compaction has changed it during the round"
                       : NULL);
        return procedure_error(self);
    }
    if (tails->extent_count > 0 && copying.slice.size > tails->room) {
        log_slice_release(&copying.slice);
        return tail_upload_await(self, tails);
    }
    if (tails->extent_count == 0)
        error = tail_open(tails, copying.slice.size);
    if (copying.slice.size == 0) { /* Compaction has left nothing up to the mark. */
        copying.end = mark->end;
        copying.has_gaps = true;
    } else if (error == ERROR_NONE) {
        copying.bytes = tails->object->data + tails->object->size;
        error = work_await(self, WORK_UPKEEP, copy, &copying);
    }
    *is_second = copying.error != ERROR_NONE && !copying.is_second;
    if (error == ERROR_NONE && !*is_second)
        copy_accept(tails, mark, &copying);
    log_slice_release(&copying.slice);
    return error;
}

/* Whether the mark's first extent does not belong into the open tail. */
static bool needs_new_tail(const struct tails *tails, const struct mark *mark)
{
    if (mark->tail_count > 0 || tails->extent_count == 0)
        return false;
    bool is_larger = lane_of(mark->bytes) != tails->lane;
    return tails->extent_count == tails->extent_capacity ||
           (is_larger && (int64_t)tails->object->size + mark->bytes > LIGHT_BYTES);
}

static enum error mark_copy_await(struct procedure *self, struct tails *tails, struct mark *mark)
{
    bool is_second = false;
    while (has_records_left(mark)) {
        enum error error = ERROR_NONE;
        if (tails->count == TAILS_MAX ||
            (tails->count > 0 && rounds_now_ms(tails->rounds) >= tails->deadline_ms)) {
            mark_leave(tails, mark, ERROR_REQUEST_TIMED_OUT,
                       "one round could not upload all its records");
        } else if (needs_new_tail(tails, mark)) {
            error = tail_upload_await(self, tails);
        } else {
            if (mark->tail_count == 0)
                tails->lane = lane_of(mark->bytes);
            error = slice_copy_await(self, tails, mark, &is_second);
        }
        if (error != ERROR_NONE)
            return error;
    }
    /* The estimate may have been too high. */
    tails->left_bytes -= mark->bytes;
    tails->rounds->marking.left_bytes -= mark->bytes;
    return ERROR_NONE;
}

/* ---- measuring ---- */

/* Stable records that pile up are cheaper as pieces. Those since the last round are no pile,
 * however many they are: otherwise a busy partition would never be current. */
static bool is_backlog(const struct rounds *rounds, const struct mark *mark, int64_t stable_bytes)
{
    const struct marking *marking = &rounds->marking;
    if (stable_bytes <= BACKLOG_BYTES_MIN ||
        stable_bytes <= 4 * rounds_setting(rounds, "topicfs.backup.piece.bytes"))
        return false;
    const struct mark *previous = marking->previous_count == 0
                                      ? NULL
                                      : bsearch(mark, marking->previous, marking->previous_count,
                                                sizeof *mark, checkpoint_row_compare);
    return previous == NULL || !previous->is_made || mark->from < previous->end;
}

static enum error mark_measure_await(struct procedure *self, struct tails *tails, struct mark *mark)
{
    struct awaited_lookup awaited = {0};
    int64_t bytes, stable_bytes;
    do {
        struct log *log = NULL;
        bytes = stable_bytes = 0;
        if (log_of(tails, mark, &awaited.lookup, &log) == ERROR_NONE)
            bytes = log_visible_bytes_after(log, mark->from, LOG_READ_VISIBLE, &awaited.lookup);
        if (bytes > BACKLOG_BYTES_MIN)
            stable_bytes =
                log_visible_bytes_after(log, mark->from, LOG_READ_STABLE, &awaited.lookup);
    } while (log_lookup_await(self, &awaited));
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    mark->bytes = bytes;
    tails->left_bytes += bytes;
    tails->rounds->marking.left_bytes += bytes;
    if (is_backlog(tails->rounds, mark, stable_bytes))
        mark_leave(tails, mark, ERROR_REQUEST_TIMED_OUT,
                   "its older records are still being uploaded");
    return ERROR_NONE;
}

static int by_size(const void *a, const void *b)
{
    const struct mark *one = a, *other = b;
    return one->bytes != other->bytes ? (one->bytes < other->bytes ? -1 : 1)
                                      : checkpoint_row_compare(a, b);
}

/* ---- all marks ---- */

static enum error marks_upload_await(struct procedure *self, struct tails *tails)
{
    struct marking *marking = &tails->rounds->marking;
    for (uint32_t i = 0; i < marking->count && tails->extent_capacity < TAIL_EXTENTS; i++)
        tails->extent_capacity += marking->marks[i].from < marking->marks[i].end;
    tails->extents = memory_allocate_array(tails->extent_capacity, sizeof *tails->extents);
    if (tails->extents == NULL)
        return ERROR_OUT_OF_MEMORY;
    marking->left_bytes = 0;
    enum error error = procedure_error(self);
    for (uint32_t i = 0; error == ERROR_NONE && i < marking->count; i++)
        if (has_records_left(&marking->marks[i]))
            error = mark_measure_await(self, tails, &marking->marks[i]);
    qsort(marking->marks, marking->count, sizeof *marking->marks, by_size);
    for (uint32_t i = 0; error == ERROR_NONE && i < marking->count; i++)
        error = mark_copy_await(self, tails, &marking->marks[i]);
    if (error == ERROR_NONE && tails->extent_count > 0)
        error = tail_upload_await(self, tails);
    return error;
}

void tails_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, marking.upload);
    int64_t time_ms = rounds_setting(rounds, "topicfs.backup.grace.ms") / 8;
    struct tails tails = {.rounds = rounds};
    tails.deadline_ms = rounds_now_ms(rounds) + (time_ms < UPLOAD_MS_MAX ? time_ms : UPLOAD_MS_MAX);
    enum error error = marks_upload_await(self, &tails);
    buffer_unref(tails.object);
    account_give(ACCOUNT_COPIES, tails.counted);
    memory_free(tails.extents);
    if (error == ERROR_NONE && !answer_fill(&tails, rounds->marking.request))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE && tails.failure.code == ERROR_NONE)
        (void)failure_at(&tails.failure, error, "upload a tail");
    if (error != ERROR_INTERRUPTED &&
        (error != ERROR_NONE || tails.count > 0 || !rounds_is_controller(rounds)))
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS,
                       error == ERROR_NONE ? &rounds->telling.setting : &tails.failure);
    marks_keep(&rounds->marking);
    marking_answer(rounds, error == ERROR_NONE ? NULL : &tails.failure);
}
