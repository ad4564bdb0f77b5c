/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a drill from a failover. If the source kept running through a switch without it, it was not
 * lost, and its applications may still use it.
 *
 * The evidence is the source's uptime, which a restart destroys. So each side stores the time of
 * the switch in the topic's note `drill` as soon as it has seen that evidence: the standby when it
 * next reaches the source, and the source when it is ordered to go back. */
#include "mirror/control/job.h"

static struct catalog_note note_of(const struct uuid *topic_id)
{
    return (struct catalog_note){NOTE_DRILL, *topic_id, -1};
}

bool mirror_drill_is_noted(const struct catalog *catalog, const struct uuid *topic_id,
                           int64_t switched_ms)
{
    struct drill_note note;
    enum note_status status = note_find(catalog, note_of(topic_id), &note);
    return status == NOTE_MALFORMED || (status == NOTE_FOUND && note.switched_ms == switched_ms);
}

static void drill_note(struct mirror_job *job, const struct uuid *topic_id, int64_t switched_ms)
{
    char text[NOTE_SHORT_BYTES];
    struct drill_note note = {switched_ms};
    mirror_change_note(job, note_of(topic_id), note_write(&note, text, sizeof text));
}

void mirror_drills_note_own(struct mirror_job *job)
{
    int64_t started_ms = job->discovery.found.source_started_ms;
    struct mirrored_topic note;
    if (started_ms == 0)
        return;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (note.is_switched && note.is_forced && started_ms < note.switched_ms)
            drill_note(job, &own->id, note.switched_ms);
}

bool mirror_drill_note_theirs(struct mirror_job *job, const struct found_topic *found,
                              const struct topic_origin *own)
{
    const struct topic_origin *theirs = &found->origin;
    if (!mirror_is_successor(found, own) || !theirs->is_forced)
        return false;
    if (mirror_wall_ms(job->control) - mirror_uptime_ms(job->control) < theirs->switched_ms) {
        drill_note(job, &own->id, theirs->switched_ms);
        return true;
    }
    return theirs->is_drill ||
           mirror_drill_is_noted(job->broker->catalog, &own->id, theirs->switched_ms);
}
