/* SPDX-License-Identifier: Apache-2.0 */
/* A checkpoint lists the topics that have a name, each with its last whole checkpoint. One that
 * loses its name moves to the list of the gone, which keeps that checkpoint. */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdio.h>
#include <stdlib.h>

enum { GONE_MAX = 100000 };

static int by_id(const void *a, const void *b)
{
    return memcmp(&((const struct checkpoint_gone *)a)->topic_id,
                  &((const struct checkpoint_gone *)b)->topic_id, UUID_BYTES);
}

static const struct checkpoint_gone *live_find(const struct checkpoint *checkpoint,
                                               const struct checkpoint_gone *topic)
{
    return checkpoint->live_count == 0
               ? NULL
               : bsearch(topic, checkpoint->live, checkpoint->live_count, sizeof *topic, by_id);
}

static void live_add(const struct checkpoint *base, struct checkpoint *next,
                     const struct catalog_topic *topic)
{
    struct checkpoint_gone *live = &next->live[next->live_count++];
    memcpy(live->name, topic->name, strnlen(topic->name, TOPIC_NAME_BYTES_MAX));
    live->topic_id = topic->id;
    const struct checkpoint_gone *before = live_find(base, live);
    bool keeps = before != NULL && before->last.is_whole && !next->name.is_whole;
    live->last = keeps ? before->last : next->name;
}

static bool is_expired(const struct rounds *rounds, const struct checkpoint_gone *gone)
{
    if (checkpoint_gone_is_partition(gone) &&
        catalog_note_find(rounds->broker->catalog, catalog_cluster_note(NOTE_AHEAD)) != NULL)
        return false;
    int64_t now_ms = executor_expiry_clock_ms(rounds->executor);
    if (now_ms > rounds->round.started_ms)
        now_ms = rounds->round.started_ms;
    return now_ms - gone->gone_ms > rounds_setting(rounds, "topicfs.backup.keep.ms");
}

bool gone_has_expired(const struct rounds *rounds, const struct checkpoint *base)
{
    return base->gone_count > 0 && is_expired(rounds, &base->gone[0]); /* The oldest. */
}

/* Metadata that went back with old disks looks like a deletion. That cannot have happened while
 * one controller ran, nor to a topic that is in the trash. */
static void missing_report(const struct rounds *rounds, const struct checkpoint *base,
                           const struct checkpoint_gone *gone)
{
    const struct catalog *catalog = rounds->broker->catalog;
    const struct catalog_node *self = catalog_node_find(catalog, rounds->broker->node_id);
    struct partition_reporter *reporter = rounds->backup->reporter;
    char detail[REPORT_LINE_BYTES];
    if (reporter == NULL || catalog_held_find_id(catalog, &gone->topic_id) != NULL ||
        (self != NULL && uuid_equals(&self->incarnation_id, &base->writer_incarnation)))
        return;
    (void)snprintf(detail, sizeof detail,
                   "checkpoint=%s lost=\"this topic, unless it was deleted\" do=\"topicfs backup "
                   "restore --topic brings it back\"",
                   gone->last.text);
    reporter->report(reporter, REPORT_WARNING, "backup_topic_missing", gone->name, -1, detail);
}

void gone_add(const struct rounds *rounds, const struct checkpoint *saved,
              const struct checkpoint_gone *topic, struct checkpoint *next)
{
    missing_report(rounds, saved, topic);
    next->gone[next->gone_count] = *topic;
    next->gone[next->gone_count++].gone_ms = rounds->round.started_ms;
}

/* A doubted clock may have put a deletion into the future. A clock that is behind cannot move it
 * too far back, because the times in the checkpoints' names never decrease. */
static void future_times_correct(const struct rounds *rounds, struct checkpoint *next)
{
    int64_t latest_ms = rounds->round.started_ms > next->name.time_ms ? rounds->round.started_ms
                                                                      : next->name.time_ms;
    for (uint32_t i = 0; i < next->gone_count; i++) {
        if (next->gone[i].gone_ms > latest_ms)
            next->gone[i].gone_ms = latest_ms;
    }
}

enum error gone_fill(const struct rounds *rounds, const struct checkpoint *base,
                     struct checkpoint *next)
{
    const struct catalog *catalog = rounds->broker->catalog;
    next->live = memory_allocate_array(catalog_topic_count(catalog), sizeof *next->live);
    if (next->live == NULL)
        return ERROR_OUT_OF_MEMORY;
    catalog_for_topics(topic, catalog)
        if (!topic->internal && !restore_has_topic(catalog, topic))
            live_add(base, next, topic);
    qsort(next->live, next->live_count, sizeof *next->live, by_id);
    uint32_t count = base->gone_count;
    for (uint32_t i = 0; i < base->live_count; i++)
        count += live_find(next, &base->live[i]) == NULL;
    next->gone = memory_allocate_array(count, sizeof *next->gone);
    if (next->gone == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = count > GONE_MAX ? count - GONE_MAX : 0; i < base->gone_count; i++)
        if (!is_expired(rounds, &base->gone[i]) && live_find(next, &base->gone[i]) == NULL)
            next->gone[next->gone_count++] = base->gone[i];
    future_times_correct(rounds, next);
    for (uint32_t i = 0; i < base->live_count; i++) {
        if (live_find(next, &base->live[i]) == NULL)
            gone_add(rounds, base, &base->live[i], next);
    }
    return ERROR_NONE;
}
