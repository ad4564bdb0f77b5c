/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the offsets of deleted topics, in turns. The group stays, empty, until the next look for
 * expired offsets: its operator still finds it (Kafka's OffsetMetadataManager.onPartitionsDeleted).
 */
#include "group/state.h"

/* Without memory the offsets stay until they expire. */
static void topic_forget(struct group *group, struct slice topic)
{
    struct group_reading *reading = group_reading_find(group, topic);
    if (reading != NULL)
        list_remove(&reading->deleted_link);
    struct group_write *write = group_write_new(group);
    write->forgets_topic = true;
    enum error error = group_write_tombstones_of_topic(write, topic);
    group->coordinator->deletion_spent +=
        GROUP_WRITE_COST + (uint32_t)write->log.builder.record_count;
    group_tombstones_submit(write, error);
}

/* Topics that are deleted in one stay share a turn. */
static void turn_run(struct group_coordinator *coordinator)
{
    struct executor *executor = coordinator->options.executor;
    while (!list_empty(&coordinator->deleted) &&
           coordinator->deletion_spent < executor_turn_size(executor, GROUP_TURN_OFFSETS)) {
        const struct group_reading *reading =
            container_of(list_take(&coordinator->deleted), struct group_reading, deleted_link);
        topic_forget(reading->key.group, slice_of(reading->key.topic->name));
    }
    if (coordinator->deletion_spent > 0 && !timer_running(&coordinator->deletion_timer))
        executor_next_turn(executor, &coordinator->deletion_timer);
}

void group_deletion_due(struct timer *timer)
{
    struct group_coordinator *coordinator =
        container_of(timer, struct group_coordinator, deletion_timer);
    coordinator->deletion_spent = 0;
    turn_run(coordinator);
}

bool group_deletion_precede(struct group *group, const struct group_commit *commit)
{
    for (uint32_t i = 0; i < commit->offset_count && !list_empty(&group->coordinator->deleted);
         i++) {
        const struct group_reading *reading = group_reading_find(group, commit->offsets[i].topic);
        if (reading != NULL && !list_empty(&reading->deleted_link))
            topic_forget(group, commit->offsets[i].topic);
    }
    /* A transaction's offsets do not wait behind a barrier. */
    list_each(struct group_write, group_write, &group->sequence, link)
        if (commit->is_transactional && group_write->forgets_topic)
            return false;
    return true;
}

void group_coordinator_topic_deleted(struct group_coordinator *coordinator, struct slice topic)
{
    if (coordinator->stopping)
        return;
    struct offset_topic *read = offset_topic_find(coordinator, topic);
    if (read != NULL) {
        list_each(struct group_reading, reading, &read->readings, topic_link)
            if (list_empty(&reading->deleted_link))
                list_push(&coordinator->deleted, &reading->deleted_link);
    }
    /* The index does not have the offsets of commits that are under way. */
    list_each_safe(struct group, group, &coordinator->committing, committing_link)
        if (group_is_committing(group, topic, true))
            topic_forget(group, topic);
    turn_run(coordinator);
}
