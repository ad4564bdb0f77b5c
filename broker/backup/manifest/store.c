/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a manifest: lays it out on the pool, puts its new objects, and proposes its head. */
#include "backup/manifest/format.h"

#include "backup/transfers.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/note_kinds.h"
#include "catalog/notes.h"

enum { PUTS_MAX = 4 };

struct manifest_writing {
    struct manifest_store *store;
    const struct manifest *known; /* NULL unless its pages may be used again. */
    /* The results of lay_out. The root is the last object; a page that exists has none. */
    struct manifest *manifest;
    struct buffer **objects;
    const char *expected; /* The note as it was at the start; may be NULL. */
    struct catalog_proposal proposal;
    struct procedure *waiter;
};

static struct catalog_note note_of(const struct manifest_store *store)
{
    return (struct catalog_note){NOTE_MANIFEST, store->topic_id, store->partition};
}

/* ---- on the pool ---- */

static const struct log_piece *piece_at(const struct manifest_store *store, uint32_t index)
{
    return index < store->piece_count ? &store->pieces[index]
                                      : &store->added[index - store->piece_count];
}

/* The stored page that has exactly the pieces from `first` on. NULL: there is none. */
static const struct manifest_page *page_find(const struct manifest_writing *writing, uint32_t first)
{
    const struct manifest_page *page =
        manifest_page_at(writing->known, piece_at(writing->store, first)->base_offset);
    if (page == NULL || page->piece_count == 0)
        return NULL;
    if (first + MANIFEST_PAGE_PIECES <= writing->store->piece_count &&
        writing->store->pieces + first == writing->known->pieces + page->first_piece)
        return page;
    for (uint32_t i = 0; i < MANIFEST_PAGE_PIECES; i++)
        if (!uuid_equals(&piece_at(writing->store, first + i)->id,
                         &writing->known->pieces[page->first_piece + i].id))
            return NULL;
    return page;
}

static uint32_t front_count(const struct manifest_writing *writing, uint32_t piece_count)
{
    for (uint32_t first = 0; first + MANIFEST_PAGE_PIECES < piece_count; first++)
        if (page_find(writing, first) != NULL)
            return first % MANIFEST_PAGE_PIECES;
    return 0;
}

static int64_t bytes_of(const struct log_piece *pieces, uint32_t count)
{
    int64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        bytes += pieces[i].batch_bytes;
    return bytes;
}

static bool page_lay_out(struct manifest_writing *writing, uint32_t index, uint32_t first)
{
    const struct log_piece *pieces = writing->manifest->pieces + first;
    const struct manifest_page *stored = page_find(writing, first);
    struct manifest_page *page = &writing->manifest->pages[index];
    *page = (struct manifest_page){
        .id = stored != NULL ? stored->id : uuid_random(writing->store->bucket->executor),
        .first_piece = first,
        .piece_count = MANIFEST_PAGE_PIECES,
        .base_offset = pieces[0].base_offset,
        .end_offset = pieces[MANIFEST_PAGE_PIECES - 1].end_offset,
        .batch_bytes =
            stored != NULL ? stored->batch_bytes : bytes_of(pieces, MANIFEST_PAGE_PIECES)};
    if (stored != NULL)
        return true;
    writing->objects[index] = manifest_page_encode(writing->manifest, page);
    return writing->objects[index] != NULL;
}

/* An upload gives the last pieces of the known manifest, in their place. */
static uint32_t kept_count(const struct manifest_store *store)
{
    const struct manifest *known = store->known;
    bool is_kept = known != NULL && store->piece_count <= known->piece_count &&
                   store->pieces == known->pieces + (known->piece_count - store->piece_count);
    return is_kept ? store->piece_count : 0;
}

static bool lay_out(struct manifest_writing *writing)
{
    const struct manifest_store *store = writing->store;
    uint32_t count = store->piece_count + store->added_count;
    uint32_t front = front_count(writing, count);
    uint32_t page_count = count == 0 ? 0 : (count - front - 1) / MANIFEST_PAGE_PIECES;
    struct manifest *manifest = writing->manifest =
        manifest_new_behind(store->known, kept_count(store), count, page_count);
    if (manifest == NULL)
        return false;
    writing->objects = memory_allocate_array(page_count + 1, sizeof(struct buffer *));
    if (writing->objects == NULL || count == 0)
        return writing->objects != NULL;
    for (uint32_t i = kept_count(store); i < count; i++) {
        manifest->pieces[i] = *piece_at(store, i);
        ASSERT(i == 0 || manifest->pieces[i].base_offset == manifest->pieces[i - 1].end_offset);
    }
    uint32_t back = front + page_count * MANIFEST_PAGE_PIECES;
    manifest->head =
        (struct manifest_head){.generation = store->generation,
                               .id = uuid_random(store->bucket->executor),
                               .start_offset = manifest->pieces[0].base_offset,
                               .end_offset = manifest->pieces[count - 1].end_offset,
                               .batch_bytes = bytes_of(manifest->pieces, front) +
                                              bytes_of(manifest->pieces + back, count - back),
                               .last_epoch = manifest->pieces[count - 1].last_epoch,
                               .first_end_offset = manifest->pieces[0].end_offset};
    for (uint32_t i = 0; i < page_count; i++) {
        if (!page_lay_out(writing, i, front + i * MANIFEST_PAGE_PIECES))
            return false;
        manifest->head.batch_bytes += manifest->pages[i].batch_bytes;
    }
    writing->objects[page_count] = manifest_root_encode(manifest);
    return writing->objects[page_count] != NULL;
}

static enum error lay_out_work(void *writing)
{
    return lay_out(writing) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* ---- inside the monitor ---- */

static enum error object_put_await(struct procedure *self, void *context, size_t index,
                                   struct failure *failure)
{
    const struct manifest_writing *writing = context;
    const struct manifest *manifest = writing->manifest;
    if (writing->objects[index] == NULL)
        return ERROR_NONE;
    char key[BUCKET_KEY_BYTES];
    struct bucket_request put;
    object_key(OBJECT_MANIFEST, &manifest->head.generation,
               index < manifest->page_count ? &manifest->pages[index].id : &manifest->head.id, key);
    bucket_request_init(&put, writing->store->bucket, BUCKET_PUT, key);
    put.body = buffer_ref(writing->objects[index]);
    return transfer_await(self, &put, failure);
}

static void proposed(struct catalog_proposal *proposal)
{
    procedure_resume(container_of(proposal, struct manifest_writing, proposal)->waiter);
}

static enum error head_propose_await(struct procedure *self, struct manifest_writing *writing)
{
    const struct manifest_store *store = writing->store;
    char text[MANIFEST_NOTE_BYTES];
    manifest_head_text(&writing->manifest->head, text);
    struct catalog_command command =
        catalog_note_command(note_of(store), store->leader_epoch, writing->expected,
                             writing->manifest->piece_count > 0 ? text : NULL);
    writing->waiter = self;
    writing->proposal.done = proposed;
    catalog_propose(store->catalog, &command, &writing->proposal);
    enum error error = operation_await(self, NULL, NULL);
    return error != ERROR_NONE ? error : writing->proposal.outcome.error;
}

static enum error write_await(struct procedure *self, struct manifest_writing *writing,
                              struct failure *failure)
{
    int64_t deadline_ms = writing->store->deadline_ms;
    enum error error = work_result_await(self, WORK_UPKEEP, lay_out_work, writing);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "write a manifest");
    error = transfers_await(self, writing->manifest->page_count + 1, PUTS_MAX, object_put_await,
                            writing, "write a manifest", failure);
    if (error != ERROR_NONE)
        return error;
    if (deadline_ms != 0 && executor_monotonic_ms(self->executor) > deadline_ms)
        return failure_because(failure, ERROR_REQUEST_TIMED_OUT,
                               "an upload took more than a quarter of topicfs.backup.grace.ms");
    error = head_propose_await(self, writing);
    return error == ERROR_NONE ? error : failure_at(failure, error, "propose a manifest");
}

/* The collector may remove the pages of any other manifest than the catalog's. */
static bool is_known_usable(const struct manifest_store *store)
{
    struct manifest_head head =
        manifest_head_of(store->catalog, &store->topic_id, store->partition);
    return store->known != NULL && uuid_equals(&store->known->head.id, &head.id) &&
           uuid_equals(&store->known->head.generation, &store->generation);
}

enum error manifest_store_await(struct procedure *self, struct manifest_store *store,
                                struct failure *ret_failure)
{
    *ret_failure = (struct failure){0};
    store->manifest = NULL;
    if ((uint64_t)store->piece_count + store->added_count > MANIFEST_PIECES_MAX)
        return failure_because(ret_failure, ERROR_TOO_LARGE,
                               "a partition may have %d pieces at most: raise "
                               "topicfs.backup.piece.bytes, and remove old records",
                               MANIFEST_PIECES_MAX);
    struct manifest_writing writing = {.store = store,
                                       .known = is_known_usable(store) ? store->known : NULL};
    const char *noted = catalog_note_find(store->catalog, note_of(store));
    struct manifest_head head;
    /* That note may be the only way to a tiered topic's old records, so it is not replaced. */
    if (note_read(noted, &head) == NOTE_MALFORMED)
        return failure_because(ret_failure, ERROR_INVALID_CONFIG,
                               "the note of the manifest is malformed");
    if (noted != NULL) {
        writing.expected = (const char *)arena_copy(&self->arena, slice_of(noted)).data;
        if (writing.expected == NULL)
            return failure_at(ret_failure, ERROR_OUT_OF_MEMORY, "write a manifest");
    }
    enum error error = write_await(self, &writing, ret_failure);
    for (uint32_t i = 0; writing.objects != NULL && i <= writing.manifest->page_count; i++)
        buffer_unref(writing.objects[i]);
    memory_free(writing.objects);
    if (error == ERROR_NONE)
        store->manifest = writing.manifest;
    else
        manifest_free(writing.manifest);
    return error;
}
