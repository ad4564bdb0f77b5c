/* SPDX-License-Identifier: Apache-2.0 */
/* The transitions of a replica's condition. */
#include "partition/repair/condition.h"

#include "base/assertion.h"
#include "partition/replica.h"

enum { STAYS = 0, NEVER = REPLICA_CONDITIONS };

/* An event without a row leaves the condition as it is. The findings follow each event, so a void
 * check leads through SOUND to the condition that fits them. */
static const uint8_t transitions[REPLICA_CONDITIONS][REPLICA_EVENTS] = {
    [REPLICA_SOUND][ON_FAILURE] = REPLICA_FAILING,
    [REPLICA_SOUND][ON_DAMAGE] = REPLICA_DAMAGED,
    [REPLICA_SOUND][ON_DISTRUST] = REPLICA_UNFIT,

    [REPLICA_FAILING][ON_NO_FINDING] = REPLICA_SOUND,
    [REPLICA_FAILING][ON_DAMAGE] = REPLICA_DAMAGED,
    [REPLICA_FAILING][ON_DISTRUST] = REPLICA_UNFIT,
    [REPLICA_FAILING][ON_LEADER_CHECKED] = REPLICA_SPARE,

    [REPLICA_DAMAGED][ON_NO_FINDING] = REPLICA_SOUND,
    [REPLICA_DAMAGED][ON_FAILURE] = REPLICA_FAILING,
    [REPLICA_DAMAGED][ON_DISTRUST] = REPLICA_UNFIT,
    [REPLICA_DAMAGED][ON_SOURCES_LACK] = REPLICA_INCOMPLETE,
    [REPLICA_DAMAGED][ON_MISFIT] = REPLICA_UNFIT,
    [REPLICA_DAMAGED][ON_LEADER_CHECKED] = REPLICA_SPARE,

    [REPLICA_INCOMPLETE][ON_NO_FINDING] = REPLICA_SOUND,
    [REPLICA_INCOMPLETE][ON_FAILURE] = REPLICA_FAILING,
    [REPLICA_INCOMPLETE][ON_DISTRUST] = REPLICA_UNFIT,
    [REPLICA_INCOMPLETE][ON_NEW_DAMAGE] = REPLICA_DAMAGED,
    [REPLICA_INCOMPLETE][ON_MISFIT] = REPLICA_UNFIT,
    [REPLICA_INCOMPLETE][ON_LEADER_CHECKED] = REPLICA_SPARE,

    [REPLICA_UNFIT][ON_NO_FINDING] = REPLICA_SOUND,
    [REPLICA_UNFIT][ON_FAILURE] = REPLICA_FAILING,
    [REPLICA_UNFIT][ON_PATCHED] = REPLICA_DAMAGED,
    [REPLICA_UNFIT][ON_LEADER_CHECKED] = REPLICA_SPARE,

    [REPLICA_SPARE][ON_CHECK_VOID] = REPLICA_SOUND,
    [REPLICA_SPARE][ON_YIELDED] = REPLICA_RELEASED,

    [REPLICA_RELEASED][ON_CHECK_VOID] = REPLICA_SOUND,
    [REPLICA_RELEASED][ON_IN_ISR] = REPLICA_SPARE,
    [REPLICA_RELEASED][ON_LOG_DROPPED] = REPLICA_DROPPED,

    [REPLICA_DROPPED][ON_DAMAGE] = NEVER,
    [REPLICA_DROPPED][ON_LEADER_CHECKED] = NEVER,
    [REPLICA_DROPPED][ON_LOG_MOVED] = REPLICA_COPYING,

    [REPLICA_COPYING][ON_DAMAGE] = REPLICA_DAMAGED,
    [REPLICA_COPYING][ON_DISTRUST] = REPLICA_UNFIT,
    [REPLICA_COPYING][ON_LEADER_CHECKED] = REPLICA_SPARE,
    [REPLICA_COPYING][ON_IN_ISR] = REPLICA_SOUND,
};

static bool disk_refuses(const struct partition *partition)
{
    return partition->failure == LOG_REFUSED || partition->failure == LOG_FAILED;
}

static enum replica_event finding_of(const struct partition *partition)
{
    if (partition->repair.copy_reasons != 0)
        return ON_DISTRUST;
    if (partition_is_damaged(partition))
        return ON_DAMAGE;
    bool fails = disk_refuses(partition) || partition->repair.unreadable_offset >= 0;
    return fails ? ON_FAILURE : ON_NO_FINDING;
}

static void transit(struct partition *partition, enum replica_event event)
{
    uint8_t next = transitions[partition->condition][event];
    ASSERT(next != NEVER);
    /* Records go only in the conditions that allow it. */
    ASSERT(next != STAYS || (event != ON_LOG_DROPPED && event != ON_LOG_MOVED));
    if (next != STAYS)
        partition->condition = next;
}

void condition_review(struct partition *partition)
{
    transit(partition, finding_of(partition));
}

void condition_step(struct partition *partition, enum replica_event event)
{
    transit(partition, event);
    condition_review(partition);
}

void condition_fail(struct partition *partition, enum log_failure failure)
{
    if (partition->failure < failure)
        partition->failure = failure;
    condition_review(partition);
}

void condition_forgive(struct partition *partition, enum log_failure failure)
{
    if (partition->failure <= failure)
        partition->failure = LOG_WORKS;
    condition_review(partition);
}

bool partition_log_is_stopped(const struct partition *partition)
{
    return partition->failure >= LOG_HALF_CHANGED;
}

bool partition_disk_fails(const struct partition *partition)
{
    return disk_refuses(partition) || partition->table->disk_stalled;
}

bool condition_bridges_holes(const struct partition *partition)
{
    enum damage_place place = partition->repair.place;
    return partition->role != PARTITION_OFFLINE && !rewinds_may_be_missed(partition) &&
           (place == DAMAGE_INSIDE ||
            (place == DAMAGE_AT_END && partition->condition == REPLICA_INCOMPLETE));
}

bool condition_votes(const struct partition *partition)
{
    if (partition_log_is_stopped(partition))
        return false;
    switch (partition->condition) {
    case REPLICA_DAMAGED:
        return partition->repair.is_in_isr && condition_bridges_holes(partition);
    case REPLICA_INCOMPLETE:
        return condition_bridges_holes(partition);
    case REPLICA_UNFIT:
    case REPLICA_SPARE:
    case REPLICA_RELEASED:
        return false;
    default:
        return true;
    }
}

/* Whether writes with acks=all would stop without this replica. */
static bool is_needed(const struct partition *partition)
{
    return partition->repair.isr_count <= partition->topic->config.min_insync_replicas;
}

bool condition_forfeits_place(const struct partition *partition)
{
    bool has_place = role_may_be_elected(partition);
    switch (partition->condition) {
    case REPLICA_DAMAGED:
        return has_place && !(condition_votes(partition) && is_needed(partition));
    case REPLICA_INCOMPLETE:
    case REPLICA_UNFIT:
        return has_place && !condition_votes(partition);
    case REPLICA_SPARE:
        return true; /* Also without a place: the leader may still have its last vote. */
    default:
        return false;
    }
}

void condition_check(const struct partition *partition)
{
    enum replica_condition condition = partition->condition;
    ASSERT(condition >= REPLICA_SOUND && condition < REPLICA_CONDITIONS);
    /* Retention may remove damage at any time, so the condition may lag in that direction. */
    if (finding_of(partition) == ON_DAMAGE ? partition->log != NULL : partition->damage.offset < 0)
        ASSERT(transitions[condition][finding_of(partition)] == STAYS);
    ASSERT(condition != REPLICA_SOUND || partition->role != PARTITION_OFFLINE);
    ASSERT(condition != REPLICA_RELEASED || !partition->repair.is_in_isr);
    ASSERT(condition != REPLICA_DROPPED || (partition->log == NULL && partition->lent.log == NULL));
    if (condition == REPLICA_SPARE || condition == REPLICA_RELEASED)
        ASSERT(partition->leader != partition->table->options.node_id);
}
