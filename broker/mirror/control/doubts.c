/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what an order would leave behind. Unlike an obstacle, the operator can accept it. */
#include "handle/security/acls.h"
#include "handle/security/denials.h"
#include "mirror/control/job.h"
#include "mirror/exposure.h"
#include "registry/registry.h"

#include <inttypes.h>

/* Below min.insync.replicas the high watermark stands still, and acks=1 is still acknowledged. */
void mirror_doubts_of_ends(const struct mirror_ends *ends, struct doubts *doubts)
{
    for (uint32_t i = 0; i < ends->stats.count; i++) {
        const struct client_stat *stat = &ends->stats.each[i];
        const char *name = ends->topics[i]->name;
        int64_t high = stat->answer->high_watermark, end = stat->answer->log_end_offset;
        if (end > high)
            doubt_add(doubts, "records",
                      "%s/%d: the source's leader has the offsets %" PRId64 " to %" PRId64
                      ", but shows them to no reader until enough replicas are in sync",
                      name, stat->index, high, end - 1);
        else if (end < high)
            doubt_add(doubts, "comparison",
                      "%s/%d: the source's leader does not tell where its log ends, so records "
                      "that it has acknowledged with acks=1 may be missing",
                      name, stat->index);
    }
}

/* ---- the source's topics that were not chosen ---- */

static void unmatched_find(const struct mirror_job *job, struct doubts *doubts)
{
    const struct mirror_findings *findings = &job->discovery.found;
    const char *patterns = job->definition.topics;
    for (struct slice pattern; config_list_next(&patterns, &pattern);) {
        bool matches = pattern.data[0] == '!';
        for (uint32_t i = 0; i < findings->count && !matches; i++)
            matches = mirror_pattern_matches(pattern, slice_of(findings->topics[i].name));
        if (!matches)
            doubt_add(doubts, "topics",
                      "the pattern %.*s matches no topic that the source shows this login",
                      SLICE_PRINT(pattern));
    }
}

static void misread_find(const struct mirror_job *job, struct doubts *doubts)
{
    const struct catalog *theirs = job->source->broker->catalog;
    char meant[MIRROR_PATTERNS_BYTES];
    if (!mirror_patterns_loosen(job->definition.topics, meant))
        return;
    for (const struct catalog_topic *topic = catalog_topic_next(theirs, SLICE_NULL); topic != NULL;
         topic = catalog_topic_next(theirs, slice_of(topic->name))) {
        struct slice name = slice_of(topic->name);
        if (mirror_patterns_match(meant, name) && !topic_name_internal(name) &&
            !slice_equals_text(name, REGISTRY_TOPIC) &&
            mirror_found(&job->discovery.found, name) == NULL)
            doubt_add(doubts, "topics",
                      "topic %s is left out, because .* is no regular expression here: write * "
                      "in the mirror's topics, or add !%s",
                      topic->name, topic->name);
    }
}

void mirror_doubts_discover(struct mirror_job *job)
{
    const struct broker *source = job->source->broker;
    doubts_done(&job->pattern_doubts);
    unmatched_find(job, &job->pattern_doubts);
    misread_find(job, &job->pattern_doubts);
    job->source_has_schemas = source->registry != NULL ||
                              catalog_topic_find(source->catalog, slice_of(REGISTRY_TOPIC)) != NULL;
}

/* ---- the chosen topics ---- */

static void topic_examine(const struct mirror_job *job, const struct catalog_topic *topic,
                          struct doubts *doubts)
{
    const struct found_topic *found = mirror_found(&job->discovery.found, slice_of(topic->name));
    if (found != NULL && found->refused_settings != NULL)
        doubt_add(doubts, "settings", "topic %s does not get the source's %s", topic->name,
                  found->refused_settings);
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct mirrored_partition copy = mirrored_partition_of(job->broker->catalog, &topic->id, i);
        if (copy.state == MIRRORED_COPYING && copy.remark[0] != '\0')
            doubt_add(doubts, "comparison", "%s/%d: %s", topic->name, i, copy.remark);
    }
}

/* The records of any topic may hold the source's schema ids. */
static void schemas_examine(const struct mirror_job *job, struct doubts *doubts)
{
    struct mirrored_topic note;
    if (mirror_own_topic(job, REGISTRY_TOPIC, &note) != NULL) {
        if (note.is_switched && job->has_late_schemas)
            doubt_add(doubts, "schemas",
                      "the source's registry has changed since " REGISTRY_TOPIC
                      " was switched, so new ids in the records may mean other schemas here");
    } else if (!job->definition.copies_schemas && job->source_has_schemas &&
               catalog_topic_find(job->broker->catalog, slice_of(REGISTRY_TOPIC)) != NULL) {
        doubt_add(doubts, "schemas",
                  "the source's schemas are not copied, and their ids may mean other schemas here. "
                  "Applications must go on using the source's registry for these topics");
    }
}

/* A drill has opened the topic, and the source's has gone on without a copy. */
static void opened_doubts_find(const struct mirror_job *job, const char *patterns,
                               struct doubts *doubts)
{
    const struct mirror_findings *findings = &job->discovery.found;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->verdict == FOUND_SWITCHED && found->problem != NULL &&
            mirror_patterns_match(patterns, slice_of(found->name)))
            doubt_add(doubts, "topics",
                      "topic %s has not been copied since a switch without the source opened it",
                      found->name);
    }
}

void mirror_doubts_find(const struct mirror_job *job, const char *patterns, struct doubts *doubts)
{
    struct mirrored_topic note;
    if (patterns[0] == '\0') /* After a switch of some topics the mirror can still find more. */
        doubts_add_all(doubts, &job->pattern_doubts);
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (!note.is_switched && mirror_patterns_match(patterns, slice_of(own->name)))
            topic_examine(job, own, doubts);
    schemas_examine(job, doubts);
    opened_doubts_find(job, patterns, doubts);
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        doubts_add_all(doubts, &job->passes[i].doubts);
}

void mirror_doubts_of_import(const struct mirror_job *job, struct doubts *doubts)
{
    const struct mirror_job_pass *run = &job->passes[MIRROR_PASS_SCHEMAS];
    char time[TIME_TEXT_BYTES];
    if (!mirror_imports_schemas(job->broker->catalog, &job->definition))
        return;
    doubt_add(doubts, "schemas", "schemas that the source got after %s may be missing",
              run->whole_ms > 0 ? text_time(run->whole_ms, time) : "an unknown time");
    if (run->has_collisions)
        doubt_add(doubts, "schemas", "some of the source's ids mean other schemas here");
}

struct denial_search {
    const struct broker *broker;
    struct doubts *doubts;
};

static void denial_examine(void *context, const struct acl_pattern *pattern,
                           const struct acl_rule *rule)
{
    const struct denial_search *search = context;
    if (rule->permission != ACL_DENY)
        return;
    const char *why = acls_defect(search->broker, pattern, rule);
    if (why == NULL)
        why = denial_gap(search->broker, rule);
    if (why != NULL)
        doubt_add(search->doubts, "rules", "on %.*s, the DENY for %.*s may miss clients here: %s",
                  SLICE_PRINT(pattern->name), SLICE_PRINT(rule->principal), why);
}

/* A controller that has never reached the source has no pass that could have found these. */
void mirror_doubts_of_denials(const struct mirror_job *job, struct doubts *doubts)
{
    int32_t node_id = mirror_exposing_broker(job->broker, &job->definition);
    if (node_id >= 0)
        doubt_add(doubts, "rules", "node %d enforces none of the copied access rules", node_id);
    if (job->definition.copies_acls && job->passes[MIRROR_PASS_SECURITY].whole_ms == 0)
        acls_each(job->broker, denial_examine, &(struct denial_search){job->broker, doubts});
}

/* ---- remove ---- */

/* A switch without the source has accepted that the source has more. */
void mirror_doubts_of_removal(const struct mirror_job *job, struct doubts *doubts)
{
    const struct mirror_findings *findings = &job->discovery.found;
    if (!mirror_has_planned_switch(job))
        return;
    doubts_add_all(doubts, &job->late_doubts);
    if (job->late_records > 0 && job->late_writes.size == 0)
        doubt_add(doubts, "records",
                  "the source had %" PRId64 " late record%s when it last answered",
                  job->late_records, mirror_plural(job->late_records));
    for (uint32_t i = 0; i < findings->count && job->definition.is_switched; i++)
        if (findings->topics[i].verdict == FOUND_SKIPPED)
            doubt_add(doubts, "topics", "topic %s: %s", findings->topics[i].name,
                      findings->topics[i].problem);
}
