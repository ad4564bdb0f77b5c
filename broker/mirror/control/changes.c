/* SPDX-License-Identifier: Apache-2.0 */
/* A job's proposals. They all travel at once, so a thousand cost few syncs. */
#include "base/memory.h"
#include "handle/proposal.h"
#include "mirror/control/job.h"

enum { PROPOSAL_MS = 30000, OPENED_NOTE_BYTES = 128 << 10 };

struct change {
    struct proposal proposal;
    struct mirror_job *job;
    enum error *ret_error;
    uint32_t new_partitions;
};

static void change_ended(struct proposal *proposal)
{
    struct change *change = container_of(proposal, struct change, proposal);
    if (*change->ret_error == ERROR_NONE)
        *change->ret_error = proposal->outcome.error;
    change->job->broker->partitions_pending -= change->new_partitions;
    if (--change->job->proposals == 0)
        procedure_resume(&change->job->procedure);
    memory_free(change);
}

void mirror_change(struct mirror_job *job, const struct catalog_command *command,
                   enum error *ret_error)
{
    struct change *change = memory_new(sizeof *change);
    if (ret_error == NULL)
        ret_error = &job->change_error;
    *change = (struct change){.proposal.done = change_ended,
                              .job = job,
                              .ret_error = ret_error,
                              .new_partitions = command->assignment_count};
    job->broker->partitions_pending += change->new_partitions;
    job->proposals++;
    proposal_start(job->broker, command, PROPOSAL_MS, &change->proposal);
}

bool mirror_changes_await(struct mirror_job *job)
{
    if (job->proposals > 0)
        (void)operation_await(&job->procedure, NULL, NULL);
    return mirror_job_check(job);
}

void mirror_change_note(struct mirror_job *job, struct catalog_note note, const char *value)
{
    const char *present = catalog_note_find(job->broker->catalog, note);
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    if (!slice_equals(slice_of(present), slice_of(value)))
        mirror_change(job, &command, NULL);
}

void mirror_change_topic(struct mirror_job *job, const struct uuid *id,
                         const struct mirrored_topic *topic)
{
    char text[MIRRORED_NOTE_BYTES];
    mirrored_topic_write(topic, text);
    mirror_change_note(job, mirrored_note(id, -1), text);
}

void mirror_change_definition(struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES];
    struct text text = {0};
    mirror_definition_write(&job->definition, &text);
    if (text.failed) {
        job->change_error = ERROR_OUT_OF_MEMORY;
        text_done(&text);
        return;
    }
    struct catalog_command command = catalog_note_command(
        mirror_note(NOTE_MIRROR, job->definition.name, kind), -1, job->note, text.bytes);
    mirror_change(job, &command, NULL);
    memory_free(job->note);
    job->note = text.bytes;
}

/* ---- the names of switched topics: the notes opened0.NAME, opened1.NAME... hold ",a,b,". A
 * topic that was switched without the source also has an entry "!a". ---- */

enum { OPENED_ENTRY_BYTES = TOPIC_NAME_BYTES_MAX + sizeof "!," };

static struct catalog_note opened_note(const struct mirror_job *job, uint32_t index,
                                       char ret_kind[MIRROR_KIND_BYTES])
{
    char prefix[24];
    (void)snprintf(prefix, sizeof prefix, NOTE_MIRROR_OPENED "%u.", index);
    return mirror_note(prefix, job->definition.name, ret_kind);
}

static const char *opened_names(const struct mirror_job *job, uint32_t index)
{
    char kind[MIRROR_KIND_BYTES];
    return catalog_note_find(job->broker->catalog, opened_note(job, index, kind));
}

static uint32_t opened_count(const struct mirror_job *job)
{
    uint32_t count = 0;
    while (opened_names(job, count) != NULL)
        count++;
    return count;
}

static const char *entry_text(bool is_forced, const char *topic, char ret_text[OPENED_ENTRY_BYTES])
{
    struct opened_entry entry = {.is_forced = is_forced};
    (void)snprintf(entry.topic, sizeof entry.topic, "%s", topic);
    return note_write(&entry, ret_text, OPENED_ENTRY_BYTES);
}

/* It searches the text, because it runs for each switched topic in each turn. */
static bool has_entry(const struct mirror_job *job, bool is_forced, const char *topic)
{
    char wanted[1 + OPENED_ENTRY_BYTES] = ",";
    const char *names;
    (void)entry_text(is_forced, topic, wanted + 1);
    for (uint32_t i = 0; (names = opened_names(job, i)) != NULL; i++)
        if (strstr(names, wanted) != NULL)
            return true;
    return false;
}

bool mirror_opened_has(const struct mirror_job *job, const char *topic, bool *ret_is_forced)
{
    *ret_is_forced = has_entry(job, true, topic);
    return has_entry(job, false, topic);
}

/* Names that do not fit into one note are left to the routine's next turn. */
void mirror_opened_update(struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES], text[OPENED_ENTRY_BYTES];
    struct text added = {0}, all = {0};
    struct mirrored_topic note;
    for (const struct catalog_topic *topic = NULL;
         added.size < OPENED_NOTE_BYTES && (topic = mirror_job_topic_next(job, topic, &note));) {
        if (note.is_switched && !has_entry(job, false, topic->name))
            text_add(&added, "%s", entry_text(false, topic->name, text));
        if (note.is_switched && note.is_forced && !has_entry(job, true, topic->name))
            text_add(&added, "%s", entry_text(true, topic->name, text));
    }
    uint32_t index = opened_count(job);
    bool appends = index > 0 && strlen(opened_names(job, index - 1)) < OPENED_NOTE_BYTES;
    index -= appends;
    if (added.size > 0)
        text_add(&all, "%s%s", appends ? opened_names(job, index) : ",", added.bytes);
    if (added.failed || all.failed)
        job->change_error = ERROR_OUT_OF_MEMORY;
    else if (added.size > 0)
        mirror_change_note(job, opened_note(job, index, kind), all.bytes);
    text_done(&added);
    text_done(&all);
}

void mirror_opened_prune(struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES], text[OPENED_ENTRY_BYTES];
    struct opened_entry entry;
    struct mirrored_topic note;
    const char *names;
    for (uint32_t i = 0; (names = opened_names(job, i)) != NULL; i++) {
        if (note_read(names, &entry) == NOTE_MALFORMED)
            continue;
        struct text kept = {0};
        text_add(&kept, ",");
        for (struct slice rest = slice_of(names); note_next(&rest, &entry) == NOTE_FOUND;)
            if (mirror_own_topic(job, entry.topic, &note) == NULL || note.is_switched)
                text_add(&kept, "%s", note_write(&entry, text, sizeof text));
        if (kept.failed)
            job->change_error = ERROR_OUT_OF_MEMORY;
        else
            mirror_change_note(job, opened_note(job, i, kind), kept.bytes);
        text_done(&kept);
    }
}

void mirror_opened_remove(struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES];
    for (uint32_t i = opened_count(job); i-- > 0 && job->change_error == ERROR_NONE;)
        mirror_change_note(job, opened_note(job, i, kind), NULL);
}
