/* SPDX-License-Identifier: Apache-2.0 */
/* The history of each record of the queue. Checked:
 *
 *   it is not delivered after an acceptance or rejection of it was answered
 *   its delivery count rises under one leader, and past an answered release under any leader
 *   after an answered release it waits for its delay under any leader, unless clocks jump
 *   under read_committed it is not delivered before its commit was sent
 *   the start offset passes it only when a member may have settled it, or at its delivery limit
 *   at the limit it is counted, and is in the dead letter topic where the group has one
 *   without faults the start offset passes every record */
#include "sim/groups.h"

#include "share/leader.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDING_MS = 5 }; /* A wait is converted between clocks that count whole milliseconds. */

struct record_fate {
    uint32_t transaction; /* Known once its write was acknowledged; 0 in `t`. */
    int32_t count;        /* The highest that a member has seen. */
    uint32_t unanswered;  /* Fetches without an answer that cannot have come after that. */
    uint64_t reign;       /* The last delivery: its leader, count and arrival. */
    int32_t reign_count;
    uint64_t reign_tick;
    int32_t released_count; /* The last release that was answered, and when. */
    uint64_t released_tick;
    int64_t due_ms;        /* The delay of that release ends no earlier. */
    uint64_t settled_tick; /* When an acceptance or rejection was answered; 0: never. */
    int32_t settlers;      /* Acknowledgements that were sent and not refused. */
    bool was_rejected;     /* A rejection was sent. */
    bool is_reported;      /* A leader has counted it at its delivery limit. */
    bool is_passed, is_dead_letter;
};

struct partition_fates {
    struct record_fate *records;
    int64_t capacity;
    int64_t first_delivered; /* INT64_MAX: none yet. */
    int64_t passed;
    int64_t written;     /* Behind the last record whose write was acknowledged. */
    int64_t trimmed;     /* Records below it may be deleted. */
    uint32_t unanswered; /* Fetches that have no answer, or none yet. */
};

struct queue_records {
    struct partition_fates partitions[UNITS];
    enum transaction_fate *transactions;
    uint32_t transaction_count;
};

static void record_fail(const struct client_groups *all, int unit, int64_t offset, const char *what,
                        int64_t detail) __attribute__((noreturn));
static void record_fail(const struct client_groups *all, int unit, int64_t offset, const char *what,
                        int64_t detail)
{
    cluster_fail(all->cluster, "%s-%d (unit %d): offset %" PRId64 " %s %" PRId64,
                 groups_topic_names[unit / TOPIC_UNITS], unit % TOPIC_UNITS, unit, offset, what,
                 detail);
}

static struct record_fate *fate_of(struct client_groups *all, int unit, int64_t offset)
{
    struct partition_fates *partition = &all->records->partitions[unit];
    if (offset < 0 || offset > 1 << 20)
        record_fail(all, unit, offset, "cannot exist; the start offset is", partition->passed);
    if (offset >= partition->capacity) {
        int64_t capacity = offset * 2 + 64;
        partition->records =
            simulation_resize(partition->records, (size_t)capacity * sizeof *partition->records);
        memset(partition->records + partition->capacity, 0,
               (size_t)(capacity - partition->capacity) * sizeof *partition->records);
        partition->capacity = capacity;
    }
    return &partition->records[offset];
}

/* ---- writing ---- */

uint32_t records_begin(struct client_groups *all)
{
    struct queue_records *records = all->records;
    uint32_t number = ++records->transaction_count;
    records->transactions =
        simulation_resize(records->transactions, (number + 1) * sizeof *records->transactions);
    records->transactions[number] = FATE_OPEN;
    return number;
}

void records_set_fate(struct client_groups *all, uint32_t transaction, enum transaction_fate fate)
{
    all->records->transactions[transaction] = fate;
}

void records_written(struct client_groups *all, int unit, int64_t offset, uint32_t transaction)
{
    fate_of(all, unit, offset)->transaction = transaction;
    all->records->partitions[unit].written = offset + 1;
}

int64_t records_trim(struct client_groups *all, int unit)
{
    struct partition_fates *partition = &all->records->partitions[unit];
    partition->trimmed = random_between(&all->random, partition->trimmed, partition->written);
    if (partition->trimmed > partition->passed)
        groups_met(MET_TRIMMED);
    return partition->trimmed;
}

/* A record is there for certain, and the group may read it. Compaction may remove any of `t`. */
static bool is_readable(struct client_groups *all, int unit, int64_t offset)
{
    uint32_t transaction = fate_of(all, unit, offset)->transaction;
    if (unit < TOPIC_UNITS)
        return !all->cluster->compacted && offset < cluster_acknowledged_end(all->cluster, unit);
    return transaction != 0 && offset >= all->records->partitions[unit].trimmed &&
           (!all->settings.read_committed ||
            all->records->transactions[transaction] == FATE_COMMITTED);
}

static bool is_due(struct client_groups *all, int unit, int64_t offset)
{
    return is_readable(all, unit, offset) &&
           (!all->settings.from_latest || units_have(all->added_to_queue, unit) ||
            offset >= all->records->partitions[unit].first_delivered);
}

/* ---- delivering ---- */

uint32_t records_fetch_begins(struct client_groups *all, int unit)
{
    uint32_t before = all->records->partitions[unit].unanswered++;
    /* Each member's last fetch may still be under way, and the one before still at its leader. */
    return before > 2 * QUEUE_MEMBERS ? before - 2 * QUEUE_MEMBERS : 0;
}

void records_fetch_answered(struct client_groups *all, uint32_t units)
{
    for (int unit = 0; unit < UNITS; unit++)
        all->records->partitions[unit].unanswered -= units_have(units, unit);
}

static void content_check(struct client_groups *all, const struct delivery *delivery)
{
    int unit = delivery->unit;
    if (!delivery->is_record && !delivery->is_damaged && is_readable(all, unit, delivery->offset))
        record_fail(all, unit, delivery->offset, "is acquired without its record; count",
                    delivery->count);
    if (!delivery->is_record || delivery->transaction == 0 || !all->settings.read_committed)
        return;
    enum transaction_fate fate = all->records->transactions[delivery->transaction];
    if (fate == FATE_OPEN || fate == FATE_ABORTED)
        record_fail(all, unit, delivery->offset, "is delivered without the commit of transaction",
                    delivery->transaction);
}

void records_delivered(struct client_groups *all, const struct delivery *delivery)
{
    int unit = delivery->unit;
    int64_t offset = delivery->offset;
    struct partition_fates *partition = &all->records->partitions[unit];
    content_check(all, delivery);
    struct record_fate *fate = fate_of(all, unit, offset);
    /* A leader ignores the acknowledgement of a deleted record, which the next may still have. */
    if (offset < partition->trimmed)
        *fate = (struct record_fate){.transaction = fate->transaction,
                                     .settlers = fate->settlers,
                                     .was_rejected = fate->was_rejected,
                                     .is_reported = fate->is_reported};
    if (fate->settled_tick != 0 && fate->settled_tick < delivery->asked.tick)
        record_fail(all, unit, offset, "is delivered after it was settled; count", delivery->count);
    if (delivery->count < 1 || delivery->count > all->settings.delivery_limit)
        record_fail(all, unit, offset, "has the delivery count", delivery->count);
    if (fate->released_tick < delivery->asked.tick && delivery->count <= fate->released_count)
        record_fail(all, unit, offset, "was released, and comes again with the count",
                    delivery->count);
    bool is_same_leader = delivery->reign != 0 && delivery->reign == fate->reign;
    if (is_same_leader && fate->reign_tick < delivery->asked.tick &&
        delivery->count <= fate->reign_count)
        record_fail(all, unit, offset, "comes again from one leader with the count",
                    delivery->count);
    int64_t early_ms = fate->due_ms - cluster_now_ms(all->cluster);
    if (fate->released_tick < delivery->asked.tick && early_ms > ROUNDING_MS &&
        !all->cluster->faults.clock_jumps)
        record_fail(all, unit, offset, "comes before its delay is over; ms", early_ms);
    if (fate->count > 0)
        groups_met(is_same_leader ? MET_REDELIVERED : MET_REDELIVERED_ELSEWHERE);
    fate->reign = delivery->reign;
    fate->reign_count = delivery->count;
    fate->reign_tick = groups_now(all).tick;
    if (delivery->count > fate->count) {
        fate->count = delivery->count;
        fate->unanswered = delivery->unanswered;
    }
    if (offset < partition->first_delivered)
        partition->first_delivered = offset;
    all->cluster->read++;
}

/* ---- acknowledging ---- */

static bool settles(enum ack_type type)
{
    return type == ACK_ACCEPT || type == ACK_REJECT || type == ACK_GAP;
}

void records_acknowledging(struct client_groups *all, const struct delivery *delivery,
                           enum ack_type type)
{
    struct record_fate *fate = fate_of(all, delivery->unit, delivery->offset);
    fate->settlers += settles(type);
    fate->was_rejected = fate->was_rejected || type == ACK_REJECT;
}

void records_acknowledged(struct client_groups *all, const struct delivery *delivery,
                          enum ack_type type, enum error error)
{
    static const enum groups_situation situations[] = {[ACK_GAP] = MET_GAP,
                                                       [ACK_ACCEPT] = MET_ACCEPTED,
                                                       [ACK_RELEASE] = MET_RELEASED,
                                                       [ACK_REJECT] = MET_REJECTED,
                                                       [ACK_RENEW] = MET_RENEWED};
    struct record_fate *fate = fate_of(all, delivery->unit, delivery->offset);
    cluster_say(all->cluster, "queue: unit %d, %" PRId64 ", type %d: %s", delivery->unit,
                delivery->offset, (int)type, error_text(error));
    if (error == ERROR_INVALID_RECORD_STATE) {
        fate->settlers -= settles(type);
        groups_met(MET_LOCK_LOST);
    }
    if (error != ERROR_NONE)
        return;
    groups_met(situations[type]);
    if (settles(type) && fate->settled_tick == 0)
        fate->settled_tick = groups_now(all).tick;
    if (type == ACK_RELEASE && delivery->count > fate->released_count) {
        fate->released_count = delivery->count;
        fate->due_ms =
            delivery->acknowledged_ms + (all->settings.retry_delay_ms << (delivery->count - 1));
        fate->released_tick = groups_now(all).tick;
    }
}

/* ---- finishing ---- */

void cluster_groups_limit_reported(struct cluster_node *node, const char *topic, int32_t partition,
                                   const char *detail)
{
    struct client_groups *all = node->cluster->groups;
    int unit = groups_topic_by_name(all, slice_of(topic)) * TOPIC_UNITS + partition;
    int64_t first;
    int64_t count;
    int fields =
        sscanf(strstr(detail, "offset="), "offset=%" SCNd64 " records=%" SCNd64, &first, &count);
    ASSERT(fields == 2);
    node->limits_reported += (uint64_t)count;
    if (node->core.broker.share_leader->counts.records.exhausted != node->limits_reported)
        record_fail(all, unit, first, "is reported and not counted; records", count);
    if (strstr(detail, all->groups[KIND_SHIFTING].name) != NULL)
        return;
    for (int64_t offset = first; offset < first + count; offset++) {
        struct record_fate *fate = fate_of(all, unit, offset);
        int64_t unseen = (int64_t)all->records->partitions[unit].unanswered - fate->unanswered;
        if (fate->count + unseen < all->settings.delivery_limit)
            record_fail(all, unit, offset, "is given up before its limit; deliveries", fate->count);
        fate->is_reported = true;
    }
}

void records_passed(struct client_groups *all, int unit, int64_t start_offset)
{
    struct partition_fates *partition = &all->records->partitions[unit];
    cluster_say(all->cluster, "queue: unit %d starts at %" PRId64, unit, start_offset);
    if (start_offset > partition->passed)
        partition->passed = start_offset;
    /* From the first one on: the answer to a write may come after its records were passed. */
    for (int64_t offset = 0; offset < start_offset; offset++) {
        struct record_fate *fate = fate_of(all, unit, offset);
        if (fate->is_passed || !is_due(all, unit, offset))
            continue;
        fate->is_passed = true;
        if (fate->settlers == 0 && !fate->is_reported)
            record_fail(all, unit, offset, "is passed, neither settled nor counted; deliveries",
                        fate->count);
    }
}

void records_dead_letter(struct client_groups *all, int unit, int64_t offset)
{
    struct record_fate *fate = fate_of(all, unit, offset);
    if (!fate->was_rejected && !fate->is_reported)
        record_fail(all, unit, offset, "is a dead letter with the count", fate->count);
    fate->is_dead_letter = true;
}

static const char *partition_unfinished(struct client_groups *all, int unit, uint64_t *ret_dropped)
{
    struct partition_fates *partition = &all->records->partitions[unit];
    int64_t end = unit < CLUSTER_PARTITIONS ? cluster_acknowledged_end(all->cluster, unit)
                                            : partition->capacity;
    if (unit < CLUSTER_PARTITIONS && !all->settings.from_latest && partition->passed < end)
        return "the queue's start offset does not reach the end of t";
    for (int64_t offset = 0; offset < end; offset++) {
        const struct record_fate *fate = fate_of(all, unit, offset);
        if (!is_due(all, unit, offset))
            continue;
        if (!fate->is_passed)
            return "a record of the queue is never settled";
        if (fate->settlers == 0 && all->settings.dead_letters && !fate->is_dead_letter)
            return "a record at its delivery limit is not in the dead letter topic";
        *ret_dropped += fate->settlers == 0;
    }
    return NULL;
}

static void skips_note(struct client_groups *all, int unit)
{
    const struct partition_fates *partition = &all->records->partitions[unit];
    for (int64_t offset = 0; offset < partition->passed; offset++) {
        uint32_t transaction = fate_of(all, unit, offset)->transaction;
        if (all->settings.read_committed && transaction != 0 &&
            all->records->transactions[transaction] == FATE_ABORTED)
            groups_met(MET_ABORTED_SKIPPED);
    }
}

const char *records_unfinished(struct client_groups *all)
{
    uint64_t dropped = 0;
    for (int unit = 0; unit < UNITS; unit++) {
        const char *missing = partition_unfinished(all, unit, &dropped);
        if (missing != NULL)
            return missing;
    }
    for (int unit = 0; unit < UNITS; unit++)
        skips_note(all, unit);
    if (dropped > 0)
        groups_met(all->settings.dead_letters ? MET_DEAD_LETTER : MET_LIMIT_COUNTED);
    return NULL;
}

void records_init(struct client_groups *all)
{
    all->records = simulation_allocate(sizeof *all->records);
    for (int unit = 0; unit < UNITS; unit++)
        all->records->partitions[unit].first_delivered = INT64_MAX;
}

void records_done(struct client_groups *all)
{
    for (int unit = 0; unit < UNITS; unit++)
        free(all->records->partitions[unit].records);
    free(all->records->transactions);
    free(all->records);
}
