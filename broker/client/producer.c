/* SPDX-License-Identifier: Apache-2.0 */
/* The producer's queues: sending and retrying. */
#include "client/producer.h"

#include "base/assertion.h"
#include "client/producer_attempt.h"
#include "client/producer_queue.h"
#include "handle/ask/backend.h"
#include "handle/ask/request.h"
#include "handle/security/access.h"

enum { ESTABLISHED_MS = 10000 }; /* A leader forgets a silent producer, by default after a day. */

static void queue_pump(struct producer_queue *queue);

static struct executor *executor_of(const struct producer_queue *queue)
{
    return queue->producer->broker->executor;
}

static int64_t now_of(const struct producer_queue *queue)
{
    return executor_monotonic_ms(executor_of(queue));
}

static struct client_batch *batch_at(struct list *link)
{
    return container_of(link, struct client_batch, link);
}

static enum error leader_find(const struct producer_queue *queue, struct client_route *ret_route)
{
    const struct client_target target = client_to_leader(queue->key.topic_id, queue->key.partition);
    client_target_provide(queue->producer->broker, &target);
    return client_target_find(queue->producer->broker, &target, ret_route);
}

/* ---- backing off ---- */

static void back_off(struct producer_queue *queue)
{
    if (!list_empty(&queue->link))
        return;
    list_push(&queue->producer->backing_off, &queue->link);
    executor_timer_start(executor_of(queue), &queue->timer, queue->backoff_ms);
    queue->backoff_ms = client_backoff_after(queue->backoff_ms);
}

static void queue_wake(struct producer_queue *queue)
{
    queue->backoff_ms = CLIENT_BACKOFF_FIRST_MS;
    executor_timer_start(executor_of(queue), &queue->timer, 0);
}

/* Ends the back-off of one topic's queues, or of all if `topic_id` is NULL. */
static void wake_queues(struct client_producer *producer, const struct uuid *topic_id)
{
    list_each(struct producer_queue, queue, &producer->backing_off, link)
        if (topic_id == NULL || uuid_equals(&queue->key.topic_id, topic_id))
            queue_wake(queue);
}

/* ---- the end of a batch ---- */

static void done_due(struct task *task)
{
    struct client_batch *batch = container_of(task, struct client_batch, task);
    struct producer_queue *queue = batch->queue;
    struct producer_partition *partition = queue->partition;
    bool has_failed = batch->error != ERROR_NONE;
    client_halves_free(&batch->halves);
    lane_leave(batch);
    batch->done(batch); /* It may free the batch. */
    queue->batch_count--;
    partition->batch_count--;
    if (has_failed && --queue->failed_count == 0)
        queue_pump(queue);
    if (!partition->holds_back)
        return;
    partition->holds_back = false;
    for (uint32_t lane = 0; lane < PLAIN_LANES && partition->lanes[lane] != NULL; lane++)
        queue_pump(partition->lanes[lane]);
}

static void results_set(struct client_batch *batch, enum error error)
{
    batch->error = error;
    batch->is_final = true;
    client_write_leave(&batch->outage);
    if (error == ERROR_NONE)
        return;
    batch->queue->failed_count++;
    if (has_conditions(batch) && !batch->may_be_stored)
        number_return(batch);
    number_epoch_end(batch);
    if (batch->may_be_stored)
        lane_doubt_begin(batch);
    if (batch->may_be_stored && batch->stage == CLIENT_BATCH_NUMBERED)
        (void)number_stage_set(batch, CLIENT_BATCH_IN_DOUBT);
}

static void done_post(struct client_batch *batch)
{
    list_remove(&batch->link);
    batch->task.run = done_due;
    executor_post(executor_of(batch->queue), &batch->task);
}

static void batch_finish(struct client_batch *batch, enum error error)
{
    results_set(batch, error);
    done_post(batch);
}

/* Of a batch with conditions and of a throttled one, only that batch is kept waiting. */
static bool gives_up(const struct client_batch *batch, enum error error)
{
    return !has_conditions(batch) && error != ERROR_THROTTLING_QUOTA_EXCEEDED &&
           client_write_gives_up(&batch->outage, error);
}

static void batch_time_out(struct client_batch *batch)
{
    if (!batch->outage.is_waiting)
        (void)gives_up(batch, batch->error);
    batch_finish(batch, batch->error);
}

static void batch_refuse(struct client_batch *batch, enum error error, const char *reason)
{
    text_done(&batch->refusal);
    text_add(&batch->refusal, "%s", reason);
    batch_finish(batch, error);
}

static void batch_shown(struct own_replica_wait *wait)
{
    batch_finish(container_of(wait, struct client_batch, own), ERROR_NONE);
}

/* ---- answers ---- */

static void batch_put_back(struct client_batch *batch)
{
    struct list *waiting = &batch->queue->waiting, *before = waiting->next;
    while (before != waiting && batch_at(before)->order < batch->order)
        before = before->next;
    list_push(before, &batch->link);
}

/* `error` is that of making the batch's next part. */
static void part_begin(struct client_batch *batch, enum error error)
{
    batch->stage = CLIENT_BATCH_NEW;
    batch->may_be_stored = false;
    batch->error = ERROR_REQUEST_TIMED_OUT;
    text_done(&batch->refusal);
    if (error == ERROR_NONE && !batch->is_withdrawn)
        batch_put_back(batch);
    else
        batch_finish(batch, error != ERROR_NONE ? error : ERROR_INTERRUPTED);
}

/* False: it was the last part. */
static bool part_stored(struct client_batch *batch)
{
    batch->stored_count += batch->halves->part.record_count;
    if (batch->part_bytes < batch->halves->part.size)
        batch->part_bytes = batch->halves->part.size;
    enum error error = client_halves_next(batch->halves);
    if (error != ERROR_NOT_FOUND)
        part_begin(batch, error);
    return error != ERROR_NOT_FOUND;
}

static void batch_stored(struct client_batch *batch)
{
    struct producer_queue *queue = batch->queue;
    if (number_is_current(batch))
        queue->established_until_ms = now_of(queue) + ESTABLISHED_MS;
    if (number_is_current(batch) || batch->stage == CLIENT_BATCH_NEW)
        lane_doubts_end(queue);
    if (batch->stage != CLIENT_BATCH_NEW && batch->order > queue->stored_order)
        queue->stored_order = batch->order;
    queue->backoff_ms = CLIENT_BACKOFF_FIRST_MS;
    client_write_stored(&batch->outage);
    if (batch->halves != NULL && part_stored(batch))
        return;
    client_write_leave(&batch->outage);
    batch->error = ERROR_NONE;
    (void)number_stage_set(batch, CLIENT_BATCH_STORED);
    struct partition *replica = batch->append.acks == -1 ? replica_of(queue) : NULL;
    if (replica == NULL || !own_replica_wait_start(&batch->own, executor_of(queue), replica,
                                                   batch->append.end_offset, batch_shown))
        batch_finish(batch, ERROR_NONE);
}

static bool has_predecessor(const struct client_batch *batch)
{
    const struct producer_queue *queue = batch->queue;
    return (!list_empty(&queue->waiting) && batch_at(queue->waiting.next)->order < batch->order) ||
           (!list_empty(&queue->in_flight) &&
            batch_at(queue->in_flight.next)->order < batch->order);
}

static bool is_out_of_sequence(enum error error)
{
    return error == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER || error == ERROR_UNKNOWN_PRODUCER_ID ||
           error == ERROR_INVALID_PRODUCER_EPOCH || error == ERROR_DUPLICATE_SEQUENCE_NUMBER;
}

/* The leader lacks the batches before this one, or has seen a newer epoch. */
static void batch_out_of_sequence(struct client_batch *batch)
{
    /* The previous program had at most five batches without a saved outcome. The leader would have
     * recognised this one. */
    if (batch->is_resumed)
        batch->may_be_stored = false;
    batch->is_resumed = false;
    batch->error = ERROR_REQUEST_TIMED_OUT;
    bool is_first = !has_predecessor(batch);
    if (batch->is_withdrawn || (is_first && batch->may_be_stored)) {
        batch_finish(batch, ERROR_REQUEST_TIMED_OUT);
        return;
    }
    if (is_first)
        number_epoch_end(batch);
    batch_put_back(batch);
}

/* The leader has not found the batch, and a committed record refutes every attempt that is still on
 * its way. A record of an open transaction may stop counting, so a batch in doubt waits for that.
 */
static enum error refutation_settle(struct client_batch *batch, enum error error)
{
    if (error == ERROR_DUPLICATE_RESOURCE)
        batch->may_be_stored = false;
    if (error != ERROR_UNSTABLE_OFFSET_COMMIT)
        return error;
    if (!batch->may_be_stored)
        return ERROR_DUPLICATE_RESOURCE;
    text_done(&batch->refusal);
    return ERROR_REQUEST_TIMED_OUT;
}

static void batch_answered(struct client_batch *batch, enum error error, bool leaves_doubt)
{
    struct producer_queue *queue = batch->queue;
    producer_throttle_allow(&queue->throttle, batch, &queue->in_flight, &queue->waiting);
    list_remove(&batch->link);
    batch->is_in_flight = false;
    if (batch->is_final) { /* It was cancelled. */
        done_post(batch);
        return;
    }
    batch->may_be_stored = batch->may_be_stored || leaves_doubt;
    bool is_repeatable = batch->stage != CLIENT_BATCH_NEW || !batch->may_be_stored;
    if (batch->throttle_ms > 0)
        queue->throttle.until_ms = now_of(queue) + batch->throttle_ms;
    if (has_conditions(batch))
        error = refutation_settle(batch, error);
    if (error == ERROR_NONE || (error == ERROR_DUPLICATE_SEQUENCE_NUMBER && batch->may_be_stored)) {
        batch_stored(batch);
    } else if (!client_backend(batch->broker)->knows_config && !batch->may_be_stored &&
               !has_conditions(batch) &&
               client_halves_may_help(producer_attempt_header(batch), error)) {
        number_epoch_end(batch);
        part_begin(batch, client_halves_split(&batch->halves, producer_attempt_header(batch)));
    } else if (is_out_of_sequence(error)) {
        batch_out_of_sequence(batch);
    } else if (producer_may_retry(batch, error) && is_repeatable && !batch->is_withdrawn &&
               !gives_up(batch, error) && now_of(queue) < batch->deadline_ms) {
        batch->error = error;
        batch_put_back(batch);
        back_off(queue);
        struct client_route route; /* The next leader may have come during this attempt. */
        if (leader_find(queue, &route) == ERROR_NONE && route.leader_epoch != queue->leader_epoch)
            queue_wake(queue);
    } else {
        batch_finish(batch, error);
    }
    queue_pump(queue);
}

/* An earlier batch may have failed during the check, and nothing is stored behind a gap. */
static bool is_behind_gap(const struct client_batch *batch)
{
    const struct producer_queue *queue = batch->queue;
    return queue->failed_count > 0 ||
           (!list_empty(&queue->waiting) && batch_at(queue->waiting.next)->order < batch->order) ||
           (batch->link.previous != &queue->in_flight &&
            batch_at(batch->link.previous)->append.error != ERROR_NONE);
}

static void batch_checked(struct client_batch *batch)
{
    struct partition *replica = replica_of(batch->queue);
    if (batch->is_final || batch->is_withdrawn) {
        batch_answered(batch, ERROR_INTERRUPTED, false);
    } else if (replica == NULL || is_behind_gap(batch)) {
        batch_answered(batch, ERROR_LEADER_NOT_AVAILABLE, false);
    } else {
        producer_attempt_append(batch, replica);
        queue_pump(batch->queue);
    }
}

/* ---- the queue ---- */

/* Whether the batch may join those in flight. A retry goes alone, and so does a batch of another
 * epoch. */
static bool may_follow(const struct client_batch *batch, int32_t leader_epoch)
{
    const struct producer_queue *queue = batch->queue;
    if (list_empty(&queue->in_flight))
        return true;
    const struct client_batch *oldest = batch_at(queue->in_flight.next);
    const struct client_batch *newest = batch_at(queue->in_flight.previous);
    if (has_conditions(batch) || batch->stage != CLIENT_BATCH_NEW ||
        queue->leader_epoch != leader_epoch || newest->is_refused_at_once ||
        newest->check.job != NULL || newest->halves != NULL)
        return false;
    if (!number_is_needed(batch))
        return oldest->stage == CLIENT_BATCH_NEW;
    return (now_of(queue) < queue->established_until_ms || producer_attempt_is_queued(newest)) &&
           number_is_current(oldest) && batch->order - oldest->order < CLIENT_IN_FLIGHT_MAX;
}

/* False: the batch cannot be sent yet. */
static bool batch_send(struct client_batch *batch, const struct client_route *route)
{
    struct producer_queue *queue = batch->queue;
    bool is_local = route->node_id == queue->producer->broker->node_id;
    struct partition *replica = is_local ? replica_of(queue) : NULL;
    if (is_local && replica == NULL)
        return false; /* It is being created. */
    if (producer_throttle_outlasts(&queue->throttle, batch)) {
        batch->error = ERROR_THROTTLING_QUOTA_EXCEEDED;
        return false;
    }
    if (batch->stage == CLIENT_BATCH_NEW && number_is_needed(batch)) {
        if (queue->next.producer_id == PRODUCER_ID_NONE &&
            !producer_epochs_take(epochs_of(queue), &queue->next, &batch->refusal))
            return false;
        if (!number_take(batch)) {
            batch_finish(batch, ERROR_CLOSING);
            return true;
        }
    }
    int64_t left_ms = batch->deadline_ms - now_of(queue);
    int32_t timeout_ms = left_ms < 0 ? 0 : (int32_t)left_ms;
    if (producer_attempt_start(batch, replica, timeout_ms) != ERROR_NONE)
        return false;
    batch->is_in_flight = true;
    list_remove(&batch->link);
    list_push(&queue->in_flight, &batch->link);
    queue->leader_epoch = route->leader_epoch;
    return true;
}

static void queue_pump(struct producer_queue *queue)
{
    while (!list_empty(&queue->waiting) && list_empty(&queue->link) && queue->failed_count == 0) {
        struct client_route route;
        struct client_batch *batch = batch_at(queue->waiting.next);
        enum error error = leader_find(queue, &route);
        /* A batch that may be stored keeps the number of an ended epoch: the leader may know it. */
        if (!batch->may_be_stored && !number_is_current(batch))
            batch->stage = CLIENT_BATCH_NEW;
        if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
            batch_finish(batch, error);
        else if (!batch->may_be_stored && batch->order < queue->stored_order)
            batch_refuse(batch, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER,
                         "the leader had forgotten the producer, and stored later records first");
        else if (now_of(queue) >= batch->deadline_ms)
            batch_time_out(batch);
        else if (batch->outage.is_waiting ||
                 (error == ERROR_NONE &&
                  (!may_follow(batch, route.leader_epoch) || lane_holds_back(batch))))
            return;
        else if (error != ERROR_NONE || !batch_send(batch, &route))
            back_off(queue);
    }
}

static void backoff_over(struct timer *timer)
{
    struct producer_queue *queue = container_of(timer, struct producer_queue, timer);
    list_remove(&queue->link);
    list_each_safe(struct client_batch, batch, &queue->waiting, link) {
        producer_throttle_allow(&queue->throttle, batch, &queue->in_flight, &queue->waiting);
        if (now_of(queue) >= batch->deadline_ms)
            batch_time_out(batch);
    }
    queue_pump(queue);
}

static void id_given(void *context, enum error error, const char *reason);

static struct producer_queue *queue_get(struct client_producer *producer,
                                        struct producer_partition *partition, uint32_t lane)
{
    if (partition->lanes[lane] != NULL)
        return partition->lanes[lane];
    if (producer->epochs[lane] == NULL)
        producer->epochs[lane] = producer_epochs_new(producer->broker, id_given, producer);
    if (producer->is_stopping)
        producer_epochs_stop(producer->epochs[lane]);
    struct producer_queue *queue = partition->lanes[lane] = memory_new(sizeof *queue);
    *queue = (struct producer_queue){.key = {partition->key.topic_id, partition->key.index, lane},
                                     .producer = producer,
                                     .partition = partition,
                                     .next = {.producer_id = PRODUCER_ID_NONE},
                                     .established_until_ms = INT64_MIN,
                                     .timer = {.fire = backoff_over},
                                     .backoff_ms = CLIENT_BACKOFF_FIRST_MS};
    list_init(&queue->waiting);
    list_init(&queue->in_flight);
    list_init(&queue->link);
    return queue;
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    wake_queues(container_of(watcher, struct client_producer, watcher), &topic->id);
}

/* A partition that still has batches is freed when the next topic is deleted. */
static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct client_producer *producer = container_of(watcher, struct client_producer, watcher);
    struct producer_partition *partition, *next;
    HASH_ITER(hh, producer->partitions, partition, next)
    {
        const struct uuid *id = &partition->key.topic_id;
        if (partition->batch_count == 0 &&
            (uuid_equals(id, &topic->id) ||
             catalog_topic_find_id(producer->broker->catalog, id) == NULL))
            lanes_free(producer, partition);
    }
    wake_queues(producer, &topic->id);
}

static void id_given(void *context, enum error error, const char *reason)
{
    struct client_producer *producer = context;
    wake_queues(producer, NULL);
    list_each(struct producer_queue, queue, &producer->backing_off, link)
        if (error != ERROR_NONE && queue->next.producer_id == PRODUCER_ID_NONE &&
            !list_empty(&queue->waiting) && !batch_at(queue->waiting.next)->may_be_stored)
            batch_refuse(batch_at(queue->waiting.next), error, reason);
}

/* ---- the owner's calls ---- */

struct client_producer *client_producer_new(struct broker *broker)
{
    struct client_producer *producer = memory_new(sizeof *producer);
    producer->epochs[0] = producer_epochs_new(broker, id_given, producer);
    producer->broker = broker;
    producer->outages = client_outages_new(broker);
    list_init(&producer->backing_off);
    producer->watcher.topic_changed = topic_changed;
    producer->watcher.topic_deleted = topic_deleted;
    catalog_watch(broker->catalog, &producer->watcher);
    return producer;
}

void client_producer_free(struct client_producer *producer)
{
    if (producer == NULL)
        return;
    while (producer->partitions != NULL)
        lanes_free(producer, producer->partitions);
    client_outages_free(producer->outages);
    catalog_unwatch(producer->broker->catalog, &producer->watcher);
    client_lane_give(producer->broker, &producer->connection);
    for (uint32_t lane = 0; lane < LANES; lane++)
        if (producer->epochs[lane] != NULL)
            producer_epochs_free(producer->epochs[lane]);
    memory_free(producer);
}

struct client_outages *client_producer_outages(const struct client_producer *producer)
{
    return producer->outages;
}

void client_producer_prepare(struct client_producer *producer)
{
    producer_epochs_prepare(producer->epochs[0]);
}

void client_producer_stop(struct client_producer *producer)
{
    producer->is_stopping = true;
    for (uint32_t lane = 0; lane < LANES; lane++)
        if (producer->epochs[lane] != NULL)
            producer_epochs_stop(producer->epochs[lane]);
    wake_queues(producer, NULL);
}

/* A direct append passes no handler, which would check that. */
static bool may_read(const struct client_batch *batch)
{
    const struct catalog_topic *topic =
        catalog_topic_find_id(batch->broker->catalog, &batch->topic_id);
    return topic == NULL || slice_is_null(batch->user) ||
           access_allows_user(batch->broker, batch->user, ACL_READ, ACL_TOPIC,
                              slice_of(topic->name));
}

static void batch_abandon(struct client_batch *batch, enum error error)
{
    if (!batch->is_in_flight) {
        batch_finish(batch, error);
        return;
    }
    batch->may_be_stored =
        batch->may_be_stored || (!batch->is_refused_at_once && batch->check.job == NULL);
    results_set(batch, error);
    producer_attempt_cancel(batch);
}

static void outage_decided(struct client_write *write, enum error error)
{
    struct client_batch *batch = container_of(write, struct client_batch, outage);
    if (error != ERROR_NONE)
        batch_abandon(batch, error);
    else if (list_empty(&batch->queue->link))
        queue_pump(batch->queue);
    else
        queue_wake(batch->queue);
}

static void outage_enter(struct client_batch *batch)
{
    batch->outage.topic_id = batch->topic_id;
    batch->outage.partition = batch->partition;
    batch->outage.acks = batch->append.acks;
    batch->outage.decided = outage_decided;
    (void)client_write_enter(batch->queue->producer->outages, &batch->outage); /* It says itself. */
}

enum error client_producer_send(struct client_producer *producer, struct client_batch *batch)
{
    struct producer_partition *partition = lanes_get(producer, batch);
    batch->may_be_stored = batch->stage != CLIENT_BATCH_NEW;
    if (partition == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct producer_queue *queue = queue_get(producer, partition, lane_choose(partition, batch));
    batch->queue = queue;
    batch->broker = producer->broker;
    batch->answered = batch_answered;
    batch->checked = batch_checked;
    batch->order = queue->next_order++;
    batch->error = ERROR_REQUEST_TIMED_OUT; /* Until an attempt fails otherwise. */
    batch->is_resumed = batch->stage == CLIENT_BATCH_NUMBERED;
    lane_enter(batch);
    producer_throttle_allow(&queue->throttle, batch, &queue->in_flight, &queue->waiting);
    list_push(&queue->waiting, &batch->link);
    if (batch->stage == CLIENT_BATCH_STORED)
        batch_finish(batch, ERROR_NONE);
    else if (has_conditions(batch) && batch->append.is_stored)
        batch_refuse(batch, ERROR_INVALID_REQUEST, "a copied batch cannot have a condition");
    else if (has_conditions(batch) && !may_read(batch))
        batch_refuse(batch, ERROR_TOPIC_AUTHORIZATION_FAILED,
                     "a write with a condition needs READ on the topic");
    else if (batch->stage != CLIENT_BATCH_NEW)
        producer_attempt_number(batch);
    if (!batch->is_final)
        outage_enter(batch);
    queue_pump(queue);
    return ERROR_NONE;
}

void client_producer_withdraw(struct client_batch *batch)
{
    if (batch->queue == NULL || batch->is_final || batch->stage == CLIENT_BATCH_STORED)
        return;
    batch->is_withdrawn = true;
    if (!batch->is_in_flight)
        batch_finish(batch, ERROR_INTERRUPTED);
}

void client_producer_cancel(struct client_batch *batch)
{
    if (batch->queue == NULL || batch->is_final)
        return;
    if (batch->stage == CLIENT_BATCH_STORED) {
        own_replica_wait_end(&batch->own);
        batch_finish(batch, ERROR_NONE);
    } else {
        batch_abandon(batch, ERROR_INTERRUPTED);
    }
}
