/* SPDX-License-Identifier: Apache-2.0 */
/* Jobs start in the order of their records. A round ends early after a failure or much output. */
#include "pipe/work/jobs.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "pipe/work/program.h"

#include <stdio.h>

struct job {
    enum error error;
    struct text result; /* The output, or with INVALID_RECORD the cause. */
    struct pipe_failure failure;
};

struct pipe_jobs {
    uint32_t started, freed;
    size_t round_bytes;
    int64_t round_us;
    bool has_round_failed;
    struct gate starting; /* The next job waits for its key in here. */
    struct job each[];
};

/* ---- the order of one key ---- */

/* An output topic gets its records in order anyway. But the jobs of a sink take effect as they run,
 * so those of one key run one after another. Null: the job may run at any time. */
static struct slice order_key(const struct pipe_batch *batch, uint32_t index)
{
    return batch->partition->worker->options->is_sink ? inbox_record(&batch->inbox, index).key
                                                      : SLICE_NULL;
}

static void waiter_wake(const struct pipe_partition *partition)
{
    if (partition->key_waiter != NULL)
        procedure_signal(partition->key_waiter);
}

static void key_release(struct pipe_batch *batch, uint32_t index)
{
    struct slice key = order_key(batch, index);
    if (!slice_is_null(key))
        key_table_remove(&batch->partition->busy_keys, key);
}

static bool is_round_over(const struct pipe_batch *batch)
{
    const struct pipe_jobs *jobs = batch->jobs;
    return jobs->has_round_failed || jobs->round_bytes > batch->piece_bytes;
}

/* Takes the key of the next job. NOT_FOUND: the round is over. */
static enum error key_take_await(struct procedure *self, struct pipe_batch *batch)
{
    struct pipe_partition *partition = batch->partition;
    struct slice key = order_key(batch, batch->jobs->started), value;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !is_round_over(batch)) {
        if (slice_is_null(key))
            return ERROR_NONE;
        if (!key_table_find(&partition->busy_keys, key, &value))
            return key_table_put(&partition->busy_keys, key, SLICE_EMPTY);
        ASSERT(partition->key_waiter == NULL);
        partition->key_waiter = self;
        error = signal_await(self, PROCEDURE_FOREVER);
        partition->key_waiter = NULL;
    }
    return error == ERROR_NONE ? ERROR_NOT_FOUND : error;
}

/* ---- jobs ---- */

/* A failed job keeps its key until here, when its dead letter is stored or the batch has ended. */
static void results_free(struct pipe_batch *batch, uint32_t end)
{
    for (struct pipe_jobs *jobs = batch->jobs; jobs->freed < end; jobs->freed++) {
        if (jobs->each[jobs->freed].error != ERROR_NONE)
            key_release(batch, jobs->freed);
        text_done(&jobs->each[jobs->freed].result);
    }
    waiter_wake(batch->partition);
}

void pipe_jobs_free(struct pipe_batch *batch)
{
    if (batch->jobs != NULL)
        results_free(batch, batch->jobs->started);
    memory_free(batch->jobs);
}

static enum error tries_await(struct procedure *self, struct pipe_batch *batch, uint32_t index,
                              struct child_run *run)
{
    int64_t pause_ms = 0;
    for (uint32_t tries = 0;;) {
        enum error error = pipe_program_await(self, batch, index, run);
        tries = error == ERROR_PENDING ? 0 : tries + 1;
        if (error == ERROR_PENDING)
            error = pipe_batch_postpone_await(self, batch, index, run->cause, &pause_ms);
        else if (error == ERROR_INVALID_RECORD && tries < PIPE_TRIES)
            error = pause_await(self, pipe_retry_ms(tries));
        else
            return error;
        if (error != ERROR_NONE)
            return error;
    }
}

static void job_await(struct procedure *self, struct pipe_batch *batch, uint32_t index)
{
    struct pipe_jobs *jobs = batch->jobs;
    struct job *job = &jobs->each[index];
    struct child_run run = {.input = inbox_record(&batch->inbox, index).value};
    if (slice_is_null(run.input))
        return;
    job->error = tries_await(self, batch, index, &run);
    job->failure = pipe_program_failure(&run);
    if (job->error == ERROR_INVALID_RECORD)
        text_add(&job->result, "%s", run.cause);
    else if (job->error == ERROR_NONE && run.output.size > 0) /* The run's buffer is far larger. */
        text_add_bytes(&job->result, run.output.bytes, run.output.size);
    if (job->result.failed)
        job->error = ERROR_OUT_OF_MEMORY;
    jobs->round_bytes += job->result.size;
    jobs->round_us += run.took_us;
    jobs->has_round_failed |= job->error != ERROR_NONE;
    child_run_done(&run);
}

static enum error next_job_await(struct procedure *self, void *context, size_t number)
{
    struct pipe_batch *batch = context;
    struct pipe_jobs *jobs = batch->jobs;
    (void)number;
    enum error error = gate_enter_await(self, &jobs->starting);
    if (error != ERROR_NONE)
        return error;
    error = key_take_await(self, batch);
    gate_leave(&jobs->starting);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    uint32_t index = jobs->started++;
    /* With --jobs 1 no job overtakes one that is tried again. */
    if (jobs->started == batch->inbox.count && batch->partition->worker->options->jobs > 1)
        pipe_batch_advance(batch, BATCH_RUN);
    job_await(self, batch, index);
    if (jobs->each[index].error == ERROR_NONE)
        key_release(batch, index);
    waiter_wake(batch->partition);
    return ERROR_NONE;
}

static enum error round_await(struct procedure *self, struct piece *piece)
{
    struct pipe_worker *worker = piece->batch->partition->worker;
    struct pipe_jobs *jobs = piece->batch->jobs;
    uint32_t width = piece->count < worker->options->jobs ? piece->count : worker->options->jobs;
    gate_init(&jobs->starting, 1);
    jobs->round_bytes = 0;
    jobs->round_us = 0;
    jobs->has_round_failed = false;
    enum error error = pipe_batch_turn_await(self, piece->batch);
    if (error == ERROR_NONE)
        error = each_await(self, piece->count, width, next_job_await, piece->batch);
    if (error == ERROR_NONE && !jobs->has_round_failed && jobs->round_us > 0)
        pace_note(&worker->pace, jobs->started - piece->first, jobs->round_us / width);
    return error;
}

static bool ends_line(struct slice bytes)
{
    return bytes.size > 0 && bytes.data[bytes.size - 1] == '\n';
}

static bool is_ended_text(struct slice bytes)
{
    return ends_line(bytes) && memchr(bytes.data, '\0', bytes.size) == NULL && text_is_utf8(bytes);
}

/* Programs end text with a newline, which is no part of the value. `cat` changes nothing. */
static struct slice value_of(struct slice output, struct slice input)
{
    output.size -= is_ended_text(output) && !is_ended_text(input);
    return output;
}

static enum error result_take(struct piece *piece, uint32_t index)
{
    const struct pipe_options *options = piece->batch->partition->worker->options;
    const struct text *result = &piece->batch->jobs->each[index].result;
    struct slice output = slice_from(result->bytes, result->size);
    struct record record = inbox_record(&piece->batch->inbox, index);
    piece->has_run |= !slice_is_null(record.value);
    if (output.size > 0 && options->prints) {
        text_add_bytes(&piece->printed, output.data, output.size);
        if (options->dry_run > 0 && !ends_line(output))
            text_add_bytes(&piece->printed, "\n", 1);
    }
    if (piece->printed.failed)
        return ERROR_OUT_OF_MEMORY;
    if (options->is_sink || (output.size == 0 && record.value.size > 0))
        return ERROR_NONE;
    const struct rounding_texts texts = {.read = {record.value}, .written = {output}};
    enum error error = rounding_check(&piece->batch->partition->worker->rounding, &texts,
                                      piece->cause, sizeof piece->cause);
    piece->blames_program = error == ERROR_INVALID_RECORD;
    if (output.size > 0)
        record.value = value_of(output, record.value);
    return error == ERROR_NONE ? outbox_add(&piece->outputs[0], record) : error;
}

static enum error results_take(void *context)
{
    struct piece *piece = context;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < piece->count && error == ERROR_NONE; i++)
        error = result_take(piece, piece->first + i);
    return error == ERROR_NONE ? outbox_finish(&piece->outputs[0]) : error;
}

enum error pipe_jobs_await(struct procedure *self, struct piece *piece)
{
    struct pipe_batch *batch = piece->batch;
    if (batch->jobs == NULL)
        batch->jobs =
            memory_allocate(sizeof *batch->jobs + batch->inbox.count * sizeof(struct job));
    struct pipe_jobs *jobs = batch->jobs;
    if (jobs == NULL)
        return ERROR_OUT_OF_MEMORY;
    results_free(batch, piece->first);
    enum error error = jobs->started == piece->first ? round_await(self, piece) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    const struct job *first = &jobs->each[piece->first];
    uint32_t good = 0;
    while (good < piece->count && piece->first + good < jobs->started &&
           first[good].error == ERROR_NONE)
        good++;
    if (good > 0) {
        piece->count = good;
        return work_result_await(self, WORK_REQUEST, results_take, piece);
    }
    piece->count = 1;
    piece->tries = PIPE_TRIES;
    piece->failure = first->failure;
    if (first->error == ERROR_INVALID_RECORD)
        (void)snprintf(piece->cause, sizeof piece->cause, "%s", first->result.bytes);
    return first->error;
}
