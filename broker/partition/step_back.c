/* SPDX-License-Identifier: Apache-2.0 */
/* A leader drops a sick follower with a change of the ISR. A sick leader yields. */
#include "partition/step_back.h"

#include "partition/replica.h"

#include <string.h>

enum { COPIES_MIN = 2 };

static void reconsider(void *context, struct partition *partition)
{
    const bool *disk_is_back = context;
    if (*disk_is_back) /* Otherwise .health would show the error until the next write. */
        partition->queue.error = ERROR_NONE;
    isr_retry_later(partition);
}

void partition_table_step_back(struct partition_table *table, const struct step_back *state)
{
    const struct step_back *known = &table->step_back;
    if (known->disk_fails == state->disk_fails && known->node_count == state->node_count &&
        memcmp(known->nodes, state->nodes, state->node_count * sizeof *state->nodes) == 0)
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

bool step_back_excludes(const struct partition *partition, int32_t node_id)
{
    const struct followers *followers = partition->followers;
    if (followers == NULL || !steps_back(partition, node_id))
        return false;
    /* Where only some of the sick nodes can be spared, those with the lower ids stay. */
    uint32_t staying = 0;
    for (uint32_t i = 0; i < followers->count; i++) {
        const struct follower *other = &followers->each[i];
        staying +=
            other->in_isr && (other->node_id < node_id || !steps_back(partition, other->node_id));
    }
    return staying >= COPIES_MIN && staying >= partition_min_insync(partition);
}

bool step_back_consider(struct partition *partition)
{
    const struct partition_table *table = partition->table;
    struct partition_quorum *quorum = table->options.quorum;
    /* A node whose disk fails leaves all its partitions with one command. */
    if (!step_back_excludes(partition, table->options.node_id) || table->step_back.disk_fails ||
        !quorum->may_yield(quorum, partition))
        return false;
    if (!handover_prepare_yield(partition) ||
        quorum->yield(quorum, partition, true) != ERROR_NONE) {
        isr_retry_later(partition);
        return true;
    }
    partition->yields_damaged = false;
    partition->isr_changing = true;
    list_remove(&partition->isr_link);
    return true;
}
