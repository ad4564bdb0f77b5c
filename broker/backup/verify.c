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
    struct verifying *verifying;
    bool is_busy;
    struct bucket_request request;
    size_t bytes;
    const struct checkpoint_row *row;
    struct log_piece piece;
    struct part *parts; /* NULL: a piece. */
    size_t part_count;
    uint64_t records;
};

struct row_walk {
    struct verifying *verifying;
    const struct checkpoint_row *row; /* NULL: the walk is free. */
    struct manifest_load load;
    bool is_loading;
    uint32_t next_piece;
};

struct verifying {
    struct backup_verify *verify;
    struct sound *sound;
    struct checkpoint_load load;
    struct catalog *catalog;
    struct checkpoint_extents extents;
    uint64_t faults_before; /* This checkpoint. */
    struct part *parts;
    size_t part_count, next_part;
    uint32_t next_row;
    size_t bytes_in_flight;
    struct lane lanes[LANES];
    struct row_walk walks[LANES];
};

static void pump(struct verifying *verifying);
static void checkpoint_next(struct verifying *verifying);

/* ---- findings ---- */

/* Ends the run without a verdict. */
static void give_up(struct verifying *verifying, enum error error, const struct failure *failure)
{
    struct backup_verify *verify = verifying->verify;
    if (verify->error != ERROR_NONE)
        return;
    verify->error = error;
    if (failure != NULL)
        verify->failure = *failure;
    else
        (void)failure_at(&verify->failure, error, "verify");
    checkpoint_load_cancel(&verifying->load);
    checkpoint_extents_cancel(&verifying->extents);
    for (size_t i = 0; i < LANES; i++) {
        bucket_cancel(&verifying->lanes[i].request);
        manifest_load_cancel(&verifying->walks[i].load);
    }
}

/* `row` may be NULL. An error that says nothing about the object ends the run. */
static void found(struct verifying *verifying, const struct checkpoint_row *row, int64_t from,
                  int64_t to, enum error error, const struct failure *failure)
{
    struct backup_verify *verify = verifying->verify;
    if (error != ERROR_NOT_FOUND && error != ERROR_CORRUPT_MESSAGE && error != ERROR_MALFORMED &&
        error != ERROR_TOO_LARGE)
        give_up(verifying, error, failure);
    if (verify->error != ERROR_NONE)
        return;
    struct verify_fault fault = {.checkpoint = &verifying->load.name, .failure = *failure};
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
    struct sound *sound = memory_allocate(sizeof *sound);
    if (sound == NULL)
        return;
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
    return verifying->load.checkpoint->tails[part->extent->tail].id;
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

static void lane_ended(struct bucket_request *request)
{
    struct lane *lane = container_of(request, struct lane, request);
    struct verifying *verifying = lane->verifying;
    struct backup_verify *verify = verifying->verify;
    if (request->error == ERROR_NOT_FOUND) {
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
    lane->is_busy = false;
    bucket_request_done(request);
    pump(verifying);
}

/* NULL: all are busy, or too much memory is in use. */
static struct lane *lane_take(struct verifying *verifying, size_t bytes, const char *key)
{
    size_t limit = verifying->verify->memory_bytes;
    if (verifying->bytes_in_flight > 0 &&
        verifying->bytes_in_flight + bytes > (limit == 0 ? MEMORY_BYTES : limit))
        return NULL;
    for (struct lane *lane = verifying->lanes; lane < verifying->lanes + LANES; lane++) {
        if (lane->is_busy)
            continue;
        *lane = (struct lane){.verifying = verifying, .is_busy = true, .bytes = bytes};
        verifying->bytes_in_flight += bytes;
        bucket_request_init(&lane->request, verifying->verify->bucket, BUCKET_GET, key);
        lane->request.size = bytes;
        lane->request.done = lane_ended;
        return lane;
    }
    return NULL;
}

/* One request serves many partitions, so the requests grow with the bytes only. */
static bool run_start(struct verifying *verifying)
{
    struct part *first = &verifying->parts[verifying->next_part];
    uint64_t position = first->extent->extent.position, end = position;
    size_t count = 0;
    for (; verifying->next_part + count < verifying->part_count; count++) {
        const struct checkpoint_extent *next = first[count].extent;
        uint64_t next_end = (uint64_t)next->extent.position + next->extent.size;
        if (count > 0 && (next->tail != first->extent->tail || next_end - position > RUN_BYTES))
            break;
        end = next_end > end ? next_end : end;
    }
    char key[BUCKET_KEY_BYTES];
    struct uuid id = tail_of(verifying, first);
    object_key(OBJECT_TAIL, &verifying->load.name.generation, &id, key);
    struct lane *lane = lane_take(verifying, end - position, key);
    if (lane == NULL)
        return false;
    verifying->next_part += count;
    lane->parts = first;
    lane->part_count = count;
    lane->request.is_range = true;
    lane->request.position = position;
    lane->request.arrived = run_arrived;
    bucket_start(&lane->request);
    return true;
}

/* ---- manifests ---- */

/* True: every piece has been begun. */
static bool pieces_start(struct row_walk *walk)
{
    struct verifying *verifying = walk->verifying;
    const struct manifest *manifest = walk->load.manifest;
    if (manifest == NULL || verifying->verify->needs != NULL)
        return true;
    for (; walk->next_piece < manifest->piece_count; walk->next_piece++) {
        const struct log_piece *piece = &manifest->pieces[walk->next_piece];
        if (piece->end_offset <= walk->row->start_offset || is_sound(verifying, piece->id, 0)) {
            verifying->verify->expected_bytes -= piece->batch_bytes;
            continue;
        }
        char key[BUCKET_KEY_BYTES];
        object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
        struct lane *lane = lane_take(verifying, piece->object_bytes, key);
        if (lane == NULL)
            return false;
        lane->row = walk->row;
        lane->piece = *piece;
        lane->request.arrived = piece_arrived;
        bucket_start(&lane->request);
    }
    return true;
}

static void manifest_came(struct manifest_load *load)
{
    struct row_walk *walk = container_of(load, struct row_walk, load);
    const struct checkpoint_row *row = walk->row;
    struct backup_verify *verify = walk->verifying->verify;
    int64_t next = row->start_offset;
    walk->is_loading = false;
    if (verify->needs != NULL)
        verify->needs(verify, &walk->verifying->load.name, &row->manifest.generation);
    for (uint32_t i = 0; load->error == ERROR_NONE && i < load->manifest->piece_count; i++) {
        const struct log_piece *piece = &load->manifest->pieces[i];
        if (verify->needs != NULL)
            verify->needs(verify, &walk->verifying->load.name, &piece->generation);
        if (piece->base_offset > next)
            gap_found(walk->verifying, row, next, piece->base_offset);
        next = piece->end_offset > next ? piece->end_offset : next;
    }
    if (load->error != ERROR_NONE)
        found(walk->verifying, row, next, row->manifest.end_offset, load->error, &load->failure);
    else if (next < row->manifest.end_offset)
        gap_found(walk->verifying, row, next, row->manifest.end_offset);
    pump(walk->verifying);
}

static bool needs_manifest(const struct verifying *verifying, const struct checkpoint_row *row)
{
    return !uuid_is_zero(&row->manifest.id) &&
           !is_sound(verifying, row->manifest.id, row->start_offset);
}

/* Moves the walk on as far as it can go now. True: it still has work. */
static bool walk_advance(struct verifying *verifying, struct row_walk *walk)
{
    const struct checkpoint *checkpoint = verifying->load.checkpoint;
    bool goes_on = verifying->verify->error == ERROR_NONE;
    if (walk->is_loading || (walk->row != NULL && goes_on && !pieces_start(walk)))
        return true;
    manifest_free(walk->load.manifest);
    *walk = (struct row_walk){.verifying = verifying};
    while (goes_on && verifying->next_row < checkpoint->row_count) {
        const struct checkpoint_row *row = &checkpoint->rows[verifying->next_row++];
        if (!needs_manifest(verifying, row))
            continue;
        walk->row = row;
        walk->is_loading = true;
        walk->load = (struct manifest_load){
            .bucket = verifying->verify->bucket, .head = row->manifest, .done = manifest_came};
        manifest_load_start(&walk->load);
        return true;
    }
    return false;
}

/* ---- checkpoints ---- */

static void checkpoint_end(struct verifying *verifying)
{
    struct backup_verify *verify = verifying->verify;
    const struct checkpoint *checkpoint = verifying->load.checkpoint;
    bool is_clean = verify->error == ERROR_NONE && verify->fault_count == verifying->faults_before;
    for (uint32_t i = 0; is_clean && i < checkpoint->row_count; i++)
        sound_note(verifying, checkpoint->rows[i].manifest.id, checkpoint->rows[i].start_offset);
    memory_free(verifying->parts);
    verifying->parts = NULL;
    verifying->part_count = verifying->next_part = verifying->next_row = 0;
    checkpoint_extents_done(&verifying->extents);
    verifying->extents = (struct checkpoint_extents){0};
    checkpoint_free(verifying->load.checkpoint);
    verifying->load.checkpoint = NULL;
    catalog_free(verifying->catalog);
    verifying->catalog = NULL;
    verify->checkpoints_done += verify->error == ERROR_NONE;
    checkpoint_next(verifying);
}

static void pump(struct verifying *verifying)
{
    bool is_busy = false;
    while (verifying->verify->error == ERROR_NONE && verifying->next_part < verifying->part_count &&
           run_start(verifying))
        continue;
    for (size_t i = 0; i < LANES; i++)
        is_busy = walk_advance(verifying, &verifying->walks[i]) || is_busy;
    for (size_t i = 0; i < LANES; i++)
        is_busy = is_busy || verifying->lanes[i].is_busy;
    if (!is_busy)
        checkpoint_end(verifying);
}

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

static void extents_came(struct checkpoint_extents *extents)
{
    struct verifying *verifying = container_of(extents, struct verifying, extents);
    const struct checkpoint *checkpoint = extents->checkpoint;
    if (extents->error != ERROR_NONE)
        give_up(verifying, extents->error, &extents->failure);
    size_t total = 0;
    for (uint32_t i = 0; verifying->verify->error == ERROR_NONE && i < checkpoint->row_count; i++) {
        const struct checkpoint_extent *unused;
        uint32_t count = 0;
        struct failure later = {0}; /* row_plan reports it. */
        if (checkpoint_extents_of(extents, &checkpoint->rows[i], &unused, &count, &later) ==
            ERROR_NONE)
            total += count;
    }
    verifying->parts = memory_allocate_array(total, sizeof *verifying->parts);
    if (verifying->parts == NULL) {
        give_up(verifying, ERROR_OUT_OF_MEMORY, NULL);
        checkpoint_end(verifying);
        return;
    }
    for (uint32_t i = 0; verifying->verify->error == ERROR_NONE && i < checkpoint->row_count; i++)
        row_plan(verifying, &checkpoint->rows[i]);
    qsort(verifying->parts, verifying->part_count, sizeof *verifying->parts, part_compare);
    verifying->verify->partitions += checkpoint->row_count;
    verifying->verify->behind = checkpoint_behind(checkpoint, verifying->catalog, &UUID_ZERO);
    pump(verifying);
}

static enum error image_read(struct verifying *verifying, struct failure *failure)
{
    const struct checkpoint *checkpoint = verifying->load.checkpoint;
    char key[BUCKET_KEY_BYTES];
    checkpoint_key(&verifying->load.name, key);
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

static void checkpoint_came(struct checkpoint_load *load)
{
    struct verifying *verifying = container_of(load, struct verifying, load);
    enum error error = load->error;
    if (error == ERROR_NONE)
        error = image_read(verifying, &load->failure);
    if (error != ERROR_NONE)
        found(verifying, NULL, 0, 0, error, &load->failure);
    if (error != ERROR_NONE || verifying->verify->error != ERROR_NONE) {
        checkpoint_end(verifying);
        return;
    }
    if (verifying->verify->needs != NULL) {
        pump(verifying);
        return;
    }
    verifying->extents = (struct checkpoint_extents){
        .bucket = load->bucket, .checkpoint = load->checkpoint, .done = extents_came};
    checkpoint_extents_start(&verifying->extents);
}

static void tell(struct task *task)
{
    struct backup_verify *verify = container_of(task, struct backup_verify, task);
    verify->done(verify);
}

static void checkpoint_next(struct verifying *verifying)
{
    struct backup_verify *verify = verifying->verify;
    if (verify->error == ERROR_NONE && verify->checkpoints_done < verify->checkpoint_count) {
        verifying->faults_before = verify->fault_count;
        verifying->load =
            (struct checkpoint_load){.bucket = verify->bucket,
                                     .name = verify->checkpoints[verify->checkpoints_done],
                                     .done = checkpoint_came};
        checkpoint_load_start(&verifying->load);
        return;
    }
    struct sound *sound = verifying->sound;
    HASH_CLEAR(hh, verifying->sound);
    for (struct sound *next; sound != NULL; sound = next) {
        next = sound->hh.next;
        memory_free(sound);
    }
    memory_free(verifying);
    verify->implementation = NULL;
    executor_post(verify->bucket->executor, &verify->task);
}

void backup_verify_start(struct backup_verify *verify)
{
    ASSERT(verify->implementation == NULL && verify->checkpoints_done == 0);
    verify->task.run = tell;
    struct verifying *verifying = memory_allocate(sizeof *verifying);
    if (verifying == NULL) {
        verify->error = failure_at(&verify->failure, ERROR_OUT_OF_MEMORY, "verify");
        executor_post(verify->bucket->executor, &verify->task);
        return;
    }
    verifying->verify = verify;
    verify->implementation = verifying;
    checkpoint_next(verifying);
}

void backup_verify_cancel(struct backup_verify *verify)
{
    if (verify->implementation != NULL)
        give_up(verify->implementation, ERROR_INTERRUPTED, NULL);
}
