/* SPDX-License-Identifier: Apache-2.0 */
/* Each partition's marker is written here, or goes to its leader in a WriteTxnMarkers that it
 * shares with other transactions. It is retried until the delivery is cancelled. */
#include "handle/transactions/marker_delivery.h"

#include "base/memory.h"
#include "handle/ask/batcher.h"
#include "handle/transactions/marker_write.h"
#include "wire/api_write_txn_markers.h"

enum { BACKOFF_MAX_MS = 5000 };

#define MARKER struct write_txn_markers_request_writable_txn_marker
#define TOPIC struct write_txn_markers_request_writable_txn_marker_topic

struct marker_item {
    struct batcher_item item;
    const struct transaction_partition *partition;
    struct marker_write write;
};

/* A write on this node cannot be cancelled, so this may outlive its delivery. */
struct marker_work {
    struct batcher batcher;
    struct transaction_delivery *delivery;
    uint32_t holds; /* One for the batcher, and one for each such write. */
    struct marker_item items[];
};

static struct marker_work *work_of(const struct batcher_item *item)
{
    return container_of(item->batcher, struct marker_work, batcher);
}

static const struct transaction_partition *partition_of(const struct batcher_item *item)
{
    return container_of(item, struct marker_item, item)->partition;
}

static void work_release(struct marker_work *work)
{
    if (--work->holds == 0)
        memory_free(work);
}

/* ---- this node ---- */

static void written_here(struct marker_write *write)
{
    struct batcher_item *item = &container_of(write, struct marker_item, write)->item;
    batcher_attempt_end(item, write->marker.error);
    work_release(work_of(item));
}

static bool has_open_transaction(const struct log *log, int64_t producer_id)
{
    struct log_producer producer;
    return log_producer_find(log, producer_id, &producer) &&
           producer.current_transaction_start_offset >= 0;
}

static void write_here(struct batcher_item *item)
{
    struct broker *broker = item->batcher->broker;
    const struct transaction_delivery *delivery = work_of(item)->delivery;
    struct marker_write *write = &container_of(item, struct marker_item, item)->write;
    const struct catalog_topic *topic = marker_topic(broker, partition_of(item)->topic);
    struct partition *partition =
        partition_table_find_id(broker->partitions, &topic->id, partition_of(item)->partition);
    if (partition == NULL) {
        batcher_attempt_end(item, ERROR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    if (delivery->is_repeated) {
        struct log *log = NULL;
        enum error error = partition_log(partition, &log); /* PENDING is retried too. */
        if (error != ERROR_NONE || !has_open_transaction(log, delivery->producer_id)) {
            batcher_attempt_end(item, error);
            return;
        }
    }
    *write = (struct marker_write){
        .marker = {.producer_id = delivery->producer_id,
                   .producer_epoch = delivery->producer_epoch,
                   .coordinator_epoch = delivery->coordinator_epoch,
                   .commits = delivery->commits,
                   .transaction_version = delivery->transaction_version},
        .done = written_here,
    };
    work_of(item)->holds++;
    marker_write_start(broker, partition, write);
}

/* ---- another node ---- */

static bool markers_fill(struct client_request *request, struct batcher_item **items,
                         uint32_t count)
{
    struct arena *arena = &request->arena;
    MARKER *markers = arena_allocate_array(arena, count, sizeof *markers);
    TOPIC *topics = arena_allocate_array(arena, count, sizeof *topics);
    int32_t *indexes = arena_allocate_array(arena, count, sizeof *indexes);
    if (markers == NULL || topics == NULL || indexes == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct transaction_delivery *delivery = work_of(items[i])->delivery;
        indexes[i] = partition_of(items[i])->partition;
        topics[i] = (TOPIC){arena_copy(arena, partition_of(items[i])->topic), &indexes[i], 1};
        if (slice_is_null(topics[i].name))
            return false;
        markers[i] = (MARKER){.producer_id = delivery->producer_id,
                              .producer_epoch = delivery->producer_epoch,
                              .transaction_result = delivery->commits,
                              .topics = &topics[i],
                              .topics_count = 1,
                              .coordinator_epoch = delivery->coordinator_epoch,
                              .transaction_version = delivery->transaction_version};
    }
    struct write_txn_markers_request *body = request->body;
    *body = (struct write_txn_markers_request){markers, count};
    return true;
}

static enum error marker_read_answer(struct batcher_item *item,
                                     const struct client_request *request, uint32_t position)
{
    const struct write_txn_markers_request *body = request->body;
    const struct write_txn_markers_response *response = request->response;
    (void)item;
    if (request->error != ERROR_NONE || response->markers_count != body->markers_count ||
        response->markers[position].topics_count != 1 ||
        response->markers[position].topics->partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->markers[position].topics->partitions->error_code);
}

/* ---- deliveries ---- */

static enum error marker_target(const struct batcher_item *item, struct client_target *ret_target)
{
    const struct broker *broker = item->batcher->broker;
    const struct catalog_topic *topic = marker_topic(broker, partition_of(item)->topic);
    struct catalog_partition known;
    if (topic == NULL ||
        !catalog_partition_find(broker->catalog, topic, partition_of(item)->partition, &known))
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    /* In the trash nobody looks for a leader: the producer would wait until it is emptied. */
    if (topic->deleted_ms != 0 && known.leader < 0 && item->batcher->backoff_ms >= BACKOFF_MAX_MS)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    *ret_target = client_to_node(known.leader);
    return ERROR_NONE;
}

static enum batcher_verdict marker_conclude(struct batcher_item *item, enum error error)
{
    if (error == ERROR_TRANSACTION_COORDINATOR_FENCED) {
        work_of(item)->delivery->error = error;
        batcher_cancel(item->batcher);
        return BATCHER_FINAL;
    }
    /* Only our catalog can say that the partition is deleted. The leader's may be behind. */
    bool is_deleted = error == ERROR_UNKNOWN_TOPIC_OR_PARTITION && item->node_id < 0;
    /* A producer gets a newer epoch into the partition only after this transaction has ended. */
    bool is_over = error == ERROR_NONE || error == ERROR_INVALID_PRODUCER_EPOCH;
    /* A mirror takes no marker, and needs none: its source or its switch ends its transactions. */
    bool is_mirrored = error_to_kafka(error) == error_to_kafka(ERROR_MIRRORED);
    return is_deleted || is_over || is_mirrored ? BATCHER_FINAL : BATCHER_RETRY;
}

static const struct batcher_kind marker_kind = {
    .api_key = API_WRITE_TXN_MARKERS,
    .version = 2,
    .items_max = 2000,
    .shared_requests_max = 4, /* A partition that is slow to commit holds up few others. */
    .attempt_ms = 4000,       /* A node that fell silent is replaced sooner. */
    .backoff_first_ms = 20,
    .backoff_max_ms = BACKOFF_MAX_MS,
    .target_of = marker_target,
    .fill = markers_fill,
    .read_answer = marker_read_answer,
    .conclude = marker_conclude,
    .start_here = write_here,
};

static void delivery_ended(struct batcher *batcher)
{
    struct marker_work *work = container_of(batcher, struct marker_work, batcher);
    struct transaction_delivery *delivery = work->delivery;
    if (batcher->is_cancelled && delivery->error == ERROR_NONE)
        delivery->error = ERROR_INTERRUPTED;
    delivery->state = NULL;
    work_release(work);
    delivery->done(delivery);
}

static void delivery_refused(struct task *task)
{
    struct transaction_delivery *delivery = container_of(task, struct transaction_delivery, task);
    delivery->done(delivery);
}

void marker_delivery_start(void *context, struct transaction_delivery *delivery)
{
    struct broker *broker = context;
    uint32_t count = delivery->partition_count;
    struct marker_work *work =
        broker->stopping ? NULL : memory_allocate(sizeof *work + count * sizeof work->items[0]);
    delivery->state = work;
    if (work == NULL) {
        delivery->error = broker->stopping ? ERROR_INTERRUPTED : ERROR_OUT_OF_MEMORY;
        delivery->task.run = delivery_refused;
        executor_post(broker->executor, &delivery->task);
        return;
    }
    delivery->error = ERROR_NONE;
    work->delivery = delivery;
    work->holds = 1;
    batcher_init(&work->batcher, broker, &marker_kind, delivery_ended);
    for (uint32_t i = 0; i < count; i++) {
        work->items[i].partition = &delivery->partitions[i];
        batcher_add(&work->batcher, &work->items[i].item);
    }
    batcher_start(&work->batcher, CLIENT_NO_DEADLINE);
}

void marker_delivery_cancel(void *context, struct transaction_delivery *delivery)
{
    struct marker_work *work = delivery->state;
    (void)context;
    if (work != NULL)
        batcher_cancel(&work->batcher);
}
