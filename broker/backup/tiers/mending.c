/* SPDX-License-Identifier: Apache-2.0 */
/* A replica of a tiered topic replaces lost pieces by new ones from its disk (backup/losses.h).
 *
 *   load the manifest --> GET a lost piece: is it back? --> cut and put --> splice --> end the turn
 *                              ^-------------------------------'------------'
 *
 * A piece that this disk has only in part stays in the manifest, because its object may come back.
 * Once it is given up, a gap takes the place of the rest. A replica that has records of a gap
 * replaces it in the same way, at any later time. */
#include "backup/tiers/state.h"

#include "backup/losses.h"
#include "backup/restore.h"
#include "backup/transfers.h"
#include "backup/uploader.h"
#include "base/memory.h"
#include "base/report.h"
#include "log/lookup_await.h"
#include "partition/leaving.h"

#include <stdio.h>

enum {
    JOBS_MAX = 4,   /* Each holds a piece in memory. */
    RUN_MS = 10000, /* Each splice ends the leader's running upload, so it takes many pieces. */
    WAIT_MS = 500,
    WAITS_MAX = 60,
    RETRY_MS = 5000
};

struct mending {
    struct procedure procedure;
    struct list link;
    struct tiers *tiers;
    struct partition *partition; /* Counted. */
    struct uuid topic_id, generation;
    int32_t index, leader_epoch;
    struct loss loss; /* Without a range only gaps are replaced. */
    struct failure failure;
    struct manifest *manifest;
    struct uuid unreadable_id; /* A manifest that is missing or damaged. */
    uint32_t waits;
    int64_t offset; /* The pieces below it are dealt with. */
    struct awaited_lookup awaited;
    struct handover *handover; /* NULL: the log stays. */

    /* A run of new pieces, which replace old ones up to `last_id`. */
    struct log_piece *added;
    uint32_t added_count;
    struct uuid last_id;
    int64_t run_ms;
};

/* The pool thread owns this while it cuts. */
struct new_piece {
    struct log_cut *cut;
    struct log_piece piece;
    struct bucket_request put;
};

static struct broker *broker_of(const struct mending *job)
{
    return job->tiers->backup->broker;
}

static bool gives_up(const struct mending *job, const struct log_piece *piece)
{
    return piece_is_gap(piece) || (job->loss.flags & LOSS_GIVEN_UP) != 0;
}

static bool is_lost(enum error error)
{
    return error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE;
}

/* Each step begins with this. *ret_log is NULL if the replica is broken, which has its own line in
 * .health. INTERRUPTED: the job is out of date. */
static enum error log_open_await(struct procedure *self, struct mending *job, struct log **ret_log)
{
    struct backup *backup = job->tiers->backup;
    enum error error;
    *ret_log = NULL;
    for (;;) {
        if (procedure_error(self) != ERROR_NONE || partition_deleted(job->partition) ||
            restore_has_partition(backup->broker->catalog, &job->topic_id, job->index) ||
            partition_leader_epoch(job->partition) != job->leader_epoch ||
            !uuid_equals(&backup->generation, &job->generation))
            return ERROR_INTERRUPTED;
        error = partition_need_log(job->partition, &job->awaited.lookup);
        if (!log_lookup_is_pending(&job->awaited.lookup))
            break; /* The lookup is not ended, because it may have answers for a cut. */
        (void)log_lookup_await(self, &job->awaited);
    }
    if (error == ERROR_NONE)
        error = partition_log(job->partition, ret_log);
    return error == ERROR_OUT_OF_MEMORY || error_is_shortage(error) ? error : ERROR_NONE;
}

static enum error job_pause_await(struct procedure *self, struct mending *job)
{
    job->waits++;
    return pause_await(self, WAIT_MS);
}

/* ---- the manifest ---- */

static enum error manifest_read_await(struct procedure *self, struct mending *job,
                                      const struct manifest_head *head)
{
    struct manifest_load load = {
        .bucket = job->tiers->backup->bucket, .head = *head, .known = job->manifest};
    enum error error = manifest_load_await(self, &load, &job->failure);
    manifest_free(job->manifest);
    job->manifest = load.manifest;
    if (!is_lost(error))
        return error;
    job->unreadable_id = head->id;
    job->failure = (struct failure){0};
    return ERROR_NONE;
}

static void loss_report(const struct mending *job, int64_t from_offset, int64_t to_offset)
{
    struct partition_reporter *reporter = job->tiers->backup->reporter;
    char detail[200];
    (void)snprintf(detail, sizeof detail,
                   "from=%lld end=%lld reason=\"topicfs backup repair --give-up\" lost=\"these "
                   "records, unless another replica has them\"",
                   (long long)from_offset, (long long)to_offset);
    if (reporter != NULL)
        reporter->report(reporter, REPORT_WARNING, "tiered_records_given_up",
                         partition_topic(job->partition), job->index, detail);
}

static int64_t upload_ms_max(const struct mending *job)
{
    return config_node_number(broker_of(job)->config, "topicfs.backup.grace.ms") / 4;
}

static enum error manifest_replace_await(struct procedure *self, struct mending *job,
                                         const struct log_piece *pieces, uint32_t count)
{
    struct manifest_store store = {.bucket = job->tiers->backup->bucket,
                                   .catalog = broker_of(job)->catalog,
                                   .generation = job->generation,
                                   .topic_id = job->topic_id,
                                   .partition = job->index,
                                   .leader_epoch = job->leader_epoch,
                                   .known = job->manifest,
                                   .pieces = pieces,
                                   .piece_count = count,
                                   .deadline_ms = count > 0 ? job->run_ms + upload_ms_max(job) : 0};
    enum error error = manifest_store_await(self, &store, &job->failure);
    if (error == ERROR_INVALID_UPDATE_VERSION) { /* The next step reads the newer manifest. */
        job->failure = (struct failure){0};
        return ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = 0, first = 0; i <= job->added_count; i++) {
        if (i < job->added_count && piece_is_gap(&job->added[i]))
            continue;
        if (first < i)
            loss_report(job, job->added[first].base_offset, job->added[i - 1].end_offset);
        first = i + 1;
    }
    manifest_free(job->manifest);
    job->manifest = store.manifest;
    job->added_count = 0;
    return ERROR_NONE;
}

/* The leader may have changed the manifest since the run began. */
static enum error splice_await(struct procedure *self, struct mending *job, int64_t start_offset)
{
    const struct log_piece *pieces = job->manifest->pieces;
    uint32_t all = job->manifest->piece_count, front = 0, last = 0;
    int64_t from = job->added[0].base_offset;
    while (front < all && pieces[front].end_offset <= from)
        front++;
    while (last < all && !uuid_equals(&pieces[last].id, &job->last_id))
        last++;
    if (last == all || (pieces[front].base_offset < from && from > start_offset))
        return ERROR_INVALID_UPDATE_VERSION;
    if (pieces[front].base_offset < from) /* The run begins at the log start. */
        front = 0;
    uint32_t back = all - last - 1, count = front + job->added_count + back;
    struct log_piece *spliced = memory_allocate_array(count, sizeof *pieces);
    if (spliced == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(spliced, pieces, front * sizeof *pieces);
    memcpy(spliced + front, job->added, job->added_count * sizeof *pieces);
    memcpy(spliced + count - back, pieces + last + 1, back * sizeof *pieces);
    enum error error = manifest_replace_await(self, job, spliced, count);
    memory_free(spliced);
    return error;
}

/* The uploader makes a manifest from the leader's own list of pieces. That fails if the leader
 * lacks the list, or the records. */
static bool can_mend_manifest(const struct mending *job, const struct log *log)
{
    bool lacks = partition_ends_below_pieces(job->partition) || log_pieces_are_lost(log);
    bool is_ordered = job->loss.flags == (LOSS_MANIFEST | LOSS_GIVEN_UP);
    return partition_role(job->partition) == PARTITION_LEADER && job->waits < WAITS_MAX &&
           job->handover == NULL && (!lacks || is_ordered);
}

static enum error manifest_mend_await(struct procedure *self, struct mending *job, struct log *log,
                                      const struct manifest_head *head)
{
    job->added_count = 0;
    if (partition_ends_below_pieces(job->partition)) {
        loss_report(job, log_end_offset(log), head->end_offset);
        return manifest_replace_await(self, job, NULL, 0);
    }
    if (log_pieces_are_lost(log))
        partition_drop_pieces(job->partition, "\"topicfs backup repair --give-up\"");
    else
        uploader_replace_manifest(job->tiers->backup, job->partition, &head->id);
    return job_pause_await(self, job);
}

/* ---- new pieces ---- */

/* On the pool. */
static enum error piece_fill(void *context)
{
    struct new_piece *made = context;
    enum error error = log_cut_run(made->cut, &made->piece, &made->put.body);
    if (error != ERROR_NONE)
        return error;
    object_seal(made->put.body, OBJECT_PIECE, made->put.key);
    made->piece.object_bytes = (uint32_t)made->put.body->size;
    return ERROR_NONE;
}

/* Cuts the next part of `old`, which is a gap below `disk_offset`. PENDING: it has waited for the
 * disk, and is to be called again. */
static enum error piece_cut_await(struct procedure *self, struct mending *job, struct log *log,
                                  const struct log_piece *old, int64_t disk_offset,
                                  struct new_piece *made)
{
    bool makes_gap = job->offset < disk_offset;
    struct log_cut_options options = {
        .base_offset = job->offset,
        .end_offset = makes_gap ? disk_offset : old->end_offset,
        .bytes = piece_is_gap(old) ? (size_t)config_node_number(broker_of(job)->config,
                                                                "topicfs.backup.piece.bytes")
                                   : old->batch_bytes,
        .spare_bytes = OBJECT_TRAILER_BYTES};
    int32_t epoch = options.end_offset == old->end_offset
                        ? old->last_epoch
                        : log_epoch_at(log, options.end_offset - 1);
    enum error error = makes_gap ? log_cut_begin_gap(log, &options, epoch, &made->cut)
                                 : log_cut_begin(log, &options, &job->awaited.lookup, &made->cut);
    if (log_lookup_await(self, &job->awaited))
        return ERROR_PENDING;
    if (error != ERROR_NONE)
        return error;
    char key[BUCKET_KEY_BYTES];
    made->piece =
        (struct log_piece){.generation = job->generation, .id = uuid_random(self->executor)};
    for (size_t i = 0; makes_gap && i < UUID_BYTES / 2; i++)
        made->piece.id.bytes[UUID_BYTES / 2 + i] = (uint8_t)PIECE_GAP_MARK[i];
    object_key(OBJECT_PIECE, &job->generation, &made->piece.id, key);
    bucket_request_init(&made->put, job->tiers->backup->bucket, BUCKET_PUT, key);
    if (job->added_count == 0)
        job->run_ms = executor_monotonic_ms(self->executor);
    error = work_result_await(self, WORK_UPKEEP, piece_fill, made);
    log_cut_free(made->cut);
    if (error != ERROR_NONE)
        bucket_request_done(&made->put);
    return error;
}

static enum error piece_put_await(struct procedure *self, struct mending *job,
                                  struct new_piece *made)
{
    enum error error = transfer_await(self, &made->put, &job->failure);
    if (error != ERROR_NONE)
        return error;
    struct log_piece *added = memory_resize(job->added, (job->added_count + 1) * sizeof *added);
    if (added == NULL)
        return ERROR_OUT_OF_MEMORY;
    job->added = added;
    added[job->added_count++] = made->piece;
    job->offset = made->piece.end_offset;
    return ERROR_NONE;
}

/* Adds pieces for all of `old` to the run, or none. The disk has its records from `disk_offset` on.
 */
static enum error pieces_upload_await(struct procedure *self, struct mending *job,
                                      const struct log_piece *old, int64_t disk_offset)
{
    uint32_t count_before = job->added_count;
    struct log *log;
    enum error error;
    while ((error = log_open_await(self, job, &log)) == ERROR_NONE && log != NULL) {
        /* No piece can be cut inside a transaction whose outcome this log never learns. */
        if (job->handover != NULL && log_stable_offset(log) < old->end_offset) {
            int64_t from = old->base_offset > disk_offset ? old->base_offset : disk_offset;
            job->added_count = count_before;
            job->offset = log_end_offset(log);
            error = leaving_set_aside_await(self, job->partition, from);
            return error == ERROR_NONE ? error
                                       : failure_at(&job->failure, error, "set records aside");
        }
        struct new_piece made = {0};
        error = piece_cut_await(self, job, log, old, disk_offset, &made);
        if (error == ERROR_PENDING)
            continue;
        if (error == ERROR_CORRUPT_MESSAGE)
            partition_suspect(job->partition, job->offset, old->batch_bytes);
        /* A disk that cannot give the records counts as one that lacks them. */
        if (is_lost(error) && job->offset >= disk_offset) {
            if (piece_is_gap(old) || !gives_up(job, old)) {
                error = ERROR_NONE;
                break;
            }
            disk_offset = old->end_offset;
            continue;
        }
        if (error == ERROR_NONE)
            error = piece_put_await(self, job, &made);
        if (error != ERROR_NONE)
            return error == ERROR_OFFSET_OUT_OF_RANGE ? ERROR_INTERRUPTED : error;
        if (job->offset == old->end_offset) {
            job->last_id = old->id;
            return ERROR_NONE;
        }
    }
    job->added_count = count_before;
    job->offset = old->end_offset;
    return error;
}

/* ---- old pieces ---- */

/* Where the piece's replacement must begin. Only the leader's log start counts. */
static int64_t base_of(const struct mending *job, const struct log *log,
                       const struct log_piece *piece)
{
    bool is_cut = partition_role(job->partition) == PARTITION_LEADER &&
                  log_start_offset(log) > piece->base_offset;
    return is_cut ? log_start_offset(log) : piece->base_offset;
}

/* The next piece that this replica can replace. NULL: there is none. */
static const struct log_piece *old_find(const struct mending *job, const struct log *log)
{
    for (uint32_t i = 0; i < job->manifest->piece_count; i++) {
        const struct log_piece *piece = &job->manifest->pieces[i];
        if (piece->end_offset <= job->offset || piece->end_offset <= log_start_offset(log))
            continue;
        bool has_end = disk_has_end(log, piece);
        bool is_noted = (job->loss.flags & LOSS_MANIFEST) == 0 &&
                        loss_next(&job->loss, piece->base_offset) < piece->end_offset;
        bool has_all = has_end && log_local_start(log) <= base_of(job, log, piece);
        if ((is_noted && (has_all || gives_up(job, piece))) || (has_end && piece_is_gap(piece)))
            return piece;
    }
    return NULL;
}

static enum error old_replace_await(struct procedure *self, struct mending *job,
                                    const struct log *log, const struct log_piece *old)
{
    bool has_end = disk_has_end(log, old);
    struct handover *handover = job->handover;
    /* The high watermark lags after an election or a crash. */
    if (has_end && log_stable_offset(log) < old->end_offset && job->waits < WAITS_MAX) {
        if (handover == NULL)
            return job_pause_await(self, job);
        int64_t committed = handover_committed_end(log, job->manifest);
        if (log_visible_offset(log) < committed) {
            leaving_commit(job->partition, committed);
            return job_pause_await(self, job);
        }
    }
    job->offset = base_of(job, log, old);
    int64_t disk_offset = has_end ? log_local_start(log) : old->end_offset;
    if (has_end && piece_is_gap(old))
        return uuid_is_zero(&job->generation) ? ERROR_INTERRUPTED
                                              : pieces_upload_await(self, job, old, disk_offset);

    struct failure failure; /* The object may be back. */
    int64_t begun_ms = executor_monotonic_ms(self->executor);
    enum error error = piece_get_await(self, job->tiers->backup->bucket, old, NULL, &failure);
    if (handover != NULL && error == ERROR_NONE)
        handover->reading_ms += executor_monotonic_ms(self->executor) - begun_ms;
    if (handover != NULL && is_lost(error))
        handover->has_met_damage = true;
    if (is_lost(error) && !uuid_is_zero(&job->generation))
        return pieces_upload_await(self, job, old, disk_offset);
    job->failure = failure;
    job->offset = old->end_offset;
    return error;
}

/* ---- a turn ---- */

/* `next` is the next piece to replace, or NULL. */
static bool is_splice_due(const struct mending *job, const struct log *log,
                          const struct log_piece *next)
{
    int64_t run_ms = executor_monotonic_ms(broker_of(job)->executor) - job->run_ms;
    return job->added_count > 0 &&
           (next == NULL ||
            base_of(job, log, next) != job->added[job->added_count - 1].end_offset ||
            run_ms > RUN_MS || run_ms > upload_ms_max(job) / 4);
}

/* The leader may change the manifest at any time, so each step looks at the catalog's head. NONE:
 * this replica can do no more. */
static enum error mend_await(struct procedure *self, struct mending *job)
{
    struct log *log;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && (error = log_open_await(self, job, &log)) == ERROR_NONE) {
        struct manifest_head head =
            manifest_head_of(broker_of(job)->catalog, &job->topic_id, job->index);
        if (log == NULL || uuid_is_zero(&head.id))
            break;
        if (job->handover != NULL && job->added_count == 0) {
            job->handover->offset = job->offset;
            if (handover_is_late(job->handover, broker_of(job)->catalog, job->partition))
                break;
        }
        if (uuid_equals(&head.id, &job->unreadable_id)) {
            if (!can_mend_manifest(job, log))
                break;
            error = manifest_mend_await(self, job, log, &head);
        } else if (job->manifest == NULL || !uuid_equals(&head.id, &job->manifest->head.id)) {
            error = manifest_read_await(self, job, &head);
        } else {
            const struct log_piece *next = old_find(job, log);
            if (is_splice_due(job, log, next))
                error = splice_await(self, job, log_start_offset(log));
            else if (next != NULL)
                error = old_replace_await(self, job, log, next);
            else
                break;
        }
    }
    return error;
}

static enum error turn_end_await(struct procedure *self, struct mending *job)
{
    struct broker *broker = broker_of(job);
    struct loss noted;
    if (!losses_of(broker->catalog, &job->topic_id, job->index, &noted) ||
        noted.checksum != job->loss.checksum || noted.flags != job->loss.flags ||
        loss_turn(&noted, broker->catalog, &job->topic_id, job->index) != broker->node_id)
        return ERROR_NONE;
    noted.tried[noted.tried_count++] = broker->node_id;
    return losses_note_await(self, broker, &job->topic_id, job->index, &noted);
}

static void mending_run(struct procedure *self)
{
    struct mending *job = container_of(self, struct mending, procedure);
    struct tiers *tiers = job->tiers;
    struct backup *backup = tiers->backup;
    enum error error = mend_await(self, job);
    if (error == ERROR_NONE)
        error = turn_end_await(self, job);
    bool has_failed = error != ERROR_NONE && error != ERROR_INTERRUPTED &&
                      error != ERROR_FENCED_LEADER_EPOCH && error != ERROR_INVALID_UPDATE_VERSION &&
                      error != ERROR_UNKNOWN_TOPIC_ID;
    if (has_failed) {
        (void)failure_at(&job->failure, error, "upload %s/%d again",
                         partition_topic(job->partition), job->index);
        backup_trouble(backup, BACKUP_JOB_REPAIR, &job->failure);
    }
    if (!backup->is_stopped && (has_failed || !timer_running(&tiers->mending_timer)))
        executor_timer_start(backup->broker->executor, &tiers->mending_timer,
                             has_failed            ? RETRY_MS
                             : error != ERROR_NONE ? WAIT_MS
                                                   : 0);
}

static void job_done(struct mending *job)
{
    log_lookup_end(&job->awaited.lookup);
    manifest_free(job->manifest);
    memory_free(job->added);
    partition_unref(job->partition);
}

static void mending_ended(struct procedure *procedure)
{
    struct mending *job = container_of(procedure, struct mending, procedure);
    list_remove(&job->link);
    job_done(job);
    memory_free(job);
}

/* ---- starting ---- */

static struct mending job_of(struct tiers *tiers, struct partition *partition)
{
    return (struct mending){.tiers = tiers,
                            .partition = partition_ref(partition),
                            .topic_id = partition_topic_id(partition),
                            .generation = tiers->backup->generation,
                            .index = partition_index(partition),
                            .leader_epoch = partition_leader_epoch(partition)};
}

/* A job that cannot start now is asked for again, by the watch or by retention. */
static void job_start(struct tiers *tiers, struct partition *partition, const struct loss *loss)
{
    struct backup *backup = tiers->backup;
    uint32_t count = 0;
    list_each(struct mending, other, &tiers->mendings, link)
        if (other->partition == partition || ++count == JOBS_MAX)
            return;
    if (uuid_is_zero(&backup->generation))
        return;
    struct mending *job = memory_new(sizeof *job);
    *job = job_of(tiers, partition);
    job->loss = *loss;
    list_push(&tiers->mendings, &job->link);
    procedure_start(&job->procedure, backup->broker->executor, mending_run, mending_ended);
}

void mending_start(struct tiers *tiers, struct partition *partition, int64_t from_offset,
                   int64_t to_offset)
{
    struct loss loss = {0};
    loss_add(&loss, from_offset, to_offset > from_offset ? to_offset : from_offset + 1);
    job_start(tiers, partition, &loss);
}

enum error mending_log_await(struct procedure *self, struct tiers *tiers,
                             struct partition *partition, struct handover *handover,
                             struct failure *ret_failure)
{
    struct mending job = job_of(tiers, partition);
    job.handover = handover;
    job.offset = handover->offset;
    loss_add(&job.loss, 0, INT64_MAX);
    enum error error = mend_await(self, &job);
    *ret_failure = job.failure;
    job_done(&job);
    return error;
}

static void turn_take(void *context, struct partition *partition)
{
    struct tiers *tiers = context;
    const struct broker *broker = tiers->backup->broker;
    struct uuid id = partition_topic_id(partition);
    struct loss loss;
    if (partition_config(partition)->log.remote_enabled &&
        losses_of(broker->catalog, &id, partition_index(partition), &loss) &&
        loss_turn(&loss, broker->catalog, &id, partition_index(partition)) == broker->node_id)
        job_start(tiers, partition, &loss);
}

void mending_due(struct timer *timer)
{
    struct tiers *tiers = container_of(timer, struct tiers, mending_timer);
    partition_table_each(tiers->backup->broker->partitions, turn_take, tiers);
    if (list_empty(&tiers->mendings))
        backup_trouble(tiers->backup, BACKUP_JOB_REPAIR, NULL);
}

void tiers_mend(struct backup *backup)
{
    if (!backup->is_stopped && !timer_running(&backup->tiers->mending_timer))
        executor_timer_start(backup->broker->executor, &backup->tiers->mending_timer, WAIT_MS);
}

bool mending_fills_gap(struct tiers *tiers, struct partition *partition, const struct log *log,
                       const struct manifest *manifest)
{
    for (uint32_t i = manifest->piece_count;
         i > 0 && manifest->pieces[i - 1].end_offset > log_local_start(log); i--) {
        if (piece_is_gap(&manifest->pieces[i - 1]) && disk_has_end(log, &manifest->pieces[i - 1])) {
            job_start(tiers, partition, &(struct loss){0});
            return true;
        }
    }
    return false;
}

void mendings_stop(struct tiers *tiers)
{
    struct executor *executor = tiers->backup->broker->executor;
    executor_timer_stop(executor, &tiers->mending_timer);
    list_each(struct mending, other, &tiers->mendings, link)
        procedure_cancel(&other->procedure);
}
