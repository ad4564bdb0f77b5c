/* SPDX-License-Identifier: Apache-2.0 */
/* The engine in the daemon, turned by a uv loop.
 *
 *   wake: uv_async --> uv loop --check--> engine_io_turn */
#include "base/assertion.h"
#include "base/memory.h"
#include "replicate/engine/engine_io.h"
#include "replicate/engine/host.h"

#include <uv.h>

struct engine_uv {
    struct engine_host host;
    struct engine *engine;
    struct engine_io *io; /* NULL until the files are open. */
    uv_async_t wake;
    uv_check_t check;
    int open_handles;
};

static struct engine_uv *engine_uv_of(struct engine_host *host)
{
    return container_of(host, struct engine_uv, host);
}

static void loop_wake(void *context)
{
    struct engine_uv *host = context;
    int refused = uv_async_send(&host->wake);
    ASSERT(refused == 0);
}

static void host_wake(struct engine_host *host)
{
    loop_wake(engine_uv_of(host));
}

/* The check behind it does the work. */
static void woken(uv_async_t *wake)
{
    (void)wake;
}

/* After every turn of the loop, which may have brought messages. */
static void loop_turned(uv_check_t *check)
{
    struct engine_uv *host = check->data;
    if (host->io != NULL)
        engine_io_turn(host->io, host->engine);
}

static void handle_closed(uv_handle_t *handle)
{
    struct engine_uv *host = handle->data;
    ASSERT(host->open_handles > 0);
    if (--host->open_handles == 0)
        engine_released(host->engine);
}

static void host_release(struct engine_host *base)
{
    struct engine_uv *host = engine_uv_of(base);
    uv_close((uv_handle_t *)&host->wake, handle_closed);
    uv_close((uv_handle_t *)&host->check, handle_closed);
}

static void host_free(struct engine_host *base)
{
    struct engine_uv *host = engine_uv_of(base);
    engine_io_free(host->io);
    memory_free(host);
}

static enum error handles_open(struct engine_uv *host, uv_loop_t *loop)
{
    if (uv_async_init(loop, &host->wake, woken) != 0)
        return ERROR_OUT_OF_MEMORY;
    int refused = uv_check_init(loop, &host->check); /* These two only fill in memory. */
    ASSERT(refused == 0);
    refused = uv_check_start(&host->check, loop_turned);
    ASSERT(refused == 0);
    host->wake.data = host;
    host->check.data = host;
    host->open_handles = 2;
    return ERROR_NONE;
}

static enum error host_new(const struct engine_options *options, struct engine_uv **ret_host)
{
    struct engine_uv *host = memory_new(sizeof *host);
    host->host =
        (struct engine_host){.wake = host_wake, .release = host_release, .free = host_free};
    enum error error = engine_new(options, &host->host, &host->engine);
    if (error != ERROR_NONE) {
        memory_free(host);
        return error;
    }
    error = handles_open(host, options->loop);
    if (error != ERROR_NONE) {
        engine_free(host->engine);
        return error;
    }
    *ret_host = host;
    return ERROR_NONE;
}

static enum error begin(struct engine_uv *host, const struct engine_options *options,
                        struct failure *failure)
{
    struct engine_io_options io = {
        .storage = options->storage,
        .directory = options->directory,
        .monitor = options->monitor,
        .executor =
            options->executor != NULL ? options->executor : monitor_executor(options->monitor),
        .carrier = options->carrier,
        .wake = loop_wake,
        .context = host,
    };
    enum error error = engine_io_new(&io, &host->io, failure);
    if (error != ERROR_NONE)
        return error;
    struct failure said = {.code = ERROR_NONE};
    error = engine_begin(host->engine, options, engine_io_raft(host->io), &said);
    if (error == ERROR_NONE)
        return ERROR_NONE;
    return failure_at(failure, error, "metadata log %s: %s", options->directory, said.where);
}

static void set_closed(void *context)
{
    *(bool *)context = true;
}

/* Takes an engine that did not open down again, which needs turns of the loop. */
static void abandon(struct engine_uv *host, uv_loop_t *loop)
{
    bool closed = false;
    engine_close(host->engine, set_closed, &closed);
    while (!closed)
        uv_run(loop, UV_RUN_ONCE);
    engine_free(host->engine);
}

static void *allocate_zeros(void *data, size_t size)
{
    return ((const struct raft_heap *)data)->calloc(NULL, 1, size);
}

/* libraft never fills in a barrier's 8 bytes, which go to the disk and to the peers. */
static void heap_take_zeros(void)
{
    static struct raft_heap heap;
    if (raft_heap_get() == &heap)
        return;
    heap = *raft_heap_get();
    heap.data = &heap; /* The default heap's functions ignore it. */
    heap.malloc = allocate_zeros;
    raft_heap_set(&heap);
}

enum error engine_open(const struct engine_options *options, struct engine **ret_engine,
                       struct failure *failure)
{
    struct engine_uv *host;
    heap_take_zeros();
    enum error error = host_new(options, &host);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "open the metadata log");
    error = begin(host, options, failure);
    if (error != ERROR_NONE) {
        abandon(host, options->loop);
        return error;
    }
    loop_wake(host); /* A quorum of one leads already: a turn now, not with the first tick. */
    *ret_engine = host->engine;
    return ERROR_NONE;
}
