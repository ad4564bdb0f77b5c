/* SPDX-License-Identifier: Apache-2.0 */
/* The pass before a switch without the source. The stored offsets are safe unless a log was cut
 * since. A group gets the start of the log wherever it has no safe offset in a topic that it reads.
 */
#include "mirror/state/groups.h"

#include "base/report.h"

#include <stdio.h>

enum {
    FIRST_TURN = 1,
    /* A sole replica has a setback after every crash, whether or not it has lost a record. */
    COUNTED_REPLICAS = 2,
    NAMED_MAX = 5,
    NAME_BYTES = 128,
};

/* ---- cuts ---- */

struct offsets_note pass_offsets_note(const struct catalog *catalog,
                                      const struct catalog_topic *topic)
{
    struct catalog_note place = {NOTE_OFFSETS, topic->id, -1};
    struct offsets_note note;
    enum note_status status = note_find(catalog, place, &note);
    if (status == NOTE_ABSENT)
        note.turn = FIRST_TURN;
    else if (status == NOTE_MALFORMED)
        (void)note_read(OFFSETS_REWOUND, &note);
    return note;
}

void pass_offsets_notes_store(struct pass_run *run)
{
    const struct group_work *work = run->work;
    const struct catalog *catalog = run->local->catalog;
    char text[NOTE_SHORT_BYTES];
    for (uint32_t i = 0; i < work->topic_count; i++) {
        const struct catalog_topic *topic =
            catalog_topic_find_id(catalog, &work->topic_ids[i].topic_id);
        if (topic == NULL || pass_setbacks_of(catalog, topic, 1) != work->topics[i].setbacks)
            continue;
        struct offsets_note stored = pass_offsets_note(catalog, topic);
        struct offsets_note note = {work->topic_ids[i].turn,
                                    pass_setbacks_of(catalog, topic, COUNTED_REPLICAS)};
        if (stored.turn != note.turn || stored.setbacks != note.setbacks)
            pass_note(run, (struct catalog_note){NOTE_OFFSETS, topic->id, -1},
                      note_write(&note, text, sizeof text));
    }
}

bool pass_logs_were_cut(const struct pass_run *run)
{
    const struct catalog *catalog = run->local->catalog;
    struct mirrored_topic note;
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name)))
        if (mirrored_topic_find(catalog, &topic->id, &note) && !note.is_switched &&
            strcmp(note.mirror, run->pass->definition->name) == 0 &&
            pass_offsets_note(catalog, topic).setbacks !=
                pass_setbacks_of(catalog, topic, COUNTED_REPLICAS))
            return true;
    return false;
}

/* ---- the groups at the start of a log ---- */

void pass_repeating_add(struct pass_run *run, const struct pass_group *group,
                        const struct mirror_offsets_response_group *answer)
{
    const struct group_work *work = run->work;
    char name[NAME_BYTES];
    for (uint32_t i = 0; i < answer->at_start_count; i++) {
        if ((uint32_t)answer->at_start[i] >= group->copy.offsets_count)
            continue;
        const struct mirror_offsets_request_offset *offset =
            &group->copy.offsets[answer->at_start[i]];
        struct pass_topic *topic = &work->topics[offset->topic];
        const struct pass_log *log = &topic->logs[offset->partition];
        if (log->start == log->end || topic->last_repeating == group)
            continue;
        topic->last_repeating = group;
        if (++topic->repeating_count > NAMED_MAX)
            continue;
        topic->repeating_names =
            arena_format(&run->arena, "%.*s%s%s", SLICE_PRINT(topic->repeating_names),
                         topic->repeating_count > 1 ? ", " : "",
                         report_escape(group->id.data, group->id.size, name, sizeof name));
        if (slice_is_null(topic->repeating_names))
            pass_abort(run, ERROR_OUT_OF_MEMORY);
    }
}

static void repeating_store(struct pass_run *run)
{
    const struct group_work *work = run->work;
    char names[NAMED_MAX * (NAME_BYTES + 2) + 8], text[sizeof names + NOTE_SHORT_BYTES];
    for (uint32_t i = 0; i < work->topic_count; i++) {
        const struct pass_topic *topic = &work->topics[i];
        (void)snprintf(names, sizeof names, "%.*s%s", SLICE_PRINT(topic->repeating_names),
                       topic->repeating_count > NAMED_MAX ? ", ..." : "");
        struct repeated_note note = {topic->repeating_count, slice_of(names)};
        pass_note(run, (struct catalog_note){NOTE_REPEATED, work->topic_ids[i].topic_id, -1},
                  note.count > 0 ? note_write(&note, text, sizeof text) : NULL);
    }
}

/* ---- the pass ---- */

/* The coordinator knows the offsets, and is told only where each log starts. */
static void reader_add(struct pass_run *run, const struct mirror_offsets_response_group *listed)
{
    struct group_work *work = run->work;
    size_t count = 0;
    for (uint32_t i = 0; i < listed->topics_count; i++) {
        if ((uint32_t)listed->topics[i] >= work->topic_count) {
            pass_abort(run, ERROR_MALFORMED);
            return;
        }
        count += work->topics[listed->topics[i]].partition_count;
    }
    struct pass_group *group = &work->groups[work->group_count++];
    group->id = pass_copy(run, listed->group_id);
    group->is_read = true;
    group->copy = (struct mirror_offsets_request_group){
        .group_id = group->id,
        .is_share = listed->is_share,
        .offsets = pass_array(run, &run->arena, count, sizeof *group->copy.offsets)};
    for (uint32_t i = 0; !pass_is_over(run) && i < listed->topics_count; i++)
        for (uint32_t k = 0; k < work->topics[listed->topics[i]].partition_count; k++)
            group->copy.offsets[group->copy.offsets_count++] =
                (struct mirror_offsets_request_offset){.topic = listed->topics[i],
                                                       .partition = (int32_t)k,
                                                       .offset = COPY_UNKNOWN,
                                                       .metadata = SLICE_EMPTY};
}

void pass_gaps_fill_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    size_t count;
    if (!pass_coordinators_ask_await(run, &count) ||
        (work->groups = pass_array(run, &run->arena, count, sizeof *work->groups)) == NULL)
        return;
    list_each(const struct client_request, request, &run->gather.requests, link) {
        const struct mirror_offsets_response *response = request->response;
        if (request->error != ERROR_NONE)
            continue;
        for (uint32_t i = 0; i < response->groups_count; i++)
            reader_add(run, &response->groups[i]);
    }
    if (!pass_offsets_store_await(run, work->mode))
        return;
    repeating_store(run);
    (void)pass_changes_await(run);
}
