/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a manifest: first the root, then a few pages at a time. Both are decoded as they arrive,
 * outside the monitor. */
#include "backup/manifest/format.h"

#include "base/memory.h"

enum { GETS_MAX = 8 };

struct manifest_get {
    struct bucket_request request;
    const struct manifest_page *page; /* NULL: the root. */
};

struct manifest_reading {
    struct manifest *manifest;
    uint32_t next_page;
    uint32_t running;
    struct manifest_get gets[GETS_MAX];
};

static void tell(struct task *task)
{
    struct manifest_load *load = container_of(task, struct manifest_load, task);
    load->done(load);
}

static void arrived(struct bucket_request *request)
{
    const struct manifest_load *load = request->context;
    struct manifest_reading *reading = load->implementation;
    const struct manifest_page *page = container_of(request, struct manifest_get, request)->page;
    struct slice payload;
    request->error = object_open(slice_from(request->body->data, request->body->size),
                                 OBJECT_MANIFEST, request->key, &payload, &request->failure);
    if (request->error != ERROR_NONE)
        return;
    if (page == NULL)
        request->error = manifest_root_decode(load, payload, &reading->manifest);
    else if (!manifest_page_decode(reading->manifest, page, payload))
        request->error = ERROR_CORRUPT_MESSAGE;
    if (request->error == ERROR_CORRUPT_MESSAGE)
        (void)failure_because(&request->failure, request->error,
                              "%s is damaged: it does not list the expected pieces", request->key);
}

static void fail(struct manifest_load *load, const struct failure *failure)
{
    struct manifest_reading *reading = load->implementation;
    if (load->error != ERROR_NONE)
        return;
    load->error = failure->code;
    load->failure = *failure;
    for (size_t i = 0; i < GETS_MAX; i++)
        bucket_cancel(&reading->gets[i].request);
}

static void got(struct bucket_request *request);

static void get_start(struct manifest_load *load, struct manifest_get *get,
                      const struct manifest_page *page)
{
    struct manifest_reading *reading = load->implementation;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &load->head.generation, page != NULL ? &page->id : &load->head.id,
               key);
    bucket_request_init(&get->request, load->bucket, BUCKET_GET, key);
    get->request.size = MANIFEST_ROOT_BYTES_MAX + OBJECT_TRAILER_BYTES;
    get->request.arrived = arrived;
    get->request.done = got;
    get->request.context = load;
    get->page = page;
    reading->running++;
    bucket_start(&get->request);
}

static void get_next_page(struct manifest_load *load, struct manifest_get *get)
{
    struct manifest_reading *reading = load->implementation;
    while (load->error == ERROR_NONE && reading->next_page < reading->manifest->page_count) {
        const struct manifest_page *page = &reading->manifest->pages[reading->next_page++];
        if (manifest_page_is_missing(reading->manifest, page)) {
            get_start(load, get, page);
            return;
        }
    }
}

static void got(struct bucket_request *request)
{
    struct manifest_load *load = request->context;
    struct manifest_reading *reading = load->implementation;
    struct manifest_get *get = container_of(request, struct manifest_get, request);
    reading->running--;
    request->failure.code = request->error;
    if (request->error != ERROR_NONE)
        fail(load, &request->failure);
    bucket_request_done(request);
    if (get->page != NULL)
        get_next_page(load, get);
    else
        for (size_t i = 0; i < GETS_MAX; i++)
            get_next_page(load, &reading->gets[i]);
    if (reading->running > 0)
        return;
    load->has_root = reading->manifest != NULL;
    if (load->error == ERROR_NONE)
        load->manifest = reading->manifest;
    else
        manifest_free(reading->manifest);
    memory_free(reading);
    load->implementation = NULL;
    load->done(load);
}

void manifest_load_start(struct manifest_load *load)
{
    bool is_empty = uuid_is_zero(&load->head.id);
    struct manifest_reading *reading = is_empty ? NULL : memory_allocate(sizeof *reading);
    load->error = ERROR_NONE;
    load->failure = (struct failure){0};
    load->manifest = is_empty ? manifest_new(0, 0) : NULL;
    load->implementation = reading;
    if (reading != NULL) {
        get_start(load, &reading->gets[0], NULL);
        return;
    }
    if (load->manifest == NULL)
        load->error = failure_at(&load->failure, ERROR_OUT_OF_MEMORY, "read a manifest");
    load->task.run = tell;
    executor_post(load->bucket->executor, &load->task);
}

void manifest_load_cancel(struct manifest_load *load)
{
    struct failure failure = {0};
    (void)failure_at(&failure, ERROR_INTERRUPTED, "read a manifest");
    if (load->implementation != NULL)
        fail(load, &failure);
}

static void awaited_ended(struct manifest_load *load)
{
    procedure_resume(load->waiter);
}

static void awaited_cancel(void *load)
{
    manifest_load_cancel(load);
}

enum error manifest_load_await(struct procedure *self, struct manifest_load *load,
                               struct failure *ret_failure)
{
    load->manifest = NULL;
    *ret_failure = (struct failure){0};
    load->done = awaited_ended;
    load->waiter = self;
    if (procedure_error(self) == ERROR_NONE) {
        manifest_load_start(load);
        (void)operation_await(self, awaited_cancel, load);
    }
    if (procedure_error(self) != ERROR_NONE) {
        manifest_free(load->manifest);
        load->manifest = NULL;
        load->error = failure_at(ret_failure, procedure_error(self), "use the bucket");
    } else if (load->error != ERROR_NONE) {
        *ret_failure = load->failure;
    }
    return load->error;
}
