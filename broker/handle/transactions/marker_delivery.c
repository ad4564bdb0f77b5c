/* SPDX-License-Identifier: Apache-2.0 */
/* Deliveries in progress: each partition's marker goes to its leader, with those of other
 * transactions for the same node in one request. What fails is tried again after a pause, and its
 * leader looked up anew.
 *
 *   delivery ── item a partition ──► written here
 *                                └─► lane a node ──► WriteTxnMarkers, a few under way at a time */
#include "handle/transactions/marker_delivery.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/memory.h"
#include "handle/transactions/marker_write.h"
#include "wire/api_write_txn_markers.h"
#include "wire/call.h"

enum {
    PAUSE_MIN_MS = 20,
    PAUSE_MAX_MS = 5000,
    CALLS_MAX = 4, /* To one node: a partition that is slow to commit holds up few others. */
    ITEMS_MAX = 2000,
    ARENA_BYTES_MAX = 16 << 20,
    CALL_TIMEOUT_MS = 4000, /* A node that fell silent is replaced sooner. */
};

#define MARKER struct write_txn_markers_request_writable_txn_marker
#define TOPIC struct write_txn_markers_request_writable_txn_marker_topic

struct marker_item {
    struct list link; /* In a lane's `waiting`, or a work's `failed`. */
    struct marker_work *work;
    uint32_t index; /* Of the delivery's partitions. */
    struct marker_write write;
};

/* Lives until the last item is back, also of a delivery that ended before. */
struct marker_work {
    struct broker *broker;
    struct transaction_delivery *delivery; /* NULL: it has ended. */
    struct timer timer;
    struct list failed; /* Tried again when the timer fires. */
    int64_t pause_ms;
    uint32_t left;      /* Partitions without their marker. */
    uint32_t under_way; /* Items that somebody else has. */
    struct marker_item items[];
};

struct marker_lane {
    struct list link;
    struct broker *broker;
    int32_t node_id;
    uint32_t calls;
    struct list waiting;
};

struct marker_call {
    struct list link;
    struct marker_lane *lane;
    struct arena arena;
    struct marker_item **items;
    uint32_t count;
    struct write_txn_markers_request body;
    struct call call;
};

/* ---- the end of a delivery ---- */

static void run_done(struct task *task)
{
    struct transaction_delivery *delivery = container_of(task, struct transaction_delivery, task);
    delivery->done(delivery);
}

static void conclude(struct broker *broker, struct transaction_delivery *delivery, enum error error)
{
    delivery->state = NULL;
    delivery->error = error;
    delivery->task.run = run_done;
    executor_post(broker->executor, &delivery->task);
}

/* Ends the delivery once it is complete, and the work once nobody has a part of it. */
static void work_settle(struct marker_work *work)
{
    if (work->delivery != NULL && work->left == 0) {
        conclude(work->broker, work->delivery, ERROR_NONE);
        work->delivery = NULL;
    }
    if (work->delivery != NULL)
        return;
    executor_timer_stop(work->broker->executor, &work->timer); /* What failed is not tried again. */
    if (work->under_way == 0)
        memory_free(work);
}

static void work_end(struct marker_work *work, enum error error)
{
    if (work->delivery != NULL)
        conclude(work->broker, work->delivery, error);
    work->delivery = NULL;
    executor_timer_stop(work->broker->executor, &work->timer); /* What failed rests for good. */
    work_settle(work);
}

/* ---- items ---- */

static void item_again(struct marker_item *item)
{
    struct marker_work *work = item->work;
    bool is_first = list_empty(&work->failed);
    list_push(&work->failed, &item->link);
    if (is_first)
        executor_timer_start(work->broker->executor, &work->timer, work->pause_ms);
}

/* A mirror takes no marker, and needs none: its source or its switch ends its transactions. */
static bool is_settled(enum error error)
{
    return error == ERROR_NONE || error == ERROR_INVALID_PRODUCER_EPOCH ||
           error_to_kafka(error) == error_to_kafka(ERROR_MIRRORED);
}

/* INVALID_PRODUCER_EPOCH: the producer has gone on since, which it can only once this transaction
 * was over here. */
static void item_back(struct marker_item *item, enum error error)
{
    struct marker_work *work = item->work;
    work->under_way--;
    if (work->delivery == NULL)
        work_settle(work);
    else if (error == ERROR_TRANSACTION_COORDINATOR_FENCED)
        work_end(work, error);
    else if (!is_settled(error))
        item_again(item);
    else {
        work->left--;
        work_settle(work);
    }
}

static void written_here(struct marker_write *write)
{
    struct marker_item *item = container_of(write, struct marker_item, write);
    item_back(item, write->marker.error);
}

/* ---- another node ---- */

static void lane_go_on(struct marker_lane *lane);

static void call_answered(struct call *call)
{
    struct marker_call *sent = container_of(call, struct marker_call, call);
    struct marker_lane *lane = sent->lane;
    const struct write_txn_markers_response *response = call->response;
    bool fits = call->error == ERROR_NONE && response->markers_count == sent->count;
    for (uint32_t i = 0; i < sent->count; i++) { /* Answers come as they were asked for. */
        enum error error = ERROR_NETWORK;
        if (fits && response->markers[i].topics_count == 1 &&
            response->markers[i].topics[0].partitions_count == 1)
            error = error_from_kafka(response->markers[i].topics[0].partitions[0].error_code);
        item_back(sent->items[i], error);
    }
    call_done(call);
    arena_done(&sent->arena);
    list_remove(&sent->link);
    memory_free(sent);
    lane->calls--;
    lane_go_on(lane);
}

/* The request borrows nothing of the delivery, which may end before it. */
static bool marker_fill(struct marker_call *sent, const struct marker_item *item, MARKER *marker)
{
    const struct transaction_delivery *delivery = item->work->delivery;
    const struct transaction_partition *partition = &delivery->partitions[item->index];
    TOPIC *topic = arena_allocate(&sent->arena, sizeof *topic);
    int32_t *index = arena_allocate(&sent->arena, sizeof *index);
    if (topic == NULL || index == NULL)
        return false;
    *index = partition->partition;
    *topic = (TOPIC){arena_copy(&sent->arena, partition->topic), index, 1};
    *marker = (MARKER){.producer_id = delivery->producer_id,
                       .producer_epoch = delivery->producer_epoch,
                       .transaction_result = delivery->commits,
                       .topics = topic,
                       .topics_count = 1,
                       .coordinator_epoch = delivery->coordinator_epoch,
                       .transaction_version = delivery->transaction_version};
    return topic->name.data != NULL;
}

static void call_send(struct marker_lane *lane)
{
    struct broker *broker = lane->broker;
    struct marker_call *sent = memory_allocate(sizeof *sent);
    MARKER *markers = NULL;
    if (sent != NULL) {
        arena_init(&sent->arena, ARENA_BYTES_MAX);
        sent->items = arena_allocate_array(&sent->arena, ITEMS_MAX, sizeof(struct marker_item *));
        markers = arena_allocate_array(&sent->arena, ITEMS_MAX, sizeof *markers);
    }
    bool ready = markers != NULL && sent->items != NULL && !broker->stopping;
    for (uint32_t taken = 0; taken < ITEMS_MAX && !list_empty(&lane->waiting); taken++) {
        struct marker_item *item =
            container_of(list_take(&lane->waiting), struct marker_item, link);
        if (ready && item->work->delivery != NULL && marker_fill(sent, item, &markers[sent->count]))
            sent->items[sent->count++] = item;
        else
            item_back(item, ERROR_OUT_OF_MEMORY);
    }
    if (sent == NULL)
        return;
    if (sent->count == 0) {
        arena_done(&sent->arena);
        memory_free(sent);
        return;
    }
    lane->calls++;
    sent->lane = lane;
    list_init(&sent->link);
    list_push(&broker->marker_calls, &sent->link);
    sent->body = (struct write_txn_markers_request){markers, sent->count};
    call_init(&sent->call, broker->caller, api_find(API_WRITE_TXN_MARKERS), lane->node_id,
              CALL_CONTROL, CALL_TIMEOUT_MS);
    sent->call.body = &sent->body;
    sent->call.done = call_answered;
    call_start(broker->executor, &sent->call);
}

static void lane_go_on(struct marker_lane *lane)
{
    while (lane->calls < CALLS_MAX && !list_empty(&lane->waiting))
        call_send(lane);
    if (lane->calls > 0)
        return;
    list_remove(&lane->link);
    memory_free(lane);
}

static struct marker_lane *lane_find(struct broker *broker, int32_t node_id)
{
    list_for_each(link, &broker->marker_lanes)
    {
        struct marker_lane *lane = container_of(link, struct marker_lane, link);
        if (lane->node_id == node_id)
            return lane;
    }
    struct marker_lane *lane = memory_allocate(sizeof *lane);
    if (lane == NULL)
        return NULL;
    *lane = (struct marker_lane){.broker = broker, .node_id = node_id};
    list_init(&lane->waiting);
    list_init(&lane->link);
    list_push(&broker->marker_lanes, &lane->link);
    return lane;
}

/* ---- where each goes ---- */

static void item_write(struct marker_item *item, struct partition *partition)
{
    const struct transaction_delivery *delivery = item->work->delivery;
    item->write = (struct marker_write){
        .marker = {.producer_id = delivery->producer_id,
                   .producer_epoch = delivery->producer_epoch,
                   .coordinator_epoch = delivery->coordinator_epoch,
                   .commits = delivery->commits,
                   .transaction_version = delivery->transaction_version},
        .done = written_here,
    };
    item->work->under_way++;
    marker_write_start(item->work->broker, partition, &item->write);
}

/* Its lane sends it when all items of the round are there. */
static void item_start(struct marker_item *item)
{
    struct marker_work *work = item->work;
    struct broker *broker = work->broker;
    const struct transaction_partition *asked = &work->delivery->partitions[item->index];
    const struct catalog_topic *topic = marker_topic(broker, asked->topic);
    struct catalog_partition known;
    if (topic == NULL ||
        !catalog_partition_find(broker->catalog, topic, asked->partition, &known)) {
        work->left--; /* Deleted: no record of the transaction is left there. */
        return;
    }
    struct partition *partition =
        partition_table_find_id(broker->partitions, &topic->id, asked->partition);
    struct marker_lane *lane = NULL;
    if (known.leader == broker->node_id && partition != NULL) {
        item_write(item, partition);
        return;
    }
    if (known.leader >= 0 && known.leader != broker->node_id)
        lane = lane_find(broker, known.leader);
    /* In the trash nobody looks for a leader: the producer would wait until it is emptied. */
    if (topic->deleted_ms != 0 && known.leader < 0 && work->pause_ms >= PAUSE_MAX_MS) {
        work->left--;
        return;
    }
    if (lane == NULL) {
        item_again(item);
        return;
    }
    work->under_way++;
    list_push(&lane->waiting, &item->link);
}

static void lanes_go_on(struct broker *broker)
{
    struct list *next;
    for (struct list *link = broker->marker_lanes.next; link != &broker->marker_lanes;
         link = next) {
        next = link->next;
        lane_go_on(container_of(link, struct marker_lane, link));
    }
}

static void pause_over(struct timer *timer)
{
    struct marker_work *work = container_of(timer, struct marker_work, timer);
    struct broker *broker = work->broker;
    struct list again;
    list_init(&again);
    for (struct list *link; (link = list_take(&work->failed)) != NULL;)
        list_push(&again, link);
    work->pause_ms = backoff_next(work->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
    for (struct list *link; (link = list_take(&again)) != NULL;)
        item_start(container_of(link, struct marker_item, link));
    work_settle(work);
    lanes_go_on(broker);
}

void marker_delivery_start(void *context, struct transaction_delivery *delivery)
{
    struct broker *broker = context;
    uint32_t count = delivery->partition_count;
    if (broker->marker_lanes.next == NULL) {
        list_init(&broker->marker_lanes);
        list_init(&broker->marker_calls);
    }
    struct marker_work *work =
        memory_allocate(sizeof *work + (size_t)count * sizeof work->items[0]);
    if (work == NULL || broker->stopping) {
        memory_free(work);
        conclude(broker, delivery, work == NULL ? ERROR_OUT_OF_MEMORY : ERROR_INTERRUPTED);
        return;
    }
    work->broker = broker;
    work->delivery = delivery;
    work->timer.fire = pause_over;
    work->pause_ms = PAUSE_MIN_MS;
    work->left = count;
    list_init(&work->failed);
    delivery->state = work;
    for (uint32_t i = 0; i < count; i++) {
        struct marker_item *item = &work->items[i];
        list_init(&item->link);
        item->work = work;
        item->index = i;
        item_start(item);
    }
    work_settle(work);
    lanes_go_on(broker);
}

void marker_delivery_cancel(void *context, struct transaction_delivery *delivery)
{
    (void)context;
    if (delivery->state != NULL)
        work_end(delivery->state, ERROR_INTERRUPTED);
}

/* ---- the node's end ---- */

void marker_deliveries_stop(struct broker *broker)
{
    if (broker->marker_lanes.next == NULL)
        return;
    list_for_each(link, &broker->marker_calls)
    {
        call_cancel(&container_of(link, struct marker_call, link)->call);
    }
}

bool marker_deliveries_idle(const struct broker *broker)
{
    return broker->marker_lanes.next == NULL || list_empty(&broker->marker_lanes);
}
