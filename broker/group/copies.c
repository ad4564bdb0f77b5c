/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which offsets of a mirror's source replace the local ones, and commits them. */
#include "group/copies.h"

#include "catalog/mirroring.h"
#include "group/epochs/epochs.h"
#include "group/state.h"

#include <stdlib.h>

enum {
    /* Offsets also vanish with a topic that is deleted on the source, and those must stay. By then
     * the mirror has noticed the deletion. */
    MISSED_MS = 30000,
    BATCH_BYTES = 256 << 10,
    RECORD_BYTES = 100, /* Without its texts. */
};

struct copy_commit {
    struct group_commit commit;
    struct group_copy *copy;
};

/* ---- stamps ---- */

static bool mirror_find(const struct group *group, struct slice topic,
                        struct mirrored_topic *ret_mirror)
{
    struct group_logs *logs = group->coordinator->logs;
    return logs != NULL && logs->mirror_find != NULL && logs->mirror_find(logs, topic, ret_mirror);
}

void offset_stamp_author(struct group *group, bool is_copy, struct group_offset *offset)
{
    struct mirrored_topic mirror;
    if (!mirror_find(group, offset->topic, &mirror) || mirror.is_switched)
        return;
    /* A consumer from before this turn repeats its commit. It has read nothing of the copy. */
    const struct group_offset_entry *entry = offset_find(group, offset->topic, offset->partition);
    if (!is_copy && entry != NULL && offset_is_committed(entry) &&
        entry->committed.offset == offset->offset &&
        entry->committed.stamp.mirror_turn != mirror.turn)
        return;
    offset->stamp.author = is_copy ? STAMP_COPIED : STAMP_LOCAL;
    offset->stamp.mirror_turn = mirror.turn;
}

int64_t offset_held_until_ms(const struct group *group, const struct group_offset_entry *entry)
{
    struct mirrored_topic mirror;
    if (entry->committed.stamp.author != STAMP_COPIED ||
        !mirror_find(group, slice_of(entry->topic), &mirror))
        return INT64_MIN;
    return mirror.is_switched ? mirror.switched_ms : INT64_MAX;
}

void copied_topics_sort(struct copied_topics *topics)
{
    qsort(topics->names, topics->count, sizeof *topics->names, slice_order);
}

/* NULL: the offset is no copy, or is of another topic. */
static const struct slice *copied_topic(const struct copied_topics *topics,
                                        const struct group_offset_entry *entry)
{
    struct slice name = slice_of(entry->topic);
    if (!offset_is_committed(entry) || entry->committed.stamp.author != STAMP_COPIED)
        return NULL;
    return bsearch(&name, topics->names, topics->count, sizeof name, slice_order);
}

bool group_has_copies(struct group_coordinator *coordinator, struct slice group_id,
                      const struct copied_topics *topics)
{
    const struct group *group = group_find(coordinator, group_id);
    const struct group_offset_entry *entry = group == NULL ? NULL : group->offsets;
    while (entry != NULL && copied_topic(topics, entry) == NULL)
        entry = entry->hh.next;
    return entry != NULL;
}

bool group_has_left_overs(struct group_coordinator *coordinator, struct slice group_id,
                          const struct copied_topics *topics)
{
    const struct group *group = group_find(coordinator, group_id);
    for (const struct group_offset_entry *entry = group == NULL ? NULL : group->offsets;
         entry != NULL; entry = entry->hh.next) {
        struct slice name = slice_of(entry->topic);
        struct mirrored_topic mirror;
        if (offset_is_committed(entry) &&
            bsearch(&name, topics->names, topics->count, sizeof name, slice_order) != NULL &&
            mirror_find(group, name, &mirror) && mirror.turn > 1 &&
            mirror.turn != entry->committed.stamp.mirror_turn)
            return true;
    }
    return false;
}

/* ---- deciding ---- */

static int by_partition(const void *left, const void *right)
{
    const struct group_offset *a = left, *b = right;
    int order = slice_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static bool is_in_use(const struct group *group, struct slice topic)
{
    return group_may_subscribe(group, topic) || group_is_committing(group, topic, false);
}

/* A commit from before this turn of the mirror is no reader's progress in the present log. */
static bool is_local(const struct group *group, const struct group_offset *offset)
{
    struct mirrored_topic mirror;
    return offset->stamp.author == STAMP_LOCAL && mirror_find(group, offset->topic, &mirror) &&
           mirror.turn == offset->stamp.mirror_turn;
}

static bool must_write(struct group *group, struct group_copy *copy,
                       const struct group_offset *wanted, bool is_used)
{
    const struct group_offset_entry *entry = offset_find(group, wanted->topic, wanted->partition);
    struct group_offset present = {.offset = -1};
    if (entry != NULL)
        present = offset_view(group, entry);
    if (present.offset > wanted->offset && is_local(group, &present)) {
        if (copy->outcome == COPY_EXACT)
            copy->outcome = COPY_AHEAD;
        return false;
    }
    if (is_used || present.is_pending) {
        if (present.offset != wanted->offset)
            copy->outcome = COPY_IN_USE;
        return false;
    }
    /* The last copy is always written: an earlier one may be in the log and not yet in memory. */
    return copy->is_last || present.stamp.author != STAMP_COPIED ||
           present.offset != wanted->offset || !slice_equals(present.metadata, wanted->metadata);
}

/* Leaves only the offsets that have to be written. `group` may be NULL. */
static void offsets_choose(struct group *group, struct group_copy *copy)
{
    struct slice topic = SLICE_NULL;
    bool is_used = false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < copy->offset_count; i++) {
        struct group_offset wanted = copy->offsets[i];
        if (group != NULL && !slice_equals(topic, wanted.topic)) {
            topic = wanted.topic;
            is_used = is_in_use(group, topic);
        }
        if (wanted.offset >= 0 && (group == NULL || must_write(group, copy, &wanted, is_used)))
            copy->offsets[count++] = wanted;
    }
    copy->offset_count = count;
}

/* Finds the copies that the source no longer has. */
static uint32_t removals_choose(struct group *group, struct group_copy *copy,
                                struct group_offset **ret_removals)
{
    int64_t now_ms = executor_wall_clock_ms(group->coordinator->options.executor);
    uint32_t count = 0;
    for (struct group_offset_entry *entry = group->offsets; entry != NULL; entry = entry->hh.next) {
        const struct slice *topic = copied_topic(copy->topics, entry);
        if (topic == NULL)
            continue;
        struct group_offset key = {.topic = *topic, .partition = entry->partition};
        int64_t *missed_ms = &entry->committed.missed_ms;
        if (bsearch(&key, copy->offsets, copy->offset_count, sizeof key, by_partition) != NULL) {
            *missed_ms = 0;
            continue;
        }
        if (*missed_ms == 0)
            *missed_ms = now_ms;
        if ((!copy->is_last && now_ms - *missed_ms < MISSED_MS) || !list_empty(&entry->pending) ||
            is_in_use(group, *topic))
            continue;
        if (count == 0)
            *ret_removals =
                arena_allocate_array(copy->arena, HASH_COUNT(group->offsets), sizeof key);
        if (*ret_removals == NULL) {
            copy->error = ERROR_OUT_OF_MEMORY;
            break;
        }
        (*ret_removals)[count++] = key;
    }
    return count;
}

/* ---- writing ---- */

static void committed(struct group_commit *commit)
{
    struct group_copy *copy = container_of(commit, struct copy_commit, commit)->copy;
    for (uint32_t i = 0; i < commit->offset_count && copy->error == ERROR_NONE; i++)
        copy->error = commit->offsets[i].error;
    if (--copy->commits == 0)
        copy->done(copy);
}

static void commit_all(struct group_coordinator *coordinator, struct group_copy *copy,
                       struct group_offset *offsets, uint32_t count, bool removes)
{
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        for (size_t bytes = 0; end < count && bytes < BATCH_BYTES; end++)
            bytes += RECORD_BYTES + copy->group_id.size + offsets[end].topic.size +
                     offsets[end].metadata.size;
        struct copy_commit *part = arena_new(copy->arena, sizeof *part);
        part->copy = copy;
        part->commit = (struct group_commit){.is_copy = true,
                                             .group_id = copy->group_id,
                                             .generation_id = -1,
                                             .remove = removes,
                                             .offsets = offsets + first,
                                             .offset_count = end - first,
                                             .done = committed};
        copy->commits++;
        group_commit_start(coordinator, &part->commit);
    }
}

bool group_copy_start(struct group_coordinator *coordinator, struct group_copy *copy)
{
    copy->error = group_coordinator_check(coordinator, copy->group_id);
    if (copy->error != ERROR_NONE)
        return false;
    struct group *group = group_find(coordinator, copy->group_id);
    if (group != NULL && group->epochs != NULL && group->epochs->type->is_shared) {
        copy->error = copy->offset_count > 0 ? ERROR_INCONSISTENT_GROUP_PROTOCOL : ERROR_NONE;
        return false;
    }
    qsort(copy->offsets, copy->offset_count, sizeof *copy->offsets, by_partition);
    struct group_offset *removals = NULL;
    uint32_t removal_count = group == NULL ? 0 : removals_choose(group, copy, &removals);
    offsets_choose(group, copy);
    commit_all(coordinator, copy, removals, removal_count, true);
    commit_all(coordinator, copy, copy->offsets, copy->offset_count, false);
    return copy->commits > 0;
}
