/* SPDX-License-Identifier: Apache-2.0 */
/* The controller closes the partitions of a refill, gives them leaders, and opens those that the
 * leaders leave closed. */
#include "backup/generation.h"
#include "backup/restore/state.h"
#include "catalog/lost_nodes.h"

static void ordered(struct restore_order *order)
{
    struct restorer *restorer = container_of(order, struct restorer, own_order);
    restorer->order_retry_ms = restorer_now_ms(restorer) + RESTORE_RETRY_MS;
}

void refill_keep(struct restorer *restorer)
{
    struct broker *broker = restorer->broker;
    if (procedure_is_running(&restorer->own_order.procedure) ||
        restorer->order_retry_ms > restorer_now_ms(restorer) || restore_job_runs(&restorer->job) ||
        !catalog_awaits_refill(broker->catalog) || broker_controller_id(broker) != broker->node_id)
        return;
    restorer->own_order.done = ordered;
    restore_begin(restorer->backup, &restorer->own_order);
}

static bool has_active_replica(const struct catalog *catalog,
                               const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[i]);
        if (node != NULL && !node->fenced && !node->shutting_down)
            return true;
    }
    return false;
}

bool refill_can_revive(const struct catalog *catalog, const struct catalog_partition *partition)
{
    return partition->leader < 0 && (has_active_replica(catalog, partition) ||
                                     lost_node_had_all_replicas(catalog, partition));
}

bool refill_is_unsaved(const struct catalog *catalog, const struct checkpoint_row *row)
{
    return row != NULL && row->is_behind && row->end_offset == 0 &&
           generation_parent(catalog).checkpoint_ms != 0;
}

bool refill_is_from_origin(const struct catalog *catalog, const struct restore_job *job)
{
    struct uuid parent = generation_parent(catalog).generation;
    return restore_job_refills(job) && !uuid_is_zero(&parent) &&
           uuid_equals(&parent, &job->checkpoint.generation);
}

/* NULL: the cluster lacks the entry's partition. */
static const struct catalog_topic *entry_find(const struct catalog *catalog,
                                              const struct restore_entry *entry,
                                              struct catalog_partition *ret_partition)
{
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &entry->topic_id);
    bool is_found =
        topic != NULL && catalog_partition_find(catalog, topic, entry->partition, ret_partition);
    return is_found ? topic : NULL;
}

static bool is_wanted(const struct restorer *restorer, const struct restore_entry *entry,
                      const struct catalog_topic *topic, const struct catalog_partition *partition)
{
    const struct catalog *catalog = restorer->broker->catalog;
    const struct restore_job *job = &restorer->job;
    if (job->kind == RESTORE_OF_SURVIVORS)
        return entry->row->end_offset > 0 ||
               manifest_head_of(catalog, &topic->id, entry->partition).end_offset > 0;
    return (job->partition < 0 || job->partition == entry->partition) && topic->deleted_ms == 0 &&
           refill_can_revive(catalog, partition) && !refill_is_unsaved(catalog, entry->row);
}

void refill_close(struct restorer *restorer)
{
    const struct catalog *catalog = restorer->broker->catalog;
    if (restorer->job.kind == RESTORE_OF_SURVIVORS &&
        !refill_is_from_origin(catalog, &restorer->job))
        refill_catalog(restorer);
    if (!control_is_settled(restorer))
        return;
    for (uint32_t i = 0; i < restorer->plan.entry_count && !restorer->is_step_cut; i++) {
        const struct restore_entry *entry = &restorer->plan.entries[i];
        struct catalog_note note = catalog_restoring_note(&entry->topic_id, entry->partition);
        struct catalog_partition partition;
        const struct catalog_topic *topic = entry_find(catalog, entry, &partition);
        if (topic == NULL || catalog_note_find(catalog, note) != NULL ||
            !is_wanted(restorer, entry, topic, &partition))
            continue;
        /* The epoch keeps the note from a partition that has found a leader meanwhile. */
        struct catalog_command command =
            catalog_note_command(note, partition.leader_epoch, NULL, RESTORE_MARK_FIRST);
        (void)control_propose(restorer, &command);
    }
}

void refill_release(struct restorer *restorer)
{
    const struct catalog *catalog = restorer->broker->catalog;
    if (restorer->job.kind == RESTORE_OF_SURVIVORS) {
        (void)control_note(restorer, catalog_cluster_note(NOTE_RECOVERED), NULL);
        return;
    }
    for (uint32_t i = 0; i < restorer->plan.entry_count && !restorer->is_step_cut; i++) {
        const struct restore_entry *entry = &restorer->plan.entries[i];
        struct catalog_partition_name name = {entry->topic_id, entry->partition};
        struct catalog_partition partition;
        if (entry_find(catalog, entry, &partition) != NULL && partition.leader < 0 &&
            catalog_is_restoring(catalog, &entry->topic_id, entry->partition) &&
            has_active_replica(catalog, &partition))
            (void)control_propose(restorer, &(struct catalog_command){.kind = CATALOG_ELECT_LEADERS,
                                                                      .unclean = true,
                                                                      .partitions = &name,
                                                                      .partition_count = 1});
    }
}

void refill_open(struct restorer *restorer)
{
    (void)control_note(restorer, catalog_cluster_note(NOTE_RECOVERED), NULL);
    catalog_for_held(topic, restorer->broker->catalog)
        for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
            if (!control_note(restorer, catalog_restoring_note(&topic->id, i), NULL))
                return;
}
