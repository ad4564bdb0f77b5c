/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a manifest: lays it out on the pool, puts its new objects, and proposes its head. */
#include "backup/manifest/format.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/notes.h"

enum { PUTS_MAX = 4 };

struct manifest_writing {
    struct manifest_store *store;
    struct work work;
    const struct manifest *known; /* NULL unless its pages may be used again. */
    /* The results of `work`. The root is the last object; a page that exists has none. */
    struct manifest *manifest;
    struct buffer **objects;
    bool is_laid_out;
    uint32_t next_object;
    uint32_t running;
    struct bucket_request puts[PUTS_MAX];
    struct catalog_proposal proposal;
    bool has_expected;
    char expected[]; /* The note as it was at the start. */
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
        .batch_bytes = bytes_of(pieces, MANIFEST_PAGE_PIECES)};
    if (stored != NULL)
        return true;
    writing->objects[index] = manifest_page_encode(writing->manifest, page);
    return writing->objects[index] != NULL;
}

static bool lay_out(struct manifest_writing *writing)
{
    const struct manifest_store *store = writing->store;
    uint32_t count = store->piece_count + store->added_count;
    uint32_t front = front_count(writing, count);
    uint32_t page_count = count == 0 ? 0 : (count - front - 1) / MANIFEST_PAGE_PIECES;
    struct manifest *manifest = writing->manifest = manifest_new(count, page_count);
    if (manifest == NULL)
        return false;
    writing->objects = memory_allocate_array(page_count + 1, sizeof(struct buffer *));
    if (writing->objects == NULL || count == 0)
        return writing->objects != NULL;
    for (uint32_t i = 0; i < count; i++) {
        manifest->pieces[i] = *piece_at(store, i);
        ASSERT(i == 0 || manifest->pieces[i].base_offset == manifest->pieces[i - 1].end_offset);
    }
    manifest->head = (struct manifest_head){.generation = store->generation,
                                            .id = uuid_random(store->bucket->executor),
                                            .start_offset = manifest->pieces[0].base_offset,
                                            .end_offset = manifest->pieces[count - 1].end_offset,
                                            .batch_bytes = bytes_of(manifest->pieces, count),
                                            .last_epoch = manifest->pieces[count - 1].last_epoch,
                                            .first_end_offset = manifest->pieces[0].end_offset};
    for (uint32_t i = 0; i < page_count; i++)
        if (!page_lay_out(writing, i, front + i * MANIFEST_PAGE_PIECES))
            return false;
    writing->objects[page_count] = manifest_root_encode(manifest);
    return writing->objects[page_count] != NULL;
}

static void lay_out_run(struct work *work)
{
    struct manifest_writing *writing = container_of(work, struct manifest_writing, work);
    writing->is_laid_out = lay_out(writing);
}

/* ---- inside the monitor ---- */

static void fail(struct manifest_store *store, enum error error, const char *step)
{
    if (store->error == ERROR_NONE)
        store->error = failure_at(&store->failure, error, "%s", step);
}

static void finish(struct manifest_writing *writing)
{
    struct manifest_store *store = writing->store;
    for (uint32_t i = 0; writing->objects != NULL && i <= writing->manifest->page_count; i++)
        buffer_unref(writing->objects[i]);
    memory_free(writing->objects);
    if (store->error == ERROR_NONE)
        store->manifest = writing->manifest;
    else
        manifest_free(writing->manifest);
    memory_free(writing);
    store->implementation = NULL;
    store->done(store);
}

static void proposed(struct catalog_proposal *proposal)
{
    struct manifest_writing *writing = container_of(proposal, struct manifest_writing, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        fail(writing->store, proposal->outcome.error, "propose a manifest");
    finish(writing);
}

static void propose(struct manifest_writing *writing)
{
    struct manifest_store *store = writing->store;
    if (store->deadline_ms != 0 &&
        executor_monotonic_ms(store->bucket->executor) > store->deadline_ms &&
        store->error == ERROR_NONE)
        store->error =
            failure_because(&store->failure, ERROR_REQUEST_TIMED_OUT,
                            "an upload took more than a quarter of topicfs.backup.grace.ms");
    if (store->error != ERROR_NONE) {
        finish(writing);
        return;
    }
    char text[MANIFEST_NOTE_BYTES];
    manifest_head_text(&writing->manifest->head, text);
    struct catalog_command command = catalog_note_command(
        note_of(store), store->leader_epoch, writing->has_expected ? writing->expected : NULL,
        writing->manifest->piece_count > 0 ? text : NULL);
    writing->proposal.done = proposed;
    catalog_propose(store->catalog, &command, &writing->proposal);
}

static void put_done(struct bucket_request *request);

static void put_next(struct manifest_writing *writing, struct bucket_request *request)
{
    const struct manifest *manifest = writing->manifest;
    while (writing->store->error == ERROR_NONE && writing->next_object <= manifest->page_count) {
        uint32_t index = writing->next_object++;
        if (writing->objects[index] == NULL)
            continue;
        char key[BUCKET_KEY_BYTES];
        object_key(OBJECT_MANIFEST, &manifest->head.generation,
                   index < manifest->page_count ? &manifest->pages[index].id : &manifest->head.id,
                   key);
        bucket_request_init(request, writing->store->bucket, BUCKET_PUT, key);
        request->body = buffer_ref(writing->objects[index]);
        request->done = put_done;
        request->context = writing;
        writing->running++;
        bucket_start(request);
        return;
    }
}

static void put_done(struct bucket_request *request)
{
    struct manifest_writing *writing = request->context;
    struct manifest_store *store = writing->store;
    writing->running--;
    if (request->error != ERROR_NONE && store->error == ERROR_NONE) {
        store->error = request->error;
        store->failure = request->failure;
    }
    bucket_request_done(request);
    put_next(writing, request);
    if (writing->running == 0)
        propose(writing);
}

static void lay_out_done(struct work *work)
{
    struct manifest_writing *writing = container_of(work, struct manifest_writing, work);
    if (!writing->is_laid_out)
        fail(writing->store, ERROR_OUT_OF_MEMORY, "write a manifest");
    for (size_t i = 0; i < PUTS_MAX; i++)
        put_next(writing, &writing->puts[i]);
    if (writing->running == 0)
        propose(writing);
}

static void tell(struct task *task)
{
    struct manifest_store *store = container_of(task, struct manifest_store, task);
    store->done(store);
}

/* The collector may remove the pages of any other manifest than the catalog's. */
static bool is_known_usable(const struct manifest_store *store)
{
    struct manifest_head head =
        manifest_head_of(store->catalog, &store->topic_id, store->partition);
    return store->known != NULL && uuid_equals(&store->known->head.id, &head.id) &&
           uuid_equals(&store->known->head.generation, &store->generation);
}

void manifest_store_start(struct manifest_store *store)
{
    const char *expected = catalog_note_find(store->catalog, note_of(store));
    size_t size = expected != NULL ? strlen(expected) + 1 : 0;
    struct manifest_writing *writing = NULL;
    store->error = ERROR_NONE;
    store->failure = (struct failure){0};
    store->manifest = NULL;
    if ((uint64_t)store->piece_count + store->added_count > MANIFEST_PIECES_MAX)
        store->error = failure_because(&store->failure, ERROR_TOO_LARGE,
                                       "a partition may have %d pieces at most: raise "
                                       "topicfs.backup.piece.bytes, and remove old records",
                                       MANIFEST_PIECES_MAX);
    else
        writing = memory_allocate(sizeof *writing + size);
    store->implementation = writing;
    if (writing == NULL) {
        fail(store, ERROR_OUT_OF_MEMORY, "write a manifest");
        store->task.run = tell;
        executor_post(store->bucket->executor, &store->task);
        return;
    }
    writing->store = store;
    writing->known = is_known_usable(store) ? store->known : NULL;
    writing->has_expected = expected != NULL;
    if (expected != NULL)
        memcpy(writing->expected, expected, size);
    writing->work = (struct work){.run = lay_out_run, .done = lay_out_done};
    executor_work_as(store->bucket->executor, WORK_UPKEEP, &writing->work);
}

void manifest_store_cancel(struct manifest_store *store)
{
    struct manifest_writing *writing = store->implementation;
    if (writing == NULL)
        return;
    fail(store, ERROR_INTERRUPTED, "write a manifest");
    for (size_t i = 0; i < PUTS_MAX; i++)
        bucket_cancel(&writing->puts[i]);
}

static void awaited_ended(struct manifest_store *store)
{
    procedure_resume(store->waiter);
}

static void awaited_cancel(void *store)
{
    manifest_store_cancel(store);
}

enum error manifest_store_await(struct procedure *self, struct manifest_store *store,
                                struct failure *ret_failure)
{
    store->manifest = NULL;
    *ret_failure = (struct failure){0};
    store->done = awaited_ended;
    store->waiter = self;
    if (procedure_error(self) == ERROR_NONE) {
        manifest_store_start(store);
        (void)operation_await(self, awaited_cancel, store);
    }
    if (procedure_error(self) != ERROR_NONE) {
        manifest_free(store->manifest);
        store->manifest = NULL;
        store->error = failure_at(ret_failure, procedure_error(self), "use the bucket");
    } else if (store->error != ERROR_NONE) {
        *ret_failure = store->failure;
    }
    return store->error;
}
