/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that is restored as a whole keeps its mirrors, which go on from the restored ends. A
 * topic that is restored alone is an ordinary one. */
#include "backup/restore/state.h"
#include "catalog/mirror_notes.h"
#include "catalog/mirroring.h"

static bool topic_carry(void *context, const struct catalog_topic *saved)
{
    struct restorer *restorer = context;
    const struct catalog *image = restorer->plan.image;
    const struct catalog_topic *made = catalog_held_find_id(restorer->broker->catalog, &saved->id);
    if (made == NULL || catalog_note_find(image, mirrored_note(&saved->id, -1)) == NULL)
        return true;
    for (int32_t i = -1; i < (int32_t)made->partition_count; i++) {
        struct catalog_note note = mirrored_note(&saved->id, i);
        if (!control_note(restorer, note, catalog_note_find(image, note)))
            return false;
    }
    return true;
}

static void definition_carry(void *context, const char *kind, const char *value)
{
    if (strncmp(kind, NOTE_MIRROR, strlen(NOTE_MIRROR)) == 0 ||
        strncmp(kind, NOTE_LEDGER, strlen(NOTE_LEDGER)) == 0 ||
        strncmp(kind, NOTE_MIRROR_OPENED, strlen(NOTE_MIRROR_OPENED)) == 0)
        (void)control_note(context, catalog_cluster_note(kind), value); /* Or in the next step. */
}

void prepare_mirrors(struct restorer *restorer)
{
    if ((restorer->job.flags & RESTORE_BY_REFERENCE) != 0) /* It is only read. */
        return;
    restore_topic_each(restorer->plan.image, &restorer->job, topic_carry, restorer);
    if (control_is_settled(restorer))
        config_set_each(catalog_cluster_notes(restorer->plan.image), definition_carry, restorer);
}
