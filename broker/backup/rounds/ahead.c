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
#include "catalog/note_kinds.h"
#include "catalog/setback.h"

#include <stdio.h>
#include <stdlib.h>

enum { PROPOSAL_MS = 10000, PROPOSALS_MAX = 256, NAME_BYTES = TOPIC_NAME_BYTES_MAX - 12 };

static void loss_name(const struct catalog_topic *topic, int32_t partition,
                      char ret_name[TOPIC_NAME_BYTES_MAX + 1])
{
    /* The format asks for a topic's name, and one in the trash has the time behind an @. */
    size_t size = strcspn(topic->name, "@");
    (void)snprintf(ret_name, TOPIC_NAME_BYTES_MAX + 1, "%.*s-%d",
                   (int)(size < NAME_BYTES ? size : NAME_BYTES), topic->name, partition);
}

/* A witness is compared in each round until one is complete, but a loss is reported once. */
static bool is_kept(const struct rounds *rounds, const struct catalog_topic *topic,
                    int32_t partition)
{
    const struct checkpoint *base = rounds->opening.base;
    char name[TOPIC_NAME_BYTES_MAX + 1];
    loss_name(topic, partition, name);
    for (uint32_t i = 0; base != NULL && i < base->gone_count; i++)
        if (base->gone[i].last.time_ms == rounds->round.witness->name.time_ms &&
            checkpoint_gone_is_partition(&base->gone[i]) && strcmp(base->gone[i].name, name) == 0)
            return true;
    return false;
}

static struct catalog_note accepted_place(const struct checkpoint_row *row)
{
    return (struct catalog_note){NOTE_ACCEPTED, row->topic_id, row->partition};
}

/* The end of the records in this row whose loss the operator has accepted; -1: it has none. */
static int64_t accepted_end(const struct rounds *rounds, const struct checkpoint *saved,
                            const struct checkpoint_row *row)
{
    struct accepted_note note;
    if (note_find(rounds->broker->catalog, accepted_place(row), &note) != NOTE_FOUND ||
        note.offset >= row->end_offset || note.end_offset <= row->start_offset ||
        strcmp(note.checkpoint, saved->name.text) != 0)
        return -1;
    return note.end_offset < row->end_offset ? note.end_offset : row->end_offset;
}

/* The topic of a row of the last checkpoint or the witness, if its partition has lost records.
 * Else NULL. */
static const struct catalog_topic *loser_of(const struct rounds *rounds,
                                            const struct checkpoint *saved,
                                            const struct checkpoint_row *row)
{
    const struct round *round = &rounds->round;
    const struct entry *entry = round->entry_count == 0
                                    ? NULL
                                    : bsearch(row, round->entries, round->entry_count,
                                              sizeof *entry, checkpoint_row_compare);
    bool is_witness = saved == round->witness;
    /* Metadata that has gone back may lack the partition. */
    bool has_lost =
        entry == NULL || (entry->answer != NULL &&
                          (is_witness ? entry->answer->lacks_witness : entry->answer->has_lost));
    has_lost = has_lost || accepted_end(rounds, saved, row) >= 0;
    if (!has_lost || row->start_offset >= row->end_offset)
        return NULL;
    const struct catalog_topic *topic =
        catalog_held_find_id(rounds->broker->catalog, &row->topic_id);
    return topic != NULL && is_witness && is_kept(rounds, topic, row->partition) ? NULL : topic;
}

/* Whether a topic of the witness was made in a history that the cluster has lost. */
static bool is_unknown(const struct rounds *rounds, const struct checkpoint_gone *live)
{
    const struct checkpoint *base = rounds->opening.base;
    if (rounds->witness.is_origin || base == NULL ||
        catalog_held_find_id(rounds->broker->catalog, &live->topic_id) != NULL)
        return false;
    for (uint32_t i = 0; i < base->gone_count + base->live_count; i++) {
        const struct checkpoint_gone *known =
            i < base->gone_count ? &base->gone[i] : &base->live[i - base->gone_count];
        if (uuid_equals(&known->topic_id, &live->topic_id))
            return false;
    }
    return true;
}

bool ahead_has_news(const struct rounds *rounds)
{
    const struct checkpoint *witness = rounds->round.witness;
    for (uint32_t i = 0; witness != NULL && i < witness->row_count; i++)
        if (loser_of(rounds, witness, &witness->rows[i]) != NULL)
            return true;
    for (uint32_t i = 0; witness != NULL && i < witness->live_count; i++)
        if (is_unknown(rounds, &witness->live[i]))
            return true;
    return false;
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
    if (rounds->ahead_proposals >= PROPOSALS_MAX)
        return;
    struct change *change = memory_new(sizeof *change);
    *change = (struct change){.proposal.done = was_decided, .rounds = rounds};
    rounds->ahead_proposals++;
    proposal_start(rounds->broker, command, PROPOSAL_MS, &change->proposal);
}

/* An old disk may have passed every election. False: the catalog knows of the loss. */
static bool setback_declare(struct rounds *rounds, const struct catalog_topic *topic, int32_t index,
                            int32_t lost_epoch)
{
    const struct catalog *catalog = rounds->broker->catalog;
    if ((uint32_t)index >= topic->partition_count ||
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
    char text[sizeof(struct ahead_note) + NOTE_SHORT_BYTES];
    int64_t end = accepted_end(rounds, base, row);
    struct ahead_note ahead = {.partition = row->partition,
                               .end_offset = end >= 0 ? end : row->end_offset};
    (void)snprintf(ahead.topic, sizeof ahead.topic, "%s", topic->name);
    memcpy(ahead.checkpoint, base->name.text, sizeof ahead.checkpoint);
    (void)note_write(&ahead, text, sizeof text);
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
    loss_name(topic, row->partition, ret_gone->name);
    (void)snprintf(detail, sizeof detail,
                   "end_offset=%lld checkpoint=%s lost=\"records that only this checkpoint has "
                   "now\" do=\"see AFTER A DISASTER in topicfs-cluster(7)\"",
                   (long long)row->end_offset, base->name.text);
    if (reporter != NULL)
        reporter->report(reporter, REPORT_WARNING, "backup_ahead", topic->name, row->partition,
                         detail);
}

/* No checkpoint is written while an accepted loss names none, so `base` is from before the loss.
 * True: a note is getting its name. */
static bool accepted_notes_advance(struct rounds *rounds, const struct checkpoint *base)
{
    bool waits = false;
    for (uint32_t i = 0; base != NULL && i < base->row_count; i++) {
        struct catalog_note place = accepted_place(&base->rows[i]);
        const char *present = catalog_note_find(rounds->broker->catalog, place);
        struct accepted_note note;
        char text[NOTE_SHORT_BYTES];
        if (note_read(present, &note) != NOTE_FOUND ||
            strcmp(note.checkpoint, base->name.text) == 0)
            continue;
        bool is_new = strcmp(note.checkpoint, ACCEPTED_UNNAMED) == 0;
        if (!is_new &&
            catalog_note_find(rounds->broker->catalog, catalog_cluster_note(NOTE_AHEAD)) != NULL)
            continue;
        memcpy(note.checkpoint, base->name.text, sizeof note.checkpoint);
        struct catalog_command command = catalog_note_command(
            place, -1, present, is_new ? note_write(&note, text, sizeof text) : NULL);
        propose(rounds, &command);
        waits |= is_new;
    }
    if (waits)
        round_note(&rounds->round, ERROR_REQUEST_TIMED_OUT, "an accepted loss is being noted");
    return waits;
}

struct losses_found {
    size_t count;
    bool is_noted, waits;
    const struct checkpoint *saved; /* These three name the loss for `.health`. */
    const struct catalog_topic *topic;
    const struct checkpoint_row *row;
};

static void losses_find(struct rounds *rounds, const struct checkpoint *saved,
                        struct losses_found *found)
{
    for (uint32_t i = 0; saved != NULL && i < saved->row_count; i++) {
        const struct checkpoint_row *row = &saved->rows[i];
        const struct catalog_topic *topic = loser_of(rounds, saved, row);
        if (topic == NULL)
            continue;
        found->count++;
        found->is_noted |= losses_ahead_names(rounds->broker->catalog, saved->name.text);
        found->waits |= setback_declare(rounds, topic, row->partition, row->last_epoch);
        /* A user's topic says more than an internal one. */
        if ((found->topic == NULL || found->topic->name[0] == '_') &&
            !is_given_up(rounds, saved, topic, row)) {
            found->saved = saved;
            found->topic = topic;
            found->row = row;
        }
    }
}

static void losses_keep(const struct rounds *rounds, const struct checkpoint *saved,
                        struct checkpoint *next)
{
    for (uint32_t i = 0; saved != NULL && i < saved->row_count; i++) {
        const struct catalog_topic *topic = loser_of(rounds, saved, &saved->rows[i]);
        if (topic != NULL)
            loss_keep(rounds, saved, topic, &saved->rows[i], &next->gone[next->gone_count++]);
    }
}

enum error ahead_fill(struct rounds *rounds, const struct checkpoint *base, struct checkpoint *next)
{
    const struct checkpoint *witness = rounds->round.witness;
    uint32_t topic_count = witness == NULL ? 0 : witness->live_count;
    struct losses_found found = {.waits = accepted_notes_advance(rounds, base)};
    losses_find(rounds, base, &found);
    losses_find(rounds, witness, &found);
    bool notes = found.topic != NULL && !found.is_noted;
    if (notes)
        loss_note(rounds, found.saved, found.topic, found.row);
    if (notes || found.waits)
        return ERROR_INTERRUPTED;
    if (found.count + topic_count == 0)
        return ERROR_NONE;
    struct checkpoint_gone *gone =
        memory_resize(next->gone, (next->gone_count + found.count + topic_count) * sizeof *gone);
    if (gone == NULL)
        return ERROR_OUT_OF_MEMORY;
    next->gone = gone;
    losses_keep(rounds, base, next);
    losses_keep(rounds, witness, next);
    for (uint32_t i = 0; i < topic_count; i++)
        if (is_unknown(rounds, &witness->live[i]))
            gone_add(rounds, witness, &witness->live[i], next);
    return ERROR_NONE;
}
