/* SPDX-License-Identifier: Apache-2.0 */
/* Makes, adopts, grows and configures the local topics as a discovery has found. */
#include "catalog/fork_note.h"
#include "handle/cluster/memory_room.h"
#include "handle/topics/topic_creation.h"
#include "mirror/control/job.h"

static void refuse(struct mirror_job *job, struct found_topic *found, enum error error,
                   struct slice reason)
{
    if (slice_is_null(reason))
        reason = slice_of(error_text(error));
    found->problem =
        mirror_findings_text(&job->discovery.found, "this cluster cannot %s it: %.*s",
                             found->verdict == FOUND_NEW ? "make" : "change", SLICE_PRINT(reason));
    found->is_passing = error != ERROR_INVALID_TOPIC && error != ERROR_QUOTA_EXCEEDED &&
                        error != ERROR_MEMORY_LIMIT;
    if (found->verdict != FOUND_COPIED)
        found->verdict = FOUND_SKIPPED;
}

/* Later discoveries add the partitions that one command cannot hold. */
static uint32_t one_command_of(uint32_t partitions)
{
    return partitions < TOPIC_PARTITIONS_MAX ? partitions : TOPIC_PARTITIONS_MAX;
}

/* The note keeps the time of the source's own switch. The local switch gets a later one, even if
 * the clocks of the two clusters differ. */
static struct mirrored_topic note_of(const struct mirror_job *job, const struct found_topic *found)
{
    const struct topic_origin *origin = &found->origin;
    struct mirrored_topic note = {.source_id = found->source_id,
                                  .first_id = uuid_is_zero(&origin->first_id) ? origin->source_id
                                                                              : origin->first_id,
                                  .turn = 1,
                                  .switched_ms = origin->switched_ms};
    memcpy(note.mirror, job->definition.name, sizeof note.mirror);
    return note;
}

static void topic_make(struct mirror_job *job, struct found_topic *found, struct arena *arena)
{
    struct broker *broker = job->broker;
    char note[MIRRORED_NOTE_BYTES];
    struct slice reason;
    struct topic_creation plan = {.name = slice_of(found->name),
                                  .partition_count =
                                      (int32_t)one_command_of(found->partition_count),
                                  .replication_factor = -1};
    enum error error = topic_creation_plan(broker, arena, &plan, &reason);
    if (error != ERROR_NONE) {
        refuse(job, found, error, reason);
        return;
    }
    bool keeps_id = !uuid_is_zero(&found->source_id) &&
                    catalog_held_find_id(broker->catalog, &found->source_id) == NULL;
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = plan.name,
                                      .topic_id = keeps_id ? found->source_id
                                                           : uuid_random(broker->executor),
                                      .assignments = plan.assignments,
                                      .assignment_count = plan.assignment_count,
                                      .pairs = found->settings,
                                      .pair_count = found->setting_count};
    struct mirrored_topic first = note_of(job, found);
    mirrored_topic_write(&first, note);
    catalog_command_mirrors(&command, note);
    mirror_change(job, &command, &found->change_error);
}

/* A new turn voids the partitions' notes. But no comparison would find again that a copy has missed
 * records in the past, so such a partition stops. */
static void remarks_carry(struct mirror_job *job, const struct catalog_topic *local, uint32_t turn)
{
    char text[MIRRORED_NOTE_BYTES];
    for (int32_t i = 0; i < (int32_t)local->partition_count; i++) {
        struct mirrored_partition copy = mirrored_partition_of(job->broker->catalog, &local->id, i);
        if (copy.state != MIRRORED_COPYING || copy.remark[0] == '\0')
            continue;
        copy.state = MIRRORED_STOPPED;
        mirrored_partition_write(&copy, turn, text);
        mirror_change_note(job, mirrored_note(&local->id, i), text);
    }
}

static void forks_note(struct mirror_job *job, const struct found_topic *found,
                       const struct catalog_topic *local, uint32_t turn)
{
    struct topic_origin own = mirror_origin_of(job->broker->catalog, local);
    struct fork_note fork = {.turn = turn, .adopted_ms = mirror_wall_ms(job->control)};
    char text[FORK_NOTE_BYTES];
    for (int32_t i = 0; i < (int32_t)local->partition_count; i++) {
        fork.offset = mirror_fork_offset(job, found, &own, i);
        mirror_change_note(job, fork_note_place(&local->id, i),
                           fork.offset < 0 ? NULL : fork_note_write(&fork, text));
    }
}

static void topic_adopt(struct mirror_job *job, struct found_topic *found,
                        const struct catalog_topic *local)
{
    const struct catalog *catalog = job->broker->catalog;
    struct catalog_note place = mirrored_note(&local->id, -1);
    struct mirrored_topic former = {.turn = 1}; /* Only a new topic has the first turn. */
    struct mirrored_topic note = note_of(job, found);
    char text[MIRRORED_NOTE_BYTES];
    (void)mirrored_topic_find(catalog, &local->id, &former);
    note.turn = former.turn + 1;
    if (note.switched_ms < former.switched_ms)
        note.switched_ms = former.switched_ms;
    if (found->partition_count < local->partition_count)
        note.source_partitions = found->partition_count;
    forks_note(job, found, local, note.turn);
    remarks_carry(job, local, note.turn);
    mirrored_topic_write(&note, text);
    struct catalog_command command =
        catalog_note_command(place, -1, catalog_note_find(catalog, place), text);
    mirror_change(job, &command, &found->change_error);
}

static void topic_grow(struct mirror_job *job, struct found_topic *found,
                       const struct catalog_topic *local, struct arena *arena)
{
    struct slice reason = SLICE_NULL;
    struct catalog_partition first;
    struct catalog_command command = {
        .kind = CATALOG_PARTITIONS_ADD,
        .topic_id = local->id,
        .expected_count = local->partition_count,
        .assignment_count = one_command_of(found->partition_count - local->partition_count)};
    (void)catalog_partition_find(job->broker->catalog, local, 0, &first);
    enum error error = topic_quota_check(job->broker, arena, command.assignment_count, &reason);
    if (error == ERROR_NONE)
        error = topic_place_partitions(job->broker, arena, local, command.assignment_count,
                                       first.replica_count - first.removing_count,
                                       &command.assignments, &reason);
    if (error == ERROR_NONE)
        error = room_check(job->broker, &command, arena, &reason);
    if (error == ERROR_NONE)
        mirror_change(job, &command, &found->change_error);
    else
        refuse(job, found, error, reason);
}

static void topic_follow(struct mirror_job *job, struct found_topic *found,
                         const struct catalog_topic *local, struct arena *arena)
{
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_TOPIC,
                                      .resource_name = slice_of(found->name),
                                      .pairs = found->settings,
                                      .pair_count = found->setting_count};
    if (found->partition_count > local->partition_count)
        topic_grow(job, found, local, arena);
    if (found->setting_count > 0 && !found->holds_settings)
        mirror_change(job, &command, &found->change_error);
}

void mirror_topics_propose(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (uint32_t i = 0; i < findings->count; i++) {
        struct found_topic *found = &findings->topics[i];
        const struct catalog_topic *local =
            catalog_topic_find(job->broker->catalog, slice_of(found->name));
        bool is_checked = found->verdict == FOUND_ADOPTED;
        mirror_verdict_find(job, found); /* The local topic may be another by now. */
        if (found->verdict == FOUND_NEW)
            topic_make(job, found, &arena);
        else if (found->verdict == FOUND_ADOPTED && is_checked)
            topic_adopt(job, found, local);
        else if (found->verdict == FOUND_ADOPTED) /* It has not been checked for writes. */
            found->change_error = ERROR_INVALID_UPDATE_VERSION;
        else if (found->verdict == FOUND_COPIED)
            topic_follow(job, found, local, &arena);
        arena_reset(&arena);
    }
    arena_done(&arena);
}

void mirror_topics_note_failures(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++) {
        struct found_topic *found = &findings->topics[i];
        if (found->change_error != ERROR_NONE)
            refuse(job, found, found->change_error, SLICE_NULL);
    }
}

bool mirror_topics_apply_await(struct mirror_job *job)
{
    mirror_topics_propose(job);
    if (!mirror_changes_await(job))
        return false;
    mirror_topics_note_failures(job);
    return true;
}
