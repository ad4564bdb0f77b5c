/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that is restored as a whole keeps its mirrors, which go on from the restored ends. A
 * topic that is restored alone is an ordinary one. */
#include "backup/restore/state.h"
#include "catalog/mirroring.h"
#include "catalog/note_kinds.h"

static bool topic_carry(void *context, const struct catalog_topic *saved)
{
    struct restorer *restorer = context;
    const struct catalog *image = restorer->plan.image;
    const struct catalog_topic *made = catalog_held_find_id(restorer->broker->catalog, &saved->id);
    if (made == NULL || catalog_note_find(image, mirrored_note(&saved->id, -1)) == NULL)
        return true;
    for (int32_t i = -1; i < (int32_t)made->partition_count; i++) {
        struct catalog_note note = mirrored_note(&saved->id, i);
        struct catalog_note missed = {NOTE_MISSED, saved->id, i};
        const char *sign = catalog_note_find(image, missed);
        if (!control_note(restorer, note, catalog_note_find(image, note)) ||
            (sign != NULL && !control_note(restorer, missed, sign)))
            return false;
    }
    return true;
}

static bool is_carried(const char *kind)
{
    return slice_starts_with(slice_of(kind), NOTE_MIRROR) ||
           slice_starts_with(slice_of(kind), NOTE_LEDGER) ||
           slice_starts_with(slice_of(kind), NOTE_MIRROR_OPENED);
}

static void definition_carry(void *context, const char *kind, const char *value)
{
    if (is_carried(kind))
        (void)control_note(context, catalog_cluster_note(kind), value); /* Or in the next step. */
}

static void definition_remove(void *context, const char *kind, const char *value)
{
    struct restorer *restorer = context;
    struct catalog_note note = catalog_cluster_note(kind);
    (void)value;
    if ((is_carried(kind) || slice_starts_with(slice_of(kind), NOTE_CONTACT)) &&
        catalog_note_find(restorer->plan.image, note) == NULL)
        (void)control_note(restorer, note, NULL);
}

void prepare_mirrors(struct restorer *restorer)
{
    if ((restorer->job.flags & RESTORE_BY_REFERENCE) != 0) /* It is only read. */
        return;
    restore_topic_each(restorer->plan.image, &restorer->job, topic_carry, restorer);
    if (!control_is_settled(restorer))
        return;
    config_set_each(catalog_cluster_notes(restorer->plan.image), definition_carry, restorer);
    /* Survivors have the mirrors that were removed without them. A new cluster has its own. */
    if (restorer->job.kind == RESTORE_OF_SURVIVORS)
        config_set_each(catalog_cluster_notes(restorer->broker->catalog), definition_remove,
                        restorer);
}
