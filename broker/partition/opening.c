/* SPDX-License-Identifier: Apache-2.0 */
/* Opening a replica's log on first use, and what stands in the way: a directory of another topic of
 * that name, a directory that is gone, damage.
 *
 *   first use --> the name is free --> old offsets are forgotten --> its turn --> log_open, outside
 *                     ^                                                              |
 *                     '------------------- set aside <--- another topic's directory -' */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "partition/check/inquest.h"
#include "partition/repair/reopening.h"
#include "partition/repair/repairing.h"

#include <stdio.h>

enum {
    /* Works at a time: thousands of logs must not stand between the pool and its writes. */
    OPENINGS_SMALL = 3,
    /* A small log opens faster than a thread wakes, so in a recovery one work opens several. It
     * takes one more for every BATCH_SHARE that wait: the last ones still spread over the pool. */
    BATCH_SHARE = 16,
    BATCH_MAX = 32,
    BATCH_MS = 20, /* After that the rest wait again, so that large logs are scanned in parallel. */
};

struct opening {
    struct list link;            /* In table->openings, or in another's batch. */
    struct partition *partition; /* Counted. */
    struct checkpoint_wait wait;
    struct directory_move move;
    char former_name[FORMER_NAME_BYTES];
    bool has_checkpointed;
    bool met_stranger; /* The directory was another topic's. */
    /* While `work` is under way the pool thread owns the rest. */
    struct work work;
    struct list batch; /* The openings that this one's work runs after it. */
    bool has_run;
    struct partition_reopening *reopening; /* NULL: this is none. */
    char directory[LOG_DIRECTORY_NAME_BYTES];
    struct log_open_options options;
    struct inquest inquest;
    int64_t high_watermark;
    struct log *log;
    enum error error;
    struct failure reason;
};

void partition_check(const struct partition *partition)
{
    if (partition->log == NULL)
        return;
    ASSERT(log_local_start(partition->log) <= partition->high_watermark);
    ASSERT(partition->high_watermark <= log_end_offset(partition->log));
}

/* What was committed before is visible at once; the rest of what the log holds counts when the
 * commit rule says so, with durability fsync after a sync (belief 3). */
static void take_up(struct partition *partition, const struct opening *opening)
{
    struct log *log = opening->log;
    text_shifts_apply(&partition->text_shifts, log);
    partition->log = log;
    partition->rewind_check.epoch = 0;
    partition->rewind_check.awaits_repair = false;
    partition->purge.is_covered = false;
    partition->was_clean = false;
    partition->nothing_stored = false;
    partition->high_watermark = opening->high_watermark;
    partition->may_lack_end |= opening->inquest.absences.may_lack_end;
    partition->found_end = log_end_offset(log);

    if (log_tail_cut_bytes(log) > 0)
        partition_report(partition, REPORT_WARNING, "tail_cut",
                         "offset=%lld bytes=%llu lost=\"nothing that was acknowledged, unless the "
                         "disk lost it\" do=\"nothing, after a crash or a power cut\"",
                         (long long)log_end_offset(log),
                         (unsigned long long)log_tail_cut_bytes(log));
    if (log_damage(log).offset >= 0 || opening->reopening != NULL)
        renewal_opened(partition);
    if (partition->role == PARTITION_OFFLINE) {
        condition_forgive(partition, LOG_REFUSED);
        partition_report(partition, REPORT_NOTICE, "partition_online", "lost=nothing");
        role_renewed(partition);
    }
    condition_review(partition);
    scrub_opened(partition);
    tiering_opened(partition);
}

static void go_offline(struct partition *partition, enum error error, const struct failure *reason,
                       const char *directory)
{
    bool is_told = partition->role == PARTITION_OFFLINE;
    partition->role = PARTITION_OFFLINE;
    partition_abandon(partition, ERROR_STORAGE);

    if (error == ERROR_STORAGE) /* The records may be sound, or there is nowhere to copy them to. */
        condition_fail(partition, LOG_REFUSED);
    else
        partition->damage = (struct log_damage){.offset = 0};
    condition_review(partition);
    if (is_told)
        return;
    partition_report(partition, REPORT_ERROR, "partition_offline",
                     "directory=%s reason=\"%s\" lost=\"%s\" do=\"%s\"", directory, reason->where,
                     error == ERROR_NOT_FOUND ? "the records, unless another replica or a copy has "
                                                "them"
                                              : "nothing was deleted",
                     error == ERROR_STORAGE
                         ? error_advice(error)
                         : "nothing when another replica is in sync: it is copied from there; "
                           "otherwise restore the directory from a copy and restart the node");
}

static void opening_end(struct opening *opening, enum error error)
{
    struct partition *partition = opening->partition;
    struct partition_table *table = partition->table;
    if (opening->reopening != NULL)
        reopening_end(partition, error);
    /* A clean stop would vouch for the old start in the checkpoint. */
    if (error == ERROR_CLOSING && opening->inquest.absences.count > 0 && !partition->was_clean)
        table->has_unjudged_log = true;
    memory_free(opening->inquest.absences.each);
    memory_free(opening);
    partition->opening = NULL;
    partition->open_error = error;
    partition->open_failure = error == ERROR_NONE ? 0 : ++table->open_failures;
    table->openings_begun--;
    table->works_under_way--;
    if (error != ERROR_NONE)
        queue_refuse(partition, error);
    partition_resume(partition);
    if (partition->role == PARTITION_OFFLINE || partition_is_damaged(partition))
        isr_consider(partition);
    partition_unref(partition);
}

static enum error refusal_of(const struct partition *partition)
{
    if (partition->deleted)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (partition->role == PARTITION_OFFLINE && !reopening_holds(partition))
        return ERROR_STORAGE;
    return partition->table->closing ? ERROR_CLOSING : ERROR_NONE;
}

/* ---- on the pool ---- */

static void opening_run(struct opening *opening)
{
    opening->has_run = true;
    opening->reason = (struct failure){0};
    struct partition_reopening *reopening = opening->reopening;
    if (opening->error == ERROR_NONE && reopening != NULL && reopening->change != NULL &&
        !opening->inquest.absences.is_judged)
        reopening->error = reopening->change(reopening, &opening->options, &reopening->failure);
    if (opening->error == ERROR_NONE)
        opening->error = log_open_judged(&opening->options, &opening->inquest.absences,
                                         &opening->log, &opening->reason);
    if (opening->error != ERROR_NONE)
        return;
    /* The checkpoint may be old. Pieces hold only committed records, and retention takes them
     * whatever the high watermark is. */
    if (opening->high_watermark < log_local_start(opening->log))
        opening->high_watermark = log_local_start(opening->log);
    if (opening->high_watermark > log_end_offset(opening->log))
        opening->high_watermark = log_end_offset(opening->log);
    log_visible_advance(opening->log, opening->high_watermark);
}

static void opening_prepare(struct opening *opening);
static void openings_start(struct partition_table *table);

const struct inquest *opening_inquest(const struct partition *partition)
{
    const struct opening *opening = partition->opening;
    return opening != NULL && opening->inquest.is_running ? &opening->inquest : NULL;
}

bool partition_asks_replicas(const struct partition *partition)
{
    return opening_inquest(partition) != NULL;
}

static void absences_judged(struct inquest *inquest)
{
    struct opening *opening = container_of(inquest, struct opening, inquest);
    struct partition_table *table = opening->partition->table;
    table->openings_begun++;
    /* No follower could compare its log with this one so far. */
    opening->partition->epoch_begun_ms = executor_monotonic_ms(table->options.executor);
    opening_prepare(opening);
}

/* A recovery must not wait for other nodes, because they answer only after their own. */
static void absences_judge(struct opening *opening)
{
    if (!opening->inquest.absences.has_peers) { /* The files have proved each loss. */
        opening->inquest.absences.is_judged = true;
        opening_prepare(opening);
        return;
    }
    opening->partition->table->openings_begun--;
    opening->inquest.done = absences_judged;
    inquest_begin(&opening->inquest, opening->partition);
    /* A replica whose question waits for this log may be the one that has to answer ours. */
    for (struct list *link; (link = list_take(&opening->partition->lookups)) != NULL;)
        executor_post(opening->options.executor, container_of(link, struct task, link));
}

static void opening_done(struct opening *opening)
{
    struct partition *partition = opening->partition;
    enum error error = opening->error;
    if (partition->deleted) {
        log_discard(opening->log);
        opening_end(opening, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    } else if (error == ERROR_INCONSISTENT_TOPIC_ID && !opening->met_stranger) {
        opening->met_stranger = true;
        opening_prepare(opening);
    } else if (error == ERROR_PENDING) {
        absences_judge(opening);
    } else if (error == ERROR_NONE) {
        take_up(partition, opening);
        opening_end(opening, error);
    } else if (error_is_shortage(error) || error == ERROR_CLOSING) {
        opening_end(opening, error);
    } else {
        go_offline(partition, error, &opening->reason, opening->directory);
        opening_end(opening, ERROR_STORAGE);
    }
}

static void batch_run(struct work *work)
{
    struct opening *first = container_of(work, struct opening, work);
    struct executor *executor = first->options.executor;
    int64_t until_ms = executor_monotonic_ms(executor) + BATCH_MS;
    opening_run(first);
    list_each(struct opening, other, &first->batch, link) {
        if (executor_monotonic_ms(executor) > until_ms)
            break;
        opening_run(other);
    }
}

static void batch_done(struct work *work)
{
    struct opening *first = container_of(work, struct opening, work);
    struct partition_table *table = first->partition->table;
    struct list others;
    list_move(&first->batch, &others);
    table->openings_running--;
    opening_done(first);
    for (struct list *link; (link = list_take(&others)) != NULL;) {
        struct opening *opening = container_of(link, struct opening, link);
        if (opening->has_run) {
            opening_done(opening);
        } else {
            footprint_put_off(opening->partition);
            list_push(&table->openings, link);
        }
    }
    openings_start(table);
}

/* Takes the next one that waits, and fills in what the pool thread needs. */
static struct opening *opening_take(struct partition_table *table)
{
    struct opening *opening = container_of(list_take(&table->openings), struct opening, link);
    struct partition *partition = opening->partition;
    const struct partition_table_options *options = &partition->table->options;
    const char *topic = partition->topic->directory;
    int64_t recovery_point =
        log_directory_recovery_point(options->directory, topic, partition->index);
    /* That log was synced to its end, so a shorter one is damaged. */
    if (opening->reopening != NULL && opening->reopening->end_offset > recovery_point)
        recovery_point = opening->reopening->end_offset;
    opening->options = (struct log_open_options){
        .storage = options->storage,
        .executor = options->executor,
        .directory = opening->directory,
        .config = partition->topic->config.log,
        .topic_id = partition->topic->id,
        .create = recovery_point <= 0, /* One that held records must be there. */
        .clean = partition->was_clean,
        .recovery_point = recovery_point,
        .era = log_directory_era(options->directory),
        .leader_epoch = partition->leader_epoch,
        .log_start_offset = log_directory_start_offset(options->directory, topic, partition->index),
        .text_start = partition->text_start,
        .text_left_out = partition->text_left_out,
        .source = &table->piece_source,
    };
    /* A source may have been compacted in the past, so recovery must not take a gap for damage. The
     * open log gets the topic's settings again. */
    if (partition->mirroring.is_closed || partition->mirroring.sealed_epoch > 0)
        opening->options.config.compact_enabled = true;
    opening->high_watermark =
        log_directory_high_watermark(options->directory, topic, partition->index);
    if (opening->high_watermark < partition->high_watermark) /* The log is opened again. */
        opening->high_watermark = partition->high_watermark;
    /* A scan may take long on a sound disk; making a log does not. */
    if (!partition_has_log(partition))
        partition->queue.begun_ms = executor_monotonic_ms(options->executor);
    opening->inquest.absences.has_peers =
        partition->repair.is_replicated && options->quorum != NULL;
    opening->inquest.absences.expects_list = !log_directory_era_is_new(options->directory);
    opening->has_run = false;
    opening->error = refusal_of(partition);
    if (opening->error == ERROR_NONE && !footprint_load(partition))
        opening->error = ERROR_OUT_OF_MEMORY;
    if (opening->error == ERROR_NONE)
        opening->error = log_directory_note_present(options->directory, topic, partition->index);
    upkeep_files_check(partition);
    return opening;
}

static void batch_submit(struct partition_table *table)
{
    uint32_t size = table->is_recovering ? table->openings_begun / BATCH_SHARE : 1;
    struct opening *first = opening_take(table);
    list_init(&first->batch);
    for (uint32_t i = 1; i < size && i < BATCH_MAX && !list_empty(&table->openings); i++)
        list_push(&first->batch, &opening_take(table)->link);
    first->work = (struct work){.run = batch_run, .done = batch_done};
    table->openings_running++;
    executor_work_as(table->options.executor, WORK_LOG, &first->work);
}

static void openings_start(struct partition_table *table)
{
    while (table->openings_running < executor_width(table->options.executor, OPENINGS_SMALL) &&
           !list_empty(&table->openings))
        batch_submit(table);
}

/* ---- before ---- */

static void opening_waited(struct checkpoint_wait *wait, enum error error)
{
    struct opening *opening = container_of(wait, struct opening, wait);
    if (error == ERROR_NONE)
        opening_prepare(opening);
    else
        opening_end(opening, error);
}

static void aside_done(struct directory_move *move)
{
    struct opening *opening = container_of(move, struct opening, move);
    struct partition *partition = opening->partition;
    char from[MOVE_PATH_BYTES], to[MOVE_PATH_BYTES];
    directory_move_paths(move, from, to);
    if (move->error != ERROR_NONE && move->error != ERROR_NOT_FOUND) {
        partition_report(partition, REPORT_ERROR, "set_aside_failed",
                         "directory=%s error=\"%s\" lost=nothing do=\"%s\"", from,
                         error_text(move->error), error_advice(move->error));
        opening_end(opening, move->error);
        return;
    }
    if (move->error == ERROR_NONE && move->kind == MOVE_TO_SET_ASIDE) {
        partition_report(partition, REPORT_WARNING, "records_set_aside",
                         "file=%s reason=\"the replica is copied anew, and its old log may have "
                         "records that the leader lacks\" do=\"see topicfs set-aside list\"",
                         to);
    } else if (move->is_replaced) {
        partition_report(partition, REPORT_INFO, "begun_anew",
                         "leader=%d reason=\"its log was damaged, failing or outdated, and the "
                         "leader's is whole\"",
                         (int)partition->leader);
    } else if (move->error == ERROR_NONE) {
        partition_report(
            partition, REPORT_WARNING, "stray_directory",
            "directory=%s renamed=%s reason=\"it belongs to a deleted topic of this name\" "
            "lost=nothing do=\"remove the renamed directory when its records are not needed\"",
            from, to);
    }
    if (move->is_replaced)
        condition_step(partition, ON_LOG_MOVED);
    if (move->kind == MOVE_TO_FORMER)
        former_logs_review(partition->table);
    pins_release(partition);
    opening_prepare(opening);
}

/* A damaged log, a deletion that a crash cut short, a foreign directory: moved away, and
 * never mixed with the new log (invariant 18). */
static void aside_begin(struct opening *opening)
{
    struct partition *partition = opening->partition;
    struct partition_table *table = partition->table;
    partition->was_clean = false;
    log_directory_forget(table->options.directory, partition->topic->directory, partition->index);
    opening->move = (struct directory_move){.kind = MOVE_ASIDE,
                                            .topic = partition->topic->directory,
                                            .index = partition->index,
                                            .unique = uuid_random(table->options.executor),
                                            .is_journaled = is_pinning(partition),
                                            .done = aside_done};
    opening->move.is_replaced = partition->condition == REPLICA_DROPPED;
    if (opening->move.is_replaced)
        opening->move.kind = partition->repair.keeps_copy ? MOVE_TO_SET_ASIDE : MOVE_TO_FORMER;
    former_log_name(partition, opening->former_name);
    opening->move.former_name = opening->former_name;
    directory_move(table, &opening->move);
}

/* A partition of this name that is gone may have left offsets in the checkpoint files. */
static bool predecessor_is_remembered(const struct partition *partition)
{
    const struct log_directory *directory = partition->table->options.directory;
    return log_directory_owes(directory) &&
           log_directory_recovery_point(directory, partition->topic->directory, partition->index) <
               0;
}

static void opening_prepare(struct opening *opening)
{
    struct partition *partition = opening->partition;
    struct partition_table *table = partition->table;
    if (refusal_of(partition) != ERROR_NONE) {
        opening_end(opening, refusal_of(partition));
    } else if (directory_name_await(partition, &opening->wait, opening_waited)) {
        return;
    } else if (partition->condition == REPLICA_DROPPED ||
               (opening->met_stranger && opening->move.done == NULL)) {
        aside_begin(opening);
    } else if (!opening->has_checkpointed && predecessor_is_remembered(partition)) {
        opening->has_checkpointed = true;
        checkpoint_await(table, &opening->wait, opening_waited);
    } else {
        list_push(&table->openings, &opening->link);
        openings_start(table);
    }
}

/* ---- first use ---- */

bool partition_has_log(struct partition *partition)
{
    const struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    if (partition->log != NULL || partition->lent.log != NULL ||
        partition->role == PARTITION_OFFLINE || partition->deleted)
        return true;
    if (!partition->nothing_stored)
        partition->nothing_stored =
            !log_directory_is_present(directory, topic, partition->index) &&
            log_directory_recovery_point(directory, topic, partition->index) <= 0;
    return !partition->nothing_stored;
}

enum error partition_open(struct partition *partition)
{
    upkeep_files_check(partition);
    if (partition->repair.reopening != NULL && reopening_holds(partition))
        return partition->role == PARTITION_OFFLINE ? ERROR_STORAGE : ERROR_PENDING;
    if (partition->log != NULL && !partition->visible_lags)
        return rewinds_check(partition);
    if (refusal_of(partition) != ERROR_NONE)
        return refusal_of(partition);
    if (partition->visible_lags || queue_is_busy(partition))
        return ERROR_PENDING;
    /* One listing asks for thousands of logs, and each opening takes a kilobyte while it waits. */
    if (footprint_stays_unloaded(partition))
        return ERROR_OUT_OF_MEMORY;
    return opening_begin(partition);
}

enum error opening_begin(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (partition->sync == NULL)
        partition->sync = memory_new(sizeof *partition->sync);
    struct opening *opening = memory_new(sizeof *opening);
    opening->partition = partition_ref(partition);
    opening->reopening = reopening_holds(partition) ? partition->repair.reopening : NULL;
    log_directory_name(partition->topic->directory, partition->index, opening->directory);
    partition->opening = opening;
    partition->queue.begun_ms = INT64_MAX;
    table->openings_begun++;
    table->works_under_way++;
    opening_prepare(opening);
    return ERROR_PENDING;
}

enum error partition_need_log(struct partition *partition, struct log_lookup *lookup)
{
    /* A failure is told to all who waited for it. Only a new request tries again. */
    if (lookup != NULL && lookup->since != 0 && partition->open_failure > lookup->since)
        return partition->open_error;
    enum error error = partition_open(partition);
    if (error != ERROR_PENDING || lookup == NULL)
        return error;
    ASSERT(!log_lookup_is_waiting(lookup));
    lookup->awaited = &partition->lookups;
    if (lookup->since == 0)
        lookup->since = partition->table->open_failures;
    return error;
}

enum error partition_await_stored(struct partition *partition, struct log_lookup *lookup)
{
    return partition_has_log(partition) ? partition_need_log(partition, lookup) : ERROR_NONE;
}
