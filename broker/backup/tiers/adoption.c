/* SPDX-License-Identifier: Apache-2.0 */
/* A replica begins behind pieces: a leader for a restore, or a follower that lacks records which
 * its leader has only in the bucket.
 *
 *   wait for a turn --> (a follower reads the manifest) --> GET of the last piece --> the log
 *                                                    --> (a leader waits for its followers)
 *
 * Nothing is noted on the way. After an error or a crash the caller finds the same state, and asks
 * again. */
#include "backup/tiers/state.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "partition/restoring.h"

enum {
    RUNNING_MAX = 4, /* Each holds a piece in memory. */
    FOLLOWERS_POLL_MS = 20
};

struct job {
    struct list link;
    struct tiers *tiers;
    struct partition *partition; /* Counted. */
    int32_t leader_epoch;
    struct tiers_adoption *leader; /* One of these two is set. */
    struct partition_catch_up *follower;
    struct manifest_load load;
    struct bucket_request request;
    struct partition_adoption adoption;
    struct failure failure;
    struct timer timer;
    bool is_running;
    bool has_turn;
    bool is_cancelled;
};

static void jobs_start(struct tiers *tiers);

static void leader_told(struct task *task)
{
    struct tiers_adoption *adoption = container_of(task, struct tiers_adoption, task);
    adoption->done(adoption);
}

static void job_end(struct job *job, enum error error)
{
    struct tiers *tiers = job->tiers;
    struct executor *executor = tiers->backup->broker->executor;
    if (job->leader != NULL) {
        if (error != ERROR_NONE && job->failure.code == ERROR_NONE)
            (void)failure_at(&job->failure, error, "begin behind pieces");
        job->leader->error = error;
        job->leader->failure = job->failure;
        job->leader->implementation = NULL;
        executor_post(executor, &job->leader->task);
    } else {
        if (error == ERROR_NONE || job->failure.code != ERROR_NONE)
            backup_trouble(tiers->backup, BACKUP_JOB_READS,
                           error == ERROR_NONE ? NULL : &job->failure);
        job->follower->error = error;
        executor_post(executor, &job->follower->task);
    }
    tiers->adoption_turns -= job->has_turn;
    list_remove(&job->link);
    bucket_request_done(&job->request);
    manifest_free(job->load.manifest);
    partition_unref(job->partition);
    memory_free(job);
    jobs_start(tiers);
}

/* False: the job has ended. */
static bool goes_on(struct job *job, enum error error, const struct failure *failure)
{
    if (error == ERROR_NONE && !job->is_cancelled)
        return true;
    if (!job->is_cancelled)
        job->failure = *failure;
    job_end(job, job->is_cancelled ? ERROR_INTERRUPTED : error);
    return false;
}

struct isr_count {
    int64_t end_offset;
    int32_t replicas, in_sync;
    bool lacks;
};

static void replica_count(void *context, const struct partition_replica_view *view)
{
    struct isr_count *count = context;
    count->replicas++;
    count->in_sync += view->in_isr;
    count->lacks = count->lacks || (view->in_isr && view->end_offset < count->end_offset);
}

/* The high watermark is at the end of the pieces at once. A restore that went by it would be over
 * while a replica with an empty log could still be elected. */
static void followers_await(struct timer *timer)
{
    struct job *job = container_of(timer, struct job, timer);
    const struct partition_adoption *adoption = &job->adoption;
    struct isr_count count = {.end_offset = adoption->pieces[adoption->piece_count - 1].end_offset};
    if (!goes_on(job, ERROR_NONE, NULL))
        return;
    partition_replica_each(job->partition, replica_count, &count);
    bool is_enough = count.in_sync == count.replicas ||
                     count.in_sync >= partition_config(job->partition)->min_insync_replicas;
    if (partition_deleted(job->partition) || !partition_restores(job->partition) ||
        partition_leader_epoch(job->partition) != job->leader_epoch)
        job_end(job, ERROR_FENCED_LEADER_EPOCH);
    else if (is_enough && !count.lacks)
        job_end(job, ERROR_NONE);
    else
        executor_timer_start(job->tiers->backup->broker->executor, timer, FOLLOWERS_POLL_MS);
}

static void adopted(struct partition_truncation *truncation)
{
    struct job *job = container_of(truncation, struct job, adoption.truncation);
    if (truncation->error == ERROR_CORRUPT_MESSAGE)
        (void)failure_because(&job->failure, truncation->error,
                              "%s is not the piece that its manifest describes", job->request.key);
    if (truncation->error != ERROR_NONE || job->leader == NULL) {
        job_end(job, truncation->error);
        return;
    }
    /* Its turn is over: two nodes may each follow the partitions that the other one restores. */
    struct tiers *tiers = job->tiers;
    bucket_request_done(&job->request);
    job->has_turn = false;
    tiers->adoption_turns--;
    job->timer.fire = followers_await;
    followers_await(&job->timer);
    jobs_start(tiers);
}

static void piece_got(struct bucket_request *request)
{
    struct job *job = container_of(request, struct job, request);
    if (!goes_on(job, request->error, &request->failure))
        return;
    job->adoption.last_payload = slice_from(request->body->data, request->body->size);
    job->adoption.truncation.done = adopted;
    partition_adopt(job->partition, job->leader_epoch, &job->adoption);
}

static void piece_get(struct job *job)
{
    const struct partition_adoption *adoption = &job->adoption;
    piece_request_init(&job->request, job->tiers->backup->bucket,
                       &adoption->pieces[adoption->piece_count - 1]);
    job->request.done = piece_got;
    bucket_start(&job->request);
}

/* Only the pieces that the leader reads from: later ones may be of a history that an election has
 * cut off. */
static void manifest_loaded(struct manifest_load *load)
{
    struct job *job = container_of(load, struct job, load);
    if (!goes_on(job, load->error, &load->failure))
        return;
    const struct log_piece *pieces = load->manifest->pieces;
    uint32_t first = 0, end = load->manifest->piece_count;
    while (end > 0 && pieces[end - 1].base_offset >= job->follower->local_start)
        end--;
    while (first < end && pieces[first].end_offset <= job->follower->start_offset)
        first++;
    if (first == end) {
        job_end(job, ERROR_OFFSET_NOT_AVAILABLE);
        return;
    }
    job->adoption.pieces = pieces + first;
    job->adoption.piece_count = end - first;
    piece_get(job);
}

/* With a manifest that begins later this replica would lack records that the leader serves. */
static void manifest_read(struct job *job)
{
    struct backup *backup = job->tiers->backup;
    struct uuid id = partition_topic_id(job->partition);
    struct manifest_head head =
        manifest_head_of(backup->broker->catalog, &id, partition_index(job->partition));
    if (head.start_offset > job->follower->start_offset ||
        head.end_offset < job->follower->local_start)
        head = (struct manifest_head){0}; /* Which gives no pieces. */
    job->load =
        (struct manifest_load){.bucket = backup->bucket, .head = head, .done = manifest_loaded};
    manifest_load_start(&job->load);
}

static void jobs_start(struct tiers *tiers)
{
    for (struct list *link; !tiers->backup->is_stopped && tiers->adoption_turns < RUNNING_MAX &&
                            (link = list_take(&tiers->adoptions_waiting)) != NULL;) {
        struct job *job = container_of(link, struct job, link);
        list_push(&tiers->adoptions_running, link);
        tiers->adoption_turns++;
        job->is_running = job->has_turn = true;
        if (job->leader != NULL)
            piece_get(job);
        else
            manifest_read(job);
    }
}

static enum error job_new(struct tiers *tiers, struct partition *partition, int32_t leader_epoch,
                          struct job **ret_job)
{
    if (tiers->backup->is_stopped)
        return ERROR_CLOSING;
    struct job *job = memory_allocate(sizeof *job);
    if (job == NULL)
        return ERROR_OUT_OF_MEMORY;
    job->tiers = tiers;
    job->partition = partition_ref(partition);
    job->leader_epoch = leader_epoch;
    list_push(&tiers->adoptions_waiting, &job->link);
    *ret_job = job;
    return ERROR_NONE;
}

static void job_cancel(struct job *job)
{
    job->is_cancelled = true;
    manifest_load_cancel(&job->load);
    bucket_cancel(&job->request);
    if (!job->is_running)
        job_end(job, ERROR_INTERRUPTED);
}

void adoption_catch_up(struct partition_tiers *seam, struct partition_catch_up *catch_up)
{
    struct tiers *tiers = container_of(seam, struct tiers, seam);
    struct job *job;
    catch_up->error = job_new(tiers, catch_up->partition, catch_up->leader_epoch, &job);
    if (catch_up->error != ERROR_NONE) {
        executor_post(tiers->backup->broker->executor, &catch_up->task);
        return;
    }
    job->follower = catch_up;
    job->adoption.start_offset = catch_up->start_offset;
    jobs_start(tiers);
}

void tiers_adoption_start(struct tiers_adoption *adoption)
{
    struct tiers *tiers = adoption->backup->tiers;
    struct job *job;
    ASSERT(adoption->piece_count > 0);
    adoption->task.run = leader_told;
    adoption->error = job_new(tiers, adoption->partition, adoption->leader_epoch, &job);
    if (adoption->error != ERROR_NONE) {
        (void)failure_at(&adoption->failure, adoption->error, "begin behind pieces");
        executor_post(tiers->backup->broker->executor, &adoption->task);
        return;
    }
    adoption->implementation = job;
    job->leader = adoption;
    job->adoption = (struct partition_adoption){.pieces = adoption->pieces,
                                                .piece_count = adoption->piece_count,
                                                .start_offset = adoption->start_offset};
    jobs_start(tiers);
}

void tiers_adoption_cancel(struct tiers_adoption *adoption)
{
    if (adoption->implementation != NULL)
        job_cancel(adoption->implementation);
}

void adoptions_stop(struct tiers *tiers)
{
    list_for_each_safe(link, &tiers->adoptions_waiting)
        job_cancel(container_of(link, struct job, link));
    list_for_each(link, &tiers->adoptions_running) job_cancel(container_of(link, struct job, link));
}
