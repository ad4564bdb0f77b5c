/* SPDX-License-Identifier: Apache-2.0 */
/* Routes items into a queue for each node, sends the queues, and retries the items that failed. */
#include "handle/ask/batcher.h"

#include "base/backoff.h"
#include "base/memory.h"

/* Items are routed in turns, because this node answers for its own in the same stay. */
enum { TURN_ITEMS = 1536 };

/* It is freed when it has no item and no request left. */
struct node_queue {
    struct list link;
    struct broker *broker;
    const struct batcher_kind *kind;
    struct batcher *owner; /* NULL: it is shared. */
    int32_t node_id;
    struct list items;
    struct list requests;
    uint32_t request_count;
};

struct sent_items {
    struct client_request request;
    struct node_queue *queue;
    uint32_t count;
    struct batcher_item *items[]; /* NULL: the item's batcher was cancelled. */
};

static struct batcher_item *item_at(struct list *link)
{
    return container_of(link, struct batcher_item, link);
}

static int64_t time_left_ms(const struct batcher *batcher)
{
    return batcher->deadline_ms - executor_monotonic_ms(batcher->broker->executor);
}

/* ---- the end ---- */

/* The watcher stays until here, because a cancel may come while the catalog walks its watchers. */
static void finish(struct task *task)
{
    struct batcher *batcher = container_of(task, struct batcher, task);
    if (batcher->watcher.applied != NULL)
        catalog_unwatch(batcher->broker->catalog, &batcher->watcher);
    batcher->done(batcher);
}

static void finish_if_complete(struct batcher *batcher)
{
    struct executor *executor = batcher->broker->executor;
    if (!batcher->is_running || batcher->open_count > 0 || !list_empty(&batcher->queues))
        return;
    batcher->is_running = false;
    executor_timer_stop(executor, &batcher->turn_timer);
    executor_timer_stop(executor, &batcher->backoff_timer);
    executor_post(executor, &batcher->task);
}

/* ---- retrying ---- */

/* A guess does not count as a move. It changes with each failure, so retries would follow each
 * other without a pause. */
static bool has_moved(const struct batcher_item *item)
{
    struct client_target target;
    struct client_route route;
    bool is_found = item->batcher->kind->target_of(item, &target) == ERROR_NONE &&
                    client_target_find(item->batcher->broker, &target, &route) == ERROR_NONE;
    return is_found ? item->node_id != route.node_id && !route.is_guess : item->node_id != -1;
}

/* Only the first item is checked, so that a change of the catalog stays cheap. */
static void catalog_changed(struct catalog_watcher *watcher, int64_t index)
{
    struct batcher *batcher = container_of(watcher, struct batcher, watcher);
    (void)index;
    if (list_empty(&batcher->backing_off) || !has_moved(item_at(batcher->backing_off.next)))
        return;
    batcher->backoff_ms = 0;
    executor_timer_start(batcher->broker->executor, &batcher->backoff_timer, 0);
}

static void retry(struct batcher_item *item)
{
    struct batcher *batcher = item->batcher;
    struct broker *broker = batcher->broker;
    if (has_moved(item)) {
        batcher->backoff_ms = batcher->kind->backoff_first_ms;
        list_push(&batcher->due, &item->link);
        executor_next_turn(broker->executor, &batcher->turn_timer);
        return;
    }
    int64_t left_ms = time_left_ms(batcher);
    if (list_empty(&batcher->backing_off))
        executor_timer_start(broker->executor, &batcher->backoff_timer,
                             batcher->backoff_ms < left_ms ? batcher->backoff_ms : left_ms);
    list_push(&batcher->backing_off, &item->link);
    if (batcher->watcher.applied == NULL) {
        batcher->watcher.applied = catalog_changed;
        catalog_watch(broker->catalog, &batcher->watcher);
    }
}

void batcher_attempt_end(struct batcher_item *item, enum error error)
{
    struct batcher *batcher = item->batcher;
    if (batcher->is_cancelled)
        return;
    enum batcher_verdict verdict = batcher->kind->conclude(item, error);
    if (batcher->is_cancelled)
        return;
    if (verdict == BATCHER_RETRY && time_left_ms(batcher) > 0)
        retry(item);
    else
        batcher->open_count--;
    finish_if_complete(batcher);
}

/* ---- requests ---- */

static void queue_send(struct node_queue *queue);

/* Ends the attempts and frees the request. With an error it was never started. */
static void sent_items_end(struct sent_items *sent, enum error error)
{
    const struct batcher_kind *kind = sent->queue->kind;
    for (uint32_t i = 0; i < sent->count; i++) {
        struct batcher_item *item = sent->items[i];
        if (item == NULL)
            continue;
        item->slot = NULL;
        batcher_attempt_end(item, error != ERROR_NONE ? error
                                                      : kind->read_answer(item, &sent->request, i));
    }
    list_remove(&sent->request.link);
    client_request_done(&sent->request);
    memory_free(sent);
}

static void request_ended(struct client_request *request)
{
    struct sent_items *sent = container_of(request, struct sent_items, request);
    struct node_queue *queue = sent->queue;
    sent_items_end(sent, ERROR_NONE);
    queue->request_count--;
    queue_send(queue);
}

static enum error request_make(struct sent_items *sent)
{
    const struct node_queue *queue = sent->queue;
    const struct batcher_kind *kind = queue->kind;
    struct client_request *request = &sent->request;
    struct slice user = queue->owner == NULL ? SLICE_NULL : queue->owner->user;
    client_request_init(request, queue->broker, user, kind->api_key, kind->version);
    if (queue->owner == NULL && queue->broker->stopping)
        return ERROR_CLOSING;
    request->target = client_to_node(queue->node_id);
    request->attempt_ms = kind->attempt_ms;
    request->waits_for_handler = true;
    request->should_retry = client_never_retry;
    request->done = request_ended;
    return kind->fill(request, sent->items, sent->count) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* Takes at least one item out of the queue. */
static void request_send(struct node_queue *queue)
{
    uint32_t count = 0;
    list_each(const struct batcher_item, item, &queue->items, link) {
        if (++count == queue->kind->items_max)
            break;
    }
    struct sent_items *sent = memory_allocate(sizeof *sent + count * sizeof(struct batcher_item *));
    if (sent == NULL) {
        batcher_attempt_end(item_at(list_take(&queue->items)), ERROR_OUT_OF_MEMORY);
        return;
    }
    sent->queue = queue;
    sent->count = count;
    for (uint32_t i = 0; i < count; i++) {
        sent->items[i] = item_at(list_take(&queue->items));
        sent->items[i]->slot = &sent->items[i];
    }
    enum error error = request_make(sent);
    if (error != ERROR_NONE) {
        sent_items_end(sent, error);
        return;
    }
    queue->request_count++;
    list_push(&queue->requests, &sent->request.link);
    client_request_start(&sent->request, CLIENT_NO_DEADLINE);
}

/* ---- queues ---- */

static void queue_send(struct node_queue *queue)
{
    struct batcher *owner = queue->owner;
    while (!list_empty(&queue->items) &&
           (owner != NULL || queue->request_count < queue->kind->shared_requests_max))
        request_send(queue);
    if (queue->request_count > 0)
        return;
    list_remove(&queue->link);
    memory_free(queue);
    if (owner != NULL)
        finish_if_complete(owner);
}

static struct list *queues_of(struct batcher *batcher)
{
    return batcher->kind->shared_requests_max > 0 ? &batcher->broker->batcher_queues
                                                  : &batcher->queues;
}

static struct node_queue *queue_provide(struct batcher *batcher, int32_t node_id)
{
    struct list *queues = queues_of(batcher);
    list_each(struct node_queue, queue, queues, link)
        if (queue->node_id == node_id && queue->kind == batcher->kind)
            return queue;
    struct node_queue *queue = memory_new(sizeof *queue);
    *queue = (struct node_queue){.broker = batcher->broker,
                                 .kind = batcher->kind,
                                 .owner = queues == &batcher->queues ? batcher : NULL,
                                 .node_id = node_id};
    list_init(&queue->items);
    list_init(&queue->requests);
    list_push(queues, &queue->link);
    return queue;
}

static void queues_cancel(struct list *queues)
{
    list_each(struct node_queue, queue, queues, link)
        list_each(struct client_request, request, &queue->requests, link)
            client_request_cancel(request);
}

/* ---- routing ---- */

static enum error item_route(struct batcher_item *item)
{
    struct batcher *batcher = item->batcher;
    struct client_target target;
    struct client_route route;
    item->node_id = -1;
    enum error error = batcher->kind->target_of(item, &target);
    if (error != ERROR_NONE)
        return error;
    error = client_target_find(batcher->broker, &target, &route);
    if (error_is_retriable(error))
        client_target_provide(batcher->broker, &target);
    if (error != ERROR_NONE)
        return error;
    item->node_id = route.node_id;
    if (route.node_id == batcher->broker->node_id && batcher->kind->start_here != NULL) {
        batcher->kind->start_here(item);
        return ERROR_NONE;
    }
    struct node_queue *queue = queue_provide(batcher, route.node_id);
    list_push(&queue->items, &item->link);
    return ERROR_NONE;
}

static void turn_run(struct batcher *batcher)
{
    struct executor *executor = batcher->broker->executor;
    for (uint32_t left = executor_turn_size(executor, TURN_ITEMS);
         left > 0 && !list_empty(&batcher->due); left--) {
        struct batcher_item *item = item_at(list_take(&batcher->due));
        enum error error = item_route(item);
        if (error != ERROR_NONE)
            batcher_attempt_end(item, error);
    }
    list_each_safe(struct node_queue, queue, queues_of(batcher), link)
        queue_send(queue);
    if (!list_empty(&batcher->due))
        executor_next_turn(executor, &batcher->turn_timer);
    finish_if_complete(batcher);
}

static void turn_due(struct timer *timer)
{
    struct batcher *batcher = container_of(timer, struct batcher, turn_timer);
    if (batcher->broker->stopping)
        batcher_cancel(batcher);
    else
        turn_run(batcher);
}

static void backoff_over(struct timer *timer)
{
    struct batcher *batcher = container_of(timer, struct batcher, backoff_timer);
    const struct batcher_kind *kind = batcher->kind;
    bool has_time = time_left_ms(batcher) > 0;
    batcher->backoff_ms =
        backoff_next(batcher->backoff_ms, kind->backoff_first_ms, kind->backoff_max_ms);
    for (struct list *link; (link = list_take(&batcher->backing_off)) != NULL;) {
        if (has_time)
            list_push(&batcher->due, link);
        else
            batcher->open_count--;
    }
    turn_run(batcher);
}

/* ---- the owner's calls ---- */

void batcher_init(struct batcher *batcher, struct broker *broker, const struct batcher_kind *kind,
                  void (*done)(struct batcher *batcher))
{
    *batcher = (struct batcher){.broker = broker,
                                .kind = kind,
                                .done = done,
                                .backoff_ms = kind->backoff_first_ms,
                                .turn_timer.fire = turn_due,
                                .backoff_timer.fire = backoff_over,
                                .task.run = finish};
    list_init(&batcher->due);
    list_init(&batcher->backing_off);
    list_init(&batcher->queues);
    list_init(&batcher->task.link);
    if (queues_of(batcher)->next == NULL) /* A broker begins zeroed. */
        list_init(queues_of(batcher));
}

void batcher_add(struct batcher *batcher, struct batcher_item *item)
{
    *item = (struct batcher_item){
        .batcher = batcher, .node_id = -1, .added_before = batcher->last_added};
    batcher->last_added = item;
    batcher->open_count++;
    list_push(&batcher->due, &item->link);
}

static void begin(struct batcher *batcher, int64_t timeout_ms)
{
    int64_t now_ms = executor_monotonic_ms(batcher->broker->executor);
    batcher->deadline_ms = timeout_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + timeout_ms;
    batcher->is_running = true;
}

void batcher_start(struct batcher *batcher, int64_t timeout_ms)
{
    begin(batcher, timeout_ms);
    turn_run(batcher);
}

void batcher_start_soon(struct batcher *batcher, int64_t timeout_ms)
{
    begin(batcher, timeout_ms);
    executor_next_turn(batcher->broker->executor, &batcher->turn_timer);
}

void batcher_cancel(struct batcher *batcher)
{
    if (!batcher->is_running || batcher->is_cancelled)
        return;
    batcher->is_cancelled = true;
    batcher->open_count = 0;
    for (struct batcher_item *item = batcher->last_added; item != NULL; item = item->added_before) {
        list_remove(&item->link);
        if (item->slot != NULL)
            *item->slot = NULL;
    }
    queues_cancel(&batcher->queues);
    finish_if_complete(batcher);
}

void batchers_stop(struct broker *broker)
{
    if (!batchers_idle(broker))
        queues_cancel(&broker->batcher_queues);
}

bool batchers_idle(const struct broker *broker)
{
    return broker->batcher_queues.next == NULL || list_empty(&broker->batcher_queues);
}
