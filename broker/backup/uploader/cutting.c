/* SPDX-License-Identifier: Apache-2.0 */
/* The new pieces of a job. They are cut one after the other on the pool, because each begins where
 * the last has ended, and put in parallel. The limits hold for all jobs of the node together. */
#include "backup/uploader/state.h"

#include "base/account.h"
#include "base/array.h"
#include "base/numbers.h"
#include "log/lookup_await.h"
#include "record/batch.h"

enum {
    CUTS_SMALL = 2,
    PUTS_SMALL = 16,
    SHORT_PIECE_BYTES = 2 << 20,
    PIECES_IN_SHARE = 4,
    /* A long backlog goes up in several changes, so that a restart loses little. */
    JOB_PIECES_MAX = 64,
    JOB_MS = 2000,
    YIELD_BYTES_MIN = 4 << 20,
    YIELD_MS = 1000
};

struct upload_put {
    struct procedure procedure;
    struct upload_job *job;
    size_t counted;
    struct bucket_request request;
    /* The pool thread owns the rest, and the request's key and body, while it cuts. */
    struct log_cut *cut;
    struct log_piece piece;
    bool looks_for_gaps;
    bool has_gaps;
    enum error error;
};

/* Short of memory the pieces are smaller, which also helps their later readers. */
static int64_t cut_bytes(const struct uploader *uploader)
{
    int64_t fitting = (int64_t)account_share(ACCOUNT_COPIES) / PIECES_IN_SHARE;
    return smaller(uploader->piece_bytes, larger(fitting, SHORT_PIECE_BYTES));
}

static void put_free(struct procedure *procedure)
{
    struct upload_put *put = container_of(procedure, struct upload_put, procedure);
    struct uploader *uploader = put->job->entry->uploader;
    uploader->puts--;
    account_give(ACCOUNT_COPIES, put->counted);
    put->job->put_count--;
    bucket_request_done(&put->request);
    memory_free(put);
    executor_timer_start(uploader->executor, &uploader->turn_timer, 0);
}

static void put_run(struct procedure *self)
{
    struct upload_put *put = container_of(self, struct upload_put, procedure);
    while (upload_job_ready_await(self, put->job)) {
        if (bucket_await(self, &put->request) == ERROR_NONE) {
            put->job->entry->uploader->uploaded_bytes += put->piece.batch_bytes;
            return;
        }
        put->request.failure.code = put->request.error;
        upload_job_stumble(put->job, &put->request.failure);
    }
}

/* ---- one cut ---- */

static bool lacks_records(const struct log_piece *piece, const uint8_t *batches)
{
    int64_t records = 0;
    struct batch_header header;
    for (size_t at = 0; at < piece->batch_bytes; at += header.size) {
        if (batch_header_read(batches + at, piece->batch_bytes - at, &header) != ERROR_NONE)
            return true;
        records += header.record_count;
    }
    return records < piece->end_offset - piece->base_offset;
}

static void piece_cut(void *context)
{
    struct upload_put *put = context;
    struct log_piece named = put->piece;
    struct buffer *payload;
    put->error = log_cut_run(put->cut, &put->piece, &payload);
    if (put->error != ERROR_NONE)
        return;
    put->has_gaps = put->looks_for_gaps && lacks_records(&put->piece, payload->data);
    object_seal(payload, OBJECT_PIECE, put->request.key);
    put->request.body = payload;
    put->piece.generation = named.generation;
    put->piece.id = named.id;
    put->piece.object_bytes = (uint32_t)payload->size;
}

static void cut_failed(struct upload_job *job, enum error error)
{
    struct partition *partition = job->entry->partition;
    struct partition_glance glance;
    struct failure failure = {0};
    /* The next job meets the error first. NOT_FOUND is none: compaction has left no batch. */
    bool can_end_here = !job->is_whole && (job->added_count > 0 || job->changes);
    partition_glance(partition, &glance);
    if (error == ERROR_CORRUPT_MESSAGE)
        partition_suspect(partition, job->next_offset, (size_t)job->entry->uploader->piece_bytes);
    if (job->next_offset < glance.log_start_offset)
        upload_job_cancel(job); /* Retention was faster. */
    else if (error == ERROR_NOT_FOUND || can_end_here)
        job->end_offset = job->next_offset;
    else if (failure_at(&failure, error, "read from offset %lld", (long long)job->next_offset) !=
             ERROR_NONE)
        upload_job_fail(job, &failure);
}

static void piece_add(struct upload_job *job, struct upload_put *put)
{
    struct uploader *uploader = job->entry->uploader;
    account_set(ACCOUNT_COPIES, &put->counted, put->request.body->capacity);
    job->added[job->added_count++] = put->piece;
    job->next_offset = put->piece.end_offset;
    job->left_bytes -= put->piece.batch_bytes;
    if (!rate_is_unlimited(uploader->copy_rate))
        rate_limit_spend(&uploader->rate, put->piece.object_bytes);
}

static struct upload_put *put_new(struct upload_job *job)
{
    struct uploader *uploader = job->entry->uploader;
    if (!array_room(job->added, job->added_capacity, job->added_count, 1))
        return NULL;
    struct upload_put *put = memory_new(sizeof *put);
    *put = (struct upload_put){
        .job = job,
        .piece = {.generation = job->generation, .id = uuid_random(uploader->executor)},
        /* The cleaner's checkpoint misses a log that was copied from a compacted one. */
        .looks_for_gaps = !job->is_whole && job->copied == NULL &&
                          partition_config(job->entry->partition)->log.compact_enabled &&
                          job->next_offset < job->entry->known.doubt_offset};
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_PIECE, &put->piece.generation, &put->piece.id, key);
    bucket_request_init(&put->request, uploader->backup->bucket, BUCKET_PUT, key);
    uploader->puts++;
    account_set(ACCOUNT_COPIES, &put->counted, (size_t)cut_bytes(uploader));
    job->put_count++;
    return put;
}

static enum error cut_begin(struct upload_job *job, struct log_lookup *lookup,
                            struct log_cut **ret_cut)
{
    struct uploader *uploader = job->entry->uploader;
    struct log_cut_options options = {.base_offset = job->next_offset,
                                      .end_offset = job->end_offset,
                                      .bytes = (size_t)cut_bytes(uploader),
                                      .spare_bytes = OBJECT_TRAILER_BYTES};
    struct log *log;
    enum error error = partition_need_log(job->entry->partition, lookup);
    if (error == ERROR_NONE)
        error = partition_log(job->entry->partition, &log);
    return error != ERROR_NONE ? error : log_cut_begin(log, &options, lookup, ret_cut);
}

/* Cuts one piece on the pool, and starts a child that puts it. Frees the cut. */
static enum error cut_await(struct procedure *self, struct upload_job *job, struct log_cut *cut)
{
    struct uploader *uploader = job->entry->uploader;
    struct upload_put *put = put_new(job);
    if (put == NULL) {
        log_cut_free(cut);
        return ERROR_OUT_OF_MEMORY;
    }
    put->cut = cut;
    uploader->cuts++;
    list_remove(&job->link);
    list_push(&uploader->jobs, &job->link);
    enum error error = work_await(self, WORK_UPKEEP, piece_cut, put);
    log_cut_free(cut);
    uploader->cuts--;
    /* The jobs that have waited longer come first. */
    job->has_had_turn = true;
    executor_timer_start(uploader->executor, &uploader->turn_timer, 0);

    if (error == ERROR_NONE)
        error = put->error;
    if (error == ERROR_NONE && put->has_gaps) {
        job->entry->known.is_cleaned_beyond = true;
        upload_job_cancel(job);
        error = ERROR_INTERRUPTED;
    }
    if (error != ERROR_NONE) {
        put_free(&put->procedure);
        return error;
    }
    piece_add(job, put);
    procedure_start_child(&put->procedure, self, put_run, put_free);
    return ERROR_NONE;
}

/* ---- all cuts ---- */

static bool wants_more(const struct upload_job *job)
{
    const struct uploader *uploader = job->entry->uploader;
    bool is_long = job->added_count >= JOB_PIECES_MAX ||
                   (job->added_count > 0 &&
                    executor_monotonic_ms(uploader->executor) > job->begun_ms + JOB_MS);
    return job->next_offset < job->end_offset && (job->is_whole || !is_long) &&
           job->added_count <= MANIFEST_PIECES_MAX &&
           (job->is_flush || job->left_bytes >= uploader->piece_bytes);
}

/* Partitions with an even load fill their pieces together. Hashing them all at once would take
 * every processor from the producers. The end of the other piece gives this job its next turn. */
static bool yields(const struct upload_job *job)
{
    const struct uploader *uploader = job->entry->uploader;
    int64_t backlog = job->entry->backlog_bytes;
    return uploader->puts > 0 && job->put_count == 0 && backlog >= YIELD_BYTES_MIN &&
           backlog < 2 * uploader->piece_bytes &&
           executor_monotonic_ms(uploader->executor) < job->begun_ms + YIELD_MS;
}

static bool may_cut(const struct upload_job *job)
{
    struct uploader *uploader = job->entry->uploader;
    /* The gate lets no further cleaning begin, so the log stays as it is from then on. */
    if (job->is_whole && partition_is_being_cleaned(job->entry->partition)) {
        partition_hurry_cleaning(job->entry->partition);
        return false;
    }
    if (uploader->cuts == executor_width(uploader->executor, CUTS_SMALL) ||
        uploader->puts == executor_width(uploader->executor, PUTS_SMALL) || yields(job) ||
        (uploader->puts > 0 && !account_admits(ACCOUNT_COPIES, (size_t)cut_bytes(uploader))))
        return false;
    return !job->has_had_turn;
}

/* False: the rate is used up, and a turn comes when it allows the next piece. */
static bool rate_admit(struct uploader *uploader)
{
    if (rate_is_unlimited(uploader->copy_rate) ||
        rate_limit_left(&uploader->rate, uploader->copy_rate,
                        executor_monotonic_ms(uploader->executor)))
        return true;
    if (!timer_running(&uploader->turn_timer))
        executor_timer_start(uploader->executor, &uploader->turn_timer,
                             rate_limit_wait_ms(&uploader->rate, uploader->copy_rate));
    return false;
}

void upload_pieces_await(struct procedure *self, struct upload_job *job)
{
    struct awaited_lookup awaited = {0};
    while (upload_job_ready_await(self, job) && wants_more(job)) {
        if (!may_cut(job) || !rate_admit(job->entry->uploader)) {
            (void)signal_await(self, PROCEDURE_FOREVER);
            continue;
        }
        struct log_cut *cut = NULL;
        enum error error = cut_begin(job, &awaited.lookup, &cut);
        if (log_lookup_await(self, &awaited))
            continue; /* Other jobs may have reached the limits meanwhile. */
        if (error == ERROR_NONE)
            error = cut_await(self, job, cut);
        if (error != ERROR_NONE && job->failure.code == ERROR_NONE)
            cut_failed(job, error);
    }
    log_lookup_end(&awaited.lookup); /* It may have answers for a cut that never began. */
    while (upload_job_ready_await(self, job) && job->put_count > 0)
        (void)signal_await(self, PROCEDURE_FOREVER);
}
