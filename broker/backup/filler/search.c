/* SPDX-License-Identifier: Apache-2.0 */
/* Looks in the catalog's manifest, and then in the manifest and the tails of the newest checkpoint.
 * The topic's id and the generation lead there, and the leader epochs prove the history. */
#include "backup/filler/search.h"

#include "backup/generation.h"
#include "backup/piece_get.h"
#include "base/crc32c.h"
#include "catalog/loss_notes.h"
#include "catalog/mirroring.h"
#include "catalog/setback.h"
#include "log/lookup_await.h"
#include "partition/cleaner.h"

#include <stdio.h>
#include <stdlib.h>

enum { ANSWER_BYTES = 1 << 20, MAP_BYTES = 32 << 20, GET_TIMEOUT_MS = 10000 };

void search_cache_clear(struct search_cache *cache)
{
    manifest_free(cache->manifests[0]);
    manifest_free(cache->manifests[1]);
    buffer_unref(cache->payload);
    sieve_done(&cache->sieve);
    *cache = (struct search_cache){0};
}

void search_checkpoint_clear(struct search_checkpoint *shared)
{
    checkpoint_extents_done(&shared->extents);
    checkpoint_free(shared->checkpoint);
    *shared = (struct search_checkpoint){0};
}

static struct slice bytes_of(const struct buffer *buffer)
{
    return slice_from(buffer->data, buffer->size);
}

static void resume_note(struct backup_search *search, int64_t offset)
{
    if (offset > search->offset && offset < search->resume_offset)
        search->resume_offset = offset;
}

/* ---- the log's history ---- */

/* Valid until the next await. */
struct history {
    struct log *log;
    int32_t setback_epoch;
    /* The backup still has the records of an accepted loss, and a part of them must not return. So
     * only batches from this epoch on count. */
    int64_t first_epoch;
};

static enum error history_await(struct procedure *self, const struct backup_search *search,
                                struct history *ret_history)
{
    struct awaited_lookup awaited = {0};
    enum error error;
    do
        error = partition_need_log(search->partition, &awaited.lookup);
    while (log_lookup_await(self, &awaited));
    const struct catalog *catalog = search->backup->broker->catalog;
    struct catalog_note place = {NOTE_EMPTIED, partition_topic_id(search->partition),
                                 partition_index(search->partition)};
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &place.topic_id);
    if (error != ERROR_NONE || topic == NULL ||
        partition_log(search->partition, &ret_history->log) != ERROR_NONE)
        return ERROR_INTERRUPTED;
    const char *emptied = catalog_note_find(catalog, place);
    ret_history->setback_epoch = catalog_setback_epoch(catalog, topic, place.partition);
    ret_history->first_epoch =
        emptied == NULL ? INT64_MIN : (int64_t)(int32_t)strtol(emptied, NULL, 10) + 1;
    return ERROR_NONE;
}

/* The same epoch at the same offset means the same records up to there. A log that has lost its
 * epochs has all that was committed since its last setback. */
static bool history_has(const struct history *history, int64_t end_offset, int32_t last_epoch)
{
    int32_t own = log_epoch_at(history->log, end_offset - 1);
    return end_offset <= log_end_offset(history->log) &&
           (own >= 0 ? own == last_epoch
                     : history->setback_epoch == 0 || last_epoch >= history->setback_epoch);
}

/* A later piece vouches for the earlier ones, where a log may not know the exact epochs. */
static int64_t shared_end_of(const struct history *history, const struct manifest *manifest)
{
    for (uint32_t i = manifest->piece_count; i-- > 0;)
        if (history_has(history, manifest->pieces[i].end_offset, manifest->pieces[i].last_epoch))
            return manifest->pieces[i].end_offset;
    return 0;
}

/* Whether the manifest alone shows that no batch of the piece fits from this offset on. */
static bool is_too_old(const struct history *history, const struct log_piece *piece, int64_t offset,
                       int64_t shared_end)
{
    return piece->last_epoch < history->first_epoch ||
           (offset >= shared_end && piece->last_epoch < log_epoch_at(history->log, offset));
}

/* Sets the answer to the batches from the offset on that begin below `limit`. */
static enum error batches_choose_await(struct procedure *self, struct backup_search *search,
                                       struct slice all, int64_t shared_end, int64_t limit)
{
    struct history history;
    struct batch_header header;
    size_t first = 0, at = 0;
    enum error error = history_await(self, search, &history);
    if (error != ERROR_NONE)
        return error;
    for (; at < all.size && at - first < ANSWER_BYTES; at += header.size) {
        if (batch_header_read(all.data + at, all.size - at, &header) != ERROR_NONE ||
            header.base_offset >= limit || header.base_offset < 0 ||
            header.base_offset > INT64_MAX - INT32_MAX - 1)
            break;
        int64_t end = batch_last_offset(&header) + 1;
        if (end <= search->offset)
            first = at + header.size;
        else if (header.leader_epoch >= history.first_epoch &&
                 (end <= shared_end || history_has(&history, end, header.leader_epoch)))
            search->end_offset = end;
        else
            break;
    }
    search->batches = slice_from(all.data + first, at - first);
    return at > first ? ERROR_NONE : ERROR_NOT_FOUND;
}

/* ---- pieces ---- */

static enum error piece_load_await(struct procedure *self, struct backup_search *search,
                                   const struct log_piece *piece)
{
    struct search_cache *cache = search->cache;
    if (piece_is_gap(piece))
        return ERROR_NOT_FOUND;
    if (cache->payload != NULL && uuid_equals(&cache->piece.id, &piece->id))
        return ERROR_NONE;
    buffer_unref(cache->payload);
    cache->payload = NULL;
    cache->piece = *piece;
    return piece_get_await(self, search->backup->bucket, piece, &cache->payload, &search->failure);
}

static enum error learn(void *context)
{
    struct search_cache *cache = context;
    return sieve_learn(&cache->sieve, &cache->piece, bytes_of(cache->payload));
}

static enum error sift(void *context)
{
    struct backup_search *search = context;
    struct search_cache *cache = search->cache;
    return sieve_sift(&cache->sieve, &cache->piece, bytes_of(cache->payload), search->batches,
                      &search->buffer);
}

/* While one of its pieces is bad, a sieve is not worth the download of the others. */
static enum error bad_piece_try_await(struct procedure *self, struct backup_search *search,
                                      const struct log_piece *piece)
{
    for (; !uuid_equals(&piece->id, search->bad_id); piece++)
        if (piece->end_offset >= search->cleaned_offset)
            return ERROR_NONE;
    enum error error = piece_load_await(self, search, piece);
    if (error != ERROR_NONE)
        resume_note(search, piece->end_offset);
    return error;
}

/* `piece` has the offset, and those behind it reach to the cleaned offset. */
static enum error sieve_make_await(struct procedure *self, struct backup_search *search,
                                   const struct log_piece *piece)
{
    struct sieve *sieve = &search->cache->sieve;
    if (sieve->cleaned_offset == search->cleaned_offset && sieve->offset <= search->offset &&
        search->offset < sieve->end_offset)
        return ERROR_NONE;
    enum error error = bad_piece_try_await(self, search, piece);
    if (error != ERROR_NONE)
        return error;
    struct key_hash seed = {.low = executor_random(self->executor)};
    seed.high = executor_random(self->executor);
    sieve_done(sieve);
    sieve_init(sieve, seed, search->offset, search->cleaned_offset, MAP_BYTES);
    for (;; piece++) {
        error = piece_load_await(self, search, piece);
        if (error == ERROR_NONE)
            error = work_result_await(self, WORK_UPKEEP, learn, search->cache);
        if (error != ERROR_NONE) {
            resume_note(search, piece->end_offset);
            *search->bad_id = piece->id;
            sieve_done(sieve);
        }
        if (error != ERROR_NONE || piece->end_offset >= search->cleaned_offset)
            return error;
    }
}

static enum error piece_answer_await(struct procedure *self, struct backup_search *search,
                                     const struct log_piece *piece, int64_t shared_end)
{
    struct search_cache *cache = search->cache;
    bool sifts = search->offset < search->cleaned_offset;
    if (sifts && shared_end < search->cleaned_offset)
        return ERROR_NOT_FOUND;
    enum error error = sifts ? sieve_make_await(self, search, piece) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    resume_note(search, piece->end_offset);
    error = piece_load_await(self, search, piece);
    if (error == ERROR_NONE)
        error =
            batches_choose_await(self, search, slice_from(cache->payload->data, piece->batch_bytes),
                                 shared_end, sifts ? cache->sieve.end_offset : INT64_MAX);
    if (error != ERROR_NONE)
        return error;
    if (!sifts)
        search->buffer = buffer_ref(cache->payload);
    else if ((error = work_result_await(self, WORK_UPKEEP, sift, search)) == ERROR_NONE)
        search->batches = bytes_of(search->buffer);
    return error;
}

static enum error manifest_search_await(struct procedure *self, struct backup_search *search,
                                        const struct manifest_head *head, struct manifest **cached)
{
    resume_note(search, head->start_offset);
    resume_note(search, head->end_offset);
    if (search->offset < head->start_offset || search->offset >= head->end_offset)
        return ERROR_NOT_FOUND;
    enum error error = ERROR_NONE;
    if (*cached == NULL || !uuid_equals(&(*cached)->head.id, &head->id)) {
        struct manifest_load load = {
            .bucket = search->backup->bucket, .head = *head, .known = *cached};
        error = manifest_load_await(self, &load, &search->failure);
        manifest_free(*cached);
        *cached = load.manifest;
    }
    struct history history;
    if (error == ERROR_NONE)
        error = history_await(self, search, &history);
    if (error != ERROR_NONE)
        return error;
    int64_t shared_end = shared_end_of(&history, *cached);
    for (uint32_t i = 0; i < (*cached)->piece_count; i++) {
        const struct log_piece *piece = &(*cached)->pieces[i];
        if (piece->end_offset <= search->offset)
            continue;
        if (!is_too_old(&history, piece, search->offset, shared_end))
            return piece_answer_await(self, search, piece, shared_end);
        resume_note(search, piece->end_offset);
        break;
    }
    return ERROR_NOT_FOUND;
}

/* ---- the checkpoint ---- */

struct extent_get {
    struct bucket_request request;
    uint32_t crc;
};

static void extent_arrived(struct bucket_request *request)
{
    if (crc32c(0, request->body->data, request->body->size) !=
        container_of(request, struct extent_get, request)->crc)
        request->error = failure_because(&request->failure, ERROR_CORRUPT_MESSAGE, "%s is damaged",
                                         request->key);
}

static enum error extent_answer_await(struct procedure *self, struct backup_search *search,
                                      const struct checkpoint_extent *found, int64_t shared_end)
{
    const struct checkpoint *checkpoint = search->shared->checkpoint;
    struct extent_get get = {.crc = found->extent.crc};
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, &checkpoint->name.generation, &checkpoint->tails[found->tail].id, key);
    bucket_request_init(&get.request, search->backup->bucket, BUCKET_GET, key);
    get.request.is_range = true;
    get.request.position = found->extent.position;
    get.request.size = found->extent.size;
    get.request.timeout_ms = GET_TIMEOUT_MS;
    get.request.arrived = extent_arrived;
    enum error error = bucket_await(self, &get.request);
    search->failure = get.request.failure;
    if (error == ERROR_NONE) {
        search->buffer = buffer_ref(get.request.body);
        error = batches_choose_await(self, search, bytes_of(search->buffer), shared_end,
                                     found->to_offset);
    }
    bucket_request_done(&get.request);
    return error;
}

static enum error tails_search_await(struct procedure *self, struct backup_search *search,
                                     const struct checkpoint_row *row)
{
    struct checkpoint_extents *extents = &search->shared->extents;
    enum error error = ERROR_NONE;
    if (extents->indexes == NULL &&
        (error = checkpoint_extents_await(self, extents, &search->failure)) != ERROR_NONE)
        checkpoint_extents_done(extents);
    struct history history;
    if (error == ERROR_NONE)
        error = history_await(self, search, &history);
    if (error != ERROR_NONE)
        return error;
    int64_t shared_end =
        history_has(&history, row->end_offset, row->last_epoch) ? row->end_offset : 0;
    const struct checkpoint_extent *each;
    uint32_t count;
    /* It also gives the extents behind a missing one. */
    (void)checkpoint_extents_of(extents, row, &each, &count, &search->failure);
    for (uint32_t i = 0; i < count; i++) {
        resume_note(search, each[i].from_offset);
        resume_note(search, each[i].to_offset);
        if (each[i].from_offset <= search->offset && search->offset < each[i].to_offset)
            return extent_answer_await(self, search, &each[i], shared_end);
    }
    return ERROR_NOT_FOUND;
}

static enum error checkpoint_need_await(struct procedure *self, struct backup_search *search)
{
    struct backup *backup = search->backup;
    struct search_checkpoint *shared = search->shared;
    struct checkpoint_name name = {.generation = backup->generation};
    char key[BUCKET_KEY_BYTES];
    (void)snprintf(name.text, sizeof name.text, "%s", backup->service.status.checkpoint);
    checkpoint_key(&name, key);
    if (!checkpoint_key_read(key, &name))
        return ERROR_OFFSET_NOT_AVAILABLE; /* The controller has not named one yet. */
    enum error error = ERROR_NONE;
    if (shared->checkpoint == NULL || (shared->loaded_ms < search->since_ms &&
                                       strcmp(shared->checkpoint->name.text, name.text) != 0)) {
        search_checkpoint_clear(shared);
        shared->loaded_ms = executor_monotonic_ms(self->executor);
        error = checkpoint_load_await(self, backup->bucket, &name, &shared->checkpoint,
                                      &search->failure);
        shared->extents =
            (struct checkpoint_extents){.bucket = backup->bucket, .checkpoint = shared->checkpoint};
    }
    shared->used_ms = executor_monotonic_ms(self->executor);
    return error;
}

static enum error checkpoint_search_await(struct procedure *self, struct backup_search *search,
                                          const struct uuid *tried_id)
{
    enum error error = checkpoint_need_await(self, search);
    if (error != ERROR_NONE)
        return error;
    struct uuid id = partition_topic_id(search->partition);
    const struct checkpoint_row *row =
        checkpoint_row_find(search->shared->checkpoint, &id, partition_index(search->partition));
    if (row == NULL || search->offset >= row->end_offset)
        return ERROR_NOT_FOUND;
    resume_note(search, checkpoint_row_floor(row));
    if (search->offset >= checkpoint_row_floor(row) && search->offset >= search->cleaned_offset)
        return tails_search_await(self, search, row);
    if (uuid_equals(&row->manifest.id, tried_id))
        return ERROR_NOT_FOUND;
    return manifest_search_await(self, search, &row->manifest, &search->cache->manifests[1]);
}

/* ---- the whole search ---- */

/* A halted generation has another writer's history. During a rewind, the backup may have other
 * records with the same offsets and epochs. */
static bool is_saved_here(const struct backup *backup, const struct uuid *topic_id, int32_t index)
{
    const struct catalog *catalog = backup->broker->catalog;
    const struct catalog_topic *topic = catalog_held_find_id(catalog, topic_id);
    struct uuid noted = generation_noted(catalog, NOTE_GENERATION);
    struct uuid halted = generation_noted(catalog, NOTE_HALTED);
    return topic != NULL && backup_saves(topic) && !uuid_is_zero(&noted) &&
           !uuid_equals(&noted, &halted) &&
           mirrored_partition_of(catalog, topic_id, index).state != MIRRORED_REWINDING;
}

enum error backup_search_await(struct procedure *self, struct backup_search *search)
{
    const struct backup *backup = search->backup;
    struct uuid id = partition_topic_id(search->partition);
    int32_t index = partition_index(search->partition);
    int64_t cleaned = partition_cleaned_offset(search->partition);
    search->cleaned_offset = cleaned > 0 ? cleaned : 0;
    search->resume_offset = INT64_MAX;
    if (!is_saved_here(backup, &id, index))
        return ERROR_NOT_FOUND;
    if (uuid_is_zero(&backup->generation))
        return ERROR_OFFSET_NOT_AVAILABLE;
    resume_note(search, search->cleaned_offset);
    struct manifest_head head = manifest_head_of(backup->broker->catalog, &id, index);
    if (!uuid_equals(&head.generation, &backup->generation) &&
        !partition_config(search->partition)->log.remote_enabled)
        head = (struct manifest_head){0};
    enum error error = manifest_search_await(self, search, &head, &search->cache->manifests[0]);
    if (download_met_damage(error))
        error = checkpoint_search_await(self, search, &head.id);
    if (error == ERROR_NONE && !is_saved_here(backup, &id, index))
        return ERROR_NOT_FOUND; /* That has changed during the downloads. */
    return download_met_damage(error) ? ERROR_NOT_FOUND : error;
}
