/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises the offsets of pipes and loads by their metadata. */
#include "group/pipes.h"

#include "group/logs.h"
#include "group/pipe_metadata.h"
#include "wire/load_metadata.h"

/* A worker that fails before its first commit leaves the offset -1, which may expire. */
static bool is_of_pipe(const struct group_offset_entry *entry)
{
    return offset_is_committed(entry) && entry->committed.offset >= 0 &&
           pipe_metadata_marks(slice_of(entry->committed.metadata));
}

static bool is_of_load(const struct group_offset_entry *entry)
{
    return offset_is_committed(entry) && load_metadata_marks(slice_of(entry->committed.metadata));
}

bool pipe_offset_is_kept(const struct group *group, const struct group_offset_entry *entry)
{
    struct group_logs *logs = group->coordinator->logs;
    /* A leaving group is only an outdated copy. */
    if (group->leaving || !(is_of_pipe(entry) || is_of_load(entry)))
        return false;
    /* A topic may have been deleted while the group had no coordinator. */
    return logs == NULL || logs->has_topic(logs, slice_of(entry->topic));
}

void pipe_offset_mark_reset(struct group *group, const struct group_commit *commit,
                            struct group_offset *offset)
{
    /* A member's commit is no reset, and a mirror's copy has to equal its source. */
    if (commit->generation_id >= 0 || commit->is_transactional || commit->is_copy ||
        offset->metadata.size > 0)
        return;
    const struct group_offset_entry *entry = offset_find(group, offset->topic, offset->partition);
    if (entry == NULL) { /* The partition may be newer than the pipe's last run. */
        const struct group_reading *reading = group_reading_find(group, offset->topic);
        entry = reading == NULL ? NULL : reading->entries;
    }
    if (entry != NULL && is_of_pipe(entry))
        offset->metadata = slice_of(PIPE_RESET_METADATA);
}
