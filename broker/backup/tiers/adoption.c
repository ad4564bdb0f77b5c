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
    struct procedure *procedure; /* A follower's is started only when it gets its turn. */
    struct partition *partition;
    int32_t leader_epoch;
    struct partition_adoption adoption;
    struct failure failure;
    bool has_turn;
};

struct follower {
    struct procedure procedure;
    struct job job;
    struct partition_catch_up *catch_up;
};

static void follower_run(struct procedure *self);
static void follower_ended(struct procedure *procedure);

static void turns_give(struct tiers *tiers)
{
    for (struct list *link; !tiers->backup->is_stopped && tiers->adoption_turns < RUNNING_MAX &&
                            (link = list_take(&tiers->adoptions_waiting)) != NULL;) {
        struct job *job = container_of(link, struct job, link);
        list_push(&tiers->adoptions_running, link);
        tiers->adoption_turns++;
        job->has_turn = true;
        if (procedure_is_running(job->procedure))
            procedure_signal(job->procedure);
        else
            procedure_start(job->procedure, tiers->backup->broker->executor, follower_run,
                            follower_ended);
    }
}

static void turn_end(struct job *job)
{
    job->tiers->adoption_turns -= job->has_turn;
    list_remove(&job->link);
    turns_give(job->tiers);
}

static void adopted(struct partition_truncation *truncation)
{
    procedure_resume(container_of(truncation, struct job, adoption.truncation)->procedure);
}

static enum error adopt_await(struct procedure *self, struct job *job)
{
    struct partition_adoption *adoption = &job->adoption;
    struct bucket_request get;
    piece_request_init(&get, job->tiers->backup->bucket,
                       &adoption->pieces[adoption->piece_count - 1]);
    enum error error = bucket_await(self, &get);
    job->failure = get.failure;
    if (error == ERROR_NONE) {
        adoption->last_payload = slice_from(get.body->data, get.body->size);
        adoption->truncation.done = adopted;
        partition_adopt(job->partition, job->leader_epoch, adoption);
        error = operation_await(self, NULL, NULL);
        if (error == ERROR_NONE)
            error = adoption->truncation.error;
        if (error == ERROR_CORRUPT_MESSAGE)
            (void)failure_because(&job->failure, error,
                                  "%s is not the piece that its manifest describes", get.key);
    }
    bucket_request_done(&get);
    return error;
}

/* ---- a leader ---- */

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
static enum error followers_await(struct procedure *self, const struct job *job, int64_t end_offset)
{
    do {
        struct isr_count count = {.end_offset = end_offset};
        partition_replica_each(job->partition, replica_count, &count);
        bool is_enough = count.in_sync == count.replicas ||
                         count.in_sync >= partition_config(job->partition)->min_insync_replicas;
        if (partition_deleted(job->partition) || !partition_restores(job->partition) ||
            partition_leader_epoch(job->partition) != job->leader_epoch)
            return ERROR_FENCED_LEADER_EPOCH;
        if (is_enough && !count.lacks)
            return ERROR_NONE;
    } while (pause_await(self, FOLLOWERS_POLL_MS) == ERROR_NONE);
    return procedure_error(self);
}

enum error tiers_adoption_await(struct procedure *self, const struct tiers_adoption *adoption,
                                struct failure *ret_failure)
{
    ASSERT(adoption->piece_count > 0);
    struct job job = {.tiers = adoption->backup->tiers,
                      .procedure = self,
                      .partition = adoption->partition,
                      .leader_epoch = adoption->leader_epoch,
                      .adoption = {.pieces = adoption->pieces,
                                   .piece_count = adoption->piece_count,
                                   .start_offset = adoption->start_offset}};
    list_push(&job.tiers->adoptions_waiting, &job.link);
    turns_give(job.tiers);
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !job.has_turn)
        error = signal_await(self, PROCEDURE_FOREVER);
    if (error == ERROR_NONE)
        error = adopt_await(self, &job);
    /* The turn ends here: two nodes may each follow the partitions that the other one restores. */
    turn_end(&job);
    if (error == ERROR_NONE)
        error = followers_await(self, &job, adoption->pieces[adoption->piece_count - 1].end_offset);
    if (error != ERROR_NONE && job.failure.code == ERROR_NONE)
        (void)failure_at(&job.failure, error, "begin behind pieces");
    *ret_failure = job.failure;
    return error;
}

/* ---- a follower ---- */

/* Only the pieces that the leader reads from: later ones may be of a history that an election has
 * cut off. */
static enum error pieces_choose(const struct manifest *manifest,
                                const struct partition_catch_up *catch_up,
                                struct partition_adoption *ret_adoption)
{
    uint32_t first = 0, end = manifest->piece_count;
    while (end > 0 && manifest->pieces[end - 1].base_offset >= catch_up->local_start)
        end--;
    while (first < end && manifest->pieces[first].end_offset <= catch_up->start_offset)
        first++;
    if (first == end)
        return ERROR_OFFSET_NOT_AVAILABLE;
    *ret_adoption = (struct partition_adoption){.pieces = manifest->pieces + first,
                                                .piece_count = end - first,
                                                .start_offset = catch_up->start_offset};
    return ERROR_NONE;
}

/* With a manifest that begins later this replica would lack records that the leader serves. */
static enum error head_find(const struct backup *backup, const struct partition_catch_up *catch_up,
                            struct manifest_head *ret_head)
{
    struct uuid id = partition_topic_id(catch_up->partition);
    *ret_head =
        manifest_head_of(backup->broker->catalog, &id, partition_index(catch_up->partition));
    bool covers = ret_head->start_offset <= catch_up->start_offset &&
                  ret_head->end_offset >= catch_up->local_start;
    return covers ? ERROR_NONE : ERROR_OFFSET_NOT_AVAILABLE;
}

static void follower_run(struct procedure *self)
{
    struct follower *follower = container_of(self, struct follower, procedure);
    struct partition_catch_up *catch_up = follower->catch_up;
    struct job *job = &follower->job;
    struct backup *backup = job->tiers->backup;
    struct manifest_load load = {.bucket = backup->bucket};
    enum error error = head_find(backup, catch_up, &load.head);
    if (error == ERROR_NONE)
        error = handover_await(self, job->tiers, job->partition, &job->failure);
    if (error == ERROR_NONE) /* Pieces may have been replaced. */
        error = head_find(backup, catch_up, &load.head);
    if (error == ERROR_NONE)
        error = manifest_load_await(self, &load, &job->failure);
    if (error == ERROR_NONE)
        error = pieces_choose(load.manifest, catch_up, &job->adoption);
    if (error == ERROR_NONE)
        error = adopt_await(self, job);
    if (error == ERROR_NONE)
        handover_forget(job->tiers, job->partition);
    if (error == ERROR_NONE || job->failure.code != ERROR_NONE)
        backup_trouble(backup, BACKUP_JOB_READS, error == ERROR_NONE ? NULL : &job->failure);
    manifest_free(load.manifest);
    catch_up->error = error;
}

static void follower_ended(struct procedure *procedure)
{
    struct follower *follower = container_of(procedure, struct follower, procedure);
    executor_post(follower->job.tiers->backup->broker->executor, &follower->catch_up->task);
    turn_end(&follower->job);
    partition_unref(follower->job.partition);
    memory_free(follower);
}

void adoption_catch_up(struct partition_tiers *seam, struct partition_catch_up *catch_up)
{
    struct tiers *tiers = container_of(seam, struct tiers, seam);
    if (tiers->backup->is_stopped) {
        catch_up->error = ERROR_CLOSING;
        executor_post(tiers->backup->broker->executor, &catch_up->task);
        return;
    }
    struct follower *follower = memory_new(sizeof *follower);
    catch_up->error = ERROR_INTERRUPTED; /* This stays if the node stops before the turn comes. */
    follower->catch_up = catch_up;
    follower->job = (struct job){.tiers = tiers,
                                 .procedure = &follower->procedure,
                                 .partition = partition_ref(catch_up->partition),
                                 .leader_epoch = catch_up->leader_epoch};
    list_push(&tiers->adoptions_waiting, &follower->job.link);
    turns_give(tiers);
}

void adoptions_stop(struct tiers *tiers)
{
    list_each_safe(struct job, other, &tiers->adoptions_waiting, link) {
        struct procedure *procedure = other->procedure;
        if (!procedure_is_running(procedure))
            follower_ended(procedure);
    }
    list_each(struct job, job, &tiers->adoptions_running, link)
        procedure_cancel(job->procedure);
}
