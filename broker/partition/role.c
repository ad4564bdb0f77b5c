/* SPDX-License-Identifier: Apache-2.0 */
/* Who leads: an assignment of the quorum becomes a role, and everybody concerned hears of it.
 *
 *   FOLLOWER --leader is this node--> LEADER      the high watermark stays what it was: a new
 *       ^ '---other leader or epoch---' |         leader moves it by the votes of its own epoch
 *       '------- leader is another -----'         (invariant 10), a follower by its leader's word
 */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "partition/back_pressure.h"
#include "partition/restoring.h"

/* librdkafka waits 60 s for a leader that hangs (socket.timeout.ms). */
enum { TAKEOVER_MS = 90000 };

void partition_tell(struct partition *partition, unsigned kinds)
{
    list_each(struct partition_news, news, &partition->news, link)
        news->changed(news, kinds);
}

void partition_news_add(struct partition *partition, struct partition_news *news)
{
    list_push(&partition->news, &news->link);
}

void partition_news_remove(struct partition_news *news)
{
    list_remove(&news->link);
}

static void feed_end(struct partition *partition)
{
    struct partition_feed *feed = partition->table->feed;
    if (!partition->fed)
        return;
    partition->fed = false;
    feed->unfollow(feed, partition);
}

/* Lets a follower fetch, unless it does. OUT_OF_MEMORY. */
static enum error role_feed(struct partition *partition)
{
    struct partition_feed *feed = partition->table->feed;
    if (feed == NULL || partition->fed || partition->role != PARTITION_FOLLOWER ||
        partition->leader < 0 || partition->deleted || partition->table->closing)
        return ERROR_NONE;
    enum error error = feed->follow(feed, partition, partition->leader, partition->leader_epoch);
    partition->fed = error == ERROR_NONE;
    return error;
}

/* The first step down, which must not fail: nothing is acknowledged any more. */
static void resign(struct partition *partition)
{
    memory_free(partition->followers);
    partition->followers = NULL;
    partition->epoch_start = -1;
    list_remove(&partition->isr_link);
    partition->role = PARTITION_FOLLOWER;
    queue_revoke(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    partition_abandon(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void lead(struct partition *partition, bool same_epoch)
{
    partition->role = PARTITION_LEADER;
    partition->agreed_epoch = partition->leader_epoch;
    if (!same_epoch) {
        partition->epoch_begun_ms = executor_monotonic_ms(partition->table->options.executor);
        partition->epoch_start = -1;
        if (partition->log != NULL)
            followers_epoch_begun(partition);
    }
}

/* Whether another node may have led before. */
static bool takes_over(const struct partition *partition,
                       const struct partition_assignment *assignment)
{
    bool followed = partition->role == PARTITION_FOLLOWER && partition->leader >= 0;
    return followed || (assignment->leader_epoch > 0 && assignment->replica_count > 1);
}

static void take_fields(struct partition *partition, const struct partition_assignment *assignment)
{
    if (assignment->leader_epoch != partition->leader_epoch)
        partition->purge = (struct partition_purge){0};
    partition->leader = assignment->leader;
    partition->leader_epoch = assignment->leader_epoch;
    partition->partition_epoch = assignment->partition_epoch;
    partition->recovering = assignment->recovering;
    partition->may_lack_end &= !partition->repair.is_in_isr || assignment->comparing;
    partition->comparing = assignment->comparing;
    partition->doubted_epoch = assignment->doubted_epoch;
    partition->is_eligible = assignment->is_eligible;
}

/* An offline leader keeps track of its followers, because its log may open later. */
static enum error assign_offline(struct partition *partition,
                                 const struct partition_assignment *assignment)
{
    bool same_epoch = assignment->leader_epoch == partition->leader_epoch;
    if (assignment->leader != partition->table->options.node_id) {
        memory_free(partition->followers);
        partition->followers = NULL;
    } else if (followers_assign(partition, assignment, same_epoch) != ERROR_NONE) {
        return ERROR_OUT_OF_MEMORY;
    }
    take_fields(partition, assignment);
    isr_consider(partition);
    return ERROR_NONE;
}

static enum error assign(struct partition *partition, const struct partition_assignment *assignment)
{
    ASSERT(assignment->replica_count <= PARTITION_REPLICAS_MAX);
    ASSERT(assignment->isr_count <= assignment->replica_count);
    if (assignment->leader_epoch < partition->leader_epoch ||
        (assignment->leader_epoch == partition->leader_epoch &&
         assignment->partition_epoch < partition->partition_epoch))
        return ERROR_NONE;
    repair_assigned(partition, assignment);
    sharing_note_leader(partition);
    if (partition->role == PARTITION_OFFLINE)
        return assign_offline(partition, assignment);
    bool led = partition->role == PARTITION_LEADER;
    bool leads = assignment->leader == partition->table->options.node_id;
    bool same_epoch = assignment->leader_epoch == partition->leader_epoch;
    bool moved = !same_epoch || assignment->leader != partition->leader ||
                 partition->role == PARTITION_LOADING;
    bool compared = partition->comparing && !assignment->comparing;
    /* One leader an epoch (invariant 1): it can lose the epoch, but nobody else can have it. */
    ASSERT(!led || leads || !same_epoch || assignment->leader < 0);
    /* An epoch begins at the end of the log: nothing of an older one may come behind it. */
    if (!same_epoch)
        queue_revoke(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    if (led && !leads)
        resign(partition);
    if (leads) {
        enum error error = followers_assign(partition, assignment, led && same_epoch);
        if (error != ERROR_NONE) {
            if (led && !same_epoch)
                resign(partition);
            return error;
        }
    }
    if (moved)
        feed_end(partition);
    if (leads && !led && takes_over(partition, assignment))
        partition->takeover_ends_ms =
            executor_monotonic_ms(partition->table->options.executor) + TAKEOVER_MS;
    take_fields(partition, assignment);
    if (leads)
        lead(partition, led && same_epoch);
    else
        partition->role = PARTITION_FOLLOWER;
    tiering_consider(partition);
    if (moved)
        partition_tell(partition, PARTITION_NEWS_ROLE);
    if (moved || compared)
        partition_wake_waits(partition);
    copy_pace_assigned(partition, assignment, moved);
    partition_commit(partition);
    isr_consider(partition);
    partition_check(partition);
    return role_feed(partition);
}

/* The appends that a handover has held have no offsets yet, so the next epoch can take them. */
static enum error assign_with_held(struct partition *partition,
                                   const struct partition_assignment *assignment)
{
    if (partition->handover.step == HANDOVER_NONE ||
        assignment->leader_epoch <= partition->handover.leader_epoch)
        return assign(partition, assignment);
    struct list held;
    /* If the new epoch refuses queued batches, the held ones must not overtake them. */
    if (!list_empty(&partition->queue.waiting) || !list_empty(&partition->queue.running))
        queue_refuse_held(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    queue_take_held(partition, &held);
    handover_end(partition);
    enum error error = assign(partition, assignment);
    appends_admit(partition, &held);
    queue_start(partition);
    return error;
}

/* A leader that stays must not refuse a batch without a sequence: the next one would pass it. */
enum error role_assign(struct partition *partition, const struct partition_assignment *assignment)
{
    if (partition->role != PARTITION_LEADER ||
        assignment->leader != partition->table->options.node_id ||
        assignment->leader_epoch <= partition->leader_epoch)
        return assign_with_held(partition, assignment);
    struct list kept;
    appends_take_unsequenced(partition, &kept);
    enum error error = assign_with_held(partition, assignment);
    if (!list_empty(&kept)) {
        appends_admit(partition, &kept);
        queue_start(partition);
    }
    return error;
}

void partition_set_restoring(struct partition *partition, bool is_restoring)
{
    if (partition->is_restoring == is_restoring)
        return;
    partition->is_restoring = is_restoring;
    /* A cancelled refill may still be writing at the offsets that producers get now. */
    if (partition->role == PARTITION_LEADER && partition->queue.replica != NULL)
        queue_revoke(partition, ERROR_NOT_LEADER_OR_FOLLOWER);
    tiering_consider(partition);
    partition_wake_waits(partition);
}

bool partition_is_restoring(const struct partition *partition)
{
    return partition->is_restoring;
}

bool partition_restores(const struct partition *partition)
{
    return partition->is_restoring && partition->role == PARTITION_LEADER &&
           !partition->comparing && !partition->deleted;
}

bool role_may_be_elected(const struct partition *partition)
{
    return partition->repair.is_in_isr || partition->is_eligible;
}

void role_renewed(struct partition *partition)
{
    if (partition->role != PARTITION_OFFLINE)
        return; /* It has been fed all the while, and had nothing to say. */
    feed_end(partition);
    partition->role = PARTITION_FOLLOWER;
    partition->epoch_start = -1;
    if (partition->leader == partition->table->options.node_id) {
        followers_begin_anew(partition);
        lead(partition, false);
        tiering_consider(partition);
    }
    partition_tell(partition, PARTITION_NEWS_ROLE);
    (void)role_feed(partition); /* Without memory: with the next assignment. */
}

void role_end(struct partition *partition)
{
    ASSERT(partition->deleted);
    repair_stop(partition);
    feed_end(partition);
    list_remove(&partition->isr_link);
    partition_tell(partition, PARTITION_NEWS_ROLE);
}

static void feed_one(void *context, struct partition *partition)
{
    enum error *error = context;
    enum error got = role_feed(partition);
    if (*error == ERROR_NONE)
        *error = got;
}

static void starve_one(void *context, struct partition *partition)
{
    (void)context;
    feed_end(partition);
}

enum error partition_table_feed(struct partition_table *table, struct partition_feed *feed)
{
    enum error error = ERROR_NONE;
    if (table->feed != NULL)
        partition_table_each(table, starve_one, NULL);
    table->feed = feed;
    partition_table_each(table, feed_one, &error);
    return error;
}

static void lease_one(struct partition_walk *walk, struct partition *partition)
{
    (void)walk;
    if (partition->role != PARTITION_LEADER)
        return;
    partition_commit(partition);
    partition_wake_waits(partition); /* Those who wait here for records had better ask another. */
}

bool partition_table_is_leased(const struct partition_table *table)
{
    return table->leased && (table->lease == NULL || table->lease->held(table->lease));
}

void partition_table_lease_source(struct partition_table *table, struct partition_lease *lease)
{
    table->lease = lease;
}

void partition_table_lease(struct partition_table *table, bool held)
{
    static const struct partition_walk_kind kind = {.each = lease_one, .turn_size = 4096};
    if (table->leased == held)
        return;
    table->leased = held;
    if (!table->closing) /* The stop has ended all appends and waits. */
        partition_walk_start(&table->lease_walk, table, &kind);
}
