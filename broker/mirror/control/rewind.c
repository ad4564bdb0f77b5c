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

static const char *delay_reason(const struct mirror_job *job, const struct mirror_place *place,
                                uint64_t round)
{
    if (place->trouble != NULL)
        return place->trouble;
    if (place->round < round)
        return "it waits for its leader";
    return job->definition.bytes_per_second > 0 ? "the mirror's rate slows the comparison down"
                                                : "the comparison is under way";
}

/* Replaces the order's text. Returns whether there is such a partition. */
static bool uncompared_show(struct mirror_job *job, uint64_t round)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    text_done(lines.text);
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        int32_t uncompared = mirror_uncompared_find(job, own);
        for (int32_t i = 0; lost_of(job, own) == NULL && i < (int32_t)own->partition_count; i++) {
            const struct mirror_place *place = mirror_place_of(job->control, &own->id, i);
            if ((!place->is_verified || place->round < round || i == uncompared) &&
                mirrored_partition_of(job->broker->catalog, &own->id, i).state == MIRRORED_COPYING)
                mirror_line(&lines, "%s/%d has not been compared with the source: %s", own->name, i,
                            delay_reason(job, place, round));
        }
    }
    return mirror_lines_end(&lines) > 0;
}

/* A partition that has not been compared with the source might stop right after the order. */
static bool comparisons_await(struct mirror_job *job)
{
    int64_t until_ms = mirror_order_deadline_ms(job, COMPARISON_MS);
    do {
        uint64_t round = mirror_round_want(job->control);
        if (!mirror_job_round_await(job, round))
            return false;
        if (!uncompared_show(job, round))
            return true;
    } while (mirror_now_ms(job->control) < until_ms);
    return mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

static bool remade_topics_stop_await(struct mirror_job *job)
{
    static const struct mirrored_partition stopped = {
        .state = MIRRORED_STOPPED, .remark = "the source has made the topic anew"};
    struct mirrored_topic note;

    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        const struct found_topic *lost = lost_of(job, own);
        if (lost != NULL && lost->partition_count < own->partition_count)
            return mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "topic %s cannot rewind: %s",
                                       own->name, lost->problem);
    }
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        for (int32_t i = 0; lost_of(job, own) != NULL && i < (int32_t)own->partition_count; i++) {
            mirror_order_store(job);
            partition_set(job, own, i, note.turn, &stopped);
        }
    }
    return mirror_order_changes_await(job);
}

static bool ids_replace_await(struct mirror_job *job)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        if (lost_of(job, own) == NULL)
            continue;
        note.source_id = lost_of(job, own)->source_id;
        note.first_id = UUID_ZERO;
        note.source_partitions = 0;
        mirror_change_topic(job, &own->id, &note);
    }
    return mirror_order_changes_await(job);
}

static bool partitions_rewind_await(struct mirror_job *job)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_MANY);
    struct mirrored_topic note;
    text_done(lines.text);
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        const char *policy =
            config_topic_value(job->broker->config, own->config, "cleanup.policy", NULL);
        bool is_cut = false, skips_bucket = doubts_accept(&job->order->doubts, "records");
        if (lost_of(job, own) != NULL)
            mirror_verdict_find(job, lost_of(job, own));
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            struct mirrored_partition copy =
                mirrored_partition_of(job->broker->catalog, &own->id, i);
            if (copy.state == MIRRORED_COPYING && copy.remark[0] == '\0' &&
                mirror_missed_of(job->broker->catalog, &own->id, i).compacted_ms == 0)
                continue;
            copy.state = MIRRORED_REWINDING;
            if (skips_bucket)
                (void)snprintf(copy.remark, sizeof copy.remark, MIRROR_REWIND_WITHOUT_BUCKET);
            mirror_order_store(job);
            if (!is_cut)
                mirror_change_note(job, (struct catalog_note){NOTE_OFFSETS, own->id, -1},
                                   OFFSETS_REWOUND);
            is_cut = true;
            partition_set(job, own, i, note.turn, &copy);
            mirror_line(&lines, "%s/%d: the records from offset %" PRId64 " go to set-aside%s%s",
                        own->name, i, copy.offset,
                        strcmp(copy.remark, MIRROR_REWIND_WITHOUT_BUCKET) == 0
                            ? "; " MIRROR_REWIND_WITHOUT_BUCKET
                            : "",
                        strstr(policy, "compact") != NULL
                            ? "; a compacted partition is copied anew from its start"
                            : "");
        }
    }
    if (mirror_lines_end(&lines) == 0)
        mirror_line(&lines, "no partition of these topics is stopped");
    return mirror_order_changes_await(job);
}

/* Finds the first chosen partition that is stopped or rewinding. NULL: there is none. */
static const struct catalog_topic *unfinished_find(struct mirror_job *job, int32_t *ret_index,
                                                   struct mirrored_partition *ret_copy)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = chosen_next(job, own, &note));) {
        for (*ret_index = 0; *ret_index < (int32_t)own->partition_count; ++*ret_index) {
            *ret_copy = mirrored_partition_of(job->broker->catalog, &own->id, *ret_index);
            if (ret_copy->state == MIRRORED_STOPPED || ret_copy->state == MIRRORED_REWINDING)
                return own;
        }
    }
    return NULL;
}

static bool leaders_await(struct mirror_job *job)
{
    int64_t until_ms = mirror_order_deadline_ms(job, REWIND_MIN_MS);
    job->order->is_storing = false; /* A newer order may interrupt the wait. */
    do {
        struct mirrored_partition copy;
        int32_t index;
        const struct catalog_topic *own = unfinished_find(job, &index, &copy);
        if (own == NULL)
            return true;
        if (copy.state == MIRRORED_STOPPED)
            return mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "%s/%d has stopped again: %s",
                                       own->name, index, copy.remark);
        const char *trouble = mirror_place_of(job->control, &own->id, index)->trouble;
        if (mirror_now_ms(job->control) >= until_ms)
            return mirror_order_refuse(
                job, ERROR_REQUEST_TIMED_OUT, "the order stands, but %s/%d has not rewound yet: %s",
                own->name, index, trouble != NULL ? trouble : "it waits for its replicas");
    } while (mirror_job_tick_await(job));
    return false;
}

bool mirror_rewind_await(struct mirror_job *job)
{
    if (job->order->topics[0] == '\0')
        return mirror_order_refuse(job, ERROR_INVALID_REQUEST,
                                   "name the topics to rewind, or * for all");
    if (job->definition.is_paused || job->definition.is_switched)
        return mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                                   "only a mirror that is copying can rewind, and this one is %s",
                                   mirror_definition_state(&job->definition));
    if (!mirror_order_connect_await(job) || !mirror_discovery_await(job, 0) ||
        !mirror_order_check_source(job) || !mirror_order_check_patterns(job))
        return false;
    return comparisons_await(job) && remade_topics_stop_await(job) && ids_replace_await(job) &&
           partitions_rewind_await(job) && leaders_await(job);
}
