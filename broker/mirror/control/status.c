/* SPDX-License-Identifier: Apache-2.0 */
/* Measures a mirror, and makes the report of its status and its partitions. */
#include "mirror/control/misses.h"
#include "mirror/control/report.h"
#include "registry/registry.h"

#include <inttypes.h>

enum { UNREPORTED_MS = 15000, REPORT_BYTES_MAX = 64 << 20 };

/* One partition as the catalog and its leader's last report show it. */
struct row {
    struct mirrored_partition copy;
    const struct mirror_place *place;
    bool is_closed;
    int64_t lag_records, lag_ms;
    const char *trouble; /* NULL: there is none, or it is stopped. */
};

static struct row row_of(const struct mirror_job *job, const struct catalog_topic *topic,
                         const struct mirrored_topic *note, int32_t index)
{
    const struct mirror_control *control = job->control;
    const struct mirror_place *place = mirror_place_of(control, &topic->id, index);
    struct row row = {.copy = mirrored_partition_of(job->broker->catalog, &topic->id, index),
                      .place = place};
    row.is_closed = row.copy.state != MIRRORED_SEALED;
    if (!row.is_closed)
        return row;
    int64_t wall_ms = mirror_wall_ms(control);
    int64_t silent_ms = place->round == control->rounds.ended && place->round > 0
                            ? 0
                            : mirror_now_ms(control) - place->reported_ms;
    if (place->round == 0) { /* It is new, or the controller is. */
        struct client_target target = client_to_leader(topic->id, index);
        struct client_route route;
        silent_ms = client_target_find(job->broker, &target, &route) == ERROR_NONE
                        ? 0
                        : mirror_now_ms(control) - control->rounds.leads_since_ms;
    }
    if (silent_ms > UNREPORTED_MS)
        row.trouble = "no leader reports on the copy";
    else if (row.copy.state != MIRRORED_STOPPED)
        row.trouble = place->trouble != NULL ? place->trouble : place->warning;
    if (note->is_switched)
        return row;
    row.lag_ms = place->lag_ms + silent_ms;
    bool stands_still = job->definition.is_paused || job->source_failure.code != ERROR_NONE;
    int64_t known_ms = place->records_ms == 0 && stands_still ? job->records_ms : place->records_ms;
    if (!place->is_verified && known_ms > 0 && wall_ms - known_ms > row.lag_ms)
        row.lag_ms = wall_ms - known_ms;
    /* A new leader counts from the newest record, however long the partition has been idle. */
    int64_t whole_ms = place->records_ms > 0                 ? place->records_ms
                       : job->records_ms > topic->created_ms ? job->records_ms
                                                             : 0;
    if (whole_ms > 0 && whole_ms <= wall_ms && wall_ms - whole_ms < row.lag_ms)
        row.lag_ms = wall_ms - whole_ms;
    if (place->end_offset >= 0 && place->source_end_offset > place->end_offset)
        row.lag_records = place->source_end_offset - place->end_offset;
    return row;
}

static int32_t rows_of(const struct catalog_topic *topic, const struct mirrored_topic *note)
{
    return (int32_t)(note->is_switched ? note->switched_partitions : topic->partition_count);
}

/* ---- measuring ---- */

/* Many partitions of a node often have the same trouble, and then share a line. */
struct shared_troubles {
    struct {
        const char *trouble, *topic;
        int32_t node_id, partition;
        uint32_t others;
    } each[MIRROR_LINES_FEW];
    uint32_t count;
};

static void trouble_add(struct shared_troubles *shared, const char *topic, int32_t index,
                        const struct row *row, struct mirror_lines *lines)
{
    for (uint32_t i = 0; i < shared->count; i++) {
        if (shared->each[i].node_id == row->place->node_id &&
            strcmp(shared->each[i].trouble, row->trouble) == 0) {
            shared->each[i].others++;
            return;
        }
    }
    if (shared->count == MIRROR_LINES_FEW) {
        mirror_line(lines, "%s/%d: %s", topic, index, row->trouble);
        return;
    }
    shared->each[shared->count].trouble = row->trouble;
    shared->each[shared->count].topic = topic;
    shared->each[shared->count].node_id = row->place->node_id;
    shared->each[shared->count++].partition = index;
}

static void troubles_show(const struct shared_troubles *shared, struct mirror_lines *lines)
{
    for (uint32_t i = 0; i < shared->count; i++) {
        char others[40] = "", node[32] = "";
        if (shared->each[i].others > 0)
            (void)snprintf(others, sizeof others, " and %u more", shared->each[i].others);
        if (shared->each[i].node_id >= 0)
            (void)snprintf(node, sizeof node, " on node %d", shared->each[i].node_id);
        mirror_line(lines, "%s/%d%s%s: %s", shared->each[i].topic, shared->each[i].partition,
                    others, node, shared->each[i].trouble);
    }
}

static void partitions_measure(struct mirror_job *job, struct mirror_summary *summary,
                               struct mirror_lines *troubles, struct mirror_lines *counted)
{
    struct shared_troubles shared = {0};
    struct mirrored_topic note;
    int64_t records_ms = INT64_MAX;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));) {
        const struct found_topic *found = mirror_found(&job->discovery.found, slice_of(own->name));
        bool is_lost = !note.is_switched && found != NULL && found->verdict == FOUND_LOST;
        summary->topics++;
        summary->switched_topics += note.is_switched;
        for (int32_t i = 0; i < rows_of(own, &note); i++) {
            struct row row = row_of(job, own, &note, i);
            bool is_stopped = !note.is_switched && row.copy.state == MIRRORED_STOPPED;
            summary->partitions++;
            summary->stopped_partitions += is_stopped || is_lost;
            summary->lag_records = mirror_sum(summary->lag_records, row.lag_records);
            summary->is_behind |=
                !is_stopped && !is_lost && row.lag_ms > job->definition.lag_max_ms;
            if (row.lag_ms > summary->lag_ms)
                summary->lag_ms = row.lag_ms;
            if (!note.is_switched && row.place->records_ms < records_ms)
                records_ms = row.place->records_ms;
            if (is_stopped && !is_lost)
                mirror_line(counted,
                            "%s/%d is stopped: %s. To set the records from offset %" PRId64
                            " aside and go on: topicfs mirror rewind %s --topics %s",
                            own->name, i, row.copy.remark, row.copy.offset, summary->name,
                            own->name);
            else if (row.trouble != NULL && !is_lost)
                trouble_add(&shared, own->name, i, &row, troubles);
        }
    }
    troubles_show(&shared, troubles);
    if (records_ms > 0 && records_ms < INT64_MAX)
        job->records_ms = records_ms;
}

static bool is_copying(const struct mirror_job *job)
{
    return !job->definition.is_paused && !job->definition.is_switched;
}

/* After the switch a source may be shut down. One that refuses the login still takes records. */
static bool needs_source(const struct mirror_job *job)
{
    return is_copying(job) || (job->definition.is_switched &&
                               job->source_failure.code == ERROR_SASL_AUTHENTICATION_FAILED);
}

void mirror_problem_show(const struct found_topic *found, struct mirror_lines *lines)
{
    mirror_line(lines, "topic %s%s: %s", found->name,
                found->verdict == FOUND_SKIPPED ? " is skipped"
                : found->verdict == FOUND_LOST  ? " is stopped"
                                                : "",
                found->problem);
}

void mirror_status_measure(struct mirror_job *job, struct mirror_summary *ret_summary,
                           struct mirror_lines *troubles, struct mirror_lines *counted)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirrored_topic note;
    bool has_source = job->source_failure.code == ERROR_NONE;
    *ret_summary = (struct mirror_summary){.late_records = job->late_records};
    memcpy(ret_summary->name, job->definition.name, sizeof ret_summary->name);
    (void)snprintf(ret_summary->state, sizeof ret_summary->state, "%s",
                   mirror_definition_state(&job->definition));
    if (needs_source(job) && !has_source)
        mirror_line(troubles, "node %d cannot read the source: %s", job->broker->node_id,
                    job->source_failure.where);
    if (job->definition.is_paused && job->definition.is_paused_for_rules)
        mirror_line(troubles,
                    "paused, because the source has gained an authorizer, and every client here "
                    "could read the copies. Protect them and start it, or run: topicfs mirror "
                    "start %s --accept rules",
                    job->definition.name);
    mirror_lines_add(counted, &job->late_writes);
    if (job->late_records > 0 && job->late_writes.size == 0)
        mirror_line(counted, "the source had %" PRId64 " late record%s when it last answered",
                    job->late_records, mirror_plural(job->late_records));
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        bool is_own = mirror_own_topic(job, found->name, &note) != NULL;
        bool counts = !is_own            ? !job->definition.is_paused
                      : note.is_switched ? found->verdict == FOUND_SWITCHED && is_copying(job)
                                         : found->verdict != FOUND_SWITCHED;
        if (found->problem != NULL && counts)
            mirror_problem_show(found, found->verdict == FOUND_LOST ? counted : troubles);
    }
    partitions_measure(job, ret_summary, troubles, counted);
    for (size_t i = 0; i < MIRROR_PASS_KINDS && is_copying(job) && has_source; i++)
        mirror_lines_add(troubles, &job->passes[i].troubles);
}

/* ---- the status ---- */

/* The last switch of a topic that the mirror has adopted; 0: there is none. */
static int64_t adopted_switch_ms(const struct mirror_job *job)
{
    struct mirrored_topic note;
    int64_t latest_ms = 0;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (note.turn > 1 && note.switched_ms > latest_ms)
            latest_ms = note.switched_ms;
    return latest_ms;
}

/* Nothing tells a topic that the standby has deleted from one that it never got, so both stay. */
static void left_topics_show(const struct mirror_job *job, struct mirror_lines *lines)
{
    const struct catalog *catalog = job->broker->catalog;
    int64_t switched_ms = job->discovery.found.count > 0 ? adopted_switch_ms(job) : 0;
    struct mirrored_topic note;
    for (const struct catalog_topic *topic = catalog_topic_next(catalog, SLICE_NULL);
         switched_ms > 0 && topic != NULL;
         topic = catalog_topic_next(catalog, slice_of(topic->name))) {
        struct slice name = slice_of(topic->name);
        const struct found_topic *found = mirror_found(&job->discovery.found, name);
        bool is_copy = mirrored_topic_find(catalog, &topic->id, &note) && !note.is_switched;
        if (topic->created_ms < switched_ms && !is_copy &&
            (found == NULL || found->partition_count == 0) &&
            !slice_equals_text(name, REGISTRY_TOPIC) && mirror_wants_topic(job, name))
            mirror_line(
                lines,
                "the source lacks topic %s, which stays here: delete it if it was deleted there",
                topic->name);
    }
}

/* True: late writes may be unknown. */
static bool notes_show(const struct mirror_job *job, struct mirror_draft *draft)
{
    const struct mirror_findings *findings = &job->discovery.found;
    struct mirror_lines lines = mirror_remarks_to(draft, "note", MIRROR_LINES_MANY);
    bool is_unchecked = mirror_late_is_unchecked(job, &lines);
    char time[TIME_TEXT_BYTES];
    if (job->late_records > 0 && job->late_ms > 0)
        mirror_line(&lines, "the newest late record was found at %s",
                    text_time(job->late_ms, time));
    if (!job->definition.is_paused && !job->has_looked)
        mirror_line(&lines, "the source has not answered this controller yet");
    mirror_misses_show(job, &lines);
    left_topics_show(job, &lines);
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        mirror_lines_add(&lines, &job->passes[i].remarks);
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct found_topic *found = &findings->topics[i];
        if (found->remark != NULL)
            mirror_line(&lines, "topic %s %s", found->name, found->remark);
    }
    (void)mirror_lines_end(&lines);
    return is_unchecked;
}

/* The operator should learn of them before the applications are stopped for the switch. */
static void doubts_foretell(const struct mirror_job *job, struct mirror_draft *draft)
{
    struct doubts doubts = {0};
    mirror_doubts_find(job, "", &doubts);
    for (uint32_t i = 0; i < doubts.kind_count; i++) {
        const struct doubt_kind *kind = &doubts.kinds[i];
        struct slice label = mirror_draft_text(draft, "doubt %s", kind->name);
        for (size_t at = 0, size; at < kind->lines.size; at += size + 1) {
            size = strcspn(kind->lines.bytes + at, "\n");
            mirror_draft_remark(draft, label, slice_from(kind->lines.bytes + at, size));
        }
        if (kind->count > DOUBT_LINES_MAX)
            mirror_draft_remark(
                draft, label,
                mirror_draft_text(draft, "and %" PRIu64 " more", kind->count - DOUBT_LINES_MAX));
        draft->failed |= kind->lines.failed;
    }
    doubts_done(&doubts);
}

/* Empty: it is not known. */
static struct slice schemas_text(const struct mirror_job *job, struct mirror_draft *draft)
{
    struct mirrored_topic note;
    if (mirror_own_topic(job, REGISTRY_TOPIC, &note) != NULL)
        return slice_of("in the topic " REGISTRY_TOPIC);
    if (!job->definition.copies_schemas)
        return slice_of("not copied: the ids in the records are the source's");
    if (job->discovery.found.topics == NULL)
        return SLICE_EMPTY;
    if (job->discovery.found.has_registry)
        return mirror_draft_text(draft, "%u, from schema.registry.url",
                                 job->passes[MIRROR_PASS_SCHEMAS].count);
    if (mirror_found(&job->discovery.found, slice_of(REGISTRY_TOPIC)) != NULL)
        return SLICE_EMPTY;
    return slice_of("none: the login sees no topic " REGISTRY_TOPIC
                    ", and the client file has no schema.registry.url; ids in the records would "
                    "be read with this cluster's schemas");
}

/* These figures are unknown after the switch. */
static void progress_report(const struct mirror_job *job, const struct mirror_summary *summary,
                            struct mirror_draft *draft, struct mirror_response_report *report)
{
    const struct mirror_job_pass *passes = job->passes;
    report->is_lag_lower_bound = mirror_status_lacks_reports(job);
    report->lag_records = summary->lag_records;
    report->lag_ms = summary->lag_ms;
    if (passes[MIRROR_PASS_GROUPS].has_run && job->groups_ms > 0) {
        report->groups = passes[MIRROR_PASS_GROUPS].count;
        report->groups_age_seconds = (mirror_wall_ms(job->control) - job->groups_ms) / 1000;
    }
    if (passes[MIRROR_PASS_SECURITY].has_run &&
        (job->definition.copies_acls || job->definition.copies_quotas))
        report->security = mirror_draft_text(draft, "%u access rules and quotas",
                                             passes[MIRROR_PASS_SECURITY].count);
    report->schemas = schemas_text(job, draft);
}

static void status_report(struct mirror_job *job, struct mirror_draft *draft,
                          struct mirror_response_report *report)
{
    const struct mirror_definition *definition = &job->definition;
    struct mirror_summary summary;
    struct text found = {0};
    struct mirror_lines troubles = mirror_lines_to(&found, "", MIRROR_LINES_MANY);
    struct mirror_lines shown = mirror_remarks_to(draft, MIRROR_TROUBLE, UINT32_MAX);
    mirror_status_measure(job, &summary, &troubles, &troubles);
    (void)mirror_lines_end(&troubles);
    report->name = mirror_draft_text(draft, "%s", summary.name);
    report->state = mirror_draft_text(draft, "%s", summary.state);
    report->source = mirror_draft_text(
        draft, "%s%s%s%s%s", definition->client, job->address[0] != '\0' ? ", " : "", job->address,
        definition->cluster_id[0] != '\0' ? ", cluster " : "", definition->cluster_id);
    report->topics = (int32_t)summary.topics;
    report->partitions = (int32_t)summary.partitions;
    report->switched_topics = (int32_t)summary.switched_topics;
    if (summary.is_behind)
        mirror_line(&shown, "the copy is behind by more than lag.max.ms=%" PRId64,
                    definition->lag_max_ms);
    mirror_lines_add(&shown, &found);
    text_done(&found);
    if (!definition->is_switched) {
        progress_report(job, &summary, draft, report);
        doubts_foretell(job, draft);
    }
    mirror_losses_show(job, draft);
    /* A source that was shut down is no fault of this cluster, so `.health` does not name it. But
     * the check before a source is retired must not pass without evidence. */
    bool is_unchecked = notes_show(job, draft);
    report->needs_attention = shown.count > 0 || (is_unchecked && mirror_has_planned_switch(job));
}

bool mirror_status_lacks_reports(const struct mirror_job *job)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        for (int32_t i = 0; !note.is_switched && i < rows_of(own, &note); i++) {
            const struct mirror_place *place = mirror_place_of(job->control, &own->id, i);
            if (!place->is_verified || place->trouble != NULL ||
                place->round < job->control->rounds.ended)
                return true;
        }
    return false;
}

/* ---- the table ---- */

static const char *state_of(const struct mirror_job *job, const struct mirrored_topic *note,
                            const struct row *row)
{
    if (note->is_switched)
        return row->is_closed ? "switching" : note->is_forced ? "forced" : "switched";
    if (row->copy.state != MIRRORED_COPYING)
        return row->copy.state == MIRRORED_STOPPED ? "stopped" : "rewinding";
    return job->definition.is_paused ? "paused" : "copying";
}

static struct mirror_response_row row_report(const struct mirror_job *job,
                                             const struct catalog_topic *topic,
                                             const struct mirrored_topic *note, int32_t index,
                                             struct mirror_draft *draft)
{
    struct row row = row_of(job, topic, note, index);
    struct mirror_loss loss = mirror_loss_of(job->broker->catalog, &topic->id, index);
    char time[TIME_TEXT_BYTES];
    int64_t end = row.is_closed ? row.place->end_offset : row.copy.offset;
    int64_t source_end = row.is_closed     ? row.place->source_end_offset
                         : note->is_forced ? loss.source_end_offset
                                           : -1;
    struct mirror_response_row shown = {
        .topic = mirror_draft_text(draft, "%s", topic->name),
        .partition = index,
        .state = slice_of(state_of(job, note, &row)),
        .end = end,
        .source_end = source_end,
        .lag_records = note->is_switched || end < 0 || source_end < 0 ? -1 : row.lag_records,
        .lag_ms = note->is_switched ? -1 : row.lag_ms};
    if (!row.is_closed && note->is_forced)
        shown.remark = mirror_draft_text(
            draft, "records written after %s may be missing%s%s",
            loss.records_ms > 0 ? text_time(loss.records_ms, time) : "an unknown time",
            row.copy.remark[0] != '\0' ? "; aborted: " : "", row.copy.remark);
    else
        shown.remark =
            mirror_draft_text(draft, "%s", row.trouble != NULL ? row.trouble : row.copy.remark);
    return shown;
}

/* The report has the number of partitions already. */
static void rows_report(const struct mirror_job *job, struct mirror_draft *draft,
                        struct mirror_response_report *report)
{
    struct mirrored_topic note;
    report->rows =
        arena_allocate_array(draft->arena, (size_t)report->partitions, sizeof *report->rows);
    if (report->rows == NULL) {
        draft->failed = true;
        return;
    }
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        for (int32_t i = 0; i < rows_of(own, &note); i++)
            report->rows[report->rows_count++] = row_report(job, own, &note, i, draft);
}

/* ---- both ---- */

bool mirror_status_report(struct mirror_job *job, bool has_rows, struct arena *arena,
                          struct mirror_response_report *ret_report)
{
    struct mirror_draft draft = {.arena = arena};
    mirror_response_report_init(ret_report);
    status_report(job, &draft, ret_report);
    if (has_rows)
        rows_report(job, &draft, ret_report);
    ret_report->remarks_count = (uint32_t)draft.remarks.count;
    ret_report->remarks = mirror_items_copy(arena, draft.remarks.items, ret_report->remarks_count,
                                            sizeof *ret_report->remarks);
    array_free(&draft.remarks);
    return !draft.failed && ret_report->remarks != NULL;
}

void mirror_status_show(struct mirror_job *job, struct text *text)
{
    struct mirror_response_report report;
    struct arena arena;
    arena_init(&arena, REPORT_BYTES_MAX);
    if (mirror_status_report(job, false, &arena, &report))
        mirror_report_show(&report, text);
    else
        text->failed = true;
    arena_done(&arena);
}
