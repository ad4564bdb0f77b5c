/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the row for each read of a consumer, and has the rows' operations for it. */
#include "fs/sources/supply.h"

#include "base/numbers.h"
#include "fs/sources/rows.h"
#include "handle/records/fetch_response.h"
#include "handle/security/access.h"
#include "partition/unchecked_read.h"

/* The end of a lease or of a right wakes no wait. */
enum { CHECK_AGAIN_MS = 5000 };

static void wait_stop(struct source_supply *supply)
{
    source_wait_stop(&supply->wait);
    executor_timer_stop(tree_executor(supply->tree), &supply->timer);
}

static void attempt(struct source_supply *supply)
{
    struct source source;
    wait_stop(supply);
    source_glance(&source, supply->tree, &supply->consumer->topic_id, supply->consumer->partition);
    source.ops->supply(supply, &source);
}

/* ---- the rows ---- */

void leader_supply(struct source_supply *supply, struct source *source)
{
    (void)source;
    client_consumer_ask_leader(supply->consumer);
}

/* Whether the replica gives the same records as a Fetch would. A follower may lag. */
static bool may_read_here(const struct client_consumer *consumer, const struct partition *replica,
                          struct client_route *ret_route)
{
    struct broker *broker = consumer->broker;
    struct client_target target = client_to_leader(consumer->topic_id, consumer->partition);
    const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &consumer->topic_id);
    return topic != NULL && client_target_find(broker, &target, ret_route) == ERROR_NONE &&
           partition_check_leader(replica, ret_route->leader_epoch) == ERROR_NONE &&
           !client_place_is_due(&consumer->place, ret_route->leader_epoch) &&
           (slice_is_null(consumer->user) ||
            access_allows_user(broker, consumer->user, ACL_READ, ACL_TOPIC, slice_of(topic->name)));
}

static bool batch_admit(struct client_supplier *supplier, const struct batch_header *header)
{
    return log_places_take(&container_of(supplier, struct source_supply, supplier)->places, header);
}

/* The consumer checks the batches in the copy that it makes anyway. If it got nothing from them,
 * the log checks them, because only the log can report and repair damage. */
static enum error batches_check(struct source_supply *supply, struct log *log)
{
    struct log_slice *slice = &supply->slice;
    if (supply->consumer->next == supply->unchecked_offset)
        return log_slice_check_anew(log, &supply->lookup, slice);
    enum error error = log_slice_hand_over(log, &supply->lookup, slice, &supply->places);
    if (slice->size > 0) {
        supply->unchecked_offset = supply->consumer->next;
        supply->supplier.admits = batch_admit;
    }
    return error;
}

/* It asks by offset, because finding a text position would decompress the batch twice more. */
static enum error batches_locate(struct source_supply *supply, const struct source *source)
{
    const struct client_consumer *consumer = supply->consumer;
    struct log_slice *slice = &supply->slice;
    struct partition_offsets offsets;
    struct log *log = source_log(source);
    if (log == NULL || consumer->next < log_local_start(log))
        return ERROR_NOT_FOUND;
    enum error error = partition_slice_find(
        source->replica, consumer->next, (size_t)consumer->fetch_bytes, true,
        consumer->read_uncommitted ? PARTITION_READ_UNCOMMITTED : PARTITION_READ_COMMITTED,
        &supply->lookup, slice, &offsets);
    if (error == ERROR_NONE)
        error = partition_read_failed(source->replica, consumer->next, batches_check(supply, log));
    if (error != ERROR_NONE)
        return error;
    supply->part = (struct records_part){
        .file = slice->file, .position = slice->position, .size = slice->size};
    supply->batches = (struct fetch_response_partition_data){
        .records = {.parts = &supply->part, .parts_count = 1}};
    bool is_listed =
        consumer->read_uncommitted || fetch_fill_aborted(source->replica, consumer->next, slice,
                                                         &supply->arena, &supply->batches);
    return is_listed ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static void lookup_resumed(struct log_lookup *lookup)
{
    attempt(container_of(lookup, struct source_supply, lookup));
}

/* A Fetch takes over for any trouble: it waits for the bucket, retries, and names the error. */
void local_supply(struct source_supply *supply, struct source *source)
{
    struct client_consumer *consumer = supply->consumer;
    struct executor *executor = tree_executor(supply->tree);
    struct client_route route;
    if (!may_read_here(consumer, source->replica, &route)) {
        client_consumer_ask_leader(consumer);
        return;
    }
    enum error error = batches_locate(supply, source);
    if (error == ERROR_PENDING && log_lookup_wait(&supply->lookup, executor, lookup_resumed))
        return;
    log_lookup_end(&supply->lookup);
    if (error != ERROR_NONE) {
        client_consumer_ask_leader(consumer);
    } else if (supply->slice.size > 0) {
        client_consumer_supply(consumer, &supply->batches, route);
    } else {
        /* The log might be cut during the wait. */
        client_place_note(&consumer->place, consumer->next, -1, route.leader_epoch);
        source_wait_start(&supply->wait, source, consumer->next);
        executor_timer_start(executor, &supply->timer, CHECK_AGAIN_MS);
    }
}

/* ---- memory ---- */

static void turn_came(struct turn *turn, enum error error)
{
    client_consumer_decode(container_of(turn, struct source_supply, turn)->consumer, error);
}

/* Lines take about twice the bytes of their batches, and the other partitions are much alike. */
static bool may_decode(struct client_supplier *supplier, size_t bytes, size_t unpacked_bytes)
{
    struct source_supply *supply = container_of(supplier, struct source_supply, supplier);
    int64_t own = 2 * (int64_t)bytes;
    int64_t others = smaller(own * (supply->consumer_count - 1), CONSUMERS_BYTES_MAX);
    return turn_take(&supply->turn, supply->holder, (size_t)(own + others), 2 * unpacked_bytes);
}

void source_supply_attach(struct source_supply *supply, struct holder *holder,
                          uint32_t consumer_count)
{
    supply->holder = holder;
    supply->consumer_count = consumer_count;
    supply->turn.go = turn_came;
    supply->supplier.may_decode = may_decode;
}

void source_supply_detach(struct source_supply *supply)
{
    turn_end(&supply->turn);
    supply->holder = NULL;
}

/* ---- life ---- */

static void woken(struct source_wait *wait)
{
    attempt(container_of(wait, struct source_supply, wait));
}

static void check_due(struct timer *timer)
{
    attempt(container_of(timer, struct source_supply, timer));
}

static void supply_start(struct client_supplier *supplier)
{
    struct source_supply *supply = container_of(supplier, struct source_supply, supplier);
    arena_init(&supply->arena, REQUEST_ARENA_BYTES_MAX);
    attempt(supply);
}

static void supply_stop(struct client_supplier *supplier)
{
    struct source_supply *supply = container_of(supplier, struct source_supply, supplier);
    supplier->admits = NULL;
    wait_stop(supply);
    log_lookup_end(&supply->lookup);
    log_slice_release(&supply->slice);
    arena_done(&supply->arena);
    turn_end(&supply->turn);
}

void source_consumer_init(struct client_consumer *consumer, struct source_supply *supply,
                          struct tree *tree, struct slice user)
{
    *supply = (struct source_supply){.supplier = {.start = supply_start, .stop = supply_stop},
                                     .unchecked_offset = -1,
                                     .consumer = consumer,
                                     .tree = tree,
                                     .wait.woken = woken,
                                     .timer.fire = check_due};
    client_consumer_init(consumer, tree->broker, user);
    consumer->supplier = &supply->supplier;
    consumer->read_uncommitted = tree->options.read_uncommitted;
}
