/* SPDX-License-Identifier: Apache-2.0 */
/* The backup is ahead of a log that has lost records. The next checkpoint follows the log, but
 * keeps the last one as it does for a deleted topic. Unless the operator has given the records up,
 * a note shows them in `.health`, and keeps that checkpoint without a limit. */
#include "backup/rounds/state.h"

#include "backup/losses.h"
#include "backup/restore.h"
#include "backup/tiers.h"
#include "base/memory.h"
#include "base/report.h"
#include "catalog/mirroring.h"
#include "catalog/setback.h"

#include <stdio.h>
#include <stdlib.h>

enum { PROPOSAL_MS = 10000, PROPOSALS_MAX = 256, NAME_BYTES = TOPIC_NAME_BYTES_MAX - 12 };

/* The topic of a row of the last checkpoint, if its partition has lost records. Else NULL. */
static const struct catalog_topic *loser_of(const struct rounds *rounds,
                                            const struct checkpoint_row *row)
{
    const struct round *round = &rounds->round;
    const struct entry *entry = round->entry_count == 0
                                    ? NULL
                                    : bsearch(row, round->entries, round->entry_count,
                                              sizeof *entry, checkpoint_row_compare);
    /* Metadata that has gone back may lack the partition. */
    bool has_lost = entry == NULL || (entry->answer != NULL && entry->answer->has_lost);
    return has_lost && row->start_offset < row->end_offset
               ? catalog_held_find_id(rounds->broker->catalog, &row->topic_id)
               : NULL;
}

/* The operator has cancelled a refill since the row was saved, or rewinds a mirror. A rewind
 * sets the records aside, unless only the bucket has them. */
static bool is_given_up(const struct rounds *rounds, const struct checkpoint *base,
                        const struct catalog_topic *topic, const struct checkpoint_row *row)
{
    /* The old row is carried along until the uploader has replaced the pieces. */
    int64_t carried_ms = row->is_behind ? rounds_setting(rounds, "topicfs.backup.grace.ms") / 4 : 0;
    return (mirrored_partition_of(rounds->broker->catalog, &topic->id, row->partition).state ==
                MIRRORED_REWINDING &&
            !tiers_topic_is_tiered(topic)) ||
           restore_gave_up(rounds->broker->catalog, base->name.time_ms - carried_ms);
}

struct change {
    struct proposal proposal;
    struct rounds *rounds;
};

static void was_decided(struct proposal *proposal)
{
    struct change *change = container_of(proposal, struct change, proposal);
    change->rounds->ahead_proposals--;
    memory_free(change);
}

/* The next round finds what has failed or was left out, and proposes it again. */
static void propose(struct rounds *rounds, const struct catalog_command *command)
{
    struct change *change =
        rounds->ahead_proposals < PROPOSALS_MAX ? memory_allocate(sizeof *change) : NULL;
    if (change == NULL)
        return;
    *change = (struct change){.proposal.done = was_decided, .rounds = rounds};
    rounds->ahead_proposals++;
    proposal_start(rounds->broker, command, PROPOSAL_MS, &change->proposal);
}

/* An old disk may have passed every election. False: the catalog knows of the loss. */
static bool setback_declare(struct rounds *rounds, const struct catalog_topic *topic, int32_t index,
                            int32_t lost_epoch)
{
    const struct catalog *catalog = rounds->broker->catalog;
    if (catalog_level(catalog) < CATALOG_LEVEL_SETBACKS ||
        (uint32_t)index >= topic->partition_count ||
        catalog_setback_epoch(catalog, topic, index) > lost_epoch)
        return false;
    struct catalog_command command = catalog_setback_command(&topic->id, index, lost_epoch);
    propose(rounds, &command);
    return true;
}

void ahead_skip_schema_ids(struct rounds *rounds)
{
    const struct catalog *catalog = rounds->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of("_schemas"));
    struct catalog_partition partition;
    if (topic != NULL && catalog_partition_find(catalog, topic, 0, &partition))
        (void)setback_declare(rounds, topic, 0, partition.leader_epoch);
}

static void loss_note(struct rounds *rounds, const struct checkpoint *base,
                      const struct catalog_topic *topic, const struct checkpoint_row *row)
{
    char text[TOPIC_NAME_BYTES_MAX + 160];
    (void)snprintf(text, sizeof text,
                   "%s/%d has lost records below offset %lld, which are in checkpoint %s",
                   topic->name, row->partition, (long long)row->end_offset, base->name.text);
    round_note(&rounds->round, ERROR_REQUEST_TIMED_OUT, "%s", text);
    struct catalog_note note = catalog_cluster_note(NOTE_AHEAD);
    struct catalog_command command =
        catalog_note_command(note, -1, catalog_note_find(rounds->broker->catalog, note), text);
    propose(rounds, &command);
}

static void loss_keep(const struct rounds *rounds, const struct checkpoint *base,
                      const struct catalog_topic *topic, const struct checkpoint_row *row,
                      struct checkpoint_gone *ret_gone)
{
    struct partition_reporter *reporter = rounds->backup->reporter;
    char detail[REPORT_LINE_BYTES];
    *ret_gone = (struct checkpoint_gone){.last = base->name, .gone_ms = rounds->round.started_ms};
    /* The format asks for a topic's name, and one in the trash has the time behind an @. */
    size_t size = strcspn(topic->name, "@");
    (void)snprintf(ret_gone->name, sizeof ret_gone->name, "%.*s-%d",
                   (int)(size < NAME_BYTES ? size : NAME_BYTES), topic->name, row->partition);
    (void)snprintf(detail, sizeof detail,
                   "end_offset=%lld checkpoint=%s lost=\"records that only this checkpoint has "
                   "now\" do=\"see AFTER A DISASTER in topicfs-cluster(7)\"",
                   (long long)row->end_offset, base->name.text);
    if (reporter != NULL)
        reporter->report(reporter, REPORT_WARNING, "backup_ahead", topic->name, row->partition,
                         detail);
}

enum error ahead_fill(struct rounds *rounds, const struct checkpoint *base, struct checkpoint *next)
{
    bool is_noted = losses_ahead_names(rounds->broker->catalog, base->name.text);
    const struct catalog_topic *named = NULL;
    const struct checkpoint_row *named_row = NULL;
    size_t count = 0;
    bool waits = false;
    for (uint32_t i = 0; i < base->row_count; i++) {
        const struct catalog_topic *topic = loser_of(rounds, &base->rows[i]);
        count += topic != NULL;
        if (topic != NULL)
            waits |=
                setback_declare(rounds, topic, base->rows[i].partition, base->rows[i].last_epoch);
        /* A user's topic says more than an internal one. */
        if (topic != NULL && !is_noted && (named == NULL || named->name[0] == '_') &&
            !is_given_up(rounds, base, topic, &base->rows[i])) {
            named = topic;
            named_row = &base->rows[i];
        }
    }
    if (named != NULL)
        loss_note(rounds, base, named, named_row);
    if (named != NULL || waits)
        return ERROR_INTERRUPTED;
    if (count == 0)
        return ERROR_NONE;
    struct checkpoint_gone *gone =
        memory_resize(next->gone, (next->gone_count + count) * sizeof *gone);
    if (gone == NULL)
        return ERROR_OUT_OF_MEMORY;
    next->gone = gone;
    for (uint32_t i = 0; i < base->row_count; i++) {
        const struct catalog_topic *topic = loser_of(rounds, &base->rows[i]);
        if (topic != NULL)
            loss_keep(rounds, base, topic, &base->rows[i], &gone[next->gone_count++]);
    }
    return ERROR_NONE;
}
