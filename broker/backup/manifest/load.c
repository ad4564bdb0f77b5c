/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a manifest: first the root, then a few pages at a time. Both are decoded as they arrive,
 * outside the monitor. */
#include "backup/manifest/format.h"

#include "backup/transfers.h"

enum { GETS_MAX = 8 };

struct manifest_get {
    struct bucket_request request;
    struct manifest_load *load;
    const struct manifest_page *page; /* NULL: the root. */
};

static void arrived(struct bucket_request *request)
{
    struct manifest_load *load = container_of(request, struct manifest_get, request)->load;
    const struct manifest_page *page = container_of(request, struct manifest_get, request)->page;
    struct slice payload;
    request->error = object_open(slice_from(request->body->data, request->body->size),
                                 OBJECT_MANIFEST, request->key, &payload, &request->failure);
    if (request->error != ERROR_NONE)
        return;
    if (page == NULL)
        request->error = manifest_root_decode(load, payload, &load->manifest);
    else if (!manifest_page_decode(load->manifest, page, payload))
        request->error = ERROR_CORRUPT_MESSAGE;
    if (request->error == ERROR_CORRUPT_MESSAGE)
        (void)failure_because(&request->failure, request->error,
                              "%s is damaged: it does not list the expected pieces", request->key);
}

static enum error get_await(struct procedure *self, struct manifest_load *load,
                            const struct manifest_page *page, struct failure *failure)
{
    struct manifest_get get = {.load = load, .page = page};
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &load->head.generation, page != NULL ? &page->id : &load->head.id,
               key);
    bucket_request_init(&get.request, load->bucket, BUCKET_GET, key);
    get.request.size = MANIFEST_ROOT_BYTES_MAX + OBJECT_TRAILER_BYTES;
    get.request.arrived = arrived;
    return transfer_await(self, &get.request, failure);
}

static enum error page_get_await(struct procedure *self, void *context, size_t index,
                                 struct failure *failure)
{
    struct manifest_load *load = context;
    const struct manifest_page *page = &load->manifest->pages[index];
    if (!manifest_page_is_missing(load->manifest, page))
        return ERROR_NONE;
    return get_await(self, load, page, failure);
}

static bool omits_pieces(const struct manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->page_count; i++) {
        if (manifest->pages[i].piece_count == 0)
            return true;
    }
    return false;
}

static enum error complete_work(void *context)
{
    struct manifest_load *load = context;
    struct manifest *whole = manifest_complete(load->manifest, load->known);
    manifest_free(load->manifest);
    load->manifest = whole;
    return whole == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error manifest_load_await(struct procedure *self, struct manifest_load *load,
                               struct failure *ret_failure)
{
    enum error error = ERROR_NONE;
    *ret_failure = (struct failure){0};
    load->manifest = NULL;
    if (!uuid_is_zero(&load->head.id))
        error = get_await(self, load, NULL, ret_failure);
    else if ((load->manifest = manifest_new(0, 0)) == NULL)
        return failure_at(ret_failure, ERROR_OUT_OF_MEMORY, "read a manifest");
    load->has_root = load->manifest != NULL;
    if (error == ERROR_NONE && load->has_root)
        error = transfers_await(self, load->manifest->page_count, GETS_MAX, page_get_await, load,
                                "read a manifest", ret_failure);
    if (error == ERROR_NONE && load->has_root && !load->omits_known &&
        omits_pieces(load->manifest) &&
        (error = work_result_await(self, WORK_UPKEEP, complete_work, load)) != ERROR_NONE)
        (void)failure_at(ret_failure, error, "read a manifest");
    if (error != ERROR_NONE) {
        manifest_free(load->manifest);
        load->manifest = NULL;
    }
    return error;
}
