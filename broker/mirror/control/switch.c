/* SPDX-License-Identifier: Apache-2.0 */
/* The order that opens the mirror's topics for writing. It begins in mirror_switch_await, and runs
 * in the job's procedure. A newer order or a new controller cancels it, as job.h says. Each await
 * returns false once the order is cancelled or refused. */
#include "base/memory.h"
#include "mirror/control/misses.h"
#include "mirror/control/order.h"

#include <inttypes.h>

enum {
    QUIET_MS = 1500, /* Long enough to notice a producer that writes once a second. */
    ATTEMPT_GAP_MS = 200,
    SEALING_MIN_MS = 20000,
};

/* A planned switch makes attempts until one finds no obstacle, or its time is up. */
struct attempt {
    struct mirror_quiet quiet;
    struct text obstacles;
    bool is_hopeless; /* Waiting does not remove the obstacles. */
};

static bool is_whole(const struct mirror_job *job)
{
    return job->order->topics[0] == '\0';
}

static bool is_chosen(const struct mirror_job *job, const struct found_topic *found)
{
    return (found->verdict == FOUND_NEW || found->verdict == FOUND_COPIED) &&
           mirror_order_chooses(job, found->name);
}

/* Sets order->chosen to the topics that the order names and that are not switched yet. */
bool mirror_switch_choose(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirrored_topic note;
    memory_free(order->chosen);
    order->chosen_count = 0;
    order->chosen =
        memory_allocate_array(catalog_topic_count(job->broker->catalog), sizeof *order->chosen);
    if (order->chosen == NULL)
        return mirror_order_fail(job, ERROR_OUT_OF_MEMORY);
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (!note.is_switched && mirror_order_chooses(job, own->name))
            order->chosen[order->chosen_count++] = own->id;
    return true;
}

/* Counts the chosen topics that are switched already. */
static uint32_t switched_count(const struct mirror_job *job, bool is_forced)
{
    struct mirrored_topic note;
    uint32_t count = 0;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        count +=
            note.is_switched && note.is_forced == is_forced && mirror_order_chooses(job, own->name);
    return count;
}

/* ---- an attempt: these also return false when they have added an obstacle ---- */

static bool source_discover_await(struct mirror_job *job, struct attempt *attempt)
{
    struct mirror_lines lines = mirror_lines_to(&attempt->obstacles, "", MIRROR_LINES_FEW);
    if (!mirror_discovery_await(job, DISCOVER_ALL_SETTINGS))
        return false;
    if (job->source_failure.code == ERROR_NONE)
        return true;
    mirror_line(&lines, "node %d cannot read the source: %s", job->broker->node_id,
                job->source_failure.where);
    mirror_line(&lines, "if the source is lost, --without-source opens the topics as they are");
    return false;
}

/* Checks that the source's ends stand still for a while, and that the copy has reached them. */
static bool quiet_time_await(struct mirror_job *job, struct attempt *attempt)
{
    const struct mirror_order *order = job->order;
    struct mirror_quiet *quiet = &attempt->quiet;
    struct text *obstacles = &attempt->obstacles;
    if (!mirror_ends_await(job, job->source->broker, is_chosen, &quiet->before))
        return false;
    quiet->began_ms = mirror_now_ms(job->control);

    /* The passes begin after the first ends are known, so they find the schema of every record. */
    if (order->chosen_count > 0)
        mirror_job_pass_start(job, MIRROR_PASS_GROUPS, order->chosen, order->chosen_count);
    mirror_job_pass_start(job, MIRROR_PASS_SECURITY, NULL, 0);
    mirror_job_pass_start(job, MIRROR_PASS_SCHEMAS, NULL, 0);
    if (!mirror_job_pause_await(job, QUIET_MS) || !mirror_job_passes_await(job))
        return false;

    quiet->round = mirror_round_want(job->control);
    if (!mirror_ends_await(job, job->source->broker, is_chosen, &quiet->after) ||
        !mirror_job_round_await(job, quiet->round))
        return false;
    bool has_obstacles = mirror_obstacles_of_ends(job, quiet, obstacles);
    /* This pass over the groups may have met a copy that was behind, so its errors do not count. */
    if (order->chosen_count > 0)
        has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, false, obstacles);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SECURITY, true, obstacles);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SCHEMAS, true, obstacles);
    return !has_obstacles;
}

/* Copies the groups' final offsets. The job starts no pass of its own during an order, so no
 * ordinary pass follows this one. */
static bool last_pass_await(struct mirror_job *job, struct attempt *attempt)
{
    if (job->order->chosen_count == 0)
        return true;
    mirror_pass_keep_marks(&job->passes[MIRROR_PASS_GROUPS].pass);
    mirror_job_pass_start(job, MIRROR_PASS_GROUPS, job->order->chosen, job->order->chosen_count);
    return mirror_job_passes_await(job) &&
           !mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, true, &attempt->obstacles);
}

/* A doubt is an obstacle unless the operator has accepted it. */
static bool doubts_check(struct mirror_job *job, struct attempt *attempt)
{
    struct doubts *doubts = &job->order->doubts;
    doubts_done(doubts);
    mirror_doubts_find(job, job->order->topics, doubts);
    doubts_add_all(doubts, &job->miss_doubts);
    attempt->is_hopeless = doubts_refuse(doubts);
    mirror_doubts_of_ends(&attempt->quiet.after, doubts); /* These may end by themselves. */
    if (!doubts_refuse(doubts))
        return true;
    doubts_show(doubts, "--accept ", &attempt->obstacles);
    return false;
}

static bool attempt_await(struct mirror_job *job, struct attempt *attempt)
{
    struct mirror_quiet *quiet = &attempt->quiet;
    struct text *obstacles = &attempt->obstacles;
    if (!source_discover_await(job, attempt) || !mirror_topics_apply_await(job))
        return false;
    job->has_looked = true;
    if (mirror_obstacles_of_topics(job, obstacles, &attempt->is_hopeless))
        return false;
    if (!mirror_order_check_patterns(job) || !mirror_switch_choose(job))
        return false;

    if (!quiet_time_await(job, attempt) || !mirror_misses_compare_await(job, &quiet->after) ||
        !last_pass_await(job, attempt))
        return false;

    /* Nothing may have changed on the source meanwhile. */
    if (!source_discover_await(job, attempt) ||
        !mirror_ends_await(job, job->source->broker, is_chosen, &quiet->after))
        return false;
    if (mirror_obstacles_of_topics(job, obstacles, &attempt->is_hopeless) ||
        mirror_obstacles_of_ends(job, quiet, obstacles) ||
        mirror_obstacles_of_settings(job, obstacles))
        return false;
    if (!mirror_order_has_client(job)) {
        text_add(obstacles, "the order's client has stopped asking\n");
        return false;
    }
    return doubts_check(job, attempt);
}

/* ---- opening the topics ---- */

void mirror_switch_mark(const struct mirror_job *job, const struct catalog_topic *topic,
                        bool is_forced, struct mirrored_topic *note)
{
    int64_t now_ms = mirror_wall_ms(job->control);
    note->is_switched = true;
    note->is_forced = is_forced;
    note->switched_partitions = topic->partition_count;
    note->switched_ms = now_ms > note->switched_ms ? now_ms : note->switched_ms + 1;
}

/* This makes the switch final. The leaders see the marks, and seal their partitions. */
static bool topics_mark_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    const struct catalog *catalog = job->broker->catalog;
    struct mirrored_topic note;
    mirror_order_store(job);
    for (uint32_t i = 0; i < order->chosen_count; i++) {
        const struct catalog_topic *topic = catalog_topic_find_id(catalog, &order->chosen[i]);
        if (topic == NULL || !mirrored_topic_find(catalog, &topic->id, &note) || note.is_switched)
            continue;
        mirror_switch_mark(job, topic, order->body.is_without_source, &note);
        mirror_change_topic(job, &topic->id, &note);
    }
    return mirror_order_changes_await(job);
}

/* Adds a line for each chosen partition that is still closed. False: the order has ended. */
static bool closed_partitions_list(struct mirror_job *job, struct mirror_lines *lines)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        if (!mirror_order_chooses(job, own->name))
            continue;
        /* It has come back from the trash, or a former controller has made it. */
        if (!note.is_switched)
            return mirror_order_fail(job, ERROR_INVALID_UPDATE_VERSION);
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            const char *trouble = mirror_place_of(job->control, &own->id, i)->trouble;
            if (mirrored_is_closed(job->broker->catalog, &own->id, i))
                mirror_line(lines, "%s/%d takes no records yet: %s", own->name, i,
                            trouble != NULL ? trouble : "it waits for its leader and replicas");
        }
    }
    return true;
}

/* Notes the switch in the mirror itself, and waits until each chosen partition takes records. */
static bool partitions_open_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    int64_t until_ms = mirror_order_deadline_ms(job, SEALING_MIN_MS);
    mirror_opened_update(job);
    if (is_whole(job) && !job->definition.is_switched) {
        job->definition.is_switched = true;
        job->definition.is_paused = false;
        mirror_change_definition(job);
    }
    if (!mirror_order_changes_await(job))
        return false;
    order->is_storing = false; /* A newer order may interrupt the wait. */
    do {
        struct mirror_lines closed = mirror_lines_to(&order->text, "", MIRROR_LINES_FEW);
        text_done(&order->text);
        if (!closed_partitions_list(job, &closed))
            return false;
        if (mirror_lines_end(&closed) == 0)
            return true;
        if (mirror_now_ms(job->control) >= until_ms) {
            text_add(&order->text, "the switch is final, and these partitions open by themselves; "
                                   "repeat the order to wait for them\n");
            return mirror_order_end(job, ERROR_REQUEST_TIMED_OUT);
        }
    } while (mirror_job_tick_await(job));
    return false;
}

/* A leader that has lost records since the comparison seals a shorter log. That ends the order. */
static bool sealed_ends_check(struct mirror_job *job, const struct mirror_ends *ends)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_MANY);
    struct mirrored_topic note;
    for (uint32_t i = 0; i < ends->stats.count; i++) {
        const struct client_stat *stat = &ends->stats.each[i];
        const struct catalog_topic *own = mirror_own_topic(job, ends->topics[i]->name, &note);
        if (own == NULL)
            continue;
        int64_t end = mirrored_partition_of(job->broker->catalog, &own->id, stat->index).offset;
        if (end < stat->answer->high_watermark)
            mirror_line(&lines,
                        "%s/%d is switched, but has lost the offsets %" PRId64 " to %" PRId64
                        " meanwhile; the source has them",
                        own->name, stat->index, end, stat->answer->high_watermark - 1);
    }
    return mirror_lines_end(&lines) == 0 || mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

/* ---- the three kinds of switch ---- */

static bool attempts_give_up(struct mirror_job *job)
{
    uint32_t open = switched_count(job, false) + switched_count(job, true);
    if (open > 0) /* A controller may have died in the middle of this order. */
        text_add(&job->order->text, "%u of the chosen topics had switched already\n", open);
    text_add(&job->order->text, "the switch is refused, and the mirror goes on copying\n");
    return mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

static bool planned_switch_await(struct mirror_job *job, struct attempt *attempt)
{
    struct mirror_order *order = job->order;
    if (job->definition.is_paused)
        return mirror_order_refuse(
            job, ERROR_POLICY_VIOLATION,
            "the mirror is paused: start it first, or switch --without-source");
    text_add(&order->text, "comparing the copy with the source\n");
    while (!attempt_await(job, attempt)) {
        if (mirror_job_is_cancelled(job)) /* An order that has ended is cancelled too. */
            return false;
        text_done(&order->text);
        order->text = attempt->obstacles;
        attempt->obstacles = (struct text){0};
        if (attempt->is_hopeless || mirror_now_ms(job->control) >= order->deadline_ms)
            return attempts_give_up(job);
        /* The standby's offsets must not grow old while a switch waits. */
        if (job->source_failure.code == ERROR_NONE)
            mirror_job_pass_start(job, MIRROR_PASS_GROUPS, NULL, 0);
        if (!mirror_job_pause_await(job, ATTEMPT_GAP_MS) || !mirror_job_passes_await(job))
            return false;
    }
    if (!topics_mark_await(job) || !partitions_open_await(job) ||
        !sealed_ends_check(job, &attempt->quiet.after))
        return false;
    if (attempt->quiet.after.stats.count > 0) { /* The last pass replaces the earlier remarks. */
        struct mirror_job_pass *groups = &job->passes[MIRROR_PASS_GROUPS];
        struct mirror_lines lines = mirror_lines_to(&groups->remarks, "", UINT32_MAX);
        text_done(&groups->remarks);
        mirror_lines_add(&lines, &groups->pass.remarks);
    }
    return true;
}

/* A switch without the source has only what the mirror last saw, and accepts every doubt. */
static bool forced_switch_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    bool are_groups_safe;
    if (!mirror_job_round_await(job, mirror_round_want(job->control)) ||
        !mirror_groups_settle_await(job, &are_groups_safe))
        return false;
    /* That has chosen the topics anew after its last wait, so each of them exists. */
    doubts_done(&order->doubts);
    mirror_doubts_find(job, order->topics, &order->doubts);
    mirror_doubts_of_import(job, &order->doubts);
    mirror_doubts_of_denials(job, &order->doubts);
    if (!are_groups_safe)
        mirror_groups_doubt(job);
    mirror_order_store(job);
    for (uint32_t i = 0; i < order->chosen_count; i++)
        mirror_losses_store(job, catalog_topic_find_id(job->broker->catalog, &order->chosen[i]));
    return mirror_order_changes_await(job) && topics_mark_await(job) && partitions_open_await(job);
}

/* All chosen topics are switched already, so this one does not need the source. */
static bool repeated_switch_await(struct mirror_job *job)
{
    if (switched_count(job, false) == 0 && switched_count(job, true) > 0)
        return mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                                   "these topics were already switched without the source; topicfs "
                                   "mirror status says what may be missing");
    return mirror_order_check_patterns(job) && partitions_open_await(job);
}

/* Whether the source could have a topic for the order that the mirror does not know yet. */
static bool may_find_more(const struct mirror_job *job)
{
    const char *patterns = job->order->topics;
    struct mirrored_topic note;
    if (job->definition.is_switched || job->order->has_stored)
        return false;
    for (struct slice pattern; config_list_next(&patterns, &pattern);) {
        const struct catalog_topic *topic = catalog_topic_find(job->broker->catalog, pattern);
        if (topic == NULL || mirror_own_topic(job, topic->name, &note) == NULL)
            return true;
    }
    return is_whole(job);
}

bool mirror_switch_await(struct mirror_job *job)
{
    struct attempt attempt = {0};
    bool is_switched;
    if (!mirror_switch_choose(job))
        return false;
    if (job->order->body.is_without_source)
        is_switched = forced_switch_await(job);
    else if (job->order->chosen_count == 0 && !may_find_more(job))
        is_switched = repeated_switch_await(job);
    else
        is_switched = planned_switch_await(job, &attempt);
    mirror_quiet_done(&attempt.quiet);
    text_done(&attempt.obstacles);
    if (is_switched)
        (void)mirror_status_show(job, &job->order->text);
    return is_switched;
}
