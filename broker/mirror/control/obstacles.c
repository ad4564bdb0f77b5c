/* SPDX-License-Identifier: Apache-2.0 */
/* The reasons why a planned switch cannot be exact now. */
#include "mirror/control/order.h"
#include "registry/registry.h"

#include <inttypes.h>

typedef struct text_stat_response_partition_answer source_partition;

static bool stopped_add(struct mirror_job *job, const struct catalog_topic *topic,
                        struct mirror_lines *lines)
{
    uint32_t before = lines->count;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct mirrored_partition copy = mirrored_partition_of(job->broker->catalog, &topic->id, i);
        if (copy.state == MIRRORED_STOPPED)
            mirror_line(lines, "%s/%d is stopped: %s", topic->name, i, copy.remark);
    }
    return lines->count > before;
}

/* The records of any topic may hold the source's schema ids. */
static bool is_needed(const struct mirror_job *job, const struct found_topic *found)
{
    return mirror_order_chooses(job, found->name) ||
           (job->definition.copies_schemas && strcmp(found->name, REGISTRY_TOPIC) == 0);
}

bool mirror_obstacles_of_topics(struct mirror_job *job, struct text *text, bool *ret_is_final)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirror_lines lines = mirror_lines_to(text, "", MIRROR_LINES_FEW);
    struct mirrored_topic note;
    *ret_is_final = false;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->verdict == FOUND_IGNORED || found->verdict == FOUND_SWITCHED ||
            !is_needed(job, found))
            continue;
        const struct catalog_topic *own = mirror_own_topic(job, found->name, &note);
        if (found->problem != NULL) {
            mirror_problem_show(found, &lines);
            *ret_is_final = *ret_is_final || !found->is_passing;
        } else if (own == NULL || own->partition_count < found->partition_count) {
            mirror_line(&lines, "topic %s does not have the source's partitions yet", found->name);
        } else if (stopped_add(job, own, &lines)) {
            *ret_is_final = true;
        } else if (mirror_uncompared_find(job, own) >= 0) {
            mirror_line(&lines, "topic %s has not been compared with the source yet", found->name);
        }
    }
    return mirror_lines_end(&lines) > 0;
}

bool mirror_obstacles_of_settings(struct mirror_job *job, struct text *text)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirror_lines lines = mirror_lines_to(text, "", MIRROR_LINES_FEW);
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->verdict == FOUND_COPIED && found->setting_count > 0 &&
            mirror_order_chooses(job, found->name))
            mirror_line(&lines, "topic %s does not have the source's %.*s yet", found->name,
                        SLICE_PRINT(found->settings[0].key));
    }
    return mirror_lines_end(&lines) > 0;
}

static void copy_compare(struct mirror_job *job, const struct mirror_quiet *quiet, const char *name,
                         int32_t index, int64_t end, struct mirror_lines *lines)
{
    struct mirrored_topic note;
    const struct catalog_topic *own = mirror_own_topic(job, name, &note);
    const struct mirror_place *place =
        mirror_place_of(job->control, own != NULL ? &own->id : &UUID_ZERO, index);
    struct mirrored_partition copy = {0};
    if (own != NULL)
        copy = mirrored_partition_of(job->broker->catalog, &own->id, index);
    if (own == NULL || place->round < quiet->round)
        mirror_line(lines, "%s/%d: no leader reports on the copy", name, index);
    else if (note.is_switched) /* A former controller's proposal has arrived. */
        mirror_line(lines, "%s/%d is being switched", name, index);
    else if (place->trouble != NULL && strcmp(place->trouble, copy.remark) != 0) /* A doubt. */
        mirror_line(lines, "%s/%d on node %d: %s", name, index, place->node_id, place->trouble);
    else if (place->is_verified && place->end_offset < end)
        mirror_line(lines, "%s/%d is behind by %" PRId64 " record%s", name, index,
                    end - place->end_offset, mirror_plural(end - place->end_offset));
    else if (!place->is_verified || place->heard_ms < quiet->began_ms || place->end_offset != end ||
             place->source_end_offset != end || copy.state != MIRRORED_COPYING)
        mirror_line(lines, "%s/%d: the copy has not been compared with the source yet", name,
                    index);
}

bool mirror_has_same_partitions(const struct client_stats *a, const struct client_stats *b)
{
    for (uint32_t i = 0; a->count == b->count && i < a->count; i++)
        if (!uuid_equals(&a->each[i].topic_id, &b->each[i].topic_id))
            return false;
    return a->count == b->count;
}

bool mirror_obstacles_of_ends(struct mirror_job *job, const struct mirror_quiet *quiet,
                              struct text *text)
{
    const struct client_stats *before = &quiet->before.stats, *after = &quiet->after.stats;
    struct mirror_lines written = mirror_lines_to(text, "", MIRROR_LINES_FEW);
    struct mirror_lines open = written, behind = written;
    if (!mirror_has_same_partitions(before, after)) {
        mirror_line(&written, "the source's topics or partitions have just changed");
        return true;
    }
    for (uint32_t i = 0; i < after->count; i++) {
        const source_partition *first = before->each[i].answer, *last = after->each[i].answer;
        const char *name = quiet->after.topics[i]->name;
        int32_t index = after->each[i].index;
        if (first == NULL || last == NULL)
            mirror_line(&behind, "%s/%d: the source does not tell its end: %s", name, index,
                        error_text(last == NULL ? after->each[i].error : before->each[i].error));
        else if (first->high_watermark != last->high_watermark ||
                 (first->log_end_offset >= 0 && last->log_end_offset > first->log_end_offset))
            mirror_line(&written, "%s/%d is still written on the source", name, index);
        else if (last->last_stable_offset < last->high_watermark)
            mirror_line(&open, "%s/%d has an open transaction on the source, from offset %" PRId64,
                        name, index, last->last_stable_offset);
        else
            copy_compare(job, quiet, name, index, last->high_watermark, &behind);
    }
    uint32_t count = mirror_lines_end(&written);
    count += mirror_lines_end(&open);
    return count + mirror_lines_end(&behind) > 0;
}

bool mirror_obstacles_of_pass(struct mirror_job *job, enum mirror_pass_kind kind, bool with_errors,
                              struct text *text)
{
    const struct mirror_pass *pass = &job->passes[kind].pass;
    struct mirror_lines lines = mirror_lines_to(text, "", MIRROR_LINES_MANY);
    mirror_lines_add(&lines, &pass->obstacles);
    if (with_errors && pass->error != ERROR_NONE) {
        mirror_lines_add(&lines, &pass->troubles);
        if (lines.count == 0)
            mirror_line(&lines, "groups, rules or schemas are not copied: %s",
                        error_text(pass->error));
    }
    return mirror_lines_end(&lines) > 0;
}
