/* SPDX-License-Identifier: Apache-2.0 */
/* A leader drops a sick follower with a change of the ISR. A sick leader yields. */
#include "partition/step_back.h"

#include "partition/replica.h"

#include <string.h>

enum { COPIES_MIN = 2 };

_Static_assert(STEP_BACK_NODES_MAX <= 32, "for_links has a bit for each node");

static void reconsider(void *context, struct partition *partition)
{
    const bool *disk_is_back = context;
    if (*disk_is_back) /* Otherwise .health would show the error until the next write. */
        partition->queue.error = ERROR_NONE;
    if (!step_back_is_for_link(partition, partition->table->options.node_id))
        partition->ceded_epoch = 0;
    isr_retry_later(partition);
}

void partition_table_step_back(struct partition_table *table, const struct step_back *state)
{
    const struct step_back *known = &table->step_back;
    if (known->disk_fails == state->disk_fails && known->node_count == state->node_count &&
        known->for_links == state->for_links && known->unreached_count == state->unreached_count &&
        memcmp(known->nodes, state->nodes, state->node_count * sizeof *state->nodes) == 0 &&
        memcmp(known->unreached, state->unreached,
               state->unreached_count * sizeof *state->unreached) == 0)
        return;
    bool disk_is_back = known->disk_fails && !state->disk_fails;
    table->step_back = *state;
    partition_table_each(table, reconsider, &disk_is_back);
}

static bool steps_back(const struct partition *partition, int32_t node_id)
{
    const struct step_back *state = &partition->table->step_back;
    return followers_hold(state->nodes, state->node_count, node_id);
}

/* Whether a member keeps its place before a sick one. A follower that this leader reaches comes
 * before one that it does not, because only it may have the records with acks=1. Otherwise a sound
 * node comes first, and then the lower id. */
static bool stays_before(const struct partition *partition, int32_t node_id, int32_t sick_id)
{
    bool is_unreached = step_back_is_unreached(partition, node_id);
    bool is_sound = !steps_back(partition, node_id);
    if (is_sound && sick_id == partition->table->options.node_id)
        return true;
    if (is_unreached != step_back_is_unreached(partition, sick_id))
        return !is_unreached;
    return is_sound || node_id < sick_id;
}

bool step_back_excludes(const struct partition *partition, int32_t node_id)
{
    const struct followers *followers = partition->followers;
    if (followers == NULL || !steps_back(partition, node_id))
        return false;
    uint32_t staying = 0;
    for (uint32_t i = 0; i < followers->count; i++) {
        const struct follower *other = &followers->each[i];
        staying += other->in_isr && stays_before(partition, other->node_id, node_id);
    }
    return staying >= COPIES_MIN && staying >= partition_min_insync(partition);
}

bool step_back_is_for_link(const struct partition *partition, int32_t node_id)
{
    const struct step_back *state = &partition->table->step_back;
    for (uint32_t i = 0; i < state->node_count; i++) {
        if (state->nodes[i] == node_id)
            return (state->for_links >> i & 1) != 0;
    }
    return false;
}

bool step_back_is_unreached(const struct partition *partition, int32_t node_id)
{
    const struct step_back *state = &partition->table->step_back;
    return followers_hold(state->unreached, state->unreached_count, node_id);
}

bool step_back_is_cut(const struct partition *partition)
{
    const struct followers *followers = partition->followers;
    if (!steps_back(partition, partition->table->options.node_id))
        return false;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        if (step_back_is_unreached(partition, followers->each[i].node_id))
            return true;
    }
    return false;
}

/* A replica that cannot reach this leader stays out of sync, and joins under the next one. */
static bool others_can_go_on(const struct partition *partition)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    uint32_t others = 0;
    for (uint32_t i = 0; i < partition->followers->count; i++) {
        int32_t id = partition->followers->each[i].node_id;
        others += id != partition->table->options.node_id && quorum->may_join_isr(quorum, id);
    }
    return others >= COPIES_MIN && others >= partition_min_insync(partition);
}

static bool has_sick_follower(const struct partition *partition)
{
    for (uint32_t i = 0; i < partition->followers->count; i++) {
        const struct follower *follower = &partition->followers->each[i];
        if (follower->in_isr && follower->node_id != partition->table->options.node_id &&
            steps_back(partition, follower->node_id))
            return true;
    }
    return false;
}

/* Whether the last successor has handed the leadership back, and the next one would do so too. */
static bool would_come_back(const struct partition *partition)
{
    bool any_is_sick = false;
    if (partition->ceded_epoch == 0 || partition->leader_epoch != partition->ceded_epoch + 1)
        return false;
    for (uint32_t i = 0; i < partition->followers->count; i++) {
        const struct follower *other = &partition->followers->each[i];
        if (other->node_id == partition->table->options.node_id)
            continue;
        if (steps_back(partition, other->node_id))
            any_is_sick = true;
        else if (other->in_isr)
            return false;
    }
    return any_is_sick;
}

/* Whether another node would lead better than this one. */
static bool should_leave(const struct partition *partition)
{
    const struct partition_table *table = partition->table;
    if (partition->followers == NULL || !steps_back(partition, table->options.node_id))
        return false;
    if (step_back_excludes(partition, table->options.node_id))
        return true;
    if (step_back_is_cut(partition))
        return others_can_go_on(partition) && !would_come_back(partition);
    /* Coordinators and mounts beyond a bad link need a leader that they reach. This node joins
     * again as a follower. A sick follower might lead next, and would hand back. */
    return table->step_back.unreached_count > 0 && partition_isr_size(partition) > 1 &&
           !has_sick_follower(partition);
}

/* A yield would let any member lead, also one that lacks records which were acknowledged with
 * acks=1. If only some members have them, this returns their number. Otherwise it returns 0. */
static uint32_t heirs_find(const struct partition *partition, int32_t *ret_heirs)
{
    uint32_t count = 0;
    int64_t needed = partition->handover.acknowledged_offset;
    for (uint32_t i = 0; needed > partition->high_watermark && i < partition->followers->count;
         i++) {
        const struct follower *follower = &partition->followers->each[i];
        if (follower->in_isr && follower->end_offset >= needed)
            ret_heirs[count++] = follower->node_id;
    }
    return count + 1 < partition_isr_size(partition) ? count : 0;
}

static enum error leadership_give_up(struct partition *partition)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    int32_t heirs[PARTITION_REPLICAS_MAX];
    uint32_t count = step_back_is_cut(partition) ? heirs_find(partition, heirs) : 0;
    return count > 0 ? quorum->change_isr(quorum, partition, heirs, count)
                     : quorum->yield(quorum, partition, true);
}

bool step_back_consider(struct partition *partition)
{
    const struct partition_table *table = partition->table;
    struct partition_quorum *quorum = table->options.quorum;
    /* A node whose disk fails leaves all its partitions with one command. */
    if (!should_leave(partition) || table->step_back.disk_fails ||
        !quorum->may_yield(quorum, partition))
        return false;
    if (!handover_prepare_yield(partition) || leadership_give_up(partition) != ERROR_NONE) {
        isr_retry_later(partition);
        return true;
    }
    partition->yields_damaged = false;
    partition->ceded_epoch = step_back_is_cut(partition) ? partition->leader_epoch + 1 : 0;
    partition->isr_changing = true;
    list_remove(&partition->isr_link);
    return true;
}
