/* SPDX-License-Identifier: Apache-2.0 */
/* The Fetches that wait for a node's watches. A client's backend has watches of its own. */
#include "fs/sources/leader_watch.h"

#include "base/table.h"
#include "client/fetch.h"
#include "fs/sources/rows.h"
#include "wire/api_fetch.h"

/* A hash key, so it has no padding. */
struct awaited {
    struct uuid topic_id;
    int64_t index, offset;
};

/* It outlives watches that are stopped. The tree waits for it as for an operation. */
struct waiting_fetch {
    struct awaited awaited;
    UT_hash_handle hh; /* In sources.waiting, while further watches may join. */
    struct tree *tree;
    struct list watches;
    int32_t wait_ms;
    struct client_request request;
    struct client_fetch fetch;
};

static void fetch_withdraw(struct waiting_fetch *fetch)
{
    if (fetch->hh.tbl != NULL)
        HASH_DEL(fetch->tree->sources->waiting, fetch);
    fetch->hh.tbl = NULL;
}

static enum error fetch_prepare(struct client_request *request, int32_t wait_ms)
{
    struct waiting_fetch *fetch = container_of(request, struct waiting_fetch, request);
    fetch->fetch.wait_ms = wait_ms;
    return client_fetch_prepare(&fetch->fetch, request);
}

static enum error fetch_error(struct client_request *request)
{
    struct waiting_fetch *fetch = container_of(request, struct waiting_fetch, request);
    return client_fetch_answered(&fetch->fetch, request);
}

static void fetch_ended(struct client_request *request)
{
    struct waiting_fetch *fetch = container_of(request, struct waiting_fetch, request);
    struct tree *tree = fetch->tree;
    const struct fetch_response_partition_data *data =
        request->error == ERROR_NONE ? client_fetch_data(request) : NULL;
    int64_t end_offset =
        data == NULL ? -1 : tree_end_offset(tree, data->high_watermark, data->last_stable_offset);
    fetch_withdraw(fetch);
    for (struct list *link; (link = list_take(&fetch->watches)) != NULL;) {
        struct leader_watch *watch = container_of(link, struct leader_watch, link);
        watch->fetch = NULL;
        watch->wanted.end_offset = end_offset;
        watch->wanted.woken(&watch->wanted);
    }
    client_request_done(request);
    memory_free(fetch);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

static struct waiting_fetch *fetch_start(struct tree *tree, const struct awaited *awaited,
                                         int32_t wait_ms)
{
    struct waiting_fetch *fetch = memory_new(sizeof *fetch);
    struct client_request *request = &fetch->request;
    client_request_init(request, tree->broker, SLICE_NULL, API_FETCH, CLIENT_FETCH_VERSION);
    fetch->awaited = *awaited;
    fetch->tree = tree;
    fetch->wait_ms = wait_ms;
    list_init(&fetch->watches);
    fetch->fetch = (struct client_fetch){.offset = awaited->offset,
                                         .max_bytes = 1,
                                         .leader_epoch = -1,
                                         .read_uncommitted = tree->options.read_uncommitted};
    request->target = client_to_leader(awaited->topic_id, (int32_t)awaited->index);
    request->channel = CALL_READ;
    request->grace_ms = client_backend(tree->broker)->fetch_grace_ms;
    request->prepare = fetch_prepare;
    request->error_of = fetch_error;
    request->done = fetch_ended;
    /* Without memory for the table the Fetch serves only its first watch. */
    HASH_ADD(hh, tree->sources->waiting, awaited, sizeof fetch->awaited, fetch);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    client_request_start(request, wait_ms);
    return fetch;
}

enum error leader_watch_start(struct tree *tree, struct leader_watch *watch, int32_t wait_ms)
{
    struct foreign_watch *wanted = &watch->wanted;
    wanted->read_uncommitted = tree->options.read_uncommitted;
    wanted->end_offset = -1;
    if (tree_can(tree)->has_watches)
        return client_backend(tree->broker)->watch_start(tree->broker, wanted);
    struct waiting_fetch *fetch;
    const struct awaited awaited = {wanted->topic_id, wanted->partition, wanted->offset};
    HASH_FIND(hh, tree->sources->waiting, &awaited, sizeof awaited, fetch);
    if (fetch != NULL && fetch->wait_ms > wait_ms) {
        fetch_withdraw(fetch);
        fetch = NULL;
    }
    watch->fetch = fetch != NULL ? fetch : fetch_start(tree, &awaited, wait_ms);

    list_push(&watch->fetch->watches, &watch->link);
    return ERROR_NONE;
}

void leader_watch_stop(struct tree *tree, struct leader_watch *watch)
{
    struct waiting_fetch *fetch = watch->fetch;
    if (tree_can(tree)->has_watches)
        client_backend(tree->broker)->watch_stop(&watch->wanted);
    if (fetch == NULL)
        return;
    watch->fetch = NULL;
    list_remove(&watch->link);
    if (!list_empty(&fetch->watches))
        return;
    fetch_withdraw(fetch);
    client_request_cancel(&fetch->request);
}
