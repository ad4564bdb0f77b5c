/* SPDX-License-Identifier: Apache-2.0 */
/* Gives new schema ids, and none that a client may know from records that the topic has lost. */
#include "catalog/deletions.h"
#include "catalog/mirroring.h"
#include "catalog/notes.h"
#include "catalog/survivors.h"
#include "handle/cluster/backup_service.h"
#include "registry/change.h"

enum { BACKUP_WAIT_MS = 5000 };

/* After a start of all nodes, only the backup can tell that their disks are old copies. Until it
 * has, ids count as given unless a gap has passed them. */
static bool is_doubted(struct registry *registry)
{
    const struct broker *broker = registry->broker;
    if (broker->backup == NULL || broker->backup->status.has_compared ||
        broker->backup->status.bucket->is_read_only ||
        catalog_note_find(broker->catalog, catalog_cluster_note(NOTE_GENERATION)) == NULL)
        return false;
    if (registry->doubted_id == 0)
        registry->doubted_id = state_id_after_gap(registry, survivors_schema_id_gap(0));
    return registry->highest_id < registry->doubted_id;
}

/* The first round takes a moment, and an ordinary restart should not skip ids. */
bool ids_defer_to_backup(struct change *change)
{
    const struct broker *broker = change->registry->broker;
    if (!is_doubted(change->registry) ||
        broker->backup->status.troubles[BACKUP_JOB_ACCESS].code != ERROR_NONE ||
        executor_monotonic_ms(broker->executor) - change->begun_ms >= BACKUP_WAIT_MS)
        return false;
    change->need = CHANGE_NEEDS_BACKUP;
    return true;
}

/* A lost source may have given its first ids before the mirror had found its registry's topic. */
static bool has_forced_topic(const struct catalog *catalog)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name))) {
        if (mirrored_topic_find(catalog, &topic->id, &note) && note.is_forced)
            return true;
    }
    return false;
}

/* After a setback, a deletion, an import or a switch without the source, clients and stored records
 * may have ids that the topic lacks. To accept a deletion does not change that. */
int32_t ids_take(struct change *change)
{
    const struct registry *registry = change->registry;
    const struct broker *broker = registry->broker;
    int32_t epoch = registry_forced_epoch(registry);
    if (epoch < registry->setback_epoch)
        epoch = registry->setback_epoch;
    bool lacks_all =
        registry->highest_id == 0 && (deletion_time_ms(broker->catalog, REGISTRY_TOPIC) > 0 ||
                                      has_forced_topic(broker->catalog));
    if (registry->gap_epoch >= epoch && !registry->owes_gap && !lacks_all &&
        !is_doubted(change->registry))
        return registry->highest_id + 1;
    const struct schema_record gap = {
        .kind = SCHEMA_RECORD_ID_GAP,
        .id = survivors_schema_id_gap(executor_wall_clock_ms(registry->broker->executor)),
        .version = epoch};
    change_add(change, &gap, NULL);
    return state_id_after_gap(registry, gap.id) + 1;
}
