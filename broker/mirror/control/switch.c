/* SPDX-License-Identifier: Apache-2.0 */
/* The order that opens the mirror's topics for writing. It begins in mirror_switch_await, and runs
 * in the job's procedure. A newer order or a new controller cancels it, as job.h says. */
#include "base/assertion.h"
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
};

/* How a step of the switch has ended. */
enum outcome {
    OUTCOME_DONE,
    OUTCOME_TRY_AGAIN, /* The attempt has met obstacles that may pass. */
    OUTCOME_HOPELESS,  /* The attempt has met an obstacle that waiting does not remove. */
    OUTCOME_FAILED,    /* The order is refused or has failed, and has its error and text. */
    OUTCOME_CANCELLED  /* Only the procedure has to end. The order may begin again later. */
};

/* Tells why a function of job.h or order.h has returned false. */
static enum outcome stop_reason(const struct mirror_job *job)
{
    ASSERT(mirror_job_is_cancelled(job));
    return job->order->is_ended ? OUTCOME_FAILED : OUTCOME_CANCELLED;
}

static enum outcome order_end(struct mirror_job *job, enum error error)
{
    (void)mirror_order_end(job, error);
    return OUTCOME_FAILED;
}

static enum outcome order_refuse(struct mirror_job *job, const char *reason)
{
    (void)mirror_order_refuse(job, ERROR_POLICY_VIOLATION, "%s", reason);
    return OUTCOME_FAILED;
}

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

/* ---- an attempt ---- */

static enum outcome source_discover_await(struct mirror_job *job, struct attempt *attempt)
{
    struct mirror_lines lines = mirror_lines_to(&attempt->obstacles, "", MIRROR_LINES_FEW);
    if (!mirror_discovery_await(job, DISCOVER_ALL_SETTINGS))
        return stop_reason(job);
    if (job->source_failure.code == ERROR_NONE)
        return OUTCOME_DONE;
    mirror_line(&lines, "node %d cannot read the source: %s", job->broker->node_id,
                job->source_failure.where);
    mirror_line(&lines, "if the source is lost, --without-source opens the topics as they are");
    return OUTCOME_TRY_AGAIN;
}

/* Checks that the source's ends stand still for a while, and that the copy has reached them. */
static enum outcome quiet_time_await(struct mirror_job *job, struct attempt *attempt)
{
    const struct mirror_order *order = job->order;
    struct mirror_quiet *quiet = &attempt->quiet;
    struct text *obstacles = &attempt->obstacles;
    if (!mirror_ends_await(job, job->source->broker, is_chosen, &quiet->before))
        return stop_reason(job);
    quiet->began_ms = mirror_now_ms(job->control);

    /* The passes begin after the first ends are known, so they find the schema of every record. */
    if (order->chosen_count > 0)
        mirror_job_pass_start(job, MIRROR_PASS_GROUPS, order->chosen, order->chosen_count);
    mirror_job_pass_start(job, MIRROR_PASS_SECURITY, NULL, 0);
    mirror_job_pass_start(job, MIRROR_PASS_SCHEMAS, NULL, 0);
    if (!mirror_job_pause_await(job, QUIET_MS) || !mirror_job_passes_await(job))
        return stop_reason(job);

    quiet->round = mirror_round_want(job->control);
    if (!mirror_ends_await(job, job->source->broker, is_chosen, &quiet->after) ||
        !mirror_job_round_await(job, quiet->round))
        return stop_reason(job);
    bool has_obstacles = mirror_obstacles_of_ends(job, quiet, obstacles);
    /* This pass over the groups may have met a copy that was behind, so its errors do not count. */
    if (order->chosen_count > 0)
        has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, false, obstacles);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SECURITY, true, obstacles);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SCHEMAS, true, obstacles);
    return has_obstacles ? OUTCOME_TRY_AGAIN : OUTCOME_DONE;
}

/* Copies the groups' final offsets. The job starts no pass of its own during an order, so no
 * ordinary pass follows this one. */
static enum outcome last_pass_await(struct mirror_job *job, struct attempt *attempt)
{
    if (job->order->chosen_count == 0)
        return OUTCOME_DONE;
    mirror_pass_keep_marks(&job->passes[MIRROR_PASS_GROUPS].pass);
    mirror_job_pass_start(job, MIRROR_PASS_GROUPS, job->order->chosen, job->order->chosen_count);
    if (!mirror_job_passes_await(job))
        return stop_reason(job);
    bool has_obstacles =
        mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, true, &attempt->obstacles);
    return has_obstacles ? OUTCOME_TRY_AGAIN : OUTCOME_DONE;
}

/* A doubt is an obstacle unless the operator has accepted it. */
static enum outcome doubts_check(struct mirror_job *job, struct attempt *attempt)
{
    struct doubts *doubts = &job->order->doubts;
    doubts_done(doubts);
    mirror_doubts_find(job, job->order->topics, doubts);
    doubts_add_all(doubts, &job->miss_doubts);
    bool is_hopeless = doubts_refuse(doubts);
    mirror_doubts_of_ends(&attempt->quiet.after, doubts); /* These may end by themselves. */
    if (!doubts_refuse(doubts))
        return OUTCOME_DONE;
    doubts_show(doubts, "--accept ", &attempt->obstacles);
    return is_hopeless ? OUTCOME_HOPELESS : OUTCOME_TRY_AGAIN;
}

static enum outcome topics_check(struct mirror_job *job, struct attempt *attempt)
{
    bool is_hopeless = false;
    if (!mirror_obstacles_of_topics(job, &attempt->obstacles, &is_hopeless))
        return OUTCOME_DONE;
    return is_hopeless ? OUTCOME_HOPELESS : OUTCOME_TRY_AGAIN;
}

/* Brings the local topics up to date with the source, and chooses those that are to switch. */
static enum outcome topics_prepare_await(struct mirror_job *job, struct attempt *attempt)
{
    enum outcome outcome = source_discover_await(job, attempt);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (!mirror_topics_apply_await(job))
        return stop_reason(job);
    job->has_looked = true;
    outcome = topics_check(job, attempt);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (!mirror_order_check_patterns(job) || !mirror_switch_choose(job))
        return stop_reason(job);
    return OUTCOME_DONE;
}

/* Nothing may have changed on the source during the attempt. */
static enum outcome source_recheck_await(struct mirror_job *job, struct attempt *attempt)
{
    enum outcome outcome = source_discover_await(job, attempt);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (!mirror_ends_await(job, job->source->broker, is_chosen, &attempt->quiet.after))
        return stop_reason(job);
    outcome = topics_check(job, attempt);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (mirror_obstacles_of_ends(job, &attempt->quiet, &attempt->obstacles) ||
        mirror_obstacles_of_settings(job, &attempt->obstacles))
        return OUTCOME_TRY_AGAIN;
    return OUTCOME_DONE;
}

static enum outcome attempt_await(struct mirror_job *job, struct attempt *attempt)
{
    enum outcome outcome = topics_prepare_await(job, attempt);
    if (outcome == OUTCOME_DONE)
        outcome = quiet_time_await(job, attempt);
    if (outcome == OUTCOME_DONE && !mirror_misses_compare_await(job, &attempt->quiet.after))
        outcome = stop_reason(job);
    if (outcome == OUTCOME_DONE)
        outcome = last_pass_await(job, attempt);
    if (outcome == OUTCOME_DONE)
        outcome = source_recheck_await(job, attempt);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (!mirror_order_has_client(job)) {
        text_add(&attempt->obstacles, "the order's client has stopped asking\n");
        return OUTCOME_TRY_AGAIN;
    }
    return doubts_check(job, attempt);
}

/* ---- opening the topics ---- */

void mirror_switch_mark(const struct mirror_job *job, const struct catalog_topic *topic,
                        bool is_forced, struct mirrored_topic *note)
{
    int64_t now_ms = mirror_wall_ms(job->control);
    ASSERT(!note->is_switched);
    note->is_switched = true;
    note->is_forced = is_forced;
    note->switched_partitions = topic->partition_count;
    note->switched_ms = now_ms > note->switched_ms ? now_ms : note->switched_ms + 1;
}

/* This makes the switch final. The leaders see the marks, and seal their partitions. */
static enum outcome topics_mark_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    const struct catalog *catalog = job->broker->catalog;
    struct mirrored_topic note;
    ASSERT(!mirror_job_is_cancelled(job));
    ASSERT(order->body.is_without_source || !doubts_refuse(&order->doubts));
    /* The groups' offsets are final before a topic opens. */
    ASSERT(!procedure_is_running(&job->passes[MIRROR_PASS_GROUPS].pass.procedure));
    mirror_order_store(job);
    for (uint32_t i = 0; i < order->chosen_count; i++) {
        const struct catalog_topic *topic = catalog_topic_find_id(catalog, &order->chosen[i]);
        if (topic == NULL || !mirrored_topic_find(catalog, &topic->id, &note) || note.is_switched)
            continue;
        mirror_switch_mark(job, topic, order->body.is_without_source, &note);
        mirror_change_topic(job, &topic->id, &note);
    }
    return mirror_order_changes_await(job) ? OUTCOME_DONE : stop_reason(job);
}

/* Adds a line for each chosen partition that is still closed. */
static enum outcome closed_partitions_list(struct mirror_job *job, struct mirror_lines *lines)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        if (!mirror_order_chooses(job, own->name))
            continue;
        /* It has come back from the trash, or a former controller has made it. */
        if (!note.is_switched) {
            (void)mirror_order_fail(job, ERROR_INVALID_UPDATE_VERSION);
            return OUTCOME_FAILED;
        }
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            const char *trouble = mirror_place_of(job->control, &own->id, i)->trouble;
            if (mirrored_is_closed(job->broker->catalog, &own->id, i))
                mirror_line(lines, "%s/%d takes no records yet: %s", own->name, i,
                            trouble != NULL ? trouble : "it waits for its leader and replicas");
        }
    }
    return OUTCOME_DONE;
}

/* Notes the switch in the mirror itself, and waits until each chosen partition takes records. */
static enum outcome partitions_open_await(struct mirror_job *job)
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
        return stop_reason(job);
    order->is_storing = false; /* A newer order may interrupt the wait. */
    do {
        struct mirror_lines closed = mirror_lines_to(&order->text, "", MIRROR_LINES_FEW);
        text_done(&order->text);
        enum outcome outcome = closed_partitions_list(job, &closed);
        if (outcome != OUTCOME_DONE || mirror_lines_end(&closed) == 0)
            return outcome;
        if (mirror_now_ms(job->control) >= until_ms) {
            text_add(&order->text, "the switch is final, and these partitions open by themselves; "
                                   "repeat the order to wait for them\n");
            return order_end(job, ERROR_REQUEST_TIMED_OUT);
        }
    } while (mirror_job_tick_await(job));
    return stop_reason(job);
}

/* A leader that has lost records since the comparison seals a shorter log. That ends the order. */
static enum outcome sealed_ends_check(struct mirror_job *job, const struct mirror_ends *ends)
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
    return mirror_lines_end(&lines) == 0 ? OUTCOME_DONE : order_end(job, ERROR_POLICY_VIOLATION);
}

/* ---- the three kinds of switch ---- */

static enum outcome attempts_give_up(struct mirror_job *job)
{
    uint32_t open = switched_count(job, false) + switched_count(job, true);
    if (open > 0) /* A controller may have died in the middle of this order. */
        text_add(&job->order->text, "%u of the chosen topics had switched already\n", open);
    text_add(&job->order->text, "the switch is refused, and the mirror goes on copying\n");
    return order_end(job, ERROR_POLICY_VIOLATION);
}

/* Makes attempts until one finds no obstacle. Refuses the order when waiting cannot help. */
static enum outcome attempts_await(struct mirror_job *job, struct attempt *attempt)
{
    struct mirror_order *order = job->order;
    text_add(&order->text, "comparing the copy with the source\n");
    for (;;) {
        enum outcome outcome = attempt_await(job, attempt);
        if (outcome != OUTCOME_TRY_AGAIN && outcome != OUTCOME_HOPELESS)
            return outcome;
        text_done(&order->text);
        order->text = attempt->obstacles;
        attempt->obstacles = (struct text){0};
        if (outcome == OUTCOME_HOPELESS || mirror_now_ms(job->control) >= order->deadline_ms)
            return attempts_give_up(job);
        /* The standby's offsets must not grow old while a switch waits. */
        if (job->source_failure.code == ERROR_NONE)
            mirror_job_pass_start(job, MIRROR_PASS_GROUPS, NULL, 0);
        if (!mirror_job_pause_await(job, ATTEMPT_GAP_MS) || !mirror_job_passes_await(job))
            return stop_reason(job);
    }
}

static enum outcome planned_switch_await(struct mirror_job *job, struct attempt *attempt)
{
    if (job->definition.is_paused)
        return order_refuse(job,
                            "the mirror is paused: start it first, or switch --without-source");
    enum outcome outcome = attempts_await(job, attempt);
    if (outcome == OUTCOME_DONE)
        outcome = topics_mark_await(job);
    if (outcome == OUTCOME_DONE)
        outcome = partitions_open_await(job);
    if (outcome == OUTCOME_DONE)
        outcome = sealed_ends_check(job, &attempt->quiet.after);
    if (outcome != OUTCOME_DONE)
        return outcome;
    if (attempt->quiet.after.stats.count > 0) { /* The last pass replaces the earlier remarks. */
        struct mirror_job_pass *groups = &job->passes[MIRROR_PASS_GROUPS];
        struct mirror_lines lines = mirror_lines_to(&groups->remarks, "", UINT32_MAX);
        text_done(&groups->remarks);
        mirror_lines_add(&lines, &groups->pass.remarks);
    }
    return OUTCOME_DONE;
}

/* A switch without the source has only what the mirror last saw, and accepts every doubt. */
static enum outcome forced_switch_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    bool are_groups_safe;
    if (!mirror_job_round_await(job, mirror_round_want(job->control)) ||
        !mirror_groups_settle_await(job, &are_groups_safe))
        return stop_reason(job);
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
    if (!mirror_order_changes_await(job))
        return stop_reason(job);
    enum outcome outcome = topics_mark_await(job);
    return outcome == OUTCOME_DONE ? partitions_open_await(job) : outcome;
}

/* All chosen topics are switched already, so this one does not need the source. */
static enum outcome repeated_switch_await(struct mirror_job *job)
{
    if (switched_count(job, false) == 0 && switched_count(job, true) > 0)
        return order_refuse(job, "these topics were already switched without the source; topicfs "
                                 "mirror status says what may be missing");
    return mirror_order_check_patterns(job) ? partitions_open_await(job) : stop_reason(job);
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
    enum outcome outcome;
    if (!mirror_switch_choose(job))
        return false;
    if (job->order->body.is_without_source)
        outcome = forced_switch_await(job);
    else if (job->order->chosen_count == 0 && !may_find_more(job))
        outcome = repeated_switch_await(job);
    else
        outcome = planned_switch_await(job, &attempt);
    mirror_quiet_done(&attempt.quiet);
    text_done(&attempt.obstacles);
    if (outcome == OUTCOME_DONE)
        mirror_status_show(job, &job->order->text);
    return outcome == OUTCOME_DONE;
}
