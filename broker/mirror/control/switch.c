/* SPDX-License-Identifier: Apache-2.0 */
/* The switch. A planned one makes attempts until one finds no obstacle, or its time is up.
 *
 *   discover -> ends -> passes, and a quiet time -> ends and progress -> the last pass -.
 *      ^                                                                                |
 *      '-- an obstacle                     .-- ends <-- discover <----------------------'
 *                                          v
 *   without the source: progress --> mark the topics -> the leaders seal -> done
 *
 * The job starts no pass of its own during an order, so no ordinary pass follows the last one. */
#include "base/memory.h"
#include "mirror/control/misses.h"
#include "mirror/control/order.h"

#include <inttypes.h>

enum {
    QUIET_MS = 1500, /* Long enough to notice a producer that writes once a second. */
    ATTEMPT_GAP_MS = 200,
    SEALING_MIN_MS = 20000,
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

/* Lists the chosen topics that are not switched yet. False: the order has ended. */
static bool topics_choose(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirrored_topic note;
    memory_free(order->chosen);
    order->chosen_count = 0;
    order->chosen =
        memory_allocate_array(catalog_topic_count(job->broker->catalog), sizeof *order->chosen);
    if (order->chosen == NULL)
        return !mirror_order_failed(job, ERROR_OUT_OF_MEMORY);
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

/* ---- opening the topics ---- */

/* A leader that has lost records since the comparison seals a shorter log. */
static bool is_short(struct mirror_job *job)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_MANY);
    struct mirrored_topic note;
    for (uint32_t i = 0; i < job->ends.stats.count; i++) {
        const struct client_stat *stat = &job->ends.stats.each[i];
        const struct catalog_topic *own = mirror_own_topic(job, job->ends.topics[i]->name, &note);
        if (own == NULL)
            continue;
        int64_t end = mirrored_partition_of(job->broker->catalog, &own->id, stat->index).offset;
        if (end < stat->answer->high_watermark)
            mirror_line(&lines,
                        "%s/%d is switched, but has lost the offsets %" PRId64 " to %" PRId64
                        " meanwhile; the source has them",
                        own->name, stat->index, end, stat->answer->high_watermark - 1);
    }
    return mirror_lines_end(&lines) > 0;
}

static void result_show(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirror_job_pass *groups = &job->passes[MIRROR_PASS_GROUPS];
    if (is_short(job)) {
        mirror_order_end(job, ERROR_POLICY_VIOLATION);
        return;
    }
    if (job->ends.stats.count > 0) { /* The remarks of the last pass replace the earlier ones. */
        struct mirror_lines lines = mirror_lines_to(&groups->remarks, "", UINT32_MAX);
        text_done(&groups->remarks);
        mirror_lines_add(&lines, &groups->pass.remarks);
    }
    (void)mirror_status_show(job, &order->text);
    job->step = mirror_order_finish;
}

static void seals_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirror_lines lines = mirror_lines_to(&order->text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    if (mirror_order_failed(job, job->change_error))
        return;
    order->is_storing = false;
    text_done(&order->text);
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        if (!mirror_order_chooses(job, own->name))
            continue;
        /* It has come back from the trash, or a former controller has made it. */
        if (!note.is_switched && mirror_order_failed(job, ERROR_INVALID_UPDATE_VERSION))
            return;
        for (int32_t i = 0; i < (int32_t)own->partition_count; i++) {
            const char *trouble = mirror_place_of(job->control, &own->id, i)->trouble;
            if (mirrored_is_closed(job->broker->catalog, &own->id, i))
                mirror_line(&lines, "%s/%d takes no records yet: %s", own->name, i,
                            trouble != NULL ? trouble : "it waits for its leader and replicas");
        }
    }
    int64_t now_ms = mirror_now_ms(job->control);
    if (mirror_lines_end(&lines) == 0) {
        result_show(job);
    } else if (now_ms >= order->until_ms && now_ms >= order->deadline_ms) {
        text_add(&order->text, "the switch is final, and these partitions open by themselves; "
                               "repeat the order to wait for them\n");
        mirror_order_end(job, ERROR_REQUEST_TIMED_OUT);
    }
}

static void mirror_mark(struct mirror_job *job)
{
    if (mirror_order_failed(job, job->change_error))
        return;
    mirror_opened_update(job);
    if (is_whole(job) && !job->definition.is_switched) {
        job->definition.is_switched = true;
        job->definition.is_paused = false;
        mirror_change_definition(job);
    }
    job->order->until_ms = mirror_now_ms(job->control) + SEALING_MIN_MS;
    job->step = seals_await;
}

void mirror_switch_mark(const struct mirror_job *job, const struct catalog_topic *topic,
                        bool is_forced, struct mirrored_topic *note)
{
    int64_t now_ms = mirror_wall_ms(job->control);
    note->is_switched = true;
    note->is_forced = is_forced;
    note->switched_partitions = topic->partition_count;
    note->switched_ms = now_ms > note->switched_ms ? now_ms : note->switched_ms + 1;
}

static void topics_mark(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    const struct catalog *catalog = job->broker->catalog;
    struct mirrored_topic note;
    if (mirror_order_failed(job, job->change_error))
        return;
    mirror_order_store(job);
    for (uint32_t i = 0; i < order->chosen_count; i++) {
        const struct catalog_topic *topic = catalog_topic_find_id(catalog, &order->chosen[i]);
        if (topic == NULL || !mirrored_topic_find(catalog, &topic->id, &note) || note.is_switched)
            continue;
        mirror_switch_mark(job, topic, order->body.is_without_source, &note);
        mirror_change_topic(job, &topic->id, &note);
    }
    job->step = mirror_mark;
}

/* ---- an attempt ---- */

static void attempt_begin(struct mirror_job *job);

static void refuse(struct mirror_job *job)
{
    uint32_t open = switched_count(job, false) + switched_count(job, true);
    if (open > 0) /* A controller may have died in the middle of this order. */
        text_add(&job->order->text, "%u of the chosen topics had switched already\n", open);
    text_add(&job->order->text, "the switch is refused, and the mirror goes on copying\n");
    mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

/* The standby's offsets must not grow old while a switch waits, so an ordinary pass runs between
 * two attempts. Takes the reasons. */
static void attempt_fail(struct mirror_job *job, struct text *reasons, bool is_final)
{
    struct mirror_order *order = job->order;
    text_done(&order->text);
    order->text = *reasons;
    if (is_final || mirror_now_ms(job->control) >= order->deadline_ms) {
        refuse(job);
        return;
    }
    if (job->source_failure.code == ERROR_NONE)
        mirror_job_pass(job, MIRROR_PASS_GROUPS, NULL, 0);
    job->due_ms = mirror_now_ms(job->control) + ATTEMPT_GAP_MS;
    job->step = attempt_begin;
}

/* These two return true if the attempt has failed. */
static bool source_fails(struct mirror_job *job)
{
    struct text reasons = {0};
    struct mirror_lines lines = mirror_lines_to(&reasons, "", MIRROR_LINES_FEW);
    if (job->source_failure.code == ERROR_NONE)
        return false;
    mirror_line(&lines, "node %d cannot read the source: %s", job->broker->node_id,
                job->source_failure.where);
    mirror_line(&lines, "if the source is lost, --without-source opens the topics as they are");
    attempt_fail(job, &reasons, false);
    return true;
}

static bool topics_fail(struct mirror_job *job)
{
    struct text reasons = {0};
    bool is_final;
    if (!mirror_obstacles_of_topics(job, &reasons, &is_final))
        return false;
    attempt_fail(job, &reasons, is_final);
    return true;
}

static void ends_ask(struct mirror_job *job, struct mirror_ends *ends,
                     void (*next)(struct mirror_job *))
{
    job->step = next;
    if (!mirror_ends_start(job, job->source->broker, ends, is_chosen))
        (void)mirror_order_failed(job, ERROR_OUT_OF_MEMORY);
}

/* Both kinds of switch call it before they mark the topics. One without the source has only what
 * the mirror last saw, and accepts all of it. */
static void doubts_collect(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    doubts_done(&order->doubts);
    mirror_doubts_find(job, order->topics, &order->doubts);
    if (order->body.is_without_source)
        mirror_doubts_of_import(job, &order->doubts);
    else
        doubts_add_all(&order->doubts, &job->miss_doubts);
}

/* True: the attempt has failed. */
static bool doubts_fail(struct mirror_job *job)
{
    struct text reasons = {0};
    struct doubts *doubts = &job->order->doubts;
    doubts_collect(job);
    bool is_final = doubts_refuse(doubts);
    mirror_doubts_of_ends(job, doubts);
    if (!doubts_refuse(doubts))
        return false;
    doubts_show(doubts, "--accept ", &reasons);
    attempt_fail(job, &reasons, is_final);
    return true;
}

static void last_ends_judge(struct mirror_job *job)
{
    struct text reasons = {0};
    if (topics_fail(job))
        return;
    if (mirror_obstacles_of_ends(job, &reasons) || mirror_obstacles_of_settings(job, &reasons)) {
        attempt_fail(job, &reasons, false);
    } else if (!mirror_order_has_client(job)) {
        text_add(&reasons, "the order's client has stopped asking\n");
        attempt_fail(job, &reasons, false);
    } else if (!doubts_fail(job)) {
        topics_mark(job);
    }
}

static void last_ends_ask(struct mirror_job *job)
{
    if (!source_fails(job))
        ends_ask(job, &job->ends, last_ends_judge);
}

static bool groups_object(struct mirror_job *job, bool with_errors, struct text *reasons)
{
    return job->order->chosen_count > 0 &&
           mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, with_errors, reasons);
}

static void groups_pass(struct mirror_job *job)
{
    if (job->order->chosen_count > 0)
        mirror_job_pass(job, MIRROR_PASS_GROUPS, job->order->chosen, job->order->chosen_count);
}

static void last_pass_judge(struct mirror_job *job)
{
    struct text reasons = {0};
    if (mirror_job_has_passes(job))
        return;
    if (groups_object(job, true, &reasons)) {
        attempt_fail(job, &reasons, false);
        return;
    }
    mirror_discovery_start(job, DISCOVER_ALL_SETTINGS);
    job->step = last_ends_ask;
}

static void last_pass_begin(struct mirror_job *job)
{
    if (job->order->chosen_count > 0)
        mirror_pass_keep_marks(&job->passes[MIRROR_PASS_GROUPS].pass);
    groups_pass(job);
    job->step = last_pass_judge;
}

/* The first pass over the groups may have met a copy that was behind, so its errors do not count.
 */
static void quiet_judge(struct mirror_job *job)
{
    struct text reasons = {0};
    if (job->control->rounds.ended < job->order->round)
        return;
    bool has_obstacles = mirror_obstacles_of_ends(job, &reasons);
    has_obstacles |= groups_object(job, false, &reasons);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SECURITY, true, &reasons);
    has_obstacles |= mirror_obstacles_of_pass(job, MIRROR_PASS_SCHEMAS, true, &reasons);
    if (has_obstacles) {
        attempt_fail(job, &reasons, false);
        return;
    }
    job->step = last_pass_begin;
    if (!mirror_misses_compare(job))
        (void)mirror_order_failed(job, ERROR_OUT_OF_MEMORY);
}

static void quiet_await(struct mirror_job *job)
{
    if (mirror_job_has_passes(job) || mirror_now_ms(job->control) < job->due_ms)
        return;
    job->order->round = mirror_round_want(job->control);
    ends_ask(job, &job->ends, quiet_judge);
}

/* The passes begin after the first ends are known, so they find the schema of every record. */
static void quiet_begin(struct mirror_job *job)
{
    groups_pass(job);
    mirror_job_pass(job, MIRROR_PASS_SECURITY, NULL, 0);
    mirror_job_pass(job, MIRROR_PASS_SCHEMAS, NULL, 0);
    job->order->quiet_ms = mirror_now_ms(job->control);
    job->due_ms = job->order->quiet_ms + QUIET_MS;
    job->step = quiet_await;
}

static void attempt_choose(struct mirror_job *job)
{
    mirror_topics_applied(job);
    job->has_looked = true;
    if (!topics_fail(job) && mirror_order_check_patterns(job) && topics_choose(job))
        ends_ask(job, &job->first_ends, quiet_begin);
}

static void attempt_apply(struct mirror_job *job)
{
    if (source_fails(job))
        return;
    mirror_topics_apply(job);
    job->step = attempt_choose;
}

static void attempt_begin(struct mirror_job *job)
{
    if (mirror_job_has_passes(job) || mirror_now_ms(job->control) < job->due_ms)
        return;
    enum error error = mirror_job_connect(job);
    if (error == ERROR_NONE)
        mirror_discovery_start(job, DISCOVER_ALL_SETTINGS);
    if (error != ERROR_PENDING)
        job->step = attempt_apply;
}

/* ---- without the source ---- */

static void losses_store(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (mirror_job_has_passes(job) || job->control->rounds.ended < order->round ||
        !mirror_order_has_client(job) || !mirror_order_check_patterns(job) || !topics_choose(job) ||
        !mirror_groups_settle(job))
        return;
    doubts_collect(job);
    mirror_groups_doubt(job);
    mirror_order_store(job);
    for (uint32_t i = 0; i < order->chosen_count; i++)
        mirror_losses_store(job, catalog_topic_find_id(job->broker->catalog, &order->chosen[i]));
    job->step = topics_mark;
}

/* ---- the order ---- */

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

/* A planned switch of topics that are all switched. It does not need the source. */
static void repeat(struct mirror_job *job)
{
    if (switched_count(job, false) == 0 && switched_count(job, true) > 0)
        mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                            "these topics were already switched without the source; topicfs mirror "
                            "status says what may be missing");
    else if (mirror_order_check_patterns(job))
        job->step = mirror_mark;
}

void mirror_switch_begin(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (!topics_choose(job))
        return;
    if (order->body.is_without_source) {
        order->round = mirror_round_want(job->control);
        job->step = losses_store;
    } else if (order->chosen_count == 0 && !may_find_more(job)) {
        repeat(job);
    } else if (job->definition.is_paused) {
        mirror_order_refuse(job, ERROR_POLICY_VIOLATION,
                            "the mirror is paused: start it first, or switch --without-source");
    } else {
        text_add(&order->text, "comparing the copy with the source\n");
        job->step = attempt_begin;
    }
}
