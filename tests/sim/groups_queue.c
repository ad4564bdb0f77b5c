/* SPDX-License-Identifier: Apache-2.0 */
/* The side of a share member that reads: a session at each leader, ShareFetch and ShareAcknowledge.
 * It accepts, releases, rejects and renews, lets locks run out, and loses answers. Some records are
 * released by everybody, so that they reach the delivery limit.
 *
 * Checked: while a lock cannot have ended, its leader gives the record to nobody else and takes the
 * holder's acknowledgement; no answer has a code that ends Kafka's Java client. */
#include "sim/groups.h"

#include "record/walk.h"
#include "sim/simulated_file.h"
#include "wire/api_share_acknowledge.h"
#include "wire/api_share_fetch.h"

#include <inttypes.h>
#include <string.h>

enum { VERSION = 2, LOCKS_MAX = 128, POISONED_ONE_IN = 12, SESSION_CLOSES = -1 };

/* A record that the member has acquired. */
struct record_lock {
    struct delivery delivery;
    uint32_t slot;
    int64_t until_ms; /* The lock lasts at least so long, if its session and its leader do. */
    bool is_sent;     /* The request under way acknowledges it, with this type: */
    enum ack_type type;
};

struct client_session {
    int32_t epoch; /* For the next request; 0: there is no session. */
    uint32_t units;
    uint64_t connection;
};

struct queue_consumer {
    struct client_call call;
    struct groups_member *member;
    int64_t next_ms;
    struct client_session sessions[CLUSTER_NODES];
    struct record_lock locks[LOCKS_MAX]; /* Sorted by unit and offset. */
    uint32_t lock_count;
    int32_t leader_epochs[UNITS];
    /* The request under way. */
    uint32_t slot;
    uint32_t fetched;
    struct groups_moment sent;
    uint64_t reigns[UNITS];
    uint32_t unanswered[UNITS];
    bool is_orphaned; /* The process that sent it has ended. */
};

static struct client_groups *all_of(const struct queue_consumer *consumer)
{
    return consumer->member->group->all;
}

static struct queue_consumer *consumer_of(const struct groups_member *member)
{
    uint32_t first = member->group->kind == KIND_QUEUE ? 0 : QUEUE_MEMBERS;
    return &member->group->all->consumers[first + member->number];
}

/* The shifting group's state is reset at any time, so its records are not followed. */
static bool is_checked(const struct queue_consumer *consumer)
{
    return consumer->member->group->kind == KIND_QUEUE;
}

/* ---- locks ---- */

/* Stays the same while one process leads the partition in one epoch; 0: the node does not lead. */
static uint64_t reign_of(const struct client_groups *all, uint32_t slot, int unit)
{
    const struct cluster_node *node = &all->cluster->nodes[slot];
    struct catalog_partition partition;
    const struct catalog_topic *topic =
        node->state != NODE_SERVING
            ? NULL
            : catalog_topic_find(node->catalog, slice_of(groups_topic_names[unit / TOPIC_UNITS]));
    if (topic == NULL ||
        !catalog_partition_find(node->catalog, topic, unit % TOPIC_UNITS, &partition) ||
        partition.leader != node->founding.node_id)
        return 0;
    uint64_t facts[] = {slot, node->life, (uint64_t)partition.leader_epoch,
                        all->absences[slot][unit / TOPIC_UNITS]};
    return simulated_hash(0, facts, sizeof facts) | 1;
}

static bool is_connected(const struct queue_consumer *consumer, uint32_t slot)
{
    return consumer->sessions[slot].epoch > 0 &&
           consumer->sessions[slot].connection == client_call_connection(&consumer->call, slot);
}

static bool is_live(const struct queue_consumer *consumer, const struct record_lock *lock)
{
    const struct client_groups *all = all_of(consumer);
    return is_checked(consumer) && cluster_now_ms(all->cluster) < lock->until_ms &&
           is_connected(consumer, lock->slot) && lock->delivery.reign != 0 &&
           lock->delivery.reign == reign_of(all, lock->slot, lock->delivery.unit);
}

static int lock_order(const struct record_lock *a, const struct record_lock *b)
{
    if (a->delivery.unit != b->delivery.unit)
        return a->delivery.unit - b->delivery.unit;
    return (a->delivery.offset > b->delivery.offset) - (a->delivery.offset < b->delivery.offset);
}

static void lock_check(const struct queue_consumer *consumer, const struct record_lock *lock)
{
    const struct client_groups *all = all_of(consumer);
    for (int i = 0; i < QUEUE_MEMBERS && is_live(consumer, lock); i++) {
        const struct queue_consumer *other = &all->consumers[i];
        bool closes = other->call.in_flight && other->sessions[other->slot].epoch == 0;
        for (const struct record_lock *held = other->locks;
             !closes && held < other->locks + other->lock_count; held++)
            if (lock_order(held, lock) == 0 && held->delivery.reign == lock->delivery.reign &&
                (!held->is_sent || held->type == ACK_RENEW) && is_live(other, held))
                cluster_fail(all->cluster, "%s-%d: members %d and %u have a lock on %" PRId64,
                             groups_topic_names[lock->delivery.unit / TOPIC_UNITS],
                             lock->delivery.unit % TOPIC_UNITS, i, consumer->member->number,
                             lock->delivery.offset);
    }
}

/* A record for which there is no room is left to its lock's end. */
static void lock_add(struct queue_consumer *consumer, const struct record_lock *lock)
{
    uint32_t at = consumer->lock_count;
    while (at > 0 && lock_order(&consumer->locks[at - 1], lock) >= 0)
        at--;
    if (at == consumer->lock_count || lock_order(&consumer->locks[at], lock) != 0) {
        if (consumer->lock_count == LOCKS_MAX)
            return;
        memmove(&consumer->locks[at + 1], &consumer->locks[at],
                (consumer->lock_count++ - at) * sizeof *lock);
    }
    consumer->locks[at] = *lock;
}

/* Forgets the locks that were acknowledged, and with `whole_session` all of the slot. */
static void locks_drop(struct queue_consumer *consumer, uint32_t slot, bool whole_session)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < consumer->lock_count; i++) {
        struct record_lock *lock = &consumer->locks[i];
        if (lock->slot != slot || (!whole_session && !lock->is_sent))
            consumer->locks[kept++] = *lock;
    }
    consumer->lock_count = kept;
    if (whole_session)
        consumer->sessions[slot] = (struct client_session){0};
}

/* ---- answers ---- */

static void acknowledged(struct queue_consumer *consumer, int unit, int16_t code)
{
    struct client_groups *all = all_of(consumer);
    enum error error = error_from_kafka(code);
    uint32_t sent = 0;
    uint32_t live = 0;
    for (uint32_t i = 0; i < consumer->lock_count; i++) {
        struct record_lock *lock = &consumer->locks[i];
        if (!lock->is_sent || lock->delivery.unit != unit)
            continue;
        sent++;
        live += is_live(consumer, lock);
        if (is_checked(consumer))
            records_acknowledged(all, &lock->delivery, lock->type, error);
        if (lock->type == ACK_RENEW && error == ERROR_NONE) {
            lock->until_ms = consumer->sent.ms + all->settings.lock_ms;
            lock->is_sent = false;
        }
    }
    if (sent > 0 && code != 0)
        member_say(consumer->member, "acknowledging: error", code);
    if (sent > 0 && live == sent &&
        (error == ERROR_INVALID_RECORD_STATE || error == ERROR_INVALID_REQUEST))
        member_fail(consumer->member, "holds every lock, and its acknowledgement gets", code);
}

/* Finds the record at the delivery's offset. */
static void record_find(struct slice bytes, struct delivery *delivery)
{
    struct batch_header header;
    size_t at = 0;
    while (at < bytes.size) {
        if (batch_header_read(bytes.data + at, bytes.size - at, &header) != ERROR_NONE ||
            !batch_crc_valid(bytes.data + at, header.size)) {
            delivery->is_damaged = true;
            return;
        }
        at += header.size;
        if (batch_last_offset(&header) < delivery->offset)
            continue;
        struct record_walk walk;
        struct record record;
        (void)record_walk_init(&walk, &header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
        while (!batch_is_control(&header) && record_walk_next(&walk, &record)) {
            delivery->is_record = delivery->is_record || record.offset == delivery->offset;
            if (record.value.size == sizeof delivery->transaction)
                memcpy(&delivery->transaction, record.value.data, record.value.size);
        }
        record_walk_done(&walk);
        return;
    }
}

static void acquired(struct queue_consumer *consumer, int unit,
                     const struct share_fetch_response_partition_data *data)
{
    struct client_groups *all = all_of(consumer);
    uint64_t reign = reign_of(all, consumer->slot, unit);
    for (uint32_t i = 0; i < data->acquired_records_count; i++) {
        __auto_type range = &data->acquired_records[i];
        cluster_say(all->cluster, "%s %u: unit %d, %" PRId64 " to %" PRId64 ", count %d, slot %u",
                    consumer->member->group->name, consumer->member->number, unit,
                    range->first_offset, range->last_offset, range->delivery_count, consumer->slot);
        groups_trace(all, (uint64_t)unit, (uint64_t)range->first_offset,
                     (uint64_t)range->last_offset);
        for (int64_t offset = range->first_offset; offset <= range->last_offset; offset++) {
            struct record_lock lock = {.delivery = {.unit = unit,
                                                    .offset = offset,
                                                    .count = range->delivery_count,
                                                    .asked = consumer->sent,
                                                    .unanswered = consumer->unanswered[unit]},
                                       .slot = consumer->slot,
                                       .until_ms = consumer->sent.ms + all->settings.lock_ms};
            lock.delivery.reign = reign == consumer->reigns[unit] ? reign : 0;
            record_find(data->records.data, &lock.delivery);
            lock_check(consumer, &lock);
            if (is_checked(consumer))
                records_delivered(all, &lock.delivery);
            if (!lock.delivery.is_damaged)
                lock_add(consumer, &lock);
        }
    }
}

static bool is_survived(const struct queue_consumer *consumer, enum error error)
{
    const struct client_groups *all = all_of(consumer);
    static const enum error errors[] = {ERROR_NOT_LEADER_OR_FOLLOWER,    ERROR_FENCED_LEADER_EPOCH,
                                        ERROR_UNKNOWN_LEADER_EPOCH,      ERROR_STORAGE,
                                        ERROR_OFFSET_NOT_AVAILABLE,      ERROR_UNKNOWN_TOPIC_ID,
                                        ERROR_UNKNOWN_TOPIC_OR_PARTITION};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (error == errors[i])
            return true;
    /* The group's state was deleted after it had removed this member. The client logs that. */
    if (error == ERROR_UNKNOWN_SERVER)
        return !is_checked(consumer) && !all->is_shifted;
    return error == ERROR_CORRUPT_MESSAGE && all->cluster->rots > 0;
}

static int unit_of(const struct client_groups *all, const struct uuid *topic_id, int32_t partition)
{
    return __builtin_ctz(groups_units_read(all, groups_topic_by_id(all, topic_id), &partition, 1));
}

/* False: the session is gone, and its locks with it. */
static bool session_take(struct queue_consumer *consumer, int16_t code)
{
    enum error error = error_from_kafka(code);
    consumer->next_ms = groups_later(all_of(consumer), 20, 400);
    if (consumer->call.call.error == ERROR_NONE && code == 0)
        return true;
    member_say(consumer->member, "loses a session: error", code);
    if (code != 0 && error != ERROR_SHARE_SESSION_NOT_FOUND)
        member_fail(consumer->member, "its session gets the error", code);
    locks_drop(consumer, consumer->slot, true);
    return false;
}

/* A client that loses an answer opens a new session, as a rule on a new connection. */
static void answer_end(struct queue_consumer *consumer)
{
    struct client_groups *all = all_of(consumer);
    bool is_lost = consumer->is_orphaned || groups_mishap(all, 3);
    locks_drop(consumer, consumer->slot, is_lost || consumer->sessions[consumer->slot].epoch == 0);
    if (consumer->is_orphaned || (is_lost && random_chance(&all->random, 2, 3)))
        client_call_disconnect(&consumer->call, consumer->slot);
}

static void fetch_ended(struct client_call *call)
{
    struct queue_consumer *consumer = container_of(call, struct queue_consumer, call);
    struct client_groups *all = all_of(consumer);
    const struct share_fetch_response *response = call->call.response;
    if (response != NULL && is_checked(consumer))
        records_fetch_answered(all, consumer->fetched);
    if (!session_take(consumer, response == NULL ? 0 : response->error_code))
        return;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        __auto_type topic = &response->responses[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            __auto_type data = &topic->partitions[k];
            int unit = unit_of(all, &topic->topic_id, data->partition_index);
            acknowledged(consumer, unit, data->acknowledge_error_code);
            if (data->error_code != 0 && !is_survived(consumer, error_from_kafka(data->error_code)))
                member_fail(consumer->member, "a fetch ends it with the error", data->error_code);
            if (data->error_code != 0) {
                member_say(consumer->member, "fetching: error", data->error_code);
                consumer->fetched &= ~(1U << unit);
            }
            acquired(consumer, unit, data);
        }
    }
    if (!is_checked(consumer) && all->is_shifted)
        all->fetched_anew |= consumer->fetched;
    answer_end(consumer);
}

static void acknowledge_ended(struct client_call *call)
{
    struct queue_consumer *consumer = container_of(call, struct queue_consumer, call);
    const struct share_acknowledge_response *response = call->call.response;
    if (!session_take(consumer, response == NULL ? 0 : response->error_code))
        return;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        __auto_type topic = &response->responses[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++)
            acknowledged(
                consumer,
                unit_of(all_of(consumer), &topic->topic_id, topic->partitions[k].partition_index),
                topic->partitions[k].error_code);
    }
    answer_end(consumer);
}

/* ---- requests ---- */

static enum ack_type type_choose(struct client_groups *all, const struct delivery *delivery)
{
    if (!delivery->is_record)
        return ACK_GAP;
    if (random_mix((uint64_t)delivery->offset * UNITS + (uint64_t)delivery->unit) %
            POISONED_ONE_IN ==
        0)
        return ACK_RELEASE;
    return groups_mishap(all, 8) ? ACK_RELEASE : groups_mishap(all, 4) ? ACK_REJECT : ACK_ACCEPT;
}

/* Marks the locks that the next request acknowledges, and returns their units. */
static uint32_t locks_choose(struct queue_consumer *consumer, bool renews)
{
    struct client_groups *all = all_of(consumer);
    bool holds_back = groups_mishap(all, 25);
    uint32_t units = 0;
    for (uint32_t i = 0; i < consumer->lock_count; i++) {
        struct record_lock *lock = &consumer->locks[i];
        if (lock->slot != consumer->slot || (holds_back && groups_mishap(all, 50)))
            continue;
        lock->is_sent = true;
        lock->delivery.acknowledged_ms = consumer->sent.ms;
        lock->type =
            renews && groups_mishap(all, 70) ? ACK_RENEW : type_choose(all, &lock->delivery);
        units |= 1U << lock->delivery.unit;
        if (is_checked(consumer))
            records_acknowledging(all, &lock->delivery, lock->type);
    }
    return units;
}

/* One range for each run of offsets, with one type if all of the run have the same. */
static struct share_acknowledge_request_acknowledgement_batch *
ranges_make(struct queue_consumer *consumer, int unit, uint32_t *ret_count)
{
    struct share_acknowledge_request_acknowledgement_batch *ranges =
        client_call_take(&consumer->call, (consumer->lock_count + 1) * sizeof *ranges);
    int8_t *types = client_call_take(&consumer->call, consumer->lock_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < consumer->lock_count; i++) {
        const struct record_lock *lock = &consumer->locks[i];
        if (!lock->is_sent || lock->delivery.unit != unit)
            continue;
        if (count == 0 || ranges[count - 1].last_offset + 1 != lock->delivery.offset) {
            ranges[count].first_offset = lock->delivery.offset;
            ranges[count++].acknowledge_types = types;
        }
        ranges[count - 1].last_offset = lock->delivery.offset;
        ranges[count - 1].acknowledge_types_count++;
        *types++ = (int8_t)lock->type;
    }
    for (uint32_t i = 0; i < count; i++)
        if (memcmp(ranges[i].acknowledge_types, ranges[i].acknowledge_types + 1,
                   ranges[i].acknowledge_types_count - 1) == 0)
            ranges[i].acknowledge_types_count = 1;
    *ret_count = count;
    return ranges;
}

static void *request_open(struct queue_consumer *consumer, int16_t key)
{
    struct client_groups *all = all_of(consumer);
    consumer->sent = groups_now(all);
    consumer->is_orphaned = false;
    return client_call_open(&consumer->call, key, VERSION,
                            all->cluster->nodes[consumer->slot].founding.node_id, CALL_READ,
                            GROUPS_CALL_MS);
}

static void acknowledge(struct queue_consumer *consumer, bool closes)
{
    struct client_call *call = &consumer->call;
    struct client_groups *all = all_of(consumer);
    struct client_session *session = &consumer->sessions[consumer->slot];
    struct share_acknowledge_request *body = request_open(consumer, API_SHARE_ACKNOWLEDGE);
    body->group_id = slice_of(consumer->member->group->name);
    body->member_id = slice_of(consumer->member->id);
    body->share_session_epoch = closes ? SESSION_CLOSES : session->epoch;
    body->is_renew_ack = !closes && groups_mishap(all, 30);
    session->epoch = closes ? 0 : session->epoch + 1;
    uint32_t units = locks_choose(consumer, body->is_renew_ack);
    body->topics = client_call_take(call, GROUPS_TOPICS * sizeof *body->topics);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        __auto_type topic = &body->topics[body->topics_count];
        int32_t *indexes = groups_units_write(call, units, i, &topic->partitions_count);
        topic->topic_id = all->topic_ids[i];
        topic->partitions = client_call_take(call, TOPIC_UNITS * sizeof *topic->partitions);
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            __auto_type partition = &topic->partitions[k];
            partition->partition_index = indexes[k];
            partition->acknowledgement_batches = ranges_make(
                consumer, i * TOPIC_UNITS + indexes[k], &partition->acknowledgement_batches_count);
        }
        body->topics_count += topic->partitions_count > 0;
    }
    client_call_start(call, acknowledge_ended);
}

static void fetch_partition_fill(struct queue_consumer *consumer, int unit,
                                 struct share_fetch_request_fetch_partition *partition)
{
    uint32_t count;
    __auto_type ranges = ranges_make(consumer, unit, &count);
    partition->partition_index = unit % TOPIC_UNITS;
    partition->acknowledgement_batches_count = count;
    partition->acknowledgement_batches =
        client_call_take(&consumer->call, (count + 1) * sizeof *partition->acknowledgement_batches);
    for (uint32_t i = 0; i < count; i++)
        partition->acknowledgement_batches[i] = (struct share_fetch_request_acknowledgement_batch){
            .first_offset = ranges[i].first_offset,
            .last_offset = ranges[i].last_offset,
            .acknowledge_types = ranges[i].acknowledge_types,
            .acknowledge_types_count = ranges[i].acknowledge_types_count};
}

/* Names the partitions that are new to the session or have acknowledgements. */
static void fetch_topics_fill(struct queue_consumer *consumer, struct share_fetch_request *body,
                              uint32_t named, uint32_t forgotten)
{
    struct client_call *call = &consumer->call;
    body->topics = client_call_take(call, GROUPS_TOPICS * sizeof *body->topics);
    body->forgotten_topics_data =
        client_call_take(call, GROUPS_TOPICS * sizeof *body->forgotten_topics_data);
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        __auto_type topic = &body->topics[body->topics_count];
        __auto_type gone = &body->forgotten_topics_data[body->forgotten_topics_data_count];
        int32_t *indexes = groups_units_write(call, named, i, &topic->partitions_count);
        topic->topic_id = gone->topic_id = all_of(consumer)->topic_ids[i];
        topic->partitions = client_call_take(call, TOPIC_UNITS * sizeof *topic->partitions);
        for (uint32_t k = 0; k < topic->partitions_count; k++)
            fetch_partition_fill(consumer, i * TOPIC_UNITS + indexes[k], &topic->partitions[k]);
        gone->partitions = groups_units_write(call, forgotten, i, &gone->partitions_count);
        body->topics_count += topic->partitions_count > 0;
        body->forgotten_topics_data_count += gone->partitions_count > 0;
    }
}

static void fetch(struct queue_consumer *consumer, uint32_t wanted)
{
    struct client_groups *all = all_of(consumer);
    struct client_session *session = &consumer->sessions[consumer->slot];
    struct share_fetch_request *body = request_open(consumer, API_SHARE_FETCH);
    body->group_id = slice_of(consumer->member->group->name);
    body->member_id = slice_of(consumer->member->id);
    body->share_session_epoch = session->epoch++;
    body->max_wait_ms = (int32_t)random_between(&all->random, 0, 300);
    body->min_bytes = 1;
    body->max_bytes = groups_mishap(all, 20) ? 200 : 1 << 20;
    body->max_records = (int32_t)random_between(&all->random, 1, all->is_calm ? 100 : 30);
    body->batch_size = body->max_records;
    body->share_acquire_mode = (int8_t)random_below(&all->random, 2);
    uint32_t acknowledging = locks_choose(consumer, false);
    consumer->fetched = wanted | acknowledging;
    fetch_topics_fill(consumer, body, (wanted & ~session->units) | acknowledging,
                      session->units & ~consumer->fetched);
    session->units = consumer->fetched;
    for (int unit = 0; unit < UNITS; unit++) {
        if (!is_checked(consumer) || !units_have(consumer->fetched, unit))
            continue;
        consumer->reigns[unit] = reign_of(all, consumer->slot, unit);
        consumer->unanswered[unit] = records_fetch_begins(all, unit);
    }
    client_call_start(&consumer->call, fetch_ended);
    session->connection = client_call_connection(&consumer->call, consumer->slot);
}

/* ---- its work ---- */

/* The assigned partitions by the slots of their leaders, as some node knows them. */
static void leaders_find(struct queue_consumer *consumer, uint32_t ret_units[CLUSTER_NODES])
{
    struct cluster *cluster = consumer->call.cluster;
    for (int unit = 0; unit < UNITS; unit++) {
        int32_t leader =
            !units_have(consumer->member->given, unit)
                ? -1
                : cluster_leader_of(cluster, groups_topic_names[unit / TOPIC_UNITS],
                                    unit % TOPIC_UNITS, &consumer->leader_epochs[unit]);
        if (leader >= 0 && cluster->slots[leader] >= 0)
            ret_units[cluster->slots[leader]] |= 1U << unit;
    }
}

void queue_consumer_act(struct groups_member *member)
{
    struct client_groups *all = member->group->all;
    struct queue_consumer *consumer = consumer_of(member);
    uint32_t wanted[CLUSTER_NODES] = {0};
    uint32_t holding = 0;
    uint32_t leading = 0;
    if (consumer->call.in_flight || cluster_now_ms(all->cluster) < consumer->next_ms)
        return;
    leaders_find(consumer, wanted);
    for (uint32_t slot = 0; slot < all->cluster->node_count; slot++) {
        if (consumer->sessions[slot].epoch > 0 && !is_connected(consumer, slot))
            locks_drop(consumer, slot, true);
        leading |= (uint32_t)(wanted[slot] != 0) << slot;
    }
    for (uint32_t i = 0; i < consumer->lock_count; i++)
        holding |= 1U << consumer->locks[i].slot;
    if ((holding | leading) == 0)
        return;
    consumer->slot = (uint32_t)groups_any_unit(
        all, holding != 0 && !groups_mishap(all, 20) ? holding : holding | leading);
    if (all->cluster->nodes[consumer->slot].founding.node_id < 0) /* It has lost its disk. */
        locks_drop(consumer, consumer->slot, true);
    else if (groups_mishap(all, 2))
        consumer->next_ms = groups_later(all, 500, 2 * all->settings.lock_ms);
    else if (units_have(holding, (int)consumer->slot) &&
             (wanted[consumer->slot] == 0 || groups_mishap(all, 40)))
        acknowledge(consumer, groups_mishap(all, 8));
    else
        fetch(consumer, wanted[consumer->slot]);
}

bool queue_consumer_is_busy(const struct groups_member *member)
{
    return consumer_of(member)->call.in_flight;
}

/* An answer that is on its way is still checked, and then its connection closes too. */
void queue_consumer_end(struct groups_member *member)
{
    struct queue_consumer *consumer = consumer_of(member);
    bool lingers = consumer->call.in_flight && random_chance(&member->group->all->random, 1, 2);
    consumer->is_orphaned = true;
    for (uint32_t slot = 0; slot < CLUSTER_NODES; slot++) {
        if (lingers && slot == consumer->slot)
            continue;
        locks_drop(consumer, slot, true);
        client_call_disconnect(&consumer->call, slot);
    }
}

void queue_consumers_init(struct client_groups *all)
{
    all->consumers =
        simulation_allocate((QUEUE_MEMBERS + SHIFTING_MEMBERS) * sizeof *all->consumers);
    for (int i = 0; i < QUEUE_MEMBERS + SHIFTING_MEMBERS; i++) {
        all->consumers[i].member = i < QUEUE_MEMBERS
                                       ? &all->groups[KIND_QUEUE].members[i]
                                       : &all->groups[KIND_SHIFTING].members[i - QUEUE_MEMBERS];
        all->consumers[i].call.cluster = all->cluster;
        all->consumers[i].call.lane = cluster_lane(all->cluster);
    }
}
