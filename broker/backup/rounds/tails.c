/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the marked records into tails and uploads them, one tail at a time.
 *
 *   measure each mark --> sort by size --> copy --> seal --> put --> answer
 *                                            ^----------------' */
#include "backup/rounds/state.h"

#include "backup/uploader.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "record/batch.h"

#include <stdlib.h>

enum {
    TAIL_BYTES = 32 << 20,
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
    bool is_cancelled, is_measured;
    int64_t deadline_ms;
    uint32_t next;      /* The mark that is measured or copied. */
    int64_t left_bytes; /* Of the marks that go into tails. */
    struct log_lookup lookup;
    struct tail_name names[TAILS_MAX];
    uint32_t count;
    /* The tail that is being filled. */
    struct buffer *object;
    size_t room; /* For batches. */
    uint32_t lane;
    struct tail_extent *extents;
    uint32_t extent_count, extent_capacity;
    struct bucket_request request;
    struct timer put_timer;
    /* The pool thread's while `work` runs. */
    struct work work;
    struct log_slice slice;
    enum error error;
    size_t copied_bytes;
    int64_t copied_end;
    int32_t copied_epoch;
    bool has_gaps;
};

static void go_on(struct tails *tails);

static struct mark *mark_of(const struct tails *tails)
{
    return &tails->rounds->marking.marks[tails->next];
}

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

static void finish(struct tails *tails, enum error error, const struct failure *known)
{
    struct rounds *rounds = tails->rounds;
    struct failure failure = known != NULL ? *known : (struct failure){0};
    if (error == ERROR_NONE && !answer_fill(tails, rounds->marking.request))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE && known == NULL)
        (void)failure_at(&failure, error, "upload a tail");
    if (error != ERROR_INTERRUPTED &&
        (error != ERROR_NONE || tails->count > 0 || !rounds_is_controller(rounds)))
        backup_trouble(rounds->backup, BACKUP_JOB_CHECKPOINTS,
                       error == ERROR_NONE ? &rounds->telling.setting : &failure);
    log_lookup_end(&tails->lookup);
    buffer_unref(tails->object);
    memory_free(tails->extents);
    memory_free(tails);
    rounds->marking.tails = NULL;
    marks_keep(&rounds->marking);
    marking_answer(rounds, error == ERROR_NONE ? NULL : &failure);
}

/* ---- uploading ---- */

static void put_is_late(struct timer *timer)
{
    bucket_cancel(&container_of(timer, struct tails, put_timer)->request);
}

static void was_put(struct bucket_request *request)
{
    struct tails *tails = container_of(request, struct tails, request);
    executor_timer_stop(tails->rounds->executor, &tails->put_timer);
    if (request->error == ERROR_INTERRUPTED && !tails->is_cancelled) {
        request->failure = (struct failure){0};
        request->error = failure_because(&request->failure, ERROR_REQUEST_TIMED_OUT,
                                         "the upload of %s was too slow", request->key);
    }
    bucket_request_done(request);
    if (request->error != ERROR_NONE) {
        finish(tails, request->error, &request->failure);
        return;
    }
    tails->rounds->marking.sent_bytes += tails->names[tails->count++].object_bytes;
    go_on(tails);
}

static void seal(struct work *work)
{
    struct tails *tails = container_of(work, struct tails, work);
    struct tail_name *name = &tails->names[tails->count];
    struct uuid id = name->id;
    *name = tail_seal(tails->object, &tails->rounds->marking.generation, &id, tails->extents,
                      tails->extent_count);
}

static void sealed(struct work *work)
{
    struct tails *tails = container_of(work, struct tails, work);
    char key[BUCKET_KEY_BYTES];
    if (tails->is_cancelled) {
        finish(tails, ERROR_INTERRUPTED, NULL);
        return;
    }
    object_key(OBJECT_TAIL, &tails->rounds->marking.generation, &tails->names[tails->count].id,
               key);
    bucket_request_init(&tails->request, tails->rounds->backup->bucket, BUCKET_PUT, key);
    tails->request.body = tails->object;
    tails->request.done = was_put;
    tails->object = NULL;
    tails->extent_count = 0;
    int64_t time_ms = PUT_MS_MIN + (int64_t)tails->request.body->size / PUT_BYTES_PER_MS;
    if (time_ms < tails->request.timeout_ms)
        tails->request.timeout_ms = time_ms;
    tails->put_timer.fire = put_is_late;
    executor_timer_start(tails->rounds->executor, &tails->put_timer, PUT_TIMES_MAX * time_ms);
    bucket_start(&tails->request);
}

/* A process counts up from a random number, so a checkpoint's list of tails compresses. */
static void upload(struct tails *tails)
{
    struct marking *marking = &tails->rounds->marking;
    struct uuid *id = &tails->names[tails->count].id;
    if (marking->tail_number == 0)
        marking->tail_number = executor_random(tails->rounds->executor);
    *id = tail_id_make(marking->base_ms, tails->object->size <= LIGHT_BYTES ? 0 : tails->lane,
                       ++marking->tail_number);
    log_lookup_end(&tails->lookup);
    tails->work = (struct work){.run = seal, .done = sealed};
    executor_work_as(tails->rounds->executor, WORK_UPKEEP, &tails->work);
}

/* ---- copying ---- */

/* The mark's row ends where it is now. */
static void mark_leave(struct tails *tails, enum error error, const char *why)
{
    struct mark *mark = mark_of(tails);
    if (error != ERROR_NONE)
        marking_behind(tails->rounds, mark, error, why);
    tails->left_bytes -= mark->bytes;
    if (error == ERROR_NONE)
        tails->rounds->marking.left_bytes -= mark->bytes;
    mark->bytes = 0;
    log_lookup_end(&tails->lookup);
    tails->next++;
}

/* Keeps the whole batches below the mark. */
static void copy(struct work *work)
{
    struct tails *tails = container_of(work, struct tails, work);
    const struct mark *mark = mark_of(tails);
    uint8_t *bytes = tails->object->data + tails->object->size;
    size_t size = 0, at = 0;
    tails->copied_end = mark->row.end_offset;
    tails->has_gaps = false;
    tails->error =
        storage_read(tails->slice.file, tails->slice.position, bytes, tails->slice.size, &size);
    while (tails->error == ERROR_NONE && tails->copied_end < mark->end &&
           size - at >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        if (batch_header_peek(bytes + at, size - at, &header) != ERROR_NONE ||
            header.size > size - at || !batch_crc_valid(bytes + at, header.size) ||
            batch_last_offset(&header) < tails->copied_end)
            break; /* The next read begins here, and fails if that was no slice's end. */
        tails->has_gaps |= header.base_offset > tails->copied_end ||
                           header.record_count <= batch_last_offset(&header) - header.base_offset;
        if (header.base_offset >= mark->end) {
            tails->copied_end = mark->end;
            break;
        }
        at += header.size;
        tails->copied_end = batch_last_offset(&header) + 1;
        tails->copied_epoch = header.leader_epoch;
    }
    if (tails->error == ERROR_NONE && tails->copied_end == mark->row.end_offset)
        tails->error = ERROR_CORRUPT_MESSAGE;
    tails->copied_bytes = at;
}

/* The open tail has the mark's records up to `end` now, in `size` more bytes. */
static void extent_grow(struct tails *tails, int64_t end, size_t size)
{
    struct marking *marking = &tails->rounds->marking;
    struct mark *mark = mark_of(tails);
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
    mark->row.last_epoch = end < mark->end ? tails->copied_epoch : mark->end_epoch;
    tails->object->size += size;
    tails->room -= size;
    int64_t counted = (int64_t)size < mark->bytes ? (int64_t)size : mark->bytes;
    mark->bytes -= counted;
    tails->left_bytes -= counted;
    marking->left_bytes -= counted;
    log_lookup_end(&tails->lookup);
}

/* A gap may have held the tombstone of a key that older pieces or tails still have. */
static bool leaves_at_gap(struct tails *tails)
{
    const struct mark *mark = mark_of(tails);
    struct partition *partition = partition_table_find_id(tails->rounds->broker->partitions,
                                                          &mark->row.topic_id, mark->row.partition);
    if (mark->from <= mark->row.start_offset ||
        !uploader_takes_gap(tails->rounds->backup, partition, mark->row.end_offset))
        return false;
    mark_leave(tails, ERROR_INVALID_UPDATE_VERSION, "it was compacted, and is uploaded again");
    return true;
}

static void copied(struct work *work)
{
    struct tails *tails = container_of(work, struct tails, work);
    const struct mark *mark = mark_of(tails);
    struct partition *partition = partition_table_find_id(tails->rounds->broker->partitions,
                                                          &mark->row.topic_id, mark->row.partition);
    if (tails->error == ERROR_CORRUPT_MESSAGE && partition != NULL)
        partition_suspect(partition, mark->row.end_offset, tails->slice.size);
    log_slice_release(&tails->slice);
    /* A node that has lost the lead may have cut its log under the read. */
    if (partition == NULL || partition_leader_epoch(partition) != mark->leader_epoch)
        mark_leave(tails, ERROR_FENCED_LEADER_EPOCH, "its leader is changing");
    else if (tails->error != ERROR_NONE)
        mark_leave(tails, tails->error, NULL);
    else if (!tails->has_gaps || !leaves_at_gap(tails))
        extent_grow(tails, tails->copied_end, tails->copied_bytes);
    go_on(tails);
}

static enum error log_of(struct tails *tails, const struct mark *mark, struct log **ret_log)
{
    struct partition *partition = partition_table_find_id(tails->rounds->broker->partitions,
                                                          &mark->row.topic_id, mark->row.partition);
    if (partition == NULL || partition_leader_epoch(partition) != mark->leader_epoch)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    enum error error = partition_await(partition, &tails->lookup);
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

static bool tail_open(struct tails *tails)
{
    size_t room = tails->left_bytes < TAIL_BYTES ? (size_t)tails->left_bytes : TAIL_BYTES;
    tails->room = room > tails->slice.size ? room : tails->slice.size;
    tails->object =
        buffer_new(tails->room + tail_index_bytes(tails->extent_capacity) + OBJECT_TRAILER_BYTES);
    return tails->object != NULL;
}

/* Returns whether it goes on later. */
static bool copy_step(struct tails *tails)
{
    struct mark *mark = mark_of(tails);
    bool has_extents = tails->extent_count > 0;
    if (mark->tail_count == 0) {
        bool is_larger = lane_of(mark->bytes) != tails->lane;
        if (has_extents &&
            (tails->extent_count == tails->extent_capacity ||
             (is_larger && (int64_t)tails->object->size + mark->bytes > LIGHT_BYTES))) {
            upload(tails);
            return true;
        }
        tails->lane = lane_of(mark->bytes);
    }
    int64_t most = has_extents ? (int64_t)tails->room : TAIL_BYTES;
    most = mark->bytes < most ? mark->bytes : most;
    struct log *log;
    enum error error = log_of(tails, mark, &log);
    if (error == ERROR_NONE)
        error = log_read(log, mark->row.end_offset, most > 0 ? (size_t)most : 1, true,
                         LOG_READ_VISIBLE, &tails->lookup, &tails->slice);
    if (error != ERROR_NONE) {
        if (!log_lookup_is_pending(&tails->lookup))
            mark_leave(tails, error,
                       error == ERROR_OFFSET_OUT_OF_RANGE
                           ? "retention or compaction has changed it during the round"
                           : NULL);
        return false;
    }
    if (has_extents && tails->slice.size > tails->room) {
        log_slice_release(&tails->slice);
        upload(tails);
        return true;
    }
    if (!has_extents)
        buffer_unref(tails->object);
    if (!has_extents && !tail_open(tails)) {
        log_slice_release(&tails->slice);
        finish(tails, ERROR_OUT_OF_MEMORY, NULL);
        return true;
    }
    if (tails->slice.size == 0) { /* Compaction has left nothing up to the mark. */
        log_slice_release(&tails->slice);
        if (!leaves_at_gap(tails))
            extent_grow(tails, mark->end, 0);
        return false;
    }
    tails->work = (struct work){.run = copy, .done = copied};
    executor_work_as(tails->rounds->executor, WORK_UPKEEP, &tails->work);
    return true;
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

static void measure_step(struct tails *tails)
{
    struct mark *mark = mark_of(tails);
    struct log *log;
    int64_t bytes = 0, stable_bytes = 0;
    if (log_of(tails, mark, &log) == ERROR_NONE) {
        bytes = log_visible_bytes_after(log, mark->from, LOG_READ_VISIBLE, &tails->lookup);
        if (bytes > BACKLOG_BYTES_MIN)
            stable_bytes =
                log_visible_bytes_after(log, mark->from, LOG_READ_STABLE, &tails->lookup);
    }
    if (log_lookup_is_pending(&tails->lookup))
        return;
    mark->bytes = bytes;
    tails->left_bytes += bytes;
    tails->rounds->marking.left_bytes += bytes;
    if (is_backlog(tails->rounds, mark, stable_bytes)) {
        mark->row.is_behind = true;
        mark_leave(tails, ERROR_REQUEST_TIMED_OUT, "its older records are still being uploaded");
        return;
    }
    log_lookup_end(&tails->lookup);
    tails->next++;
}

static int by_size(const void *a, const void *b)
{
    const struct mark *one = a, *other = b;
    return one->bytes != other->bytes ? (one->bytes < other->bytes ? -1 : 1)
                                      : checkpoint_row_compare(a, b);
}

/* ---- the loop ---- */

static void again(struct log_lookup *lookup)
{
    go_on(container_of(lookup, struct tails, lookup));
}

static void go_on(struct tails *tails)
{
    struct marking *marking = &tails->rounds->marking;
    while (!tails->is_cancelled && (tails->next < marking->count || !tails->is_measured)) {
        const struct mark *mark = mark_of(tails);
        if (tails->next == marking->count) {
            qsort(marking->marks, marking->count, sizeof *marking->marks, by_size);
            tails->is_measured = true;
            tails->next = 0;
        } else if (!mark->is_made || mark->row.is_behind || mark->row.end_offset == mark->end) {
            mark_leave(tails, ERROR_NONE, NULL);
        } else if (!tails->is_measured) {
            measure_step(tails);
        } else if (tails->count == TAILS_MAX ||
                   (tails->count > 0 && rounds_now_ms(tails->rounds) >= tails->deadline_ms)) {
            mark_leave(tails, ERROR_REQUEST_TIMED_OUT,
                       "one round could not upload all its records");
        } else if (copy_step(tails)) {
            return;
        }
        if (log_lookup_wait(&tails->lookup, tails->rounds->executor, again))
            return;
    }
    if (tails->extent_count > 0 && !tails->is_cancelled)
        upload(tails);
    else
        finish(tails, tails->is_cancelled ? ERROR_INTERRUPTED : ERROR_NONE, NULL);
}

void tails_start(struct rounds *rounds)
{
    struct marking *marking = &rounds->marking;
    struct tails *tails = memory_allocate(sizeof *tails);
    uint32_t capacity = 0;
    for (uint32_t i = 0; i < marking->count && capacity < TAIL_EXTENTS; i++)
        capacity += marking->marks[i].from < marking->marks[i].end;
    if (tails != NULL)
        tails->extents = memory_allocate_array(capacity, sizeof *tails->extents);
    if (tails == NULL || tails->extents == NULL) {
        struct failure failure = {0};
        memory_free(tails);
        (void)failure_at(&failure, ERROR_OUT_OF_MEMORY, "upload a tail");
        marking_answer(rounds, &failure);
        return;
    }
    int64_t time_ms = rounds_setting(rounds, "topicfs.backup.grace.ms") / 8;
    tails->rounds = rounds;
    tails->extent_capacity = capacity;
    tails->deadline_ms =
        rounds_now_ms(rounds) + (time_ms < UPLOAD_MS_MAX ? time_ms : UPLOAD_MS_MAX);
    marking->tails = tails;
    marking->left_bytes = 0;
    go_on(tails);
}

void tails_cancel(struct tails *tails)
{
    tails->is_cancelled = true;
    bucket_cancel(&tails->request);
    if (log_lookup_is_waiting(&tails->lookup))
        finish(tails, ERROR_INTERRUPTED, NULL);
}
