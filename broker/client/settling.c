/* SPDX-License-Identifier: Apache-2.0 */
/* A log does not name a producer's transactional id, so a round asks every node.
 *
 *   collect the unsettled transactions --> TransactionFates --> abort those that have ended
 *       ^------------------ a pause, while some are left <------------------' */
#include "client/settling.h"

#include "base/array.h"
#include "base/backoff.h"
#include "base/memory.h"
#include "base/report.h"
#include "catalog/survivors.h"
#include "client/gather.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/marker_write.h"
#include "partition/fate.h"
#include "partition/unsettled.h"
#include "wire/api_transaction_fates.h"

#include <stdio.h>
#include <stdlib.h>

enum { PAUSE_MS_MIN = 10, PAUSE_MS_MAX = 2000, ANSWER_MS = 4000 };

struct inquiry {
    struct unsettled_transaction transaction;
    struct catalog_partition_name name;
    uint32_t version; /* partition_unsettled_version */
    uint32_t order;   /* As collected, so those of one partition are neighbours. */
    enum transaction_fate fate;
};

struct settling {
    struct partition_settler settler;
    struct broker *broker;
    struct partition_reporter *reporter;
    struct catalog_watcher watcher;
    struct timer timer;
    int64_t pause_ms;
    bool is_active, is_stopped;

    /* The round. */
    bool is_asking, comes_again, is_whole;
    struct client_gather gather;
    struct inquiry *inquiries;
    uint32_t count, capacity;
    struct transaction_fates_request_open_transaction *asked;
};

/* ---- aborting ---- */

static void abort_written(struct marker_write *write)
{
    memory_free(write); /* After an error the next round finds the transaction again. */
}

static void transaction_abort(struct settling *settling, struct partition *partition,
                              const struct log_producer *producer)
{
    char detail[REPORT_LINE_BYTES];
    if (!partition_may_abort(partition, producer))
        return;
    struct marker_write *write = memory_new(sizeof *write);
    *write = (struct marker_write){.marker = {.producer_id = producer->producer_id,
                                              .producer_epoch = producer->producer_epoch,
                                              .coordinator_epoch = producer->coordinator_epoch},
                                   .done = abort_written};
    marker_write_start(settling->broker, partition, write);
    if (settling->reporter == NULL || write->marker.append.error != ERROR_NONE)
        return;
    (void)snprintf(detail, sizeof detail,
                   "producer=%lld from=%lld lost=\"its records here, if it had committed\" "
                   "do=\"see AFTER A DISASTER in topicfs-cluster(7)\"",
                   (long long)producer->producer_id,
                   (long long)producer->current_transaction_start_offset);
    settling->reporter->report(settling->reporter, REPORT_WARNING, "transaction_aborted",
                               partition_topic(partition), partition_index(partition), detail);
}

/* ---- answers ---- */

static int by_order(const void *left, const void *right)
{
    const struct inquiry *a = left, *b = right;
    return a->order < b->order ? -1 : a->order > b->order;
}

/* True: every partition of __transaction_state has answered. */
static bool answers_take(struct settling *settling)
{
    uint32_t shard_count = transactions_topic_partitions(settling->broker, false), answered = 0;
    bool *has_answered = memory_allocate_array(shard_count, sizeof *has_answered);
    if (has_answered == NULL)
        return false;
    list_each(const struct client_request, request, &settling->gather.requests, link) {
        const struct transaction_fates_response *response = request->response;
        if (request->error != ERROR_NONE || response->error_code != 0 ||
            response->fates_count != settling->count)
            continue;
        for (uint32_t i = 0; i < settling->count; i++)
            if (response->fates[i] > (int)settling->inquiries[i].fate)
                settling->inquiries[i].fate = (enum transaction_fate)response->fates[i];
        for (uint32_t i = 0; i < response->shards_count; i++) {
            uint32_t shard = (uint32_t)response->shards[i];
            if (shard < shard_count && !has_answered[shard]) {
                has_answered[shard] = true;
                answered++;
            }
        }
    }
    memory_free(has_answered);
    return answered == shard_count;
}

static void fates_follow(struct settling *settling, bool is_complete)
{
    bool are_awaited = true;
    qsort(settling->inquiries, settling->count, sizeof *settling->inquiries, by_order);
    for (uint32_t i = 0; i < settling->count; i++) {
        const struct inquiry *inquiry = &settling->inquiries[i];
        struct partition *partition = partition_table_find_id(
            settling->broker->partitions, &inquiry->name.topic_id, inquiry->name.index);
        bool is_current =
            partition != NULL && partition_unsettled_version(partition) == inquiry->version;
        if (is_current && (inquiry->fate == TRANSACTION_FATE_ENDED ||
                           (inquiry->fate == TRANSACTION_FATE_UNKNOWN && is_complete)))
            transaction_abort(settling, partition, &inquiry->transaction.producer);
        are_awaited = are_awaited && inquiry->fate == TRANSACTION_FATE_AWAITED;
        if (i + 1 < settling->count && inquiry[1].name.index == inquiry->name.index &&
            uuid_equals(&inquiry[1].name.topic_id, &inquiry->name.topic_id))
            continue;
        if (is_current && are_awaited)
            partition_settle(partition, inquiry->version);
        are_awaited = true;
    }
}

static void round_end(struct settling *settling)
{
    client_gather_done(&settling->gather);
    memory_free(settling->inquiries);
    memory_free(settling->asked);
    settling->inquiries = NULL;
    settling->asked = NULL;
    settling->count = settling->capacity = 0;
    settling->is_asking = false;
    settling->pause_ms = backoff_next(settling->pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
    if (settling->comes_again && !settling->is_stopped)
        executor_timer_start(settling->broker->executor, &settling->timer, settling->pause_ms);
}

static void round_answered(struct client_gather *gather)
{
    struct settling *settling = container_of(gather, struct settling, gather);
    if (!settling->is_stopped)
        fates_follow(settling, answers_take(settling));
    round_end(settling);
}

/* ---- questions ---- */

static void inquiry_add(void *context, struct partition *partition,
                        const struct unsettled_transaction *transaction)
{
    struct settling *settling = context;
    if (!array_room(settling->inquiries, settling->capacity, settling->count, 1)) {
        settling->is_whole = false;
        return;
    }
    settling->inquiries[settling->count] =
        (struct inquiry){.transaction = *transaction,
                         .name = {partition_topic_id(partition), partition_index(partition)},
                         .version = partition_unsettled_version(partition),
                         .order = settling->count};
    settling->count++;
}

static void partition_look(void *context, struct partition *partition)
{
    struct settling *settling = context;
    if (partition_unsettled_each(partition, inquiry_add, settling))
        settling->comes_again = true;
}

static int by_producer(const void *left, const void *right)
{
    int64_t a = ((const struct inquiry *)left)->transaction.producer.producer_id;
    int64_t b = ((const struct inquiry *)right)->transaction.producer.producer_id;
    return a == b ? by_order(left, right) : a < b ? -1 : 1;
}

/* A node that is left out only keeps the answers from being complete. */
static void node_ask(struct settling *settling, const struct catalog_node *node)
{
    if (node->fenced && node->id != settling->broker->node_id)
        return;
    struct client_request *request = client_gather_add(&settling->gather, API_TRANSACTION_FATES, 0);
    struct transaction_fates_request *body = request->body;
    body->transactions = settling->asked;
    body->transactions_count = settling->count;
    request->target = client_to_node(node->id);
    request->channel = CALL_CONTROL;
    request->should_retry = client_never_retry;
    client_gather_send(request, ANSWER_MS);
}

static void round_begin(struct timer *timer)
{
    struct settling *settling = container_of(timer, struct settling, timer);
    settling->comes_again = false;
    settling->is_whole = true;
    partition_table_each(settling->broker->partitions, partition_look, settling);
    if (settling->count > 0 && settling->is_whole)
        settling->asked = memory_allocate_array(settling->count, sizeof *settling->asked);
    if (settling->asked == NULL) {
        round_end(settling);
        return;
    }
    qsort(settling->inquiries, settling->count, sizeof *settling->inquiries, by_producer);
    for (uint32_t i = 0; i < settling->count; i++) {
        const struct inquiry *inquiry = &settling->inquiries[i];
        settling->asked[i] = (struct transaction_fates_request_open_transaction){
            .producer_id = inquiry->transaction.producer.producer_id,
            .producer_epoch = inquiry->transaction.producer.producer_epoch,
            .topic_id = inquiry->name.topic_id,
            .partition = inquiry->name.index,
            .has_lost_records = inquiry->transaction.has_lost_records};
    }
    settling->is_asking = true;
    client_gather_init(&settling->gather, settling->broker, SLICE_NULL);
    catalog_for_nodes(node, settling->broker->catalog)
        node_ask(settling, node);
    client_gather_wait(&settling->gather, round_answered);
}

/* ---- life ---- */

/* A round looks at all partitions, so a burst of calls shares one. */
static void round_want(struct partition_settler *settler)
{
    struct settling *settling = container_of(settler, struct settling, settler);
    bool is_soon = timer_running(&settling->timer) && settling->pause_ms <= PAUSE_MS_MIN;
    settling->comes_again = true;
    settling->pause_ms = 0;
    if (!settling->is_asking && !is_soon && !settling->is_stopped)
        executor_timer_start(settling->broker->executor, &settling->timer, PAUSE_MS_MIN);
}

static void catalog_follow(struct catalog_watcher *watcher, int64_t index)
{
    struct settling *settling = container_of(watcher, struct settling, watcher);
    const struct catalog *catalog = settling->broker->catalog;
    int64_t first_producer_id = survivors_first_producer_id(catalog);
    (void)index;
    if (settling->is_active && first_producer_id == settling->settler.first_producer_id)
        return;
    settling->is_active = true;
    settling->settler.first_producer_id = first_producer_id;
    partition_table_settler(settling->broker->partitions, &settling->settler);
}

struct settling *settling_new(struct broker *broker, struct partition_reporter *reporter)
{
    struct settling *settling = memory_new(sizeof *settling);
    *settling = (struct settling){.settler.wanted = round_want,
                                  .broker = broker,
                                  .reporter = reporter,
                                  .watcher.applied = catalog_follow,
                                  .timer.fire = round_begin,
                                  .is_stopped = broker->only_reads};
    if (settling->is_stopped)
        return settling;
    catalog_watch(broker->catalog, &settling->watcher);
    catalog_follow(&settling->watcher, 0);
    return settling;
}

/* The partitions keep their settler, so that they hold the producers back to the end. */
void settling_stop(struct settling *settling)
{
    if (settling == NULL || settling->is_stopped)
        return;
    settling->is_stopped = true;
    catalog_unwatch(settling->broker->catalog, &settling->watcher);
    executor_timer_stop(settling->broker->executor, &settling->timer);
    if (settling->is_asking)
        client_gather_cancel(&settling->gather);
}

bool settling_idle(const struct settling *settling)
{
    return settling == NULL || !settling->is_asking;
}

void settling_free(struct settling *settling)
{
    if (settling != NULL && settling->is_active)
        partition_table_settler(settling->broker->partitions, NULL);
    memory_free(settling);
}
