/* SPDX-License-Identifier: Apache-2.0 */
/* For each checkpoint in turn:
 *
 *   checkpoint -> its tails' indexes -> runs of extents, tail by tail --.
 *                                    '-> manifests -> their pieces -----'-> lanes
 */
#include "backup/verify.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/table.h"
#include "record/batch.h"

enum { LANES = 16, MEMORY_BYTES = 256 << 20, RUN_BYTES = 16 << 20 };

/* A piece; an extent, by its position; or a manifest's pieces from a start offset on. */
struct sound {
    struct sound_key {
        struct uuid id;
        int64_t number;
    } key;
    UT_hash_handle hh;
};

/* One extent that a row needs. */
struct part {
    const struct checkpoint_row *row;
    const struct checkpoint_extent *extent;
    const char *problem; /* NULL: it is sound. */
};

/* Reads one piece, or one run of parts that lie in the same tail. */
struct lane {
    struct procedure procedure;
    struct verifying *verifying;
    struct bucket_request request;
    size_t bytes;
    const struct checkpoint_row *row;
    struct log_piece piece;
    struct part *parts; /* NULL: a piece. */
    size_t part_count;
    uint64_t records;
};

struct lane_waiter {
    struct list link;
    struct procedure *procedure;
};

struct verifying {
    struct backup_verify *verify;
    struct sound *sound;
    const struct checkpoint_name *name;
    struct checkpoint *checkpoint;
    struct catalog *catalog;
    struct checkpoint_extents extents;
    struct part *parts;
    size_t part_count;
    size_t bytes_in_flight;
    struct lane lanes[LANES];
    struct list lane_waiters;
};

/* ---- findings ---- */

/* Ends the run without a verdict. */
static void give_up(struct backup_verify *verify, enum error error, const struct failure *failure)
{
    if (verify->error != ERROR_NONE)
        return;
    verify->error = error;
    if (failure != NULL)
        verify->failure = *failure;
    else
        (void)failure_at(&verify->failure, error, "verify");
    procedure_cancel(&verify->procedure);
}

/* `row` may be NULL. An error that says nothing about the object ends the run. */
static void found(struct verifying *verifying, const struct checkpoint_row *row, int64_t from,
                  int64_t to, enum error error, const struct failure *failure)
{
    struct backup_verify *verify = verifying->verify;
    if (error != ERROR_NOT_FOUND && error != ERROR_CORRUPT_MESSAGE && error != ERROR_MALFORMED &&
        error != ERROR_TOO_LARGE)
        give_up(verify, error, failure);
    if (verify->error != ERROR_NONE)
        return;
    struct verify_fault fault = {.checkpoint = verifying->name, .failure = *failure};
    fault.failure.code = error == ERROR_NOT_FOUND ? error : ERROR_CORRUPT_MESSAGE;
    if (row != NULL) {
        fault.topic = catalog_held_find_id(verifying->catalog, &row->topic_id)->name;
        fault.partition = row->partition;
        fault.from_offset = from > row->start_offset ? from : row->start_offset;
        fault.to_offset = to;
    }
    if (verify->fault_count++ == 0)
        verify->first_fault = fault.failure;
    if (verify->fault != NULL)
        verify->fault(verify, &fault);
}

static void gap_found(struct verifying *verifying, const struct checkpoint_row *row, int64_t from,
                      int64_t to)
{
    struct failure failure = {0};
    found(verifying, row, from, to,
          failure_because(&failure, ERROR_CORRUPT_MESSAGE, "no object has these offsets"),
          &failure);
}

static bool is_sound(const struct verifying *verifying, struct uuid id, int64_t number)
{
    const struct sound_key key = {id, number};
    struct sound *sound = NULL;
    HASH_FIND(hh, verifying->sound, &key, sizeof key, sound);
    return sound != NULL;
}

/* Without memory for the note the object is only read again. */
static void sound_note(struct verifying *verifying, struct uuid id, int64_t number)
{
    const struct backup_verify *verify = verifying->verify;
    if (verify->checkpoints_done + 1 == verify->checkpoint_count || is_sound(verifying, id, number))
        return;
    struct sound *sound = memory_new(sizeof *sound);
    sound->key = (struct sound_key){id, number};
    HASH_ADD(hh, verifying->sound, key, sizeof sound->key, sound);
    if (sound->hh.tbl == NULL)
        memory_free(sound);
}

/* ---- bytes, outside the monitor ---- */

/* NULL, or the problem. The first batch may begin below `base`: the log start can lie inside it.
 * Counts the records of the batches between `from` and `to`. */
static const char *batches_check(struct slice bytes, int64_t base, int64_t end, int64_t from,
                                 int64_t to, uint64_t *records)
{
    struct batch_header header;
    int64_t next = 0;
    for (size_t at = 0; at < bytes.size; at += header.size) {
        if (batch_header_read(bytes.data + at, bytes.size - at, &header) != ERROR_NONE)
            return "a batch cannot be read";
        if (!batch_crc_valid(header.bytes, header.size))
            return "the checksum of a batch is wrong";
        if (header.base_offset < next || (at > 0 && header.base_offset < base) ||
            header.last_offset_delta < 0 || header.last_offset_delta >= end - header.base_offset)
            return "the offsets of its batches do not fit";
        next = batch_last_offset(&header) + 1;
        if (!batch_is_control(&header) && header.record_count > 0 && next > from && next <= to)
            *records += (uint64_t)header.record_count;
    }
    return NULL;
}

static void piece_arrived(struct bucket_request *request)
{
    struct lane *lane = container_of(request, struct lane, request);
    const struct log_piece *piece = &lane->piece;
    struct slice payload;
    request->error = object_open(slice_from(request->body->data, request->body->size), OBJECT_PIECE,
                                 request->key, &payload, &request->failure);
    if (request->error != ERROR_NONE)
        return;
    enum error error = request->body->size == piece->object_bytes ? log_piece_check(piece, payload)
                                                                  : ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE && error != ERROR_CORRUPT_MESSAGE) {
        request->error = failure_at(&request->failure, error, "read %s", request->key);
        return;
    }
    const char *problem =
        error != ERROR_NONE || piece->batch_bytes > payload.size
            ? "it is not the piece that the manifest describes"
            : batches_check(slice_from(payload.data, piece->batch_bytes), piece->base_offset,
                            piece->end_offset, lane->row->start_offset, INT64_MAX, &lane->records);
    if (problem != NULL)
        request->error = failure_because(&request->failure, ERROR_CORRUPT_MESSAGE,
                                         "%s is damaged: %s", request->key, problem);
}

static void run_arrived(struct bucket_request *request)
{
    struct lane *lane = container_of(request, struct lane, request);
    for (struct part *part = lane->parts; part < lane->parts + lane->part_count; part++) {
        const struct tail_extent *extent = &part->extent->extent;
        struct slice bytes =
            slice_from(request->body->data + (extent->position - request->position), extent->size);
        part->problem =
            crc32c(0, bytes.data, bytes.size) != extent->crc
                ? "the checksum of an extent is wrong"
                : batches_check(bytes, extent->base_offset, extent->end_offset,
                                part->extent->from_offset, part->extent->to_offset, &lane->records);
    }
}

/* ---- lanes ---- */

static struct uuid tail_of(const struct verifying *verifying, const struct part *part)
{
    return verifying->checkpoint->tails[part->extent->tail].id;
}

static void part_end(struct lane *lane, const struct part *part)
{
    struct verifying *verifying = lane->verifying;
    struct failure failure = lane->request.failure;
    enum error error = lane->request.error;
    if (error == ERROR_NONE && part->problem != NULL)
        error = failure_because(&failure, ERROR_CORRUPT_MESSAGE, "%s is damaged: %s",
                                lane->request.key, part->problem);
    verifying->verify->extents++;
    verifying->verify->bytes += part->extent->extent.size;
    if (error == ERROR_NONE)
        sound_note(verifying, tail_of(verifying, part), part->extent->extent.position);
    else
        found(verifying, part->row, part->extent->from_offset, part->extent->to_offset, error,
              &failure);
}

static void lane_run(struct procedure *self)
{
    struct lane *lane = container_of(self, struct lane, procedure);
    struct bucket_request *request = &lane->request;
    struct verifying *verifying = lane->verifying;
    struct backup_verify *verify = verifying->verify;
    if (bucket_await(self, request) == ERROR_NOT_FOUND) {
        request->failure = (struct failure){0};
        (void)failure_because(&request->failure, ERROR_NOT_FOUND, "%s is missing", request->key);
    }
    for (size_t i = 0; i < lane->part_count; i++)
        part_end(lane, &lane->parts[i]);
    if (lane->parts == NULL) {
        verify->pieces++;
        verify->bytes += lane->piece.batch_bytes;
        if (request->error == ERROR_NONE)
            sound_note(verifying, lane->piece.id, 0);
        else
            found(verifying, lane->row, lane->piece.base_offset, lane->piece.end_offset,
                  request->error, &request->failure);
    }
    verify->records += lane->records;
    verifying->bytes_in_flight -= lane->bytes;
    bucket_request_done(request);
    list_each(struct lane_waiter, waiter, &verifying->lane_waiters, link)
        procedure_signal(waiter->procedure);
}

/* NULL: all are busy, or too much memory is in use. */
static struct lane *lane_find(struct verifying *verifying, size_t bytes)
{
    size_t limit = verifying->verify->memory_bytes;
    if (verifying->bytes_in_flight > 0 &&
        verifying->bytes_in_flight + bytes > (limit == 0 ? MEMORY_BYTES : limit))
        return NULL;
    for (struct lane *lane = verifying->lanes; lane < verifying->lanes + LANES; lane++)
        if (!procedure_is_running(&lane->procedure))
            return lane;
    return NULL;
}

/* If this is inlined, GCC misses that the waiter leaves the list again, and warns. */
__attribute__((noinline)) static void waiter_add(struct list *waiters, struct lane_waiter *waiter)
{
    list_push(waiters, &waiter->link);
}

/* The caller completes the lane, which begins at the next await. NULL: the run was given up. */
static struct lane *lane_start_await(struct procedure *self, struct verifying *verifying,
                                     size_t bytes, const char *key)
{
    struct lane_waiter waiter = {.procedure = self};
    struct lane *lane = NULL;
    waiter_add(&verifying->lane_waiters, &waiter);
    while (procedure_error(self) == ERROR_NONE && (lane = lane_find(verifying, bytes)) == NULL)
        (void)signal_await(self, PROCEDURE_FOREVER);
    list_remove(&waiter.link);
    if (lane == NULL)
        return NULL;
    *lane = (struct lane){.verifying = verifying, .bytes = bytes};
    verifying->bytes_in_flight += bytes;
    bucket_request_init(&lane->request, verifying->verify->bucket, BUCKET_GET, key);
    lane->request.size = bytes;
    procedure_start_child(&lane->procedure, &verifying->verify->procedure, lane_run, NULL);
    return lane;
}

/* One request serves many partitions, so the requests grow with the bytes only. Returns the number
 * of parts that it has taken. */
static size_t run_start_await(struct procedure *self, struct verifying *verifying, size_t index)
{
    struct part *first = &verifying->parts[index];
    uint64_t position = first->extent->extent.position, end = position;
    size_t count = 0;
    for (; index + count < verifying->part_count; count++) {
        const struct checkpoint_extent *next = first[count].extent;
        uint64_t next_end = (uint64_t)next->extent.position + next->extent.size;
        if (count > 0 && (next->tail != first->extent->tail || next_end - position > RUN_BYTES))
            break;
        end = next_end > end ? next_end : end;
    }
    char key[BUCKET_KEY_BYTES];
    struct uuid id = tail_of(verifying, first);
    object_key(OBJECT_TAIL, &verifying->name->generation, &id, key);
    struct lane *lane = lane_start_await(self, verifying, end - position, key);
    if (lane == NULL)
        return 0;
    lane->parts = first;
    lane->part_count = count;
    lane->request.is_range = true;
    lane->request.position = position;
    lane->request.arrived = run_arrived;
    return count;
}

/* ---- manifests ---- */

static void pieces_start_await(struct procedure *self, struct verifying *verifying,
                               const struct checkpoint_row *row, const struct manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->piece_count; i++) {
        const struct log_piece *piece = &manifest->pieces[i];
        if (piece->end_offset <= row->start_offset || is_sound(verifying, piece->id, 0)) {
            verifying->verify->expected_bytes -= piece->batch_bytes;
            continue;
        }
        char key[BUCKET_KEY_BYTES];
        object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
        struct lane *lane = lane_start_await(self, verifying, piece->object_bytes, key);
        if (lane == NULL)
            return;
        lane->row = row;
        lane->piece = *piece;
        lane->request.arrived = piece_arrived;
    }
}

static bool needs_manifest(const struct verifying *verifying, const struct checkpoint_row *row)
{
    return !uuid_is_zero(&row->manifest.id) &&
           !is_sound(verifying, row->manifest.id, row->start_offset);
}

static enum error manifest_verify_await(struct procedure *self, void *context, size_t index)
{
    struct verifying *verifying = context;
    struct backup_verify *verify = verifying->verify;
    const struct checkpoint_row *row = &verifying->checkpoint->rows[index];
    if (!needs_manifest(verifying, row))
        return ERROR_NONE;
    struct manifest_load load = {.bucket = verify->bucket, .head = row->manifest};
    struct failure failure;
    enum error error = manifest_load_await(self, &load, &failure);
    int64_t next = row->start_offset;
    if (verify->needs != NULL)
        verify->needs(verify, verifying->name, &row->manifest.generation);
    for (uint32_t i = 0; error == ERROR_NONE && i < load.manifest->piece_count; i++) {
        const struct log_piece *piece = &load.manifest->pieces[i];
        if (verify->needs != NULL)
            verify->needs(verify, verifying->name, &piece->generation);
        if (piece->base_offset > next)
            gap_found(verifying, row, next, piece->base_offset);
        next = piece->end_offset > next ? piece->end_offset : next;
    }
    if (error != ERROR_NONE)
        found(verifying, row, next, row->manifest.end_offset, error, &failure);
    else if (next < row->manifest.end_offset)
        gap_found(verifying, row, next, row->manifest.end_offset);
    if (error == ERROR_NONE && verify->needs == NULL)
        pieces_start_await(self, verifying, row, load.manifest);
    manifest_free(load.manifest);
    return verify->error;
}

/* ---- checkpoints ---- */

static int part_compare(const void *left, const void *right)
{
    const struct checkpoint_extent *a = ((const struct part *)left)->extent;
    const struct checkpoint_extent *b = ((const struct part *)right)->extent;
    if (a->tail != b->tail)
        return a->tail < b->tail ? -1 : 1;
    return (a->extent.position > b->extent.position) - (a->extent.position < b->extent.position);
}

/* Checks that the row's extents join, and adds them to the parts. */
static void row_plan(struct verifying *verifying, const struct checkpoint_row *row)
{
    const struct checkpoint_extent *extents = NULL;
    uint32_t count = 0;
    struct failure failure = {0};
    int64_t next = row->start_offset;
    if (!uuid_is_zero(&row->manifest.id) && row->manifest.end_offset > next)
        next = row->manifest.end_offset;
    if (needs_manifest(verifying, row))
        verifying->verify->expected_bytes += row->manifest.batch_bytes;
    enum error error = checkpoint_extents_of(&verifying->extents, row, &extents, &count, &failure);
    if (error != ERROR_NONE) {
        found(verifying, row, next, row->end_offset, error, &failure);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct part part = {.row = row, .extent = &extents[i]};
        if (extents[i].from_offset > next)
            gap_found(verifying, row, next, extents[i].from_offset);
        next = extents[i].to_offset;
        if (extents[i].extent.size == 0 ||
            is_sound(verifying, tail_of(verifying, &part), extents[i].extent.position))
            continue;
        verifying->verify->expected_bytes += extents[i].extent.size;
        verifying->parts[verifying->part_count++] = part;
    }
    if (next < row->end_offset)
        gap_found(verifying, row, next, row->end_offset);
}

static void tails_start_await(struct procedure *self, struct verifying *verifying)
{
    struct backup_verify *verify = verifying->verify;
    const struct checkpoint *checkpoint = verifying->checkpoint;
    struct checkpoint_extents *extents = &verifying->extents;
    struct failure failure;
    enum error error = checkpoint_extents_await(self, extents, &failure);
    if (error != ERROR_NONE) {
        give_up(verify, error, &failure);
        return;
    }
    size_t total = 0;
    for (uint32_t i = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_extent *unused;
        uint32_t count = 0;
        struct failure later = {0}; /* row_plan reports it. */
        if (checkpoint_extents_of(extents, &checkpoint->rows[i], &unused, &count, &later) ==
            ERROR_NONE)
            total += count;
    }
    verifying->parts = memory_allocate_array(total, sizeof *verifying->parts);
    if (verifying->parts == NULL) {
        give_up(verify, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    for (uint32_t i = 0; verify->error == ERROR_NONE && i < checkpoint->row_count; i++)
        row_plan(verifying, &checkpoint->rows[i]);
    qsort(verifying->parts, verifying->part_count, sizeof *verifying->parts, part_compare);
    verify->partitions += checkpoint->row_count;
    verify->behind = checkpoint_behind(checkpoint, verifying->catalog, &UUID_ZERO);
    for (size_t i = 0; i < verifying->part_count && procedure_error(self) == ERROR_NONE;)
        i += run_start_await(self, verifying, i);
}

static enum error image_read(struct verifying *verifying, struct failure *failure)
{
    const struct checkpoint *checkpoint = verifying->checkpoint;
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(verifying->name, key);
    enum error error = catalog_new(verifying->verify->bucket->executor, &verifying->catalog);
    if (error == ERROR_NONE)
        error = catalog_restore(verifying->catalog, checkpoint->image.data, checkpoint->image.size);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read the catalog in %s", key);
    for (uint32_t i = 0; i < checkpoint->row_count; i++) {
        const struct checkpoint_row *row = &checkpoint->rows[i];
        const struct catalog_topic *topic =
            catalog_held_find_id(verifying->catalog, &row->topic_id);
        if (topic == NULL || (uint32_t)row->partition >= topic->partition_count)
            return failure_because(failure, ERROR_CORRUPT_MESSAGE,
                                   "%s is damaged: its catalog lacks one of its partitions", key);
    }
    return ERROR_NONE;
}

static void objects_verify_await(struct procedure *self, struct verifying *verifying)
{
    struct backup_verify *verify = verifying->verify;
    const struct checkpoint *checkpoint = verifying->checkpoint;
    uint64_t faults_before = verify->fault_count;
    verifying->extents =
        (struct checkpoint_extents){.bucket = verify->bucket, .checkpoint = checkpoint};
    verifying->parts = NULL;
    verifying->part_count = 0;
    if (verify->needs == NULL)
        tails_start_await(self, verifying);
    enum error error =
        each_await(self, checkpoint->row_count, LANES, manifest_verify_await, verifying);
    if (error != ERROR_NONE)
        give_up(verify, error, NULL);
    (void)children_await(self); /* The lanes end. */
    bool is_clean = verify->error == ERROR_NONE && verify->fault_count == faults_before;
    for (uint32_t i = 0; is_clean && i < checkpoint->row_count; i++)
        sound_note(verifying, checkpoint->rows[i].manifest.id, checkpoint->rows[i].start_offset);
    memory_free(verifying->parts);
    checkpoint_extents_done(&verifying->extents);
}

static void verify_run(struct procedure *self)
{
    struct backup_verify *verify = container_of(self, struct backup_verify, procedure);
    struct verifying verifying = {.verify = verify};
    list_init(&verifying.lane_waiters);
    while (verify->error == ERROR_NONE && verify->checkpoints_done < verify->checkpoint_count) {
        struct failure failure;
        verifying.name = &verify->checkpoints[verify->checkpoints_done];
        verifying.catalog = NULL;
        enum error error = checkpoint_load_await(self, verify->bucket, verifying.name,
                                                 &verifying.checkpoint, &failure);
        if (error == ERROR_NONE)
            error = image_read(&verifying, &failure);
        if (error == ERROR_NONE)
            objects_verify_await(self, &verifying);
        else
            found(&verifying, NULL, 0, 0, error, &failure);
        checkpoint_free(verifying.checkpoint);
        catalog_free(verifying.catalog);
        verify->checkpoints_done += verify->error == ERROR_NONE;
    }
    struct sound *sound = verifying.sound;
    HASH_CLEAR(hh, verifying.sound);
    for (struct sound *next; sound != NULL; sound = next) {
        next = sound->hh.next;
        memory_free(sound);
    }
}

static void verify_ended(struct procedure *procedure)
{
    struct backup_verify *verify = container_of(procedure, struct backup_verify, procedure);
    verify->done(verify);
}

void backup_verify_start(struct backup_verify *verify)
{
    ASSERT(verify->checkpoints_done == 0);
    procedure_start(&verify->procedure, verify->bucket->executor, verify_run, verify_ended);
}

void backup_verify_cancel(struct backup_verify *verify)
{
    if (procedure_is_running(&verify->procedure))
        give_up(verify, ERROR_INTERRUPTED, NULL);
}
