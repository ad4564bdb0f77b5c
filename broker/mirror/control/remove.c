/* SPDX-License-Identifier: Apache-2.0 */
/* The order that forgets a mirror. Nothing reports late writes afterwards, so it looks once more.
 */
#include "mirror/control/order.h"

/* The note stays, but a later mirror of the same name must not take the topic for its own. So it
 * names "-" and the source's id. A closed topic in the trash is switched, so that it is an ordinary
 * one if it is restored. */
static void topic_release(struct mirror_job *job, const struct catalog_topic *topic)
{
    struct mirrored_topic note;
    if (!mirrored_topic_find(job->broker->catalog, &topic->id, &note) ||
        strcmp(note.mirror, job->definition.name) != 0)
        return;
    if (!note.is_switched)
        mirror_switch_mark(job, topic, true, &note);
    (void)snprintf(note.mirror, sizeof note.mirror, "-%.63s", job->definition.cluster_id);
    mirror_change_topic(job, &topic->id, &note);
}

static bool check_topics_are_open(struct mirror_job *job)
{
    struct mirror_lines closed = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (!mirror_topic_is_open(job->broker->catalog, own))
            mirror_line(&closed, "topic %s is still a read-only mirror", own->name);
    if (mirror_lines_end(&closed) == 0)
        return true;
    text_add(closed.text, "first switch the mirror, or pause it and delete these topics\n");
    return mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

bool mirror_remove_await(struct mirror_job *job)
{
    struct mirror_lines left =
        mirror_lines_to(&job->order->text, "unresolved: ", MIRROR_LINES_MANY);
    struct mirror_summary summary;
    char kind[MIRROR_KIND_BYTES];
    if (!check_topics_are_open(job))
        return false;
    /* A source that was shut down must not make the order wait. */
    if (mirror_has_planned_switch(job) && job->source_failure.code == ERROR_NONE) {
        if (!mirror_discovery_await(job, 0))
            return false;
        job->has_looked = true;
        if (job->source_failure.code == ERROR_NONE && !mirror_late_count_await(job))
            return false;
    }
    mirror_doubts_of_removal(job, &job->order->doubts);
    if (!mirror_order_check_doubts(job))
        return false;
    mirror_status_measure(job, &summary, &left, &left);
    (void)mirror_late_is_unchecked(job, &left);
    (void)mirror_lines_end(&left);

    mirror_order_store(job);
    catalog_for_held(topic, job->broker->catalog)
        topic_release(job, topic);
    if (!mirror_order_changes_await(job))
        return false;
    mirror_change_note(job, mirror_note(NOTE_CONTACT, job->definition.name, kind), NULL);
    mirror_opened_remove(job);
    if (job->change_error == ERROR_NONE)
        mirror_change_note(job, mirror_note(NOTE_MIRROR, job->definition.name, kind), NULL);
    return mirror_order_changes_await(job);
}
