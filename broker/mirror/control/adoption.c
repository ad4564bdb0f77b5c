/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a start that adopts local topics. Closing the side on which the applications run
 * would stop them, so each open topic is checked first.
 *
 *   local records since the last switch -> later ones on the source -> a quiet time -> doubts
 *
 * Members of groups are no sign: a copy serves consumers, and a site that was lost starts with the
 * members that it had. Transaction markers are none either, because such a site aborts by itself.
 */
#include "base/memory.h"
#include "mirror/control/order.h"
#include "registry/registry.h"

#include <inttypes.h>

enum { QUIET_MS = 3000, RECENT_MS = 600000, COMPARISON_MIN_MS = 30000 };

/* ---- before the adoption ---- */

/* NULL: the topic is not to be adopted. */
static const struct catalog_topic *local_of(const struct mirror_job *job,
                                            const struct found_topic *found)
{
    return found->verdict != FOUND_ADOPTED
               ? NULL
               : catalog_topic_find(job->broker->catalog, slice_of(found->name));
}

static bool is_closing(const struct mirror_job *job, const struct found_topic *found)
{
    const struct catalog_topic *local = local_of(job, found);
    return local != NULL && mirror_topic_is_open(job->broker->catalog, local);
}

static int64_t last_switch_ms(const struct found_topic *found, const struct topic_origin *own)
{
    return mirror_is_successor(found, own) ? found->origin.switched_ms : own->switched_ms;
}

/* Records from this time on are a sign of use. During a drill recent records count too, because the
 * next one may just not be due. */
static int64_t use_since_ms(const struct mirror_job *job, int64_t switched_ms, bool is_drill)
{
    int64_t wall_ms = mirror_wall_ms(job->control);
    int64_t since_ms =
        is_drill && wall_ms - RECENT_MS < switched_ms ? wall_ms - RECENT_MS : switched_ms;
    return since_ms > 0 ? since_ms + 1 : 1;
}

static bool has_record_since(const struct client_stat *stat)
{
    return stat->answer != NULL && !client_stat_is_read_up(stat);
}

static void use_doubts_find(struct doubts *doubts, const struct found_topic *found,
                            const struct topic_origin *own)
{
    char written[TIME_TEXT_BYTES], switched[TIME_TEXT_BYTES];
    bool is_successor = mirror_is_successor(found, own);
    if (!is_successor && !own->is_forced) {
        doubt_add(
            doubts, "switch",
            "topic %s %s: the applications may run here. --topics can leave it out", found->name,
            own->state == ORIGIN_SWITCHED ? "is switched to this cluster as planned, and not back"
                                          : "has never been switched away from this cluster");
        return;
    }
    /* The later records of a source that was opened without this cluster may be a drill's. */
    bool has_moved = found->is_written_there && !(is_successor && found->origin.is_forced);
    /* A registry and a restore write records of their own. */
    if (found->is_written_here && !has_moved && strcmp(found->name, REGISTRY_TOPIC) != 0)
        doubt_add(
            doubts, "writes",
            "topic %s was written here at %s, and %s was at %s: the applications may run here",
            found->name, text_time(found->since_ms - 1, written),
            is_successor ? "the source's switch" : "its switch",
            text_time(last_switch_ms(found, own), switched));
}

static bool is_loop_possible(const struct mirror_job *job, const struct found_topic *found,
                             const struct topic_origin *own)
{
    bool is_upstream = strcmp(own->cluster_id, job->source->cluster_id) == 0;
    bool is_sibling = strcmp(own->cluster_id, found->origin.cluster_id) == 0;
    return found->origin.state == ORIGIN_MIRROR && !is_upstream && !is_sibling;
}

static void doubts_find(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        const struct catalog_topic *local = local_of(job, found);
        if (local == NULL)
            continue;
        struct topic_origin own = mirror_origin_of(job->broker->catalog, local);
        if (strcmp(found->name, REGISTRY_TOPIC) == 0 && !mirror_is_related(job, found, &own))
            doubt_add(&job->order->doubts, "schemas",
                      "a rewind sets this cluster's own schemas aside, and their ids may mean "
                      "other schemas on the source");
        else if (is_closing(job, found))
            use_doubts_find(&job->order->doubts, found, &own);
        if (is_loop_possible(job, found, &own))
            doubt_add(&job->order->doubts, "topics",
                      "the source's topic %s is itself a mirror of the cluster %s, which may be "
                      "copying from here",
                      found->name, found->origin.cluster_id);
    }
}

static bool check_quiet(struct mirror_job *job, const struct mirror_quiet *quiet)
{
    const struct client_stats *before = &quiet->before.stats, *after = &quiet->after.stats;
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", MIRROR_LINES_FEW);
    bool is_same = mirror_has_same_partitions(before, after);
    text_done(lines.text);
    if (!is_same)
        mirror_line(&lines, "this cluster's topics or partitions have just changed");
    for (uint32_t i = 0; is_same && i < after->count; i++) {
        const struct client_stat *first = &before->each[i], *last = &after->each[i];
        const char *name = quiet->after.topics[i]->name;
        if (first->answer == NULL || last->answer == NULL)
            mirror_line(&lines, "%s/%d cannot be checked for producers here: %s", name, last->index,
                        error_text(last->answer == NULL ? last->error : first->error));
        else if (first->answer->log_end_offset != last->answer->log_end_offset)
            mirror_line(&lines, "%s/%d is still written here", name, last->index);
    }
    if (mirror_lines_end(&lines) == 0)
        return true;
    text_add(lines.text, "the start is refused, because it would make these topics read-only: stop "
                         "their producers, or leave them out with --topics\n");
    return mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

static bool has_retention(const struct mirror_job *job, const struct catalog_topic *topic)
{
    const struct config_set *node = job->broker->config;
    const char *policy = config_topic_value(node, topic->config, "cleanup.policy", NULL);
    return strstr(policy, "delete") != NULL &&
           (config_topic_number(node, topic->config, "retention.ms") >= 0 ||
            config_topic_number(node, topic->config, "retention.bytes") >= 0);
}

/* A copy only grows at its end, so it never gets back what a drill has deleted. */
static void starts_compare(struct mirror_job *job, const struct found_topic *found,
                           const struct client_stat *own, const struct client_stat *theirs)
{
    const struct catalog_topic *local = local_of(job, found);
    if (own->answer == NULL || theirs->answer == NULL || local == NULL ||
        own->answer->log_start_offset <= theirs->answer->log_start_offset)
        return;
    struct topic_origin origin = mirror_origin_of(job->broker->catalog, local);
    if (!mirror_is_successor(found, &origin) && !has_retention(job, local))
        doubt_add(&job->order->doubts, "records",
                  "%s/%d: the offsets %" PRId64 " to %" PRId64
                  " are deleted here, and would not be copied again unless you delete the topic",
                  found->name, own->index, theirs->answer->log_start_offset,
                  own->answer->log_start_offset - 1);
}

/* Both lists are in the order of the findings, and then of the partitions. */
static void source_ends_take(struct mirror_job *job, const struct mirror_ends *own,
                             const struct mirror_ends *theirs)
{
    for (uint32_t i = 0, at = 0; i < theirs->stats.count; i++) {
        struct found_topic *found = theirs->topics[i];
        const struct client_stat *stat = &theirs->stats.each[i];
        found->is_written_there |= has_record_since(stat);
        while (at < own->stats.count &&
               (own->topics[at] < found ||
                (own->topics[at] == found && own->stats.each[at].index < stat->index)))
            at++;
        if (at < own->stats.count && own->topics[at] == found)
            starts_compare(job, found, &own->stats.each[at], stat);
    }
}

static void local_ends_take(const struct mirror_ends *own)
{
    const struct client_stats *stats = &own->stats;
    for (uint32_t i = 0; i < stats->count; i++) {
        struct found_topic *found = own->topics[i];
        if (!has_record_since(&stats->each[i]))
            continue;
        int64_t newest_ms = stats->each[i].answer->max_timestamp;
        found->is_written_here = true;
        if (newest_ms >= found->since_ms)
            found->since_ms = mirror_sum(newest_ms, 1);
    }
}

static bool producers_check_await(struct mirror_job *job, struct mirror_quiet *quiet,
                                  struct mirror_ends *theirs)
{
    if (!mirror_ends_await(job, job->broker, is_closing, &quiet->before))
        return false;
    if (quiet->before.stats.count == 0)
        return true;
    quiet->began_ms = mirror_now_ms(job->control);
    local_ends_take(&quiet->before);
    text_add(&job->order->text, "checking that the local topics have no producers\n");
    if (!mirror_ends_await(job, job->source->broker, is_closing, theirs))
        return false;
    source_ends_take(job, &quiet->before, theirs);
    int64_t left_ms = quiet->began_ms + QUIET_MS - mirror_now_ms(job->control);
    if (left_ms > 0 && !mirror_job_pause_await(job, left_ms))
        return false;
    return mirror_ends_await(job, job->broker, is_closing, &quiet->after) &&
           check_quiet(job, quiet);
}

bool mirror_adoption_check_await(struct mirror_job *job)
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++) {
        struct found_topic *found = &findings->topics[i];
        if (!is_closing(job, found))
            continue;
        struct topic_origin own = mirror_origin_of(job->broker->catalog, local_of(job, found));
        bool is_drill = mirror_drill_note_theirs(job, found, &own);
        found->since_ms = use_since_ms(job, last_switch_ms(found, &own), is_drill);
    }
    if (!mirror_order_changes_await(job))
        return false;
    struct mirror_quiet quiet = {0};
    struct mirror_ends theirs = {0};
    bool is_quiet = producers_check_await(job, &quiet, &theirs);
    mirror_quiet_done(&quiet);
    mirror_ends_done(&theirs);
    if (!is_quiet)
        return false;
    doubts_find(job);
    return mirror_order_check_doubts(job);
}

/* ---- after the adoption ---- */

int32_t mirror_uncompared_find(const struct mirror_job *job, const struct catalog_topic *topic)
{
    const struct catalog *catalog = job->broker->catalog;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        if (mirrored_partition_of(catalog, &topic->id, i).is_uncompared)
            return i;
    return -1;
}

/* Replaces the order's text. Returns whether there is such a partition. */
static bool uncompared_show(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirror_lines lines = mirror_lines_to(&order->text, "", MIRROR_LINES_FEW);
    text_done(lines.text);
    for (uint32_t i = 0; i < order->chosen_count; i++) {
        const struct catalog_topic *topic =
            catalog_topic_find_id(job->broker->catalog, &order->chosen[i]);
        int32_t index = topic == NULL ? -1 : mirror_uncompared_find(job, topic);
        if (index < 0)
            continue;
        const char *trouble = mirror_place_of(job->control, &topic->id, index)->trouble;
        mirror_line(&lines, "%s/%d has not been compared with the source yet%s%s", topic->name,
                    index, trouble != NULL ? ": " : "", trouble != NULL ? trouble : "");
    }
    return mirror_lines_end(&lines) > 0;
}

bool mirror_adoption_compare_await(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    struct mirrored_topic note;
    memory_free(order->chosen);
    order->chosen_count = 0;
    order->chosen =
        memory_allocate_array(catalog_topic_count(job->broker->catalog), sizeof *order->chosen);
    if (order->chosen == NULL)
        return mirror_order_fail(job, ERROR_OUT_OF_MEMORY);
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        const struct found_topic *found = mirror_found(&job->discovery.found, slice_of(own->name));
        if (found != NULL &&
            (found->verdict == FOUND_ADOPTED ||
             (found->verdict == FOUND_COPIED && mirror_uncompared_find(job, own) >= 0)))
            order->chosen[order->chosen_count++] = own->id;
    }
    int64_t until_ms = mirror_order_deadline_ms(job, COMPARISON_MIN_MS);
    while (uncompared_show(job)) {
        if (mirror_now_ms(job->control) >= until_ms) {
            text_add(&order->text,
                     "the mirror is started, and goes on comparing; repeat the order to "
                     "wait for it\n");
            return mirror_order_end(job, ERROR_REQUEST_TIMED_OUT);
        }
        order->is_storing = false; /* A switch without the source may have to undo a mistake. */
        if (!mirror_job_tick_await(job))
            return false;
    }
    order->is_storing = true;
    return true;
}

void mirror_adoption_show(const struct mirror_job *job, struct text *text)
{
    const struct catalog *catalog = job->broker->catalog;
    struct mirror_lines lines = mirror_lines_to(text, "compared:  ", MIRROR_LINES_MANY);
    for (uint32_t k = 0; k < job->order->chosen_count; k++) {
        const struct catalog_topic *topic = catalog_topic_find_id(catalog, &job->order->chosen[k]);
        for (int32_t i = 0; topic != NULL && i < (int32_t)topic->partition_count; i++) {
            struct mirrored_partition copy = mirrored_partition_of(catalog, &topic->id, i);
            if (copy.is_uncompared)
                mirror_line(&lines, "%s/%d is read-only, and is being compared", topic->name, i);
            else if (copy.state != MIRRORED_COPYING)
                mirror_line(&lines, "%s/%d differs from offset %" PRId64 ", and needs a rewind",
                            topic->name, i, copy.offset);
            else if (copy.remark[0] != '\0')
                mirror_line(&lines, "%s/%d may differ: %s", topic->name, i, copy.remark);
            else
                mirror_line(&lines, "%s/%d agrees with the source", topic->name, i);
        }
    }
    (void)mirror_lines_end(&lines);
}
