/* SPDX-License-Identifier: Apache-2.0 */
/* Sets the records aside that the source lacks.
 *
 *   cut the log --> note it --> a setback --> all replicas and the backup have followed --> copy
 *
 * The source may have other records under the same offsets and epochs. A replica or a backup that
 * had missed the cut could not tell them from the old ones, so the copy waits for all of them. */
#include "base/assertion.h"
#include "catalog/setback.h"
#include "handle/cluster/backup_service.h"
#include "handle/cluster/noted_rewinds.h"
#include "mirror/copy/copying.h"
#include "mirror/doubt_kinds.h"
#include "partition/tiering.h"

#include <stdio.h>

/* For the listeners of the setback to ask where the log ends. */
enum { LISTENERS_MS = 1000 };

static int64_t wall_clock_ms(const struct copying *copying)
{
    return executor_wall_clock_ms(copying->copier->broker->executor);
}

/* Local retention may remove a segment of a tiered topic at any time, so its present pieces do not
 * decide. A switch without the source must not wait for the bucket. */
static bool needs_tiered_tail(struct copying *copying)
{
    if (copying->mirrored.is_switched ||
        strcmp(copying->noted.remark, MIRROR_REWIND_WITHOUT_BUCKET) == 0)
        return false;
    return partition_has_local_limit(copying->partition) ||
           log_local_start(copying_log(copying)) > copying->offsets.log_start_offset;
}

static void cut(struct copying *copying, int64_t offset)
{
    ASSERT(!copying->is_busy);
    ASSERT(copying->noted.state == MIRRORED_REWINDING); /* Only an order cuts records off. */
    bool is_tiered = needs_tiered_tail(copying);
    if (is_tiered && !tiered_tail_store(copying, offset))
        return;
    copying->is_busy = true;
    copying->truncation =
        (struct partition_truncation){.done = write_truncated, .is_set_aside = is_tiered};
    partition_truncate_replica(
        copying->partition, copying->leader_epoch,
        (struct partition_divergence){.epoch = copying->leader_epoch, .end_offset = offset},
        &copying->truncation);
}

/* For the replicas that come back on an older disk. False: the note is being written. */
static bool is_noted(struct copying *copying, int64_t offset)
{
    const struct catalog *catalog = copying->copier->broker->catalog;
    struct catalog_note note = {NOTE_REWINDS, copying->name.topic_id, copying->name.index};
    const char *present = catalog_note_find(catalog, note);
    struct rewinds rewinds = rewinds_read(present);
    char text[REWINDS_TEXT_BYTES];
    if (rewinds.count > 0 && rewinds.epochs[rewinds.count - 1] > copying->leader_epoch)
        return true;
    rewinds_add(&rewinds, copying->leader_epoch + 1, offset);
    rewinds_write(&rewinds, text);
    struct catalog_command command =
        catalog_note_command(note, copying->leader_epoch, present, text);
    copying_propose(copying, &command, NULL);
    return false;
}

static void setback_agreed(struct proposal *proposal)
{
    struct copying *copying = container_of(proposal, struct copying, proposal);
    if (proposal->outcome.error == ERROR_NONE)
        copying->rewound_ms = wall_clock_ms(copying);
    copying->listened_ms = copier_now_ms(copying->copier) + LISTENERS_MS;
    copying_proposed(proposal);
}

static void replica_check(void *context, const struct partition_replica_view *replica)
{
    struct copying *copying = context;
    if (replica->end_offset < 0)
        (void)snprintf(copying->trouble, sizeof copying->trouble,
                       "the rewind waits for the replica on node %d", replica->node_id);
}

static bool others_have_followed(struct copying *copying)
{
    const struct backup_service *backup = copying->copier->broker->backup;
    copying->trouble[0] = '\0';
    if (copier_now_ms(copying->copier) < copying->listened_ms)
        return false;
    if (backup != NULL &&
        (backup->status.current_ms <= copying->rewound_ms ||
         partition_uploaded(copying->partition).end_offset > copying->offsets.log_end_offset))
        (void)snprintf(copying->trouble, sizeof copying->trouble,
                       "the rewind waits for the next checkpoint of the backup");
    partition_replica_each(copying->partition, replica_check, copying);
    return copying->trouble[0] == '\0';
}

void mirror_rewind_step(struct copying *copying)
{
    /* Compaction on either side may have removed values that are the newest of their keys again. A
     * log that keeps no record begins at 0, because the source may start anywhere. */
    bool keeps_records = !partition_config(copying->partition)->compacted &&
                         copying->noted.offset > copying->offsets.log_start_offset;
    int64_t offset = keeps_records ? copying->noted.offset : 0;
    if (copying->offsets.log_end_offset > offset) {
        cut(copying, offset);
    } else if (copying->rewound_ms == 0) {
        struct catalog_command command = catalog_setback_command(
            &copying->name.topic_id, copying->name.index, copying->leader_epoch);
        if (is_noted(copying, offset))
            copying_propose(copying, &command, setback_agreed);
    } else if (copying->mirrored.is_switched || others_have_followed(copying)) {
        copying->source_end = copying->mark_offset = -1;
        copying_note(copying, &(struct mirrored_partition){.state = MIRRORED_COPYING});
    } else {
        copying_wait(copying);
    }
}
