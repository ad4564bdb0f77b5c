/* SPDX-License-Identifier: Apache-2.0 */
/* Lets stopped partitions go on. Their leaders set aside the records that the source lacks.
 *
 * A topic that the source has made anew takes three steps: all its partitions stop at offset 0,
 * its note gets the new id, and they rewind. So no crash leaves old records under the new id. */
#include "mirror/control/order.h"
#include "mirror/missed.h"

#include <inttypes.h>

enum { COMPARISON_MS = 15000, REWIND_MIN_MS = 30000 };

static void partition_set(struct mirror_job *job, const struct catalog_topic *topic, int32_t index,
                          uint32_t turn, const struct mirrored_partition *partition)
{
    char text[MIRRORED_NOTE_BYTES];
    mirrored_partition_write(partition, turn, text);
    mirror_change_note(job, mirrored_note(&topic->id, index), text);
}

/* The chosen topics that are not switched. */
static const struct catalog_topic *
chosen_next(struct mirror_job *job, const struct catalog_topic *own, struct mirrored_topic *note)
{
    do
        own = mirror_job_topic_next(job, own, note);
    while (own != NULL && (note->is_switched || !mirror_order_chooses(job, own->name)));
    return own;
}

/* NULL: the source has the topic that was copied. */
static struct found_topic *lost_of(struct mirror_job *job, const struct catalog_topic *topic)
{
    struct found_topic *found = mirror_found(&job->discovery.found, slice_of(topic->name));
    return found != NULL && found->verdict == FOUND_LOST ? found : NULL;
}

static void rewinds_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirrored_topic note;
    int64_t now_ms = mirror_now_ms(job->control);
    if (mirror_order_failed(job, job->change_error))
        return;
    order->is_storing = false;
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            const char *trouble = mirror_place_of(job->control, &own->id, i)->trouble;
            struct mirrored_partition copy =
                mirrored_partition_of(job->broker->catalog, &own->id, i);
            if (copy.state == MIRRORED_STOPPED)
                mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "%s/%d has stopped again: %s",
                                    own->name, i, copy.remark);
            else if (copy.state != MIRRORED_REWINDING)
                continue;
            else if (now_ms >= order->until_ms && now_ms >= order->deadline_ms)
                mirror_order_refuse(job, ERROR_REQUEST_TIMED_OUT,
                                    "the order stands, but %s/%d has not rewound yet: %s",
                                    own->name, i,
                                    trouble != NULL ? trouble : "it waits for its replicas");
            return;
        }
    }
    job->step = mirror_order_finish;
}

static void partitions_rewind(struct mirror_job *job)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_MANY);
    struct mirrored_topic note;
    if (mirror_order_failed(job, job->change_error))
        return;
    text_done(lines.text);
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        const char *policy =
            config_topic_value(job->broker->config, own->config, "cleanup.policy", NULL);
        bool is_cut = false;
        if (lost_of(job, own) != NULL)
            mirror_verdict_find(job, lost_of(job, own));
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            struct mirrored_partition copy =
                mirrored_partition_of(job->broker->catalog, &own->id, i);
            if (copy.state == MIRRORED_COPYING && copy.remark[0] == '\0' &&
                mirror_missed_of(job->broker->catalog, &own->id, i).compacted_ms == 0)
                continue;
            copy.state = MIRRORED_REWINDING;
            mirror_order_store(job);
            if (!is_cut)
                mirror_change_note(job, (struct catalog_note){NOTE_OFFSETS, own->id, -1},
                                   OFFSETS_REWOUND);
            is_cut = true;
            partition_set(job, own, i, note.turn, &copy);
            mirror_line(&lines, "%s/%d: the records from offset %" PRId64 " go to set-aside%s",
                        own->name, i, copy.offset,
                        strstr(policy, "compact") != NULL
                            ? "; a compacted partition is copied anew from its start"
                            : "");
        }
    }
    if (mirror_lines_end(&lines) == 0)
        mirror_line(&lines, "no partition of these topics is stopped");
    job->order->until_ms = mirror_now_ms(job->control) + REWIND_MIN_MS;
    job->step = rewinds_await;
}

static void ids_replace(struct mirror_job *job)
{
    struct mirrored_topic note;
    if (mirror_order_failed(job, job->change_error))
        return;
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        if (lost_of(job, own) == NULL)
            continue;
        note.source_id = lost_of(job, own)->source_id;
        note.first_id = UUID_ZERO;
        note.source_partitions = 0;
        mirror_change_topic(job, &own->id, &note);
    }
    job->step = partitions_rewind;
}

static void remade_topics_stop(struct mirror_job *job)
{
    static const struct mirrored_partition stopped = {
        .state = MIRRORED_STOPPED, .remark = "the source has made the topic anew"};
    struct mirrored_topic note;

    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        const struct found_topic *lost = lost_of(job, own);
        if (lost != NULL && lost->partition_count < own->partition_count) {
            mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "topic %s cannot rewind: %s",
                                own->name, lost->problem);
            return;
        }
    }
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        for (int32_t i = 0; lost_of(job, own) != NULL && i < (int32_t)own->partition_count; i++) {
            mirror_order_store(job);
            partition_set(job, own, i, note.turn, &stopped);
        }
    }
    job->step = ids_replace;
}

static const char *delay_reason(const struct mirror_job *job, const struct mirror_place *place)
{
    if (place->trouble != NULL)
        return place->trouble;
    if (place->round < job->order->round)
        return "it waits for its leader";
    return job->definition.bytes_per_second > 0 ? "the mirror's rate slows the comparison down"
                                                : "the comparison is under way";
}

/* A partition that has not been compared with the source might stop right after the order. */
static void comparisons_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirror_lines lines = mirror_lines_to(&order->text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    if (job->control->rounds.ended < order->round)
        return;
    text_done(lines.text);
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        int32_t uncompared = mirror_uncompared_find(job, own);
        for (int32_t i = 0; lost_of(job, own) == NULL && i < (int32_t)own->partition_count; i++) {
            const struct mirror_place *place = mirror_place_of(job->control, &own->id, i);
            if ((!place->is_verified || place->round < order->round || i == uncompared) &&
                mirrored_partition_of(job->broker->catalog, &own->id, i).state == MIRRORED_COPYING)
                mirror_line(&lines, "%s/%d has not been compared with the source: %s", own->name, i,
                            delay_reason(job, place));
        }
    }
    if (mirror_lines_end(&lines) == 0)
        job->step = remade_topics_stop;
    else if (mirror_now_ms(job->control) < order->until_ms ||
             mirror_now_ms(job->control) < order->deadline_ms)
        order->round = mirror_round_want(job->control);
    else
        mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

static void source_judge(struct mirror_job *job)
{
    if (mirror_order_lacks_source(job) || !mirror_order_check_patterns(job))
        return;
    job->order->round = mirror_round_want(job->control);
    job->order->until_ms = mirror_now_ms(job->control) + COMPARISON_MS;
    job->step = comparisons_await;
}

void mirror_rewind_begin(struct mirror_job *job)
{
    if (job->order->topics[0] == '\0')
        mirror_order_refuse(job, ERROR_INVALID_REQUEST, "name the topics to rewind, or * for all");
    else if (job->definition.is_paused || job->definition.is_switched)
        mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                            "only a mirror that is copying can rewind, and this one is %s",
                            mirror_definition_state(&job->definition));
    else if (mirror_order_discover(job, 0))
        job->step = source_judge;
}
