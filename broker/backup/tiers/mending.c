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
#include "backup/uploader.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdio.h>

#define GAP_MARK "-no-data" /* The second half of a gap's id. */

enum {
    JOBS_MAX = 4,   /* Each holds a piece in memory. */
    RUN_MS = 10000, /* Each splice ends the leader's running upload, so it takes many pieces. */
    WAIT_MS = 500,
    WAITS_MAX = 60,
    RETRY_MS = 5000
};

struct mending {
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

    bool has_old; /* `old` is being replaced, and `offset` lies in it. */
    struct log_piece old;
    int64_t disk_offset; /* The disk has its records from here on. */

    /* A run of new pieces. The first `whole_count` replace old ones up to `last_id`. */
    struct log_piece *added, *spliced;
    uint32_t added_count, whole_count;
    struct uuid last_id;
    int64_t run_ms;

    struct timer timer;
    struct log_lookup lookup;
    struct manifest_load load;
    struct manifest_store store;
    struct proposal proposal;
    struct bucket_request request;
    /* The pool thread owns the rest, and the request, while it cuts. */
    struct work work;
    struct log_cut *cut;
    struct log_piece piece;
    enum error cut_error;
};

static void advance(struct mending *job);

static struct broker *broker_of(const struct mending *job)
{
    return job->tiers->backup->broker;
}

static bool is_gap(const struct log_piece *piece)
{
    return memcmp(piece->id.bytes + UUID_BYTES / 2, GAP_MARK, UUID_BYTES / 2) == 0;
}

static bool gives_up(const struct mending *job, const struct log_piece *piece)
{
    return is_gap(piece) || (job->loss.flags & LOSS_GIVEN_UP) != 0;
}

/* The same epoch at the same offset means the same records up to there. */
static bool disk_has_end(const struct log *log, const struct log_piece *piece)
{
    return piece->end_offset > log_local_start(log) && piece->end_offset <= log_end_offset(log) &&
           log_epoch_at(log, piece->end_offset - 1) == piece->last_epoch;
}

static bool is_lost(enum error error)
{
    return error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE;
}

/* ---- the end of a job ---- */

static void job_end(struct mending *job)
{
    struct tiers *tiers = job->tiers;
    struct backup *backup = tiers->backup;
    enum error error = job->failure.code;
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
    list_remove(&job->link);
    log_lookup_end(&job->lookup);
    manifest_free(job->manifest);
    memory_free(job->added);
    partition_unref(job->partition);
    memory_free(job);
}

/* `failure` may be NULL. */
static void job_fail(struct mending *job, enum error error, const struct failure *failure)
{
    if (failure != NULL)
        job->failure = *failure;
    else
        (void)failure_because(&job->failure, error, "%s", error_text(error));
    job_end(job);
}

static void turn_ended(struct proposal *proposal)
{
    struct mending *job = container_of(proposal, struct mending, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        job_fail(job, proposal->outcome.error, NULL);
    else
        job_end(job);
}

static void turn_end(struct mending *job)
{
    struct broker *broker = broker_of(job);
    struct loss noted;
    if (!losses_of(broker->catalog, &job->topic_id, job->index, &noted) ||
        noted.checksum != job->loss.checksum || noted.flags != job->loss.flags ||
        loss_turn(&noted, broker->catalog, &job->topic_id, job->index) != broker->node_id) {
        job_end(job);
        return;
    }
    noted.tried[noted.tried_count++] = broker->node_id;
    job->proposal.done = turn_ended;
    losses_propose(broker, &job->topic_id, job->index, &noted, &job->proposal);
}

static void waited(struct timer *timer)
{
    advance(container_of(timer, struct mending, timer));
}

static void job_wait(struct mending *job)
{
    job->waits++;
    executor_timer_start(broker_of(job)->executor, &job->timer, WAIT_MS);
}

static void looked_up(struct log_lookup *lookup)
{
    advance(container_of(lookup, struct mending, lookup));
}

/* ---- the manifest ---- */

static void loaded(struct manifest_load *load)
{
    struct mending *job = container_of(load, struct mending, load);
    manifest_free(job->manifest);
    job->manifest = load->manifest;
    if (is_lost(load->error))
        job->unreadable_id = load->head.id;
    if (load->error == ERROR_NONE || is_lost(load->error))
        advance(job);
    else
        job_fail(job, load->error, &load->failure);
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

static void stored(struct manifest_store *store)
{
    struct mending *job = container_of(store, struct mending, store);
    memory_free(job->spliced);
    job->spliced = NULL;
    if (store->error != ERROR_NONE && store->error != ERROR_INVALID_UPDATE_VERSION) {
        job_fail(job, store->error, &store->failure);
        return;
    }
    if (store->error == ERROR_NONE) {
        for (uint32_t i = 0, first = 0; i <= job->added_count; i++) {
            if (i < job->added_count && is_gap(&job->added[i]))
                continue;
            if (first < i)
                loss_report(job, job->added[first].base_offset, job->added[i - 1].end_offset);
            first = i + 1;
        }
        manifest_free(job->manifest);
        job->manifest = store->manifest;
        job->added_count = job->whole_count = 0;
    }
    advance(job);
}

static int64_t upload_ms_max(const struct mending *job)
{
    return config_node_number(broker_of(job)->config, "topicfs.backup.grace.ms") / 4;
}

static void store_start(struct mending *job, uint32_t count)
{
    job->store =
        (struct manifest_store){.bucket = job->tiers->backup->bucket,
                                .catalog = broker_of(job)->catalog,
                                .generation = job->generation,
                                .topic_id = job->topic_id,
                                .partition = job->index,
                                .leader_epoch = job->leader_epoch,
                                .known = job->manifest,
                                .pieces = job->spliced,
                                .piece_count = count,
                                .deadline_ms = count > 0 ? job->run_ms + upload_ms_max(job) : 0,
                                .done = stored};
    manifest_store_start(&job->store);
}

/* The leader may have changed the manifest since the run began. */
static void splice_start(struct mending *job, int64_t start_offset)
{
    const struct log_piece *pieces = job->manifest->pieces;
    uint32_t all = job->manifest->piece_count, front = 0, last = 0;
    int64_t from = job->added[0].base_offset;
    while (front < all && pieces[front].end_offset <= from)
        front++;
    while (last < all && !uuid_equals(&pieces[last].id, &job->last_id))
        last++;
    if (last == all || (pieces[front].base_offset < from && from > start_offset)) {
        job_fail(job, ERROR_INVALID_UPDATE_VERSION, NULL);
        return;
    }
    if (pieces[front].base_offset < from) /* The run begins at the log start. */
        front = 0;
    uint32_t back = all - last - 1, count = front + job->added_count + back;
    job->spliced = memory_allocate_array(count, sizeof *pieces);
    if (job->spliced == NULL) {
        job_fail(job, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    memcpy(job->spliced, pieces, front * sizeof *pieces);
    memcpy(job->spliced + front, job->added, job->added_count * sizeof *pieces);
    memcpy(job->spliced + count - back, pieces + last + 1, back * sizeof *pieces);
    store_start(job, count);
}

/* The uploader makes a manifest from the leader's own list of pieces. That fails if the leader
 * lacks the list, or the records. */
static void manifest_mend(struct mending *job, struct log *log, const struct manifest_head *head)
{
    bool is_short = partition_ends_below_pieces(job->partition);
    bool is_ordered = job->loss.flags == (LOSS_MANIFEST | LOSS_GIVEN_UP);
    job->added_count = job->whole_count = 0;
    if (partition_role(job->partition) != PARTITION_LEADER || job->waits >= WAITS_MAX ||
        ((is_short || log_pieces_are_lost(log)) && !is_ordered)) {
        turn_end(job);
    } else if (is_short) {
        loss_report(job, log_end_offset(log), head->end_offset);
        store_start(job, 0);
    } else if (log_pieces_are_lost(log)) {
        partition_drop_pieces(job->partition, "\"topicfs backup repair --give-up\"");
        job_wait(job);
    } else {
        uploader_replace_manifest(job->tiers->backup, job->partition, &head->id);
        job_wait(job);
    }
}

/* ---- new pieces ---- */

static void was_put(struct bucket_request *request)
{
    struct mending *job = container_of(request, struct mending, request);
    bucket_request_done(request);
    if (request->error != ERROR_NONE) {
        job_fail(job, request->error, &request->failure);
        return;
    }
    struct log_piece *added = memory_resize(job->added, (job->added_count + 1) * sizeof *added);
    if (added == NULL) {
        job_fail(job, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    job->added = added;
    added[job->added_count++] = job->piece;
    job->offset = job->piece.end_offset;
    if (job->offset == job->old.end_offset) {
        job->has_old = false;
        job->whole_count = job->added_count;
        job->last_id = job->old.id;
    }
    advance(job);
}

/* A disk that cannot give the records counts as one that lacks them. */
static void cut_failed(struct mending *job, enum error error)
{
    if (error == ERROR_CORRUPT_MESSAGE)
        partition_suspect(job->partition, job->offset, job->old.batch_bytes);
    if (!is_lost(error) || job->offset < job->disk_offset) {
        job_fail(job, error == ERROR_OFFSET_OUT_OF_RANGE ? ERROR_INTERRUPTED : error, NULL);
        return;
    }
    job->disk_offset = job->old.end_offset;
    if (is_gap(&job->old) || !gives_up(job, &job->old)) {
        job->has_old = false;
        job->added_count = job->whole_count;
        job->offset = job->old.end_offset;
    }
    executor_timer_start(broker_of(job)->executor, &job->timer, 0);
}

static void cut_run(struct work *work)
{
    struct mending *job = container_of(work, struct mending, work);
    job->cut_error = log_cut_run(job->cut, &job->piece, &job->request.body);
    if (job->cut_error != ERROR_NONE)
        return;
    object_seal(job->request.body, OBJECT_PIECE, job->request.key);
    job->piece.object_bytes = (uint32_t)job->request.body->size;
}

static void cut_done(struct work *work)
{
    struct mending *job = container_of(work, struct mending, work);
    log_cut_free(job->cut);
    if (job->tiers->backup->is_stopped) {
        bucket_request_done(&job->request);
        job_end(job);
    } else if (job->cut_error != ERROR_NONE) {
        cut_failed(job, job->cut_error);
    } else {
        bucket_start(&job->request);
    }
}

static void cut_start(struct mending *job, struct log *log)
{
    struct executor *executor = broker_of(job)->executor;
    bool makes_gap = job->offset < job->disk_offset;
    struct log_cut_options options = {
        .base_offset = job->offset,
        .end_offset = makes_gap ? job->disk_offset : job->old.end_offset,
        .bytes = is_gap(&job->old) ? (size_t)config_node_number(broker_of(job)->config,
                                                                "topicfs.backup.piece.bytes")
                                   : job->old.batch_bytes,
        .spare_bytes = OBJECT_TRAILER_BYTES};
    int32_t epoch = options.end_offset == job->old.end_offset
                        ? job->old.last_epoch
                        : log_epoch_at(log, options.end_offset - 1);
    enum error error = makes_gap ? log_cut_begin_gap(log, &options, epoch, &job->cut)
                                 : log_cut_begin(log, &options, &job->lookup, &job->cut);
    if (log_lookup_wait(&job->lookup, executor, looked_up))
        return;
    log_lookup_end(&job->lookup);
    if (error != ERROR_NONE) {
        cut_failed(job, error);
        return;
    }
    char key[BUCKET_KEY_BYTES];
    job->piece = (struct log_piece){.generation = job->generation, .id = uuid_random(executor)};
    for (size_t i = 0; makes_gap && i < UUID_BYTES / 2; i++)
        job->piece.id.bytes[UUID_BYTES / 2 + i] = (uint8_t)GAP_MARK[i];
    object_key(OBJECT_PIECE, &job->generation, &job->piece.id, key);
    bucket_request_init(&job->request, job->tiers->backup->bucket, BUCKET_PUT, key);
    job->request.done = was_put;
    if (job->added_count == 0)
        job->run_ms = executor_monotonic_ms(executor);
    job->work = (struct work){.run = cut_run, .done = cut_done};
    executor_work_as(executor, WORK_UPKEEP, &job->work);
}

/* ---- old pieces ---- */

static void probed(struct bucket_request *request)
{
    struct mending *job = container_of(request, struct mending, request);
    bucket_request_done(request);
    job->has_old = is_lost(request->error);
    if (request->error == ERROR_NONE)
        job->offset = job->old.end_offset;
    if (request->error == ERROR_NONE || job->has_old)
        advance(job);
    else
        job_fail(job, request->error, &request->failure);
}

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
        if ((is_noted && (has_all || gives_up(job, piece))) || (has_end && is_gap(piece)))
            return piece;
    }
    return NULL;
}

static void old_begin(struct mending *job, struct log *log, const struct log_piece *piece)
{
    bool has_end = disk_has_end(log, piece);
    /* The high watermark lags after an election. */
    if (has_end && log_stable_offset(log) < piece->end_offset && job->waits < WAITS_MAX) {
        job_wait(job);
        return;
    }
    job->old = *piece;
    job->offset = base_of(job, log, piece);
    job->disk_offset = has_end ? log_local_start(log) : piece->end_offset;
    job->has_old = has_end && is_gap(piece);
    if (job->has_old) {
        cut_start(job, log);
        return;
    }
    piece_request_init(&job->request, job->tiers->backup->bucket, piece);
    job->request.done = probed;
    bucket_start(&job->request);
}

static void pieces_mend(struct mending *job, struct log *log)
{
    const struct log_piece *next = old_find(job, log);
    int64_t run_ms = executor_monotonic_ms(broker_of(job)->executor) - job->run_ms;
    if (job->added_count > 0 &&
        (next == NULL || base_of(job, log, next) != job->added[job->added_count - 1].end_offset ||
         run_ms > RUN_MS || run_ms > upload_ms_max(job) / 4))
        splice_start(job, log_start_offset(log));
    else if (next != NULL)
        old_begin(job, log, next);
    else
        turn_end(job);
}

static void advance(struct mending *job)
{
    struct backup *backup = job->tiers->backup;
    struct log *log = NULL;
    if (backup->is_stopped || partition_deleted(job->partition) ||
        restore_has_partition(backup->broker->catalog, &job->topic_id, job->index) ||
        partition_leader_epoch(job->partition) != job->leader_epoch ||
        !uuid_equals(&backup->generation, &job->generation)) {
        job_fail(job, ERROR_INTERRUPTED, NULL);
        return;
    }
    enum error error = partition_await(job->partition, &job->lookup);
    if (log_lookup_wait(&job->lookup, backup->broker->executor, looked_up))
        return;
    if (error == ERROR_NONE)
        error = partition_log(job->partition, &log);
    struct manifest_head head =
        manifest_head_of(backup->broker->catalog, &job->topic_id, job->index);
    if (error == ERROR_OUT_OF_MEMORY || error_is_shortage(error)) {
        job_fail(job, error, NULL);
    } else if (error != ERROR_NONE || uuid_is_zero(&head.id)) {
        turn_end(job); /* A broken replica has its own line in .health. */
    } else if (job->has_old) {
        cut_start(job, log);
    } else if (uuid_equals(&head.id, &job->unreadable_id)) {
        manifest_mend(job, log, &head);
    } else if (job->manifest != NULL && uuid_equals(&head.id, &job->manifest->head.id)) {
        pieces_mend(job, log);
    } else {
        job->load = (struct manifest_load){
            .bucket = backup->bucket, .head = head, .known = job->manifest, .done = loaded};
        manifest_load_start(&job->load);
    }
}

/* ---- starting ---- */

/* A job that cannot start now is asked for again, by the watch or by retention. */
static void job_start(struct tiers *tiers, struct partition *partition, const struct loss *loss)
{
    struct backup *backup = tiers->backup;
    uint32_t count = 0;
    list_for_each(link, &tiers->mendings)
    {
        if (container_of(link, struct mending, link)->partition == partition || ++count == JOBS_MAX)
            return;
    }
    struct mending *job = uuid_is_zero(&backup->generation) ? NULL : memory_allocate(sizeof *job);
    if (job == NULL)
        return;
    *job = (struct mending){.tiers = tiers,
                            .partition = partition_ref(partition),
                            .topic_id = partition_topic_id(partition),
                            .generation = backup->generation,
                            .index = partition_index(partition),
                            .leader_epoch = partition_leader_epoch(partition),
                            .loss = *loss,
                            .timer.fire = waited};
    list_push(&tiers->mendings, &job->link);
    executor_timer_start(backup->broker->executor, &job->timer, 0);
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
        if (is_gap(&manifest->pieces[i - 1]) && disk_has_end(log, &manifest->pieces[i - 1])) {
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
    list_for_each(link, &tiers->mendings)
    {
        struct mending *job = container_of(link, struct mending, link);
        if (timer_running(&job->timer) || log_lookup_is_waiting(&job->lookup))
            executor_timer_start(executor, &job->timer, 0);
        log_lookup_end(&job->lookup);
        manifest_load_cancel(&job->load);
        manifest_store_cancel(&job->store);
        bucket_cancel(&job->request);
    }
}
