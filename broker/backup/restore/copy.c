/* SPDX-License-Identifier: Apache-2.0 */
/* A leader fills one partition. Every leader appends the same batches with their original offsets
 * and epochs, so replicas agree whoever led, and the next leader goes on from its log's end. */
#include "backup/manifest/format.h"
#include "backup/restore/state.h"
#include "base/memory.h"
#include "base/report.h"
#include "partition/restoring.h"

#include <stdio.h>

enum {
    COPIES_MAX = 4096,
    MARKS_MAX = 32, /* Proposals under way that only tell progress. */
    MARK_MS = 1000
};

void copy_move(struct copy *copy, enum copy_stage stage)
{
    struct restorer *restorer = copy->restorer;
    restorer->counts[copy->stage]--;
    restorer->counts[stage]++;
    copy->stage = stage;
    if (stage == COPY_READY) {
        manifest_free(copy->manifest);
        copy->manifest = NULL;
    }
    list_remove(&copy->link);
    list_push(&restorer->stages[stage], &copy->link);
    restorer_pump_soon(restorer);
}

/* ---- notes ---- */

static struct catalog_note note_of(const struct copy *copy, const char *kind)
{
    return (struct catalog_note){kind, copy->entry->topic_id, copy->entry->partition};
}

static bool is_closed(const struct copy *copy)
{
    return partition_restores(copy->partition) &&
           catalog_note_find(copy->restorer->broker->catalog, note_of(copy, NOTE_RESTORING)) !=
               NULL;
}

static void proposed(struct proposal *proposal)
{
    struct copy *copy = container_of(proposal, struct copy, proposal);
    copy->is_proposing = false;
    copy->restorer->marks_running--;
    if (copy->stage == COPY_OVER) /* Else the next look goes on, when the catalog has the note. */
        copy_step(copy);
}

static void command_propose(struct copy *copy, const struct catalog_command *command)
{
    copy->is_proposing = true;
    copy->restorer->marks_running++;
    copy->proposal.done = proposed;
    proposal_start(copy->restorer->broker, command, RESTORE_PROPOSAL_MS, &copy->proposal);
}

void copy_propose(struct copy *copy, const char *kind, const char *value)
{
    struct broker *broker = copy->restorer->broker;
    const char *present = catalog_note_find(broker->catalog, note_of(copy, kind));
    /* A partition that has been opened must not be closed again. */
    if (copy->is_proposing || slice_equals(slice_of(present), slice_of(value)) || !is_closed(copy))
        return;
    struct catalog_command command =
        catalog_note_command(note_of(copy, kind), copy->leader_epoch, present, value);
    command_propose(copy, &command);
}

void copy_mark(struct copy *copy)
{
    char text[RESTORE_MARK_BYTES];
    restore_mark_write(&(struct restore_mark){.bytes = copy->bytes_done,
                                              .failed_attempt = copy->is_failed ? copy->attempt : 0,
                                              .failure = copy->failure},
                       text);
    copy->bytes_noted = copy->bytes_done;
    copy->noted_ms = restorer_now_ms(copy->restorer);
    copy_propose(copy, NOTE_RESTORING, text);
}

/* ---- ending ---- */

static struct download_part *first_part(const struct copy *copy)
{
    return list_empty(&copy->parts) ? NULL
                                    : container_of(copy->parts.next, struct download_part, link);
}

static void copy_end(struct copy *copy)
{
    copy_move(copy, COPY_OVER);
    partition_wait_remove(&copy->wait);
    if (copy->is_busy && copy->operation == COPY_LOADS)
        manifest_load_cancel(&copy->load);
    if (copy->is_busy && copy->operation == COPY_ADOPTS)
        tiers_adoption_cancel(&copy->adoption);
}

void copy_fail(struct copy *copy, enum error error, const struct failure *failure)
{
    if (copy->stage == COPY_OVER)
        return;
    bool has_text = failure != NULL && failure->where[0] != '\0';
    if (error != ERROR_FENCED_LEADER_EPOCH && error != ERROR_NOT_LEADER_OR_FOLLOWER)
        (void)failure_because(&copy->failure, error, "%.80s/%d: %s",
                              partition_topic(copy->partition), (int)copy->entry->partition,
                              has_text ? failure->where : error_text(error));
    copy->entry->retry_ms = restorer_now_ms(copy->restorer) + RESTORE_RETRY_MS;
    copy_end(copy);
}

/* The job's note must tell of a gap before any log has one, because the next leader would not
 * notice it. So this copy ends, and the next one meets the same object. */
static void skip_announce(struct copy *copy)
{
    struct restore_job job = copy->restorer->job;
    char text[RESTORE_JOB_BYTES];
    job.flags |= RESTORE_HAS_SKIPPED;
    restore_job_write(&job, text);
    struct catalog_command command =
        catalog_note_command(catalog_cluster_note(NOTE_RESTORE), -1,
                             restore_job_text(copy->restorer->broker->catalog), text);
    if (!copy->is_proposing && plan_is_of(&copy->restorer->plan, &job))
        command_propose(copy, &command);
    copy_end(copy);
}

bool copy_skips(struct copy *copy, enum error error, const struct failure *failure,
                int64_t from_offset, int64_t to_offset)
{
    struct restorer *restorer = copy->restorer;
    bool is_damage = restore_error_is_damage(error) && copy->stage != COPY_OVER;
    bool skips = is_damage && (restorer->job.flags & RESTORE_SKIPS_DAMAGE) != 0;
    char why[2 * sizeof failure->where];
    if (skips && (restorer->job.flags & RESTORE_HAS_SKIPPED) == 0) {
        skip_announce(copy);
        return false;
    }
    if (is_damage)
        restorer_report(
            restorer, REPORT_ERROR, "restore_damaged", partition_topic(copy->partition),
            copy->entry->partition,
            "offsets=%lld-%lld why=\"%s\" lost=\"%s\" "
            "do=\"see RESTORING in topicfs-backup(7)\"",
            (long long)(from_offset > copy->from_offset ? from_offset : copy->from_offset),
            (long long)to_offset - 1,
            report_escape(failure->where, strlen(failure->where), why, sizeof why),
            skips ? "its records" : "nothing yet");
    if (skips)
        return true;
    copy->is_failed = copy->is_failed || is_damage;
    copy_fail(copy, error, failure);
    return false;
}

static void over_step(struct copy *copy)
{
    struct restorer *restorer = copy->restorer;
    if (copy->is_busy) /* An append reads the first part. */
        return;
    while (first_part(copy) != NULL)
        download_part_release(first_part(copy));
    /* If the note is lost, the next copy meets the same error. */
    if (!copy->is_proposing && copy->failure.code != ERROR_NONE && !restorer->backup->is_stopped) {
        copy_mark(copy);
        copy->failure.code = ERROR_NONE;
    }
    if (copy->is_proposing || copy->planned > 0)
        return;
    list_remove(&copy->link);
    restorer->counts[COPY_OVER]--;
    restorer->copy_count--;
    copy->entry->copy = NULL;
    manifest_free(copy->manifest);
    partition_unref(copy->partition);
    memory_free(copy);
}

/* ---- the log ---- */

static void woken(struct task *task)
{
    struct copy *copy = container_of(task, struct copy, wait.task);
    copy->wait.posted = false;
    copy_step(copy);
}

void copy_wait(struct copy *copy)
{
    partition_wait_remove(&copy->wait);
    partition_wait_add(copy->partition, &copy->wait);
}

bool copy_offsets(struct copy *copy, struct partition_offsets *ret_offsets)
{
    *ret_offsets = (struct partition_offsets){0};
    enum error error = partition_has_log(copy->partition)
                           ? partition_offsets(copy->partition, ret_offsets)
                           : ERROR_NONE;
    if (error == ERROR_PENDING)
        copy_wait(copy);
    else if (error != ERROR_NONE)
        copy_fail(copy, error, NULL);
    return error == ERROR_NONE;
}

static void appended(struct partition_replica_append *append)
{
    struct copy *copy = container_of(append, struct copy, append);
    copy->is_busy = false;
    if (copy->made != NULL)
        partition_batches_done(&copy->batches);
    buffer_unref(copy->made);
    copy->made = NULL;
    if (append->error != ERROR_NONE)
        copy_fail(copy, append->error, NULL);
    copy_step(copy);
}

void copy_append(struct copy *copy)
{
    copy->is_busy = true;
    copy->operation = COPY_WRITES;
    copy->append = (struct partition_replica_append){.done = appended};
    partition_append_replica(copy->partition, copy->leader_epoch, &copy->batches, &copy->append);
}

/* Appends the batches of the first part that the log lacks, or releases the part. */
static void part_step(struct copy *copy, struct download_part *part)
{
    struct partition_offsets offsets;
    const struct checkpoint_row *row = &copy->row;
    if (!copy_offsets(copy, &offsets))
        return;
    if (part->error != ERROR_NONE) {
        struct failure failure = download_failure(part);
        if (!copy_skips(copy, part->error, &failure, part->from_offset, part->to_offset))
            return;
    }
    if (copy->is_comparing && !refill_compare(copy, part))
        return;
    int64_t end = offsets.log_end_offset;
    int64_t from = part->from_offset > end ? part->from_offset : end;
    int64_t to = part->to_offset < row->end_offset ? part->to_offset : row->end_offset;
    struct batch_facts *facts = part->batches.facts;
    uint32_t first = 0, behind = part->batches.count;
    while (first < behind && (batch_last_offset(&facts[first].header) < from ||
                              batch_last_offset(&facts[first].header) < row->start_offset))
        first++;
    while (behind > first && facts[behind - 1].header.base_offset >= to)
        behind--;
    if (first == behind) {
        copy->bytes_done += part->size;
        download_part_release(part);
    } else if (facts[first].header.base_offset > end &&
               !partition_config(copy->partition)->compacted) {
        seal_gap(copy, end, facts[first].header.base_offset, facts[first].header.leader_epoch);
    } else {
        copy->batches = (struct partition_batches){.facts = facts + first, .count = behind - first};
        copy_append(copy);
    }
}

/* ---- the pieces ---- */

static void manifest_loaded(struct manifest_load *load)
{
    struct copy *copy = container_of(load, struct copy, load);
    copy->is_busy = false;
    copy->manifest = load->manifest;
    if (load->error == ERROR_NONE && copy->is_comparing)
        refill_skip_pieces(copy);
    if (load->error != ERROR_NONE &&
        copy_skips(copy, load->error, &load->failure, 0, load->head.end_offset))
        copy_move(copy, COPY_READY);
    else if (copy->stage != COPY_OVER)
        copy_move(copy, copy->entry->is_by_reference ? COPY_ADOPTING : COPY_PIECES);
    copy_step(copy);
}

static void opening_step(struct copy *copy)
{
    const struct checkpoint_row *row = &copy->row;
    struct partition_offsets offsets;
    if (!copy_offsets(copy, &offsets))
        return;
    copy->from_offset =
        offsets.log_end_offset > row->start_offset ? offsets.log_end_offset : row->start_offset;
    if (restore_job_refills(&copy->restorer->job) && !refill_begin(copy))
        return;
    if (copy->from_offset >= row->manifest.end_offset) {
        copy->bytes_done += copy->entry->is_by_reference ? 0 : row->manifest.batch_bytes;
        copy_move(copy, copy->from_offset >= row->end_offset ? COPY_SEALING : COPY_READY);
        return;
    }
    copy->is_busy = true;
    copy->operation = COPY_LOADS;
    copy->load = (struct manifest_load){
        .bucket = copy->restorer->backup->bucket, .head = row->manifest, .done = manifest_loaded};
    manifest_load_start(&copy->load);
}

static void adopted(struct tiers_adoption *adoption)
{
    struct copy *copy = container_of(adoption, struct copy, adoption);
    copy->is_busy = false;
    copy->is_failed = restore_error_is_damage(adoption->error);
    copy->is_comparing = false;
    if (adoption->error != ERROR_NONE)
        copy_fail(copy, adoption->error, &adoption->failure);
    else if (copy->stage != COPY_OVER)
        copy_move(copy, COPY_READY);
    copy_step(copy);
}

/* The manifest comes first: followers need it as soon as the log begins behind the pieces. */
static void adopting_step(struct copy *copy)
{
    const struct restore_entry *entry = copy->entry;
    struct manifest_head noted =
        manifest_head_of(copy->restorer->broker->catalog, &entry->topic_id, entry->partition);
    /* A partition that is refilled may have a later manifest already. */
    if (noted.end_offset < copy->row.manifest.end_offset) {
        char text[MANIFEST_NOTE_BYTES];
        manifest_head_text(&copy->row.manifest, text);
        copy_propose(copy, NOTE_MANIFEST, text);
        return;
    }
    copy->is_busy = true;
    copy->operation = COPY_ADOPTS;
    copy->adoption = (struct tiers_adoption){.backup = copy->restorer->backup,
                                             .partition = copy->partition,
                                             .leader_epoch = copy->leader_epoch,
                                             .pieces = copy->manifest->pieces,
                                             .piece_count = copy->manifest->piece_count,
                                             .start_offset = copy->row.start_offset,
                                             .done = adopted};
    tiers_adoption_start(&copy->adoption);
}

/* ---- steps ---- */

static bool copy_is_wanted(const struct copy *copy)
{
    const struct restorer *restorer = copy->restorer;
    return !restorer->backup->is_stopped && plan_is_of(&restorer->plan, &restorer->job) &&
           is_closed(copy) && partition_leader_epoch(copy->partition) == copy->leader_epoch;
}

/* False: nothing has changed. */
static bool stage_step(struct copy *copy)
{
    enum copy_stage stage = copy->stage;
    struct download_part *part = first_part(copy);
    if (part != NULL && part->download->is_ready)
        part_step(copy, part);
    else if (stage == COPY_OPENING)
        opening_step(copy);
    else if (stage == COPY_ADOPTING)
        adopting_step(copy);
    else if (stage == COPY_TAILS && part == NULL && copy->planned == 0)
        copy_move(copy, COPY_SEALING);
    else if (stage == COPY_SEALING)
        seal_step(copy);
    else if (stage == COPY_COMMITTING)
        seal_commit(copy);
    return copy->stage != stage || first_part(copy) != part;
}

void copy_step(struct copy *copy)
{
    if (copy->stage != COPY_OVER && !copy_is_wanted(copy))
        copy_end(copy);
    while (copy->stage != COPY_OVER && !copy->is_busy && stage_step(copy))
        continue;
    if (copy->stage == COPY_OVER)
        over_step(copy);
}

static void copy_begin(struct restorer *restorer, struct restore_entry *entry)
{
    struct broker *broker = restorer->broker;
    struct partition *partition =
        partition_table_find_id(broker->partitions, &entry->topic_id, entry->partition);
    if (partition == NULL || !partition_restores(partition))
        return;
    const char *text = catalog_note_find(
        broker->catalog, catalog_restoring_note(&entry->topic_id, entry->partition));
    if (text == NULL || restore_mark_read(text).failed_attempt == restorer->job.attempt)
        return;
    struct copy *copy = memory_allocate(sizeof *copy);
    if (copy == NULL)
        return; /* The next look tries again. */
    copy->restorer = restorer;
    copy->entry = entry;
    copy->row = *entry->row;
    copy->bytes_done = restore_job_refills(&restorer->job) && restore_mark_read(text).bytes > 0;
    copy->partition = partition_ref(partition);
    copy->leader_epoch = partition_leader_epoch(partition);
    copy->attempt = restorer->job.attempt;
    copy->noted_ms = restorer_now_ms(restorer);
    copy->wait.task.run = woken;
    list_init(&copy->wait.link);
    list_init(&copy->wait.task.link);
    list_init(&copy->parts);
    list_push(&restorer->stages[COPY_QUEUED], &copy->link);
    restorer->counts[COPY_QUEUED]++;
    restorer->copy_count++;
    entry->copy = copy;
}

void copies_keep(struct restorer *restorer)
{
    struct restore_plan *plan = &restorer->plan;
    int64_t now_ms = restorer_now_ms(restorer);
    bool begins = restorer->job.state == RESTORE_COPYING && plan_is_of(plan, &restorer->job) &&
                  !restorer->backup->is_stopped;
    for (uint32_t i = 0; i < plan->entry_count; i++) {
        struct restore_entry *entry = &plan->entries[i];
        if (entry->copy != NULL)
            copy_step(entry->copy);
        struct copy *copy = entry->copy;
        if (copy == NULL && begins && restorer->copy_count < COPIES_MAX &&
            entry->retry_ms <= now_ms)
            copy_begin(restorer, entry);
        else if (copy != NULL && copy->stage < COPY_SEALING &&
                 copy->bytes_done > copy->bytes_noted && now_ms - copy->noted_ms >= MARK_MS &&
                 restorer->marks_running < MARKS_MAX)
            copy_mark(copy);
    }
    downloads_pump(restorer);
}
