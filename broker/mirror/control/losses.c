/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the source's last known state, so that a switch without the source can name its losses. */
#include "mirror/control/order.h"

#include <inttypes.h>

enum { CONTACT_MS = 600000, CONTACT_RETRY_MS = 5000, SETTLE_RETRY_MS = 500 };

static struct contact_note contact_stored(const struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES];
    struct contact_note stored; /* A time of 0 is shown as unknown. */
    (void)note_find(job->broker->catalog, mirror_note(NOTE_CONTACT, job->definition.name, kind),
                    &stored);
    return stored;
}

void mirror_contact_load(struct mirror_job *job)
{
    struct contact_note stored = contact_stored(job);
    int64_t told_ms = mirror_summaries_records_ms(job->control, job->definition.name);
    if (job->records_ms == 0)
        job->records_ms = told_ms > stored.records_ms ? told_ms : stored.records_ms;
    if (job->groups_ms == 0)
        job->groups_ms = stored.groups_ms;
    if (!job->has_looked && job->late_records == 0)
        job->late_records = stored.late_records;
}

/* The times matter once they stand still. Before that a rare update is enough. */
void mirror_contact_store(struct mirror_job *job)
{
    char kind[MIRROR_KIND_BYTES], text[NOTE_SHORT_BYTES];
    struct contact_note stored = contact_stored(job);
    bool stands_still = job->definition.is_paused || job->source_failure.code != ERROR_NONE;
    int64_t step_ms = stands_still ? 1000 : CONTACT_MS;
    bool has_changed = llabs(job->records_ms - stored.records_ms) >= step_ms ||
                       job->groups_ms - stored.groups_ms >= step_ms ||
                       job->late_records != stored.late_records;
    if (!has_changed || mirror_now_ms(job->control) < job->contact_due_ms)
        return;
    job->contact_due_ms = mirror_now_ms(job->control) + CONTACT_RETRY_MS;
    struct contact_note contact = {job->records_ms, job->groups_ms, job->late_records};
    (void)note_write(&contact, text, sizeof text);
    mirror_change_note(job, mirror_note(NOTE_CONTACT, job->definition.name, kind), text);
}

void mirror_losses_store(struct mirror_job *job, const struct catalog_topic *topic)
{
    char text[NOTE_SHORT_BYTES];
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        const struct mirror_place *place = mirror_place_of(job->control, &topic->id, i);
        int64_t records_ms = place->records_ms;
        if (records_ms == 0 && job->records_ms > topic->created_ms)
            records_ms = job->records_ms;
        struct mirror_loss loss = {place->source_end_offset, records_ms,
                                   job->groups_ms >= topic->created_ms ? job->groups_ms : 0};
        (void)note_write(&loss, text, sizeof text);
        mirror_change_note(job, (struct catalog_note){NOTE_FORCED, topic->id, i}, text);
    }
}

struct mirror_loss mirror_loss_of(const struct catalog *catalog, const struct uuid *topic_id,
                                  int32_t partition)
{
    struct catalog_note place = {NOTE_FORCED, *topic_id, partition};
    struct mirror_loss loss;
    if (note_find(catalog, place, &loss) != NOTE_FOUND)
        loss.source_end_offset = -1;
    return loss;
}

/* ---- the groups ---- */

static bool topics_choose_await(struct mirror_job *job)
{
    while (!mirror_order_has_client(job))
        if (!mirror_job_tick_await(job))
            return false;
    return mirror_order_check_patterns(job) && mirror_switch_choose(job);
}

bool mirror_groups_settle_await(struct mirror_job *job, bool *ret_are_safe)
{
    struct mirror_order *order = job->order;
    *ret_are_safe = true;
    if (!topics_choose_await(job))
        return false;
    while (order->chosen_count > 0) {
        int64_t retry_ms = mirror_now_ms(job->control) + SETTLE_RETRY_MS;
        mirror_job_pass_start(job, MIRROR_PASS_GROUPS, order->chosen, order->chosen_count);
        if (!mirror_job_passes_await(job) || !topics_choose_await(job))
            return false;
        *ret_are_safe = job->passes[MIRROR_PASS_GROUPS].pass.error == ERROR_NONE;
        if (*ret_are_safe)
            break;
        while (mirror_now_ms(job->control) < retry_ms &&
               mirror_now_ms(job->control) < order->deadline_ms)
            if (!mirror_job_tick_await(job) || !topics_choose_await(job))
                return false;
        if (mirror_now_ms(job->control) >= order->deadline_ms)
            break;
        text_done(&order->text);
        (void)mirror_obstacles_of_pass(job, MIRROR_PASS_GROUPS, true, &order->text);
    }
    return true;
}

void mirror_groups_doubt(struct mirror_job *job)
{
    const struct mirror_pass *pass = &job->passes[MIRROR_PASS_GROUPS].pass;
    const char *reason = pass->troubles.size > 0 ? pass->troubles.bytes : error_text(pass->error);
    doubt_add(&job->order->doubts, "groups",
              "some groups may skip records, so check their offsets before they start: %.*s",
              (int)strcspn(reason, "\n"), reason);
}

/* ---- the report ---- */

struct losses {
    struct mirror_lines missing, unsure, aborted, repeated;
    int64_t records_ms, groups_ms, switched_ms;
};

static const char *time_text(int64_t wall_ms, char ret_text[TIME_TEXT_BYTES])
{
    return wall_ms > 0 ? text_time(wall_ms, ret_text) : "an unknown time";
}

static void partition_show(const struct catalog *catalog, const struct catalog_topic *topic,
                           int32_t index, const struct mirrored_topic *note, struct losses *all)
{
    char time[TIME_TEXT_BYTES];
    struct mirrored_partition copy = mirrored_partition_of(catalog, &topic->id, index);
    if (copy.state != MIRRORED_SEALED)
        return;
    if (copy.remark[0] != '\0')
        mirror_line(&all->aborted, "%s/%d: open transactions were aborted: %s", topic->name, index,
                    copy.remark);
    if (!note->is_forced)
        return;
    struct mirror_loss loss = mirror_loss_of(catalog, &topic->id, index);
    if (loss.source_end_offset > copy.offset)
        mirror_line(&all->missing,
                    "%s/%d: offsets %" PRId64 " to %" PRId64
                    " are missing, and all that was written after %s may be missing",
                    topic->name, index, copy.offset, loss.source_end_offset - 1,
                    time_text(loss.records_ms, time));
    else
        mirror_line(&all->unsure,
                    "%s/%d: records written after %s may be missing, from offset %" PRId64,
                    topic->name, index, time_text(loss.records_ms, time), copy.offset);
    if (loss.records_ms < all->records_ms)
        all->records_ms = loss.records_ms;
    if (loss.groups_ms < all->groups_ms) {
        all->groups_ms = loss.groups_ms;
        all->switched_ms = note->switched_ms;
    }
}

static void repeating_show(const struct catalog *catalog, const struct catalog_topic *topic,
                           struct mirror_lines *lines)
{
    struct catalog_note place = {NOTE_REPEATED, topic->id, -1};
    struct repeated_note note;
    if (note_find(catalog, place, &note) != NOTE_FOUND)
        return;
    mirror_line(lines,
                "%s: %u group%s at the start of the log in some partition, because a "
                "later offset could skip work: %.*s",
                topic->name, note.count, note.count == 1 ? " begins" : "s begin",
                SLICE_PRINT(note.names));
}

void mirror_losses_show(const struct mirror_job *job, struct mirror_draft *draft)
{
    char time[TIME_TEXT_BYTES], age[80] = "";
    struct mirrored_topic note;
    struct mirror_lines missing = mirror_remarks_to(draft, "missing", UINT32_MAX);
    struct mirror_lines torn = mirror_remarks_to(draft, "torn", UINT32_MAX);
    struct losses all = {.missing = mirror_remarks_to(draft, "missing", MIRROR_LINES_MANY),
                         .unsure = mirror_remarks_to(draft, "missing", MIRROR_LINES_FEW),
                         .aborted = mirror_remarks_to(draft, "torn", MIRROR_LINES_MANY),
                         .repeated = mirror_remarks_to(draft, "repeated", MIRROR_LINES_MANY),
                         .records_ms = INT64_MAX,
                         .groups_ms = INT64_MAX};
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        for (uint32_t i = 0; note.is_switched && i < note.switched_partitions; i++)
            partition_show(job->broker->catalog, own, (int32_t)i, &note, &all);
    (void)mirror_lines_end(&all.missing);
    (void)mirror_lines_end(&all.aborted);
    if (all.records_ms == INT64_MAX)
        return;
    if (all.unsure.count > all.unsure.most)
        mirror_line(&missing, "the same for %u more partitions; status --partitions has each",
                    all.unsure.count - all.unsure.most);
    mirror_line(&torn,
                "a transaction that ended on the source after %s may be torn: committed in one "
                "partition, and aborted or absent in another",
                time_text(all.records_ms, time));
    if (all.groups_ms > 0)
        (void)snprintf(age, sizeof age, "; the copied ones were %" PRId64 " s old at the switch",
                       (all.switched_ms - all.groups_ms + 999) / 1000);
    mirror_line(&missing, "group offsets committed after %s may be missing%s",
                time_text(all.groups_ms, time), age);
    mirror_line(&missing, "the source's last changes of topics, settings, rules and quotas may be "
                          "missing: make them again, first the revoked rights");
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (note.is_switched && note.is_forced)
            repeating_show(job->broker->catalog, own, &all.repeated);
    (void)mirror_lines_end(&all.repeated);
}
